import { runChild } from '../process/run-child.ts'

/** What systemd passes to a service that it waits for or watches: sd_notify(3), sd_watchdog_enabled(3). */
export type ServiceWatchdog = { readonly everyMs: number; readonly socket: string }

const NOTIFY_TIMEOUT_MS = 10_000
/** Where it only waits for the start: that is said again, should the first word be lost. */
const READY_EVERY_MS = 30_000

/** Undefined where nobody outside waits for this process or watches it. */
export function serviceWatchdog(env: NodeJS.ProcessEnv): ServiceWatchdog | undefined {
  const { NOTIFY_SOCKET: socket, WATCHDOG_USEC: microseconds, WATCHDOG_PID: pid } = env
  const everyMs = microseconds === undefined ? READY_EVERY_MS : Number(microseconds) / 3000
  if (socket === undefined || socket === '' || !(everyMs > 0)) return undefined
  if (pid !== undefined && pid !== '' && Number(pid) !== process.pid) return undefined
  return { everyMs, socket }
}

/**
 * Notifies systemd of the start, and again while `alive` holds. A process whose loop is blocked sends nothing, and
 * systemd restarts it: the one fault that it cannot see itself. Node has no Unix datagram sockets, so `systemd-notify`
 * carries the message. Answers how to stop.
 */
export function notifyServiceWatchdog(
  watchdog: ServiceWatchdog,
  alive: () => boolean,
  env: NodeJS.ProcessEnv,
): () => void {
  const report = () => {
    if (!alive()) return
    void runChild({
      command: 'systemd-notify',
      args: ['READY=1', 'WATCHDOG=1'],
      timeoutMs: NOTIFY_TIMEOUT_MS,
      env: { NOTIFY_SOCKET: watchdog.socket, ...(env.PATH === undefined ? {} : { PATH: env.PATH }) },
    })
  }
  report()
  const timer = setInterval(report, watchdog.everyMs)
  return () => clearInterval(timer)
}
