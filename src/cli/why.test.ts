import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { FORWARDED } from '../../test/faces/caller.ts'
import { ago, HOUR, MINUTE } from '../../test/faces/clock.ts'
import { CommandLine, run } from '../../test/faces/command-line.ts'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { atEveryWidth } from '../../test/faces/screens.ts'
import { call, startTestServer, type TestServer } from '../../test/faces/serving.ts'
import { rebootSchema, rebootsResponse } from '../api/reboots.ts'
import { classifyReboot } from '../core/reboots/classify.ts'
import type { RebootVerdict } from '../core/reboots/types.ts'
import { toRebootsView } from '../http/views/reboots.ts'
import type { IndexedReboot, RebootListResult } from '../ports/reboots.ts'
import { renderRebootExplanation } from './render/reboot-explanation.ts'
import type { Canvas } from './text/canvas.ts'
import { createPainter } from './text/paint.ts'

const RECORDED = join(import.meta.dirname, '../../test/golden/reboots')
const golden = (name: string) => join(import.meta.dirname, `../../test/golden/cli/${name}.txt`)
const recorded = (name: string, file: string) => join(RECORDED, name, file)

function verdictOf(name: string): RebootVerdict {
  const lines = (file: string) => readFileSync(recorded(name, file), 'utf8').trimEnd().split('\n')
  return classifyReboot({
    node: 'pve2',
    previous: { lines: lines('prev.txt'), endMissing: false },
    currentBoot: { lines: lines('cur.txt'), endMissing: true },
    external: {},
  })
}

const known = (boot: number, atMs: number, verdict: RebootVerdict): IndexedReboot => ({
  cluster: 'home',
  node: 'pve2',
  boot,
  bootId: `${-boot}`.padStart(32, '0'),
  atMs,
  lastLifeMs: atMs - 3 * MINUTE,
  verdict,
})
const REBOOTS: readonly IndexedReboot[] = [
  known(-1, ago(2 * MINUTE).wallMs, verdictOf('recorded-quorum-loss-fence')),
  known(-2, ago(50 * HOUR).wallMs, verdictOf('recorded-powercut')),
  known(-3, ago(99 * HOUR).wallMs, verdictOf('recorded-clean-reboot')),
]
const ALL: RebootListResult = { ok: true, cluster: 'home', node: 'pve2', host: 'pve2', reboots: REBOOTS }

class Event extends FakeDaemon {
  asked: (readonly [string, number | undefined])[] = []
  reboots: ((node: string, boot?: number) => Promise<RebootListResult>) | undefined = async (node, boot) => {
    this.asked.push([node, boot])
    if (node === 'pve9') return { ok: false, code: 'no-such-node', sentence: 'There is no Proxmox node called pve9.' }
    const reboots = REBOOTS.filter((each) => boot === undefined || each.boot === boot)
    if (reboots.length > 0) return { ...ALL, reboots }
    return { ok: false, code: 'no-such-boot', sentence: 'Only 3 reboots of pve2 are known.' }
  }
}

let served: TestServer
let daemon: Event
let directory: string
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'why-'))
  daemon = new Event()
  served = await startTestServer(daemon)
})
afterAll(async () => {
  await served.close()
  rmSync(directory, { recursive: true, force: true })
})
beforeEach(() => {
  daemon.asked = []
})
const why = (...args: string[]) => run(['why', ...args, '--state-directory', served.directory])

describe('why NODE', () => {
  it('why prints its verdict, and exits with 0 if the cause is known and 1 if not', async () => {
    const newest = await why('pve2')
    expect([newest.code, newest.err]).toEqual([0, ''])
    expect(newest.out).toContain('quorum-loss-fence, certain; down for 3 min')
    expect(newest.out).not.toContain('\u001b')
    expect(await why('home/pve2', '--boot', '-2')).toMatchObject({
      code: 1,
      out: expect.stringContaining('\nPossible causes\n'),
    })
    expect(daemon.asked.at(-1)?.[0]).toBe('home/pve2')
    const json = await why('pve2', '--boot', '-3', '--json')
    expect(json.code).toBe(0)
    expect(rebootSchema.parse(JSON.parse(json.out))).toMatchObject({ boot: -3, cause: 'clean-reboot' })
    expect(JSON.parse(json.out)).toMatchObject({ cluster: 'home', node: 'pve2', host: 'pve2' })
  })

  it('why reports an unknown node or reboot', async () => {
    expect(await why('pve9')).toEqual({ code: 1, out: '', err: 'There is no Proxmox node called pve9.\n' })
    expect(await why('pve2', '--boot', '-9')).toEqual({ code: 1, out: '', err: 'Only 3 reboots of pve2 are known.\n' })
    const { reboots: answer } = daemon
    daemon.reboots = undefined
    expect(await why('pve2')).toMatchObject({
      code: 69,
      err: expect.stringContaining('No Proxmox cluster is configured'),
    })
    daemon.reboots = answer
  })

  it.each([
    [[]],
    [['pve2', '--boot', '0']],
    [['pve2', '--boot', '-99']],
    [['pve2', '--current', 'x']],
    [['--netconsole', 'x']],
  ])('why %j is a usage error and sends no request', async (args) => {
    expect(await why(...args)).toMatchObject({ code: 64, out: '' })
    expect(daemon.asked).toEqual([])
  })
})

