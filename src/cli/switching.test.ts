import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { CommandLine } from '../../test/faces/command-line.ts'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { call, startTestServer, type TestServer, until } from '../../test/faces/serving.ts'
import { healthySiteState, powerCyclingState } from '../../test/faces/situation.ts'
import { serveHttp } from '../http/serve.ts'

let served: TestServer
let daemon: FakeDaemon
const running: CommandLine[] = []
beforeEach(async () => {
  daemon = new FakeDaemon(healthySiteState())
  daemon.report('watchdog-started', 'long ago')
  daemon.report('cycle-done', 'An earlier cycle.', { host: 'pve2', operation: 'plan-1' })
  served = await startTestServer(daemon)
})
afterEach(async () => {
  for (const { child, ended } of running.splice(0)) {
    child.kill('SIGKILL')
    await ended
  }
  await served.close()
})

function start(...args: string[]): CommandLine {
  const line = new CommandLine([...args, '--state-directory', served.directory])
  running.push(line)
  return line
}

const about = { host: 'pve2', operation: 'plan-9' }

describe('switching outlets manually', () => {
  it('an outlets command announces the action, sends the request and prints each step', async () => {
    daemon.answer = () => {
      daemon.current = powerCyclingState()
      daemon.report('cycle-planned', 'A power cycle of pve2 is planned.', about)
      return { ok: true, code: 'cycling', sentence: 'The power cycle of pve2 begins.' }
    }
    const line = start('outlets', 'cycle', 'pve2', '--yes', '--reason', 'it hangs', '--hold', '5m')
    await until(() => line.out.includes('is planned'))
    daemon.report('outlets-off', 'Outlet strip/1 of pve2 is confirmed to be off.', about)
    await until(() => line.out.includes('confirmed to be off'))
    daemon.report('cycle-done', 'Outlet strip/1 of pve2 is confirmed to be on.', about)
    daemon.current = healthySiteState()
    const { code, out, err } = await line.ended
    expect(code).toBe(0)
    expect(out).toBe(
      [
        'The power cycle of pve2 begins.',
        '12:00:00  A power cycle of pve2 is planned.',
        '12:00:00  Outlet strip/1 of pve2 is confirmed to be off.',
        '12:00:00  Outlet strip/1 of pve2 is confirmed to be on.',
        '',
      ].join('\n'),
    )
    expect(err).toContain('Outlet strip/1 (pve2) is on, 61.0 W.')
    expect(err).toContain('pve2 is still responding. Cutting its power will stop everything that is running on it.')
    expect(err).toContain('kept off for 5 min, and turned on')
    expect(daemon.orders).toEqual([
      {
        by: 'cli:anna',
        order: 'switch',
        target: 'pve2',
        goal: 'cycle',
        reason: 'it hangs',
        protected: false,
        holdMs: 300_000,
      },
    ])
  })

  it.each([
    ['cycle-abandoned', 3],
    ['switched-on', 4],
    ['cycle-failed', 5],
  ] as const)('an outlets command exits with a matching code after %s', async (end, code) => {
    daemon.answer = () => {
      daemon.report('cycle-planned', 'Planned.', about)
      daemon.report(end, 'The end.', about)
      return { ok: true, code: 'cycling', sentence: 'It begins.', operation: 'plan-9' }
    }
    expect(await start('outlets', 'cycle', 'strip/1', '--yes').ended).toMatchObject({ code })
    expect(daemon.orders).toMatchObject([{ target: 'strip/1' }])
  })

  it('an outlets command ends if the outlet is already in the requested state', async () => {
    const line = start('outlets', 'on', 'pve2', '--yes')
    expect(await line.ended).toMatchObject({ code: 0, out: 'Recorded.\n' })
  })

  it('an outlets command sends no request for an unknown name', async () => {
    const { code, err } = await start('outlets', 'cycle', 'pve9', '--yes').ended
    expect([code, daemon.orders.length]).toEqual([1, 0])
    expect(err).toContain('hosts with a power device: pve1, pve2, pve3, pve4')
  })

  it('an outlets command prints a refusal', async () => {
    daemon.answer = () => ({ ok: false, code: 'protected-outlet', sentence: 'Outlet 4 is protected.' })
    const { code, err } = await start('outlets', 'cycle', 'strip/4', '--yes').ended
    expect(code).toBe(1)
    expect(err).toContain('The outlet is protected: pass --protected to switch it.')
    expect(err).toContain('Refused: Outlet 4 is protected.')
  })

  it('an outlets command warns about an outlet named after another host, but still sends the request', async () => {
    const pin = { device: 'strip', deviceId: '8006AF01', model: 'HS300(US)', at: daemon.clock }
    daemon.current = healthySiteState({ pins: { strip: { ...pin, aliases: { '0': 'pve1', '1': 'pve3 server' } } } })
    const sentence =
      'Outlet strip/1 is called “pve3 server” on the device but is configured for pve2; outlets are numbered from 0.'
    const status = await start('status').ended
    expect(status.out).toContain(sentence)
    const { code, err } = await start('outlets', 'on', 'pve2', '--yes').ended
    expect([code, daemon.orders.length]).toEqual([0, 1])
    expect(err).toContain(`WARNING: ${sentence} Check the cabling first.`)
  })

  it('an outlets command follows a power operation across a restart of the watchdog', async () => {
    daemon.answer = () => {
      daemon.current = powerCyclingState()
      daemon.report('cycle-planned', 'Planned.', about)
      return { ok: true, code: 'cycling', sentence: 'It begins.' }
    }
    const line = start('outlets', 'cycle', 'pve2', '--yes')
    await until(() => line.out.includes('Planned.'))
    await served.http.close()
    await until(() => line.err.includes('Waiting for it'))
    daemon.report('cycle-done', 'Done while nobody looked.', about)
    daemon.current = healthySiteState()
    const again = await serveHttp({
      access: served.access,
      daemon,
      socketPath: served.socketPath,
      port: 0,
      host: '127.0.0.1',
    })
    expect(await line.ended).toMatchObject({ code: 0, out: expect.stringContaining('Done while nobody looked.') })
    await again.close()
  })

  it('a power operation continues if the command is interrupted', async () => {
    daemon.answer = () => {
      daemon.current = powerCyclingState()
      return { ok: true, code: 'cycling', sentence: 'It begins.' }
    }
    const line = start('outlets', 'cycle', 'pve2', '--yes')
    await until(() => line.out.includes('It begins.'))
    // The signal handler is installed once the first poll has returned.
    await until(() => daemon.orders.length === 1)
    await call(served.socketPath, 'GET', '/api/v1/health')
    await new Promise((resolve) => setTimeout(resolve, 300))
    line.child.kill('SIGINT')
    expect(await line.ended).toMatchObject({
      code: 130,
      err: expect.stringContaining('The watchdog will continue the operation'),
    })
  })
})

