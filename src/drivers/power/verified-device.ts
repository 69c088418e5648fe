import { setTimeout as sleep } from 'node:timers/promises'
import { MissingSecretError } from '../../config/secret.ts'
import { sanitizeLine } from '../../core/escape.ts'
import { formatDurationText } from '../../core/format.ts'
import {
  type DeviceErrorCode,
  type DeviceIdentity,
  type DeviceOutcome,
  deviceFailure,
  OFF_COMMAND_SEND_DEADLINE_MS,
  type OutletReading,
  type PowerDevice,
} from '../../ports/power-device.ts'
import { callBudgetMs, type Timing } from './timing.ts'

/**
 * The context of one call to a device. For a switch command, the driver must call `canSend` just before it writes the
 * first byte, and send nothing if that returns false.
 */
export type DeviceCall = { readonly signal: AbortSignal; readonly canSend?: () => boolean }

export type SwitchCommand = {
  readonly outlet: string
  readonly state: 'on' | 'off'
  /**
   * The delay after which the device turns the outlet back on. It is set only for a power-off command, after `arm` has
   * succeeded.
   */
  readonly autoOnDelaySeconds?: number
}

/**
 * The protocol of one kind of device. Methods may throw `MissingSecretError`.
 *
 * Error messages must be lower-case fragments, such as `the device rejected the login`, because the caller prefixes
 * them with the device name.
 */
export interface DeviceProtocol {
  /** Reads from the device itself, never from a cache. If `outlet` is given, the other outlets may be omitted. */
  inspect(call: DeviceCall, outlet?: string): Promise<DeviceOutcome<DeviceIdentity>>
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
  readonly listsAllOutlets?: boolean
  /**
   * Whether reading the device is so slow that a power-off could miss its deadline. If so, the device is not read again
   * before a power-off, and the result of the preceding `identify` call is trusted.
   */
  readonly hasSlowReads?: boolean
  /**
   * Whether a slow external program does the switching. If true, the power-off deadline applies only to starting the
   * program. The program may keep running until its own timeout expires or the host responds again.
   */
  readonly hasSlowSwitching?: boolean
}

export const SUCCESS_OUTCOME: DeviceOutcome<void> = { ok: true, value: undefined }

export function failed(code: DeviceErrorCode, sentence: string, mayHaveTakenEffect = false): DeviceOutcome<never> {
  return deviceFailure({ code, sentence, mayHaveTakenEffect })
}

const MAX_TEXT_CHARACTERS = 128
const READ_BACK_INTERVAL_MS = 400
const NO_TIMER_FAILURE = failed('not-supported', 'the device has no built-in timer')

/** Sanitizes text from a device into one short line. Returns undefined if the value is empty or not a string. */
export function sanitizeDeviceText(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  return sanitizeLine(value.trim().slice(0, MAX_TEXT_CHARACTERS)) || undefined
}

/**
 * Implements `PowerDevice` on top of a `DeviceProtocol`. It verifies the device's identity before switching, enforces
 * the deadline for sending a power-off command, reads the state back, and limits every call to `callBudgetMs`.
 */
export class VerifiedDevice implements PowerDevice {
  readonly name: string
  readonly driver: string
  readonly listsAllOutlets: boolean
  readonly #options: DeviceOptions
  readonly #protocol: DeviceProtocol
  readonly #activeCalls = new Set<AbortController>()
  /**
   * The device ID from the last successful `identify` call. The caller is responsible for checking that it is the
   * expected ID.
   */
  #deviceId: string | undefined

  constructor(options: DeviceOptions, protocol: DeviceProtocol) {
    this.name = options.name
    this.driver = options.driver
    this.listsAllOutlets = options.listsAllOutlets ?? true
    this.#options = options
    this.#protocol = protocol
  }

