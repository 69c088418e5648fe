import { setTimeout as sleep } from 'node:timers/promises'
import { SecretMissing } from '../../config/secret.ts'
import { durationText } from '../../core/phrase.ts'
import { sanitizeLine } from '../../core/visible.ts'
import {
  type DeviceErrorCode,
  type DeviceIdentity,
  type DeviceOutcome,
  deviceFailure,
  OFF_SEND_DEADLINE_MS,
  type OutletReading,
  type PowerDevice,
} from '../../ports/power-device.ts'
import { callBudgetMs, type Timing } from './timing.ts'

/**
 * The context of one call to a device. For a switch command, the driver must call `mayLeave` just before it writes the
 * first byte, and send nothing if that returns false.
 */
export type DeviceCall = { readonly signal: AbortSignal; readonly mayLeave?: () => boolean }

export type SwitchCommand = {
  readonly outlet: string
  readonly state: 'on' | 'off'
  /**
   * The delay after which the device turns the outlet back on. It is set only for an OFF, after `arm` has succeeded.
   */
  readonly onAfterSeconds?: number
}

/**
 * The protocol of one kind of device. Its error messages are clauses, such as `it refuses the password`. Methods may
 * throw `SecretMissing`.
 */
export interface DeviceProtocol {
  /** Reads from the device itself, never from a cache. If `outlet` is given, the other outlets may be omitted. */
  look(call: DeviceCall, outlet?: string): Promise<DeviceOutcome<DeviceIdentity>>
  /** Sends the command once. A success means only that the device acknowledged it. */
  switch(command: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>>
  arm?(outlet: string, seconds: number, call: DeviceCall): Promise<DeviceOutcome<void>>
  disarm?(outlet: string, call: DeviceCall): Promise<DeviceOutcome<void>>
  close?(): Promise<void>
}

export type DeviceOptions = {
  readonly name: string
  readonly driver: string
  /** The address to show in error messages. It must not contain a secret. */
  readonly address: string
  readonly timing: Timing
  /** Whether a reading lists all outlets. The default is true. */
  readonly listsAll?: boolean
  /**
   * Whether reading the device is so slow that a power-off could miss its deadline. If so, the identity from the
   * preceding `identify` is trusted instead.
   */
  readonly readsSlowly?: boolean
  /**
   * Whether a slow external program does the switching. Such a program only has to be started before the power-off
   * deadline. It then keeps running until it finishes, its own timeout expires or the host responds again.
   */
  readonly switchesSlowly?: boolean
}

export const SUCCESS_OUTCOME: DeviceOutcome<void> = { ok: true, value: undefined }

export function failed(code: DeviceErrorCode, sentence: string, mayHaveLanded = false): DeviceOutcome<never> {
  return deviceFailure({ code, sentence, mayHaveLanded })
}

const MAX_TEXT_CHARACTERS = 128
const READ_BACK_PAUSE_MS = 400
const NO_TIMER_FAILURE = failed('not-supported', 'the device has no built-in timer')

/** Sanitizes text from a device into one short line. Returns undefined if the value is empty or not a string. */
export function sanitizeDeviceText(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  return sanitizeLine(value.trim().slice(0, MAX_TEXT_CHARACTERS)) || undefined
}

/**
 * Implements a power device on top of a protocol. It verifies the device's identity before switching, enforces the
 * deadline of an OFF, reads the state back, and ends every call within `callBudgetMs`.
 */
export class VerifiedDevice implements PowerDevice {
  readonly name: string
  readonly driver: string
  readonly listsAll: boolean
  readonly #options: DeviceOptions
  readonly #protocol: DeviceProtocol
  readonly #activeCalls = new Set<AbortController>()
  /**
   * The ID that the device reported in the last `identify` call. The caller has verified that it is the expected one.
   */
  #deviceId: string | undefined

  constructor(facts: DeviceOptions, protocol: DeviceProtocol) {
    this.name = facts.name
    this.driver = facts.driver
    this.listsAll = facts.listsAll ?? true
    this.#options = facts
    this.#protocol = protocol
  }