describe('watching', () => {
  it('events --follow prints each event once across a restart, until interrupted', async () => {
    const line = start('events', '--follow', '--code', 'host-up')
    await until(() => daemon.listeners > 1)
    daemon.report('host-up', 'pve1 answers.', { host: 'pve1' })
    daemon.report('host-down', 'pve2 is dead.', { host: 'pve2' })
    await until(() => line.out.includes('pve1 answers.'))
    await served.http.close()
    daemon.report('host-up', 'pve2 answers.', { host: 'pve2' })
    const again = await serveHttp({
      access: served.access,
      daemon,
      socketPath: served.socketPath,
      port: 0,
      host: '127.0.0.1',
    })
    await until(() => line.out.includes('pve2 answers.'))
    line.child.kill('SIGINT')
    const { code, out } = await line.ended
    expect(code).toBe(0)
    expect(
      out
        .trim()
        .split('\n')
        .map((text) => text.slice(53)),
    ).toEqual(['pve1 answers.', 'pve2 answers.'])
    await again.close()
  })

  it('status --watch redraws when the status changes', async () => {
    const line = start('status', '--watch')
    await until(() => line.out.includes('healthy'))
    daemon.current = powerCyclingState()
    await until(() => line.out.includes('Power cycle of pve2'))
    line.child.kill('SIGINT')
    expect(await line.ended).toMatchObject({ code: 0, err: '' })
  })

  it('cluster --watch --json prints JSON even if there is nothing to show', async () => {
    const line = start('cluster', 'nowhere', '--watch', '--json')
    await until(() => line.out.includes('\n'))
    line.child.kill('SIGINT')
    expect(await line.ended).toMatchObject({ code: 0, err: '' })
    expect(JSON.parse(line.out)).toEqual({ error: expect.stringContaining('cluster') })
  })

  it('a command exits quietly when its output pipe is closed', async () => {
    const line = start('status', '--watch', '--json')
    await until(() => line.out.length > 0)
    line.child.stdout.destroy()
    let rounds = 0
    const change = setInterval(() => {
      rounds += 1
      daemon.wrong = { rounds }
    }, 100)
    const { code, err } = await line.ended
    clearInterval(change)
    expect([code, err]).toEqual([141, ''])
  })
})
