import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { readSystemdWatchdogSettings, startSystemdNotifier } from './systemd-notify.ts'

let directory: string

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'service-watchdog-'))
})

afterEach(() => {
  rmSync(directory, { recursive: true, force: true })
})

/** Creates a fake `systemd-notify` that records its arguments. */
function notifier(): { readonly env: NodeJS.ProcessEnv; readonly heard: () => string[] } {
  const record = join(directory, 'heard')
  const program = join(directory, 'systemd-notify')
  writeFileSync(program, `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >> ${record}\n`)
  chmodSync(program, 0o755)
  const heard = () => (existsSync(record) ? readFileSync(record, 'utf8').trim().split('\n') : [])
  return { env: { PATH: `${directory}:/usr/bin:/bin` }, heard }
}

describe('the watchdog of the service manager', () => {
  it('notifications are enabled only if systemd expects them from this process', () => {
    const env = { NOTIFY_SOCKET: '/run/systemd/notify', WATCHDOG_USEC: '180000000' }
    expect(readSystemdWatchdogSettings(env)).toEqual({ intervalMs: 60_000, socket: '/run/systemd/notify' })
    expect(readSystemdWatchdogSettings({ ...env, WATCHDOG_PID: String(process.pid) })).toBeDefined()
    expect(readSystemdWatchdogSettings({ ...env, WATCHDOG_PID: '1' })).toBeUndefined()
    expect(readSystemdWatchdogSettings({ WATCHDOG_USEC: '1000' })).toBeUndefined()
    // Without a watchdog interval, systemd still waits for readiness.
    expect(readSystemdWatchdogSettings({ NOTIFY_SOCKET: '/run/systemd/notify' })).toMatchObject({
      socket: '/run/systemd/notify',
    })
    expect(readSystemdWatchdogSettings({ ...env, WATCHDOG_USEC: 'soon' })).toBeUndefined()
  })

  it('systemd is notified repeatedly while the daemon is healthy, and no longer once it is not', async () => {
    const { env, heard } = notifier()
    let alive = true
    const stop = startSystemdNotifier({ intervalMs: 20, socket: '/the/socket' }, () => alive, env)
    await vi.waitFor(() => expect(heard().length).toBeGreaterThan(2), { timeout: 20_000 })
    expect(new Set(heard())).toEqual(new Set(['/the/socket READY=1 WATCHDOG=1']))
    alive = false
    stop()
  })

  it('systemd receives no notification from an unhealthy daemon', async () => {
    const { env, heard } = notifier()
    let asked = 0
    const stop = startSystemdNotifier(
      { intervalMs: 5, socket: '/the/socket' },
      () => {
        asked += 1
        return false
      },
      env,
    )
    await vi.waitFor(() => expect(asked).toBeGreaterThan(5), { timeout: 20_000 })
    stop()
    expect(heard()).toEqual([])
  })
})