  identify(signal: AbortSignal): Promise<DeviceOutcome<DeviceIdentity>> {
    return this.#call('identifying the device', signal, async (call) => {
      const seen = await this.#readWithRetry(call)
      if (seen.ok) this.#deviceId = seen.value.deviceId
      return seen
    })
  }

  readAll(signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    return this.#call('reading its outlets', signal, (call) => this.#readOutlets(call))
  }

  read(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    return this.#call(`reading ${outletName(outlet)}`, signal, (call) => this.#read(outlet, call))
  }

  turnOff(
    outlet: string,
    signal: AbortSignal,
    withinMs = OFF_SEND_DEADLINE_MS,
    onAfterSeconds?: number,
  ): Promise<DeviceOutcome<OutletReading>> {
    const command = { outlet, state: 'off', onAfterSeconds } as const
    // The deadline is also compared with the clock, because a suspended process can resume before its timers fire.
    const endMs = performance.now() + withinMs
    const mayLeave = () => performance.now() < endMs
    return this.#call(`turning ${outletName(outlet)} off`, signal, async (call) => {
      const send = (within: DeviceCall) => this.#send(command, within, mayLeave)
      const sent = await (this.#options.switchesSlowly ? send(call) : this.#withDeadline(withinMs, call.signal, send))
      return sent.ok ? this.#readBack(command, call) : sent
    })
  }

  turnOn(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    const command = { outlet, state: 'on' } as const
    return this.#call(`turning ${outletName(outlet)} on`, signal, async (call) => {
      const sent = await this.#send(command, call, () => true)
      return sent.ok ? this.#readBack(command, call) : sent
    })
  }

  arm(outlet: string, seconds: number, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    return this.#call(`arming the timer for ${outletName(outlet)}`, signal, async (call) => {
      if (this.#protocol.arm === undefined) return NO_TIMER_FAILURE
      const found = await this.#read(outlet, call)
      return found.ok ? this.#protocol.arm(outlet, seconds, call) : found
    })
  }

  disarm(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    return this.#call(`disarming the timer for ${outletName(outlet)}`, signal, async (call) => {
      if (this.#protocol.disarm === undefined) return NO_TIMER_FAILURE
      const found = await this.#read(outlet, call)
      return found.ok ? this.#protocol.disarm(outlet, call) : found
    })
  }

  async close(): Promise<void> {
    for (const call of this.#activeCalls) call.abort()
    await this.#protocol.close?.()
  }

  /**
   * Reads the device and retries once, because Wi-Fi occasionally drops a connection. Switch commands are not retried
   * here; the caller decides that.
   */
  async #readWithRetry(call: DeviceCall, outlet?: string): Promise<DeviceOutcome<DeviceIdentity>> {
    const seen = await this.#protocol.look(call, outlet)
    const isLost = !seen.ok && (seen.error.code === 'unreachable' || seen.error.code === 'timeout')
    return isLost ? this.#protocol.look(call, outlet) : seen
  }

  async #readOutlets(call: DeviceCall, outlet?: string): Promise<DeviceOutcome<readonly OutletReading[]>> {
    const seen = await this.#readWithRetry(call, outlet)
    if (!seen.ok) return seen
    const { deviceId, outlets } = seen.value
    this.#deviceId ??= deviceId
    if (deviceId === this.#deviceId) return { ok: true, value: outlets }
    return failed('identity-mismatch', `device ${deviceId} responded instead of ${this.#deviceId}`)
  }

  async #read(outlet: string, call: DeviceCall): Promise<DeviceOutcome<OutletReading>> {
    const all = await this.#readOutlets(call, outlet)
    if (!all.ok) return all
    const reading = all.value.find((each) => each.outlet === outlet)
    return reading === undefined ? failed('no-such-outlet', 'no such outlet') : { ok: true, value: reading }
  }

  async #send(command: SwitchCommand, call: DeviceCall, mayLeave: () => boolean): Promise<DeviceOutcome<void>> {
    if (command.state === 'on' || this.#options.readsSlowly !== true || this.#deviceId === undefined) {
      const before = await this.#read(command.outlet, call)
      if (!before.ok) return before
    }
    if (!mayLeave()) return failed('timeout', 'the command could not be sent in time: nothing was switched')
    return this.#protocol.switch(command, { ...call, mayLeave })
  }

  async #readBack({ outlet, state }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<OutletReading>> {
    const endMs = performance.now() + this.#options.timing.verifyWithin
    for (;;) {
      // One last reading is taken after the deadline, because a server such as upsd may return cached values until
      // then.
      const isLast = performance.now() >= endMs
      const read = await this.#read(outlet, call)
      if (!read.ok) {
        return failed(
          read.error.code,
          `the command was accepted, but the result could not be verified: ${read.error.sentence}`,
          true,
        )
      }
      // The power reading is omitted, because the meter lags behind the relay and would still show the old value.
      if (read.value.state === state) return { ok: true, value: { ...read.value, watts: undefined } }
      if (isLast) {
        return failed(
          'refused',
          `the command was accepted, but ${read.value.state === 'unknown' ? 'the device has not reported its state since' : `the power is still ${read.value.state}`}`,
          true,
        )
      }
      // If the call is cancelled during this pause, the next reading reports the cancellation.
      await sleep(READ_BACK_PAUSE_MS, undefined, { signal: call.signal }).catch(() => {})
    }
  }

  async #call<T>(
    doing: string,
    signal: AbortSignal,
    work: (call: DeviceCall) => Promise<DeviceOutcome<T>>,
  ): Promise<DeviceOutcome<T>> {
    const outcome = await this.#withDeadline(callBudgetMs(this.#options.timing), signal, work)
    if (outcome.ok) return outcome
    const sentence = `${this.name} (${this.driver} at ${this.#options.address}), ${doing}: ${outcome.error.sentence}`
    return deviceFailure({ ...outcome.error, sentence })
  }

  /** Runs `work` with a signal that aborts when `signal` does, when the device is closed, or after `ms`. */
  async #withDeadline<T>(
    ms: number,
    signal: AbortSignal,
    work: (call: DeviceCall) => Promise<DeviceOutcome<T>>,
  ): Promise<DeviceOutcome<T>> {
    if (signal.aborted) return failed('aborted', 'the call was cancelled')
    const call = new AbortController()
    const abort = () => call.abort()
    const timer = setTimeout(() => call.abort('timeout'), ms)
    signal.addEventListener('abort', abort)
    this.#activeCalls.add(call)
    try {
      const outcome = await work({ signal: call.signal })
      if (outcome.ok || outcome.error.code !== 'aborted' || call.signal.reason !== 'timeout') return outcome
      return failed('timeout', `timed out after ${durationText(ms)}`, outcome.error.mayHaveLanded)
    } catch (error) {
      if (!(error instanceof SecretMissing)) throw error
      // The secret may have become unreadable only after the command was sent, so the command may have taken effect.
      return failed('credentials-refused', error.message, true)
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      this.#activeCalls.delete(call)
    }
  }
}

function outletName(outlet: string): string {
  return outlet === '' ? 'the power' : `outlet ${outlet}`
}
