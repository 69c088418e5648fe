import { runChild } from '../io/process/run-child.ts'

/** The notification settings that systemd passes to a service. See sd_notify(3) and sd_watchdog_enabled(3). */
export type SystemdWatchdogSettings = { readonly intervalMs: number; readonly socket: string }

const NOTIFY_TIMEOUT_MS = 10_000
/**
 * The notification interval if the unit does not set WatchdogSec. The readiness notification is repeated in case the
 * first one is lost.
 */
const READY_NOTIFY_INTERVAL_MS = 30_000

/** Reads the notification settings from the environment. Returns undefined if systemd expects no notifications. */
export function readSystemdWatchdogSettings(env: NodeJS.ProcessEnv): SystemdWatchdogSettings | undefined {
  const { NOTIFY_SOCKET: socket, WATCHDOG_USEC: microseconds, WATCHDOG_PID: pid } = env
  const intervalMs = microseconds === undefined ? READY_NOTIFY_INTERVAL_MS : Number(microseconds) / 3000
  if (socket === undefined || socket === '' || !(intervalMs > 0)) return undefined
  if (pid !== undefined && pid !== '' && Number(pid) !== process.pid) return undefined
  return { intervalMs, socket }
}

/**
 * Notifies systemd at startup, and then periodically while `isAlive` returns true. If the event loop is blocked, the
 * notifications stop and systemd restarts the process. Node does not support Unix datagram sockets, so the messages are
 * sent with `systemd-notify`. Returns a function that stops the notifications.
 */
export function startSystemdNotifier(
  settings: SystemdWatchdogSettings,
  isAlive: () => boolean,
  env: NodeJS.ProcessEnv,
): () => void {
  const notify = () => {
    if (!isAlive()) return
    void runChild({
      command: 'systemd-notify',
      args: ['READY=1', 'WATCHDOG=1'],
      timeoutMs: NOTIFY_TIMEOUT_MS,
      env: { NOTIFY_SOCKET: settings.socket, ...(env.PATH === undefined ? {} : { PATH: env.PATH }) },
    })
  }
  notify()
  const timer = setInterval(notify, settings.intervalMs)
  return () => clearInterval(timer)
}