describe('the API', () => {
  it('the API serves reboots on the socket, and to other machines only with a login', async () => {
    const { status, body } = await call(served.socketPath, 'GET', '/api/v1/nodes/home%2Fpve2/reboots?boot=-2')
    expect(status).toBe(200)
    expect(rebootsResponse.parse(body)).toMatchObject({ reboots: [{ boot: -2, cause: 'abrupt-undetermined' }] })
    expect(daemon.asked).toEqual([['home/pve2', -2]])
    expect((await call(served.socketPath, 'GET', '/api/v1/nodes/pve2/reboots?boot=1')).status).toBe(400)
    expect((await call(served.socketPath, 'GET', '/api/v1/nodes/pve9/reboots')).status).toBe(404)
    expect((await fetch(`${served.url}/api/v1/nodes/pve2/reboots`, { headers: FORWARDED })).status).toBe(401)
  })
})

describe('why --journal', () => {
  const files = (name: string, ...args: string[]) =>
    run(['why', '--journal', recorded(name, 'prev.txt'), '--current', recorded(name, 'cur.txt'), ...args])

  it('why --journal works without a running watchdog', async () => {
    expect(await files('recorded-mux-sigkill')).toMatchObject({
      code: 0,
      err: '',
      out: expect.stringContaining('watchdog-daemon-crashed, certain'),
    })
    expect((await files('recorded-powercut')).code).toBe(1)
    const json = JSON.parse((await files('recorded-panic-reboot10', '--json')).out)
    expect(json).toMatchObject({ node: 'pve1', cause: 'abrupt-undetermined', missing: expect.arrayContaining([]) })
  })

  it('why --journal uses the netconsole log and the given node name', async () => {
    const heard = join(directory, 'netconsole.log')
    writeFileSync(heard, '6,470,1,-;x\r\n2,471,28773688,-;softdog: Initiating system reboot\r\n')
    const { code, out } = await files('recorded-powercut', '--netconsole', heard, 'web')
    expect([code, out.split('\n')[0]]).toEqual([0, 'web, from the supplied logs'])
    expect(out).toContain('netconsole  2,471,28773688,-;softdog: Initiating system reboot')
  })

  it('why --journal finds the boots in a whole journal on standard input', async () => {
    const command = new CommandLine(['why', '--journal', '-'])
    expect(await command.ended).toMatchObject({
      code: 1,
      err: expect.stringContaining('standard input contains no journal lines'),
    })
    const whole = join(directory, 'whole.txt')
    const text = (file: string) => readFileSync(recorded('update', file), 'utf8')
    writeFileSync(whole, `-- Boot ${'0'.repeat(32)} --\n${text('prev.txt')}-- Reboot --\n${text('cur.txt')}`)
    expect(await run(['why', '--journal', whole])).toMatchObject({
      code: 0,
      out: expect.stringContaining('update, certain'),
    })
  })

  it('why --journal names the file that cannot be read', async () => {
    expect(await run(['why', '--journal', '/nonexistent/prev.txt'])).toEqual({
      code: 1,
      out: '',
      err: 'Could not read /nonexistent/prev.txt (ENOENT).\n',
    })
    const prose = join(directory, 'prose.txt')
    writeFileSync(prose, 'It rebooted at night.\n')
    expect((await run(['why', '--journal', prose])).err).toBe(
      `${prose} contains no journal lines: it begins with “It rebooted at night.”. Export the journal with LC_ALL=C journalctl -b -1 -o short-iso-precise.\n`,
    )
  })
})

describe('rendering of a reboot', () => {
  const zone = process.env.TZ
  beforeAll(() => {
    process.env.TZ = 'UTC'
  })
  afterAll(() => {
    if (zone === undefined) delete process.env.TZ
    else process.env.TZ = zone
  })
  const text = (boot: number, canvas: Canvas, answer = ALL) =>
    answer.ok ? renderRebootExplanation(toRebootsView(answer, ago(0)), boot, canvas) : ''

  it.each([
    ['why-fence', -1],
    ['why-undetermined', -2],
  ])('the screen %s matches its golden file', async (name, boot) => {
    await expect(atEveryWidth((canvas) => text(boot, canvas))).toMatchFileSnapshot(golden(name))
  })

  it('escape sequences from a journal are neutralized', () => {
    const verdict = { ...verdictOf('recorded-powercut'), lines: [{ source: 'previous' as const, text: 'x\u001b[2Jy' }] }
    const shown = text(-1, { paint: createPainter(false), columns: 0 }, { ...ALL, reboots: [known(-1, 0, verdict)] })
    expect(shown).not.toContain('\u001b')
    expect(shown).toContain('x\\u001b[2Jy')
  })
})
