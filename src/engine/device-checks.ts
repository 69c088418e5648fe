import { listDevicesForReboot, REBOOT_POLL_MS } from '../core/power/contradicted-outlets.ts'
import { deviceCheckIntervalMs } from '../core/queries/proofs.ts'
import type { DevicePoll } from '../core/state/types.ts'
import type { Clock } from '../ports/clock.ts'
import type { DeviceQueues } from './device-queues.ts'
import type { Engine } from './engine.ts'
import { listHostOutletNames } from './unlisted-outlets.ts'

/**
 * Limits CPU use. If processing a batch of check results took 10 ms, the loop then sleeps for 10 ms times this factor.
 */
const PAUSE_FACTOR = 20

/** Checks each power device periodically, so that a broken one is noticed before it is needed. */
export class PeriodicDeviceChecker {
  readonly #engine: Engine
  readonly #clock: Clock
  readonly #queues: DeviceQueues
  readonly #hasPendingPowerOn: (device: string) => boolean
  readonly #closing = new AbortController()
  #pendingResults: DevicePoll[] = []
  #isSubmitting = false

  /**
   * A device is not checked while `hasPendingPowerOn` returns true for it. That means the watchdog may have left one of
   * its outlets off, and no power operation tracks the outlet yet.
   */
  constructor(
    engine: Engine,
    clock: Clock,
    queues: DeviceQueues,
    hasPendingPowerOn: (device: string) => boolean = () => false,
  ) {
    this.#engine = engine
    this.#hasPendingPowerOn = hasPendingPowerOn
    this.#clock = clock
    this.#queues = queues
  }

  async run(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      const names = this.#engine.state.policy.devices.map(({ name }) => name)
      await Promise.all(names.map((name) => this.#check(name)))
      await this.#awaitNextRound()
    }
  }

  /** A reboot can fall between two rounds of checks, so the meters that may show it are also read meanwhile. */
  async #awaitNextRound(): Promise<void> {
    const { signal } = this.#closing
    let remainingMs = deviceCheckIntervalMs(this.#engine.state)
    for (; remainingMs > REBOOT_POLL_MS && !signal.aborted; remainingMs -= REBOOT_POLL_MS) {
      await this.#clock.sleep(REBOOT_POLL_MS, signal)
      const names = signal.aborted ? [] : listDevicesForReboot(this.#engine.state, this.#clock.now())
      await Promise.all(names.map((name) => this.#check(name)))
    }
    await this.#clock.sleep(remainingMs, signal)
  }

  close(): void {
    this.#closing.abort()
  }

  /**
   * Checks one power device. The check is skipped while a power operation is using the device, because the operation's
   * commands already show whether the device works.
   */
  async #check(device: string): Promise<void> {
    if (this.#hasPendingPowerOn(device) || this.#inUse(device)) return
    const result = await this.#queues.inspect(device, listHostOutletNames(this.#engine.state.policy, device))
    if (this.#closing.signal.aborted || (!result.ok && result.code === 'aborted')) return
    if (result.ok) {
      const { identity, readings, coversAllOutlets } = result
      this.#pendingResults.push({ kind: 'device-read', device, identity, readings, coversAllOutlets })
    } else {
      this.#pendingResults.push({ kind: 'device-failed', device, code: result.code, sentence: result.sentence })
    }
    await this.#submitResults()
  }

  /**
   * Passes the check results to the engine in batches. The engine is slow to process an input when there are thousands
   * of hosts, so this method sleeps after each batch. Results that arrive during the sleep form the next batch.
   */
  async #submitResults(): Promise<void> {
    if (this.#isSubmitting) return
    this.#isSubmitting = true
    try {
      while (this.#pendingResults.length > 0 && !this.#closing.signal.aborted) {
        const results = this.#pendingResults
        this.#pendingResults = []
        const startedMs = this.#clock.now().monoMs
        this.#engine.dispatch({ kind: 'devices-looked-at', devicePolls: results })
        const durationMs = this.#clock.now().monoMs - startedMs
        if (durationMs > 0) await this.#clock.sleep(durationMs * PAUSE_FACTOR, this.#closing.signal)
      }
    } finally {
      this.#isSubmitting = false
    }
  }

  #inUse(device: string): boolean {
    // Power operations make no progress while there is no leader. Treat the device as idle so that it is still checked.
    if (this.#engine.state.liveRound.now?.pair?.role === 'detached') return false
    return Object.values(this.#engine.state.operations).some(({ outlets }) =>
      outlets.some(({ ref }) => ref.device === device),
    )
  }
}