  identify(signal: AbortSignal): Promise<DeviceOutcome<DeviceIdentity>> {
    return this.#call('identifying the device', signal, async (call) => {
      const identity = await this.#readWithRetry(call)
      if (identity.ok) this.#deviceId = identity.value.deviceId
      return identity
    })
  }

  readAll(signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    return this.#call('reading its outlets', signal, (call) => this.#readOutlets(call))
  }

  read(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    return this.#call(`reading ${formatOutletName(outlet)}`, signal, (call) => this.#read(outlet, call))
  }

  turnOff(
    outlet: string,
    signal: AbortSignal,
    withinMs = OFF_COMMAND_SEND_DEADLINE_MS,
    autoOnDelaySeconds?: number,
  ): Promise<DeviceOutcome<OutletReading>> {
    const command = { outlet, state: 'off', autoOnDelaySeconds } as const
    // Check the clock as well as the abort signal. If the process is suspended past the deadline, this code can run
    // before the timeout has fired.
    const deadlineMs = performance.now() + withinMs
    const canSend = () => performance.now() < deadlineMs
    return this.#call(`turning ${formatOutletName(outlet)} off`, signal, async (call) => {
      const send = (sendCall: DeviceCall) => this.#send(command, sendCall, canSend)
      const result = await (this.#options.hasSlowSwitching
        ? send(call)
        : this.#withDeadline(withinMs, call.signal, send))
      return result.ok ? this.#readBack(command, call) : result
    })
  }

  turnOn(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    const command = { outlet, state: 'on' } as const
    return this.#call(`turning ${formatOutletName(outlet)} on`, signal, async (call) => {
      const result = await this.#send(command, call, () => true)
      return result.ok ? this.#readBack(command, call) : result
    })
  }

  arm(outlet: string, seconds: number, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    return this.#call(`arming the timer for ${formatOutletName(outlet)}`, signal, async (call) => {
      if (this.#protocol.arm === undefined) return NO_TIMER_FAILURE
      const found = await this.#read(outlet, call)
      return found.ok ? this.#protocol.arm(outlet, seconds, call) : found
    })
  }

  disarm(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    return this.#call(`disarming the timer for ${formatOutletName(outlet)}`, signal, async (call) => {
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
   * by this class; that is left to the caller.
   */
  async #readWithRetry(call: DeviceCall, outlet?: string): Promise<DeviceOutcome<DeviceIdentity>> {
    const identity = await this.#protocol.inspect(call, outlet)
    const isRetryable = !identity.ok && (identity.error.code === 'unreachable' || identity.error.code === 'timeout')
    return isRetryable ? this.#protocol.inspect(call, outlet) : identity
  }

  async #readOutlets(call: DeviceCall, outlet?: string): Promise<DeviceOutcome<readonly OutletReading[]>> {
    const identity = await this.#readWithRetry(call, outlet)
    if (!identity.ok) return identity
    const { deviceId, outlets } = identity.value
    this.#deviceId ??= deviceId
    if (deviceId === this.#deviceId) return { ok: true, value: outlets }
    return failed('identity-mismatch', `a different device responded: expected ID ${this.#deviceId}, got ${deviceId}`)
  }

  async #read(outlet: string, call: DeviceCall): Promise<DeviceOutcome<OutletReading>> {
    const readings = await this.#readOutlets(call, outlet)
    if (!readings.ok) return readings
    const reading = readings.value.find((candidate) => candidate.outlet === outlet)
    return reading === undefined ? failed('no-such-outlet', 'no such outlet') : { ok: true, value: reading }
  }

  async #send(command: SwitchCommand, call: DeviceCall, canSend: () => boolean): Promise<DeviceOutcome<void>> {
    if (command.state === 'on' || this.#options.hasSlowReads !== true || this.#deviceId === undefined) {
      const before = await this.#read(command.outlet, call)
      if (!before.ok) return before
    }
    if (!canSend()) return failed('timeout', 'the command could not be sent in time: nothing was switched')
    return this.#protocol.switch(command, { ...call, canSend })
  }

  async #readBack({ outlet, state }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<OutletReading>> {
    const deadlineMs = performance.now() + this.#options.timing.verifyWithin
    for (;;) {
      // The last read must start after the deadline, because a server such as upsd may keep returning a cached state
      // until then.
      const isLast = performance.now() >= deadlineMs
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
          `the command was accepted, but ${read.value.state === 'unknown' ? 'the device has not reported its new state yet' : `the power is still ${read.value.state}`}`,
          true,
        )
      }
      // Ignore an abort during this sleep. The next read fails and reports the abort.
      await sleep(READ_BACK_INTERVAL_MS, undefined, { signal: call.signal }).catch(() => {})
    }
  }

  async #call<T>(
    action: string,
    signal: AbortSignal,
    work: (call: DeviceCall) => Promise<DeviceOutcome<T>>,
  ): Promise<DeviceOutcome<T>> {
    const outcome = await this.#withDeadline(callBudgetMs(this.#options.timing), signal, work)
    if (outcome.ok) return outcome
    const sentence = `${this.name} (${this.driver} at ${this.#options.address}), ${action}: ${outcome.error.sentence}`
    return deviceFailure({ ...outcome.error, sentence })
  }

  /** Runs `work` with a signal that aborts when `signal` does, when the device is closed, or after `ms`. */
  async #withDeadline<T>(
    ms: number,
    signal: AbortSignal,
    work: (call: DeviceCall) => Promise<DeviceOutcome<T>>,
  ): Promise<DeviceOutcome<T>> {
    if (signal.aborted) return failed('aborted', 'the operation was cancelled')
    const call = new AbortController()
    const abort = () => call.abort()
    const timer = setTimeout(() => call.abort('timeout'), ms)
    signal.addEventListener('abort', abort)
    this.#activeCalls.add(call)
    try {
      const outcome = await work({ signal: call.signal })
      if (outcome.ok || outcome.error.code !== 'aborted' || call.signal.reason !== 'timeout') return outcome
      return failed('timeout', `timed out after ${formatDurationText(ms)}`, outcome.error.mayHaveTakenEffect)
    } catch (error) {
      if (!(error instanceof MissingSecretError)) throw error
      // Report that the command may have taken effect. The secret could have become unreadable after the command was
      // sent.
      return failed('credentials-refused', error.message, true)
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      this.#activeCalls.delete(call)
    }
  }
}

function formatOutletName(outlet: string): string {
  return outlet === '' ? 'the power' : `outlet ${outlet}`
}
