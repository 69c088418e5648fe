import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FORWARDED } from '../../test/faces/caller.ts'
import { run } from '../../test/faces/command-line.ts'
import { call, startTestServer, type TestServer } from '../../test/faces/serving.ts'
import { FakeHaCluster } from '../../test/support/engine/node-watchdog/ha-cluster.ts'
import { FakeWatchdogMuxShell } from '../../test/support/engine/node-watchdog/mux-shell.ts'
import { createTestRunner } from '../../test/support/engine/runner.ts'
import { MemoryServiceJournal } from '../../test/support/engine/service-journal.ts'
import { PacedClock } from '../app/system-clock.ts'
import { toAuditJson } from '../core/risk-catalog/outputs.ts'
import { createRisk } from '../core/risk-catalog/risk.ts'
import { createDisarmStore, DisarmService } from '../engine/node-watchdog/disarm-service.ts'

const golden = (name: string) => new URL(`../../test/golden/cli/${name}.txt`, import.meta.url).pathname

let site: TestServer
let service: DisarmService
let ha: FakeHaCluster
let shell: FakeWatchdogMuxShell
beforeEach(async () => {
  site = await startTestServer()
  const clock = new PacedClock(200)
  ha = new FakeHaCluster(clock)
  ha.lines = ["Nov 20 18:58:28 pve1 watchdog-mux[134]: Watchdog driver 'Software Watchdog', version 0"]
  shell = new FakeWatchdogMuxShell()
  const journal = new MemoryServiceJournal()
  service = new DisarmService({
    clock,
    store: createDisarmStore(journal),
    actions: createTestRunner({ clock, watches: () => [ha], shells: () => [shell] }),
    watches: () => [ha],
    shells: () => [shell],
    report: () => {},
    state: () => journal.state(),
    reportRearmOverdue: () => {},
  })
  site.daemon.watchdogs = service
  site.daemon.now = () => clock.now()
  shell.getExtraFacts = () => ({ marker: ha.nodesHoldingWatchdog.includes('pve1') })
})
afterEach(async () => {
  await service.stop()
  await site.close()
})

const command = (...args: string[]) => run([...args, '--state-directory', site.directory])
/** Strips the timestamps. */
const steps = (out: string) => out.replaceAll(/^\d\d:\d\d:\d\d {2}/gm, '')

