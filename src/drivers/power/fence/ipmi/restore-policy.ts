import { MissingSecretError } from '../../../../config/secret.ts'
import { HOUR_MS } from '../../../../core/time.ts'
import type { OutletReading } from '../../../../ports/power-device.ts'
import type { IpmiSettings } from './driver.ts'
import { Ipmitool } from './ipmitool.ts'

/** The words of `chassis status` (ipmitool, lib/ipmi_chassis.c). */
const RESTORE_POLICIES = new Map<string | undefined, OutletReading['restorePolicy']>([
  ['always-on', 'on'],
  ['always-off', 'off'],
  ['previous', 'last'],
])
const READ_INTERVAL_MS = 6 * HOUR_MS
/** A BMC has few sessions, so the request waits until the driver has been idle for this long. */
const IDLE_MS = 1_000

/** Reads a BMC's restore policy in the background. Nothing waits for the request, and its failure is ignored. */
export class RestorePolicyReader {
  readonly #closed = new AbortController()
  #timer: NodeJS.Timeout | undefined
  #dueAtMs = 0
  latest: OutletReading['restorePolicy']

  /** Schedules a request if one is due. `settings` must name the cipher suite that works. */
  schedule(settings: IpmiSettings): void {
    this.postpone()
    if (performance.now() < this.#dueAtMs || this.#closed.signal.aborted) return
    this.#timer = setTimeout(() => void this.#read(settings), IDLE_MS).unref()
  }

  /** Cancels a request that has not begun. It stays due. */
  postpone(): void {
    clearTimeout(this.#timer)
  }

  close(): void {
    this.postpone()
    this.#closed.abort()
  }

  async #read(settings: IpmiSettings): Promise<void> {
    this.#dueAtMs = performance.now() + READ_INTERVAL_MS
    try {
      // With a separate client, a rejection cannot hold back the driver's logins or change its cipher suite.
      const status = await new Ipmitool(settings).run(['chassis', 'status'], this.#closed.signal)
      if (status.ok) this.latest = RESTORE_POLICIES.get(/^Power Restore Policy +: (\S+)$/m.exec(status.value)?.[1])
    } catch (error) {
      if (!(error instanceof MissingSecretError)) throw error
    }
  }
}