describe('node-watchdog', () => {
  it('node-watchdog status shows what holds and feeds the watchdog, and the risk', async () => {
    const { code, out } = await command('node-watchdog', 'status', 'pve1')
    expect(code).toBe(0)
    await expect(out).toMatchFileSnapshot(golden('node-watchdog-status'))
    const json = await command('node-watchdog', 'status', 'pve2', '--json')
    expect(JSON.parse(json.out)).toMatchObject({
      node: 'pve2',
      cluster: 'home',
      armed: 'armed',
      journal: { driver: 'Software Watchdog' },
      working: false,
    })
    expect(JSON.parse(json.out).inside).toBeUndefined()
    expect(await command('node-watchdog', 'status', 'pve9')).toMatchObject({ code: 1, out: '' })
  })

  it('node-watchdog disarm --for and arm print each step', async () => {
    const { code, out, err } = await command('node-watchdog', 'disarm', 'pve1', '--for', '30d', '--yes')
    expect(code).toBe(0)
    expect(err).toContain('will be disarmed for the whole cluster that pve1 belongs to')
    await expect(steps(out)).toMatchFileSnapshot(golden('node-watchdog-disarm'))
    expect(ha.armedState).toBe('disarmed')
    const status = await command('node-watchdog', 'status', 'pve1')
    expect(status.out).toMatch(/requested +disarmed, will be re-armed in 29 d \d+ h, requested by cli:anna, done\./)
    const armed = await command('node-watchdog', 'arm', 'pve1')
    expect(armed).toMatchObject({ code: 0, err: '' })
    expect(steps(armed.out)).toContain('pve1: HA in cluster home is armed again.')
    expect(ha.armedState).toBe('armed')
  })

  it('node-watchdog disarm --for-good prints each step', async () => {
    const { code, out } = await command('node-watchdog', 'disarm', 'pve1', '--for-good', '-y')
    expect(code).toBe(0)
    // Whether it has to wait for the clients depends on timing.
    const shown = steps(out).replace(/^.* still has clients\. .*\n/m, '')
    await expect(shown).toMatchFileSnapshot(golden('node-watchdog-for-good'))
    expect(shell.running).toBe(false)
    await expect((await command('node-watchdog', 'status', 'pve1')).out).toMatchFileSnapshot(
      golden('node-watchdog-status-for-good'),
    )
  })

  it('node-watchdog explains a refusal, and gives manual steps if the API cannot do it', async () => {
    ha.armedState = 'unknown'
    const { code, err } = await command('node-watchdog', 'disarm', 'pve1', '--for', '2h', '--yes')
    expect(code).toBe(1)
    expect(err).toContain('Refused: Disarming HA through the API requires pve-ha-manager 5.1.3 (Proxmox VE 9.2)')
    expect(err).toContain('ha-manager set vm:100 --state ignored')
    ha.armedState = 'armed'
    ha.queuedFailures = [{ ok: false, code: 'forbidden', sentence: 'It needs Sys.Console on /.' }]
    const refused = await command('node-watchdog', 'disarm', 'pve1', '--for', '2h', '--yes')
    expect(refused.code).toBe(5)
    expect(refused.out).toContain('It needs Sys.Console on /.')
  })

  it.each([
    [['pve1', '--yes']],
    [['pve1', '--for', '2h', '--for-good', '--yes']],
    [['pve1', '--for', 'soon', '--yes']],
    [['pve1', '--for', '2h', '--mode', 'panic', '--yes']],
    [['pve1', '--for', '2h']],
  ])('node-watchdog disarm %j is a usage error', async (args) => {
    expect((await command('node-watchdog', 'disarm', ...args)).code).toBe(64)
    expect(ha.receivedRequests).toEqual([])
  })

  it('the node watchdog route needs a login from other machines, and reports a missing cluster', async () => {
    const answer = await fetch(`${site.url}/api/v1/nodes/pve1/watchdog`, { headers: FORWARDED })
    expect(answer.status).toBe(401)
    expect((await fetch(`${site.url}/api/v1/audit`, { headers: FORWARDED })).status).toBe(401)
    site.daemon.watchdogs = undefined
    expect(await call(site.socketPath, 'POST', '/api/v1/nodes/pve1/watchdog/arm', '{"by":"x"}')).toMatchObject({
      status: 404,
      body: { error: { code: 'no-such-cluster' } },
    })
  })
})

describe('audit', () => {
  const WARNING = createRisk('one-channel', 'Only one channel is configured: mail.', {
    remedy: 'Add a second.',
    command: undefined,
  })
  const CRITICAL = createRisk('fence-near', 'pve2: HA has lost its lock.', {
    remedy: 'Look at once.',
    cluster: 'home',
    node: 'pve2',
  })
  const INFO = createRisk('fping-missing', 'fping is not installed here.', { remedy: 'apt install fping' })

  it.each([
    [[], 0],
    [[INFO], 0],
    [[WARNING, INFO], 1],
    [[CRITICAL, WARNING], 2],
  ])('the exit code of audit reflects its most severe finding', async (found, code) => {
    site.daemon.found = found
    expect((await command('audit')).code).toBe(code)
    const json = await command('audit', '--json')
    expect(json.code).toBe(code)
    expect(JSON.parse(json.out)).toEqual({ worst: found[0]?.severity ?? null, findings: found.map(toAuditJson) })
  })

  it('audit prints each finding with its reason and remedy', async () => {
    site.daemon.found = [CRITICAL, WARNING, INFO]
    await expect((await command('audit')).out).toMatchFileSnapshot(golden('audit'))
  })

  it('audit --all also explains info findings, with the remedy for each node', async () => {
    site.daemon.found = ['pve1', 'pve2'].map((node) => ({ ...INFO, cluster: 'home', node, remedy: `Check ${node}.` }))
    expect((await command('audit', '--all')).out).toMatch(/Why: .*\n {2}Do: {2}Check pve1\.\n {2}Do: {2}Check pve2\.\n/)
  })

  it('audit works from the configuration if no watchdog is running', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'audit-'))
    const file = join(folder, 'watchdog.yaml')
    writeFileSync(file, `mode: dry-run\nstateDirectory: ${folder}\n`)
    const { code, out, err } = await run(['audit', '--config', file])
    rmSync(folder, { recursive: true })
    expect(code).toBe(2)
    expect(err).toContain('Auditing directly from the configuration.')
    expect(out).toContain('critical no-channel: No notification channel is configured')
    expect(out).not.toContain('drill')
  })
})
