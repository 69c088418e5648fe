import { setTimeout as sleep } from 'node:timers/promises'
import { SecretMissing } from '../config/secret.ts'
import { formatDuration } from '../config/values.ts'
import { tame } from '../core/visible.ts'
import {
  type DeviceErrorCode,
  type DeviceIdentity,
  deviceFailure,
  OFF_LEAVES_WITHIN_MS,
  type Outcome,
  type OutletReading,
  type PowerDevice,
} from '../ports/power-device.ts'
import { callBudgetMs, type Timing } from './timing.ts'

/** `mayLeave` is set for a message that switches: ask it right before the first byte is written. */
export type Call = { readonly signal: AbortSignal; readonly mayLeave?: () => boolean }

export type SwitchCommand = {
  readonly outlet: string
  readonly state: 'on' | 'off'
  /** Only with an OFF, and only after `arm` has succeeded: the device turns the outlet on again after this. */
  readonly onAfterSeconds?: number
}

/**
 * The messages of one kind of device. The sentence of a failure is a clause, such as `it refuses the password`.
 * `SecretMissing` may be thrown.
 */
export interface DeviceProtocol {
  /** Asks the device itself, never a cache. Where `outlet` is given, the others may be left out. */
  look(call: Call, outlet?: string): Promise<Outcome<DeviceIdentity>>
  /** Sends the command once. Success is only an acknowledgement. */
  switch(command: SwitchCommand, call: Call): Promise<Outcome<void>>
  arm?(outlet: string, seconds: number, call: Call): Promise<Outcome<void>>
  disarm?(outlet: string, call: Call): Promise<Outcome<void>>
  close?(): Promise<void>
}

export type DeviceFacts = {
  readonly name: string
  readonly driver: string
  /** For error messages; holds no secret. */
  readonly address: string
  readonly timing: Timing
  /** Default true. */
  readonly listsAll?: boolean
  /** A reading could use up the time in which an OFF must leave: the OFF then relies on the `identify` before it. */
  readonly readsSlowly?: boolean
  /** An agent switches. It must start in time, and then runs until its own timeout or a sign of life ends it. */
  readonly switchesSlowly?: boolean
}

export const DONE: Outcome<void> = { ok: true, value: undefined }

export function failed(code: DeviceErrorCode, sentence: string, mayHaveLanded = false): Outcome<never> {
  return deviceFailure({ code, sentence, mayHaveLanded })
}

const MAX_TEXT_CHARACTERS = 128
const READ_BACK_PAUSE_MS = 400
const NO_TIMER = failed('not-supported', 'it has no timer of its own')

/** Text from a device as one short line; undefined where it is empty or not text. */
export function deviceText(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  return tame(value.trim().slice(0, MAX_TEXT_CHARACTERS)) || undefined
}

/**
 * Makes a power device of a protocol: it checks who answers before it switches, keeps an OFF to its deadline, reads back,
 * and ends every call within `callBudgetMs`.
 */
export class VerifiedDevice implements PowerDevice {
  readonly name: string
  readonly driver: string
  readonly listsAll: boolean
  readonly #facts: DeviceFacts
  readonly #protocol: DeviceProtocol
  readonly #calls = new Set<AbortController>()
  /** Who answered the last `identify`, which the core has compared with its pin. */
  #deviceId: string | undefined

  constructor(facts: DeviceFacts, protocol: DeviceProtocol) {
    this.name = facts.name
    this.driver = facts.driver
    this.listsAll = facts.listsAll ?? true
    this.#facts = facts
    this.#protocol = protocol
  }

  identify(signal: AbortSignal): Promise<Outcome<DeviceIdentity>> {
    return this.#call('identifying it', signal, async (call) => {
      const seen = await this.#look(call)
      if (seen.ok) this.#deviceId = seen.value.deviceId
      return seen
    })
  }

  readAll(signal: AbortSignal): Promise<Outcome<readonly OutletReading[]>> {
    return this.#call('reading its outlets', signal, (call) => this.#outlets(call))
  }

  read(outlet: string, signal: AbortSignal): Promise<Outcome<OutletReading>> {
    return this.#call(`reading ${named(outlet)}`, signal, (call) => this.#read(outlet, call))
  }

  turnOff(
    outlet: string,
    signal: AbortSignal,
    withinMs = OFF_LEAVES_WITHIN_MS,
    onAfterSeconds?: number,
  ): Promise<Outcome<OutletReading>> {
    const command = { outlet, state: 'off', onAfterSeconds } as const
    // The clock is asked, too: a process that stood still goes on before its timers do.
    const endMs = performance.now() + withinMs
    const mayLeave = () => performance.now() < endMs
    return this.#call(`turning ${named(outlet)} off`, signal, async (call) => {
      const send = (within: Call) => this.#send(command, within, mayLeave)
      const sent = await (this.#facts.switchesSlowly ? send(call) : this.#within(withinMs, call.signal, send))
      return sent.ok ? this.#readBack(command, call) : sent
    })
  }

  turnOn(outlet: string, signal: AbortSignal): Promise<Outcome<OutletReading>> {
    const command = { outlet, state: 'on' } as const
    return this.#call(`turning ${named(outlet)} on`, signal, async (call) => {
      const sent = await this.#send(command, call, () => true)
      return sent.ok ? this.#readBack(command, call) : sent
    })
  }

  arm(outlet: string, seconds: number, signal: AbortSignal): Promise<Outcome<void>> {
    return this.#call(`arming the timer of ${named(outlet)}`, signal, async (call) => {
      if (this.#protocol.arm === undefined) return NO_TIMER
      const found = await this.#read(outlet, call)
      return found.ok ? this.#protocol.arm(outlet, seconds, call) : found
    })
  }

  disarm(outlet: string, signal: AbortSignal): Promise<Outcome<void>> {
    return this.#call(`disarming the timer of ${named(outlet)}`, signal, async (call) => {
      if (this.#protocol.disarm === undefined) return NO_TIMER
      const found = await this.#read(outlet, call)
      return found.ok ? this.#protocol.disarm(outlet, call) : found
    })
  }

  async close(): Promise<void> {
    for (const call of this.#calls) call.abort()
    await this.#protocol.close?.()
  }

  /** Wi-Fi loses a connection now and then, so a reading gets a second try. Commands are repeated by the core alone. */
  async #look(call: Call, outlet?: string): Promise<Outcome<DeviceIdentity>> {
    const seen = await this.#protocol.look(call, outlet)
    const isLost = !seen.ok && (seen.error.code === 'unreachable' || seen.error.code === 'timeout')
    return isLost ? this.#protocol.look(call, outlet) : seen
  }

  async #outlets(call: Call, outlet?: string): Promise<Outcome<readonly OutletReading[]>> {
    const seen = await this.#look(call, outlet)
    if (!seen.ok) return seen
    const { deviceId, outlets } = seen.value
    this.#deviceId ??= deviceId
    if (deviceId === this.#deviceId) return { ok: true, value: outlets }
    return failed('identity-mismatch', `device ${deviceId} answers instead of ${this.#deviceId}`)
  }

  async #read(outlet: string, call: Call): Promise<Outcome<OutletReading>> {
    const all = await this.#outlets(call, outlet)
    if (!all.ok) return all
    const reading = all.value.find((each) => each.outlet === outlet)
    return reading === undefined ? failed('no-such-outlet', 'it has no such outlet') : { ok: true, value: reading }
  }

  async #send(command: SwitchCommand, call: Call, mayLeave: () => boolean): Promise<Outcome<void>> {
    if (command.state === 'on' || this.#facts.readsSlowly !== true || this.#deviceId === undefined) {
      const before = await this.#read(command.outlet, call)
      if (!before.ok) return before
    }
    if (!mayLeave()) return failed('timeout', 'the command could not be sent in time: nothing was switched')
    return this.#protocol.switch(command, { ...call, mayLeave })
  }

  async #readBack({ outlet, state }: SwitchCommand, call: Call): Promise<Outcome<OutletReading>> {
    const endMs = performance.now() + this.#facts.timing.verifyWithin
    for (;;) {
      // The last reading begins after the time is up: behind a hub, only that one may be known to be fresh.
      const isLast = performance.now() >= endMs
      const read = await this.#read(outlet, call)
      if (!read.ok) {
        return failed(read.error.code, `it acknowledged, but reading back failed: ${read.error.sentence}`, true)
      }
      // Without watts: a meter lags behind its relay.
      if (read.value.state === state) return { ok: true, value: { ...read.value, watts: undefined } }
      if (isLast) {
        return failed(
          'refused',
          `it acknowledged, but ${read.value.state === 'unknown' ? 'the device has not reported its state since' : `is still ${read.value.state}`}`,
          true,
        )
      }
      // The next reading reports an abort.
      await sleep(READ_BACK_PAUSE_MS, undefined, { signal: call.signal }).catch(() => {})
    }
  }

  async #call<T>(doing: string, signal: AbortSignal, work: (call: Call) => Promise<Outcome<T>>): Promise<Outcome<T>> {
    const outcome = await this.#within(callBudgetMs(this.#facts.timing), signal, work)
    if (outcome.ok) return outcome
    const sentence = `${this.name} (${this.driver} at ${this.#facts.address}), ${doing}: ${outcome.error.sentence}`
    return deviceFailure({ ...outcome.error, sentence })
  }

  /** Runs `work` with a signal that aborts with `signal`, with `close`, or after `ms`. */
  async #within<T>(ms: number, signal: AbortSignal, work: (call: Call) => Promise<Outcome<T>>): Promise<Outcome<T>> {
    if (signal.aborted) return failed('aborted', 'the call was cancelled')
    const call = new AbortController()
    const abort = () => call.abort()
    const timer = setTimeout(() => call.abort('timeout'), ms)
    signal.addEventListener('abort', abort)
    this.#calls.add(call)
    try {
      const outcome = await work({ signal: call.signal })
      if (outcome.ok || outcome.error.code !== 'aborted' || call.signal.reason !== 'timeout') return outcome
      return failed('timeout', `no result within ${formatDuration(ms)}`, outcome.error.mayHaveLanded)
    } catch (error) {
      if (!(error instanceof SecretMissing)) throw error
      // The secret may have gone between a command and its read-back.
      return failed('credentials-refused', error.message, true)
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
      this.#calls.delete(call)
    }
  }
}

function named(outlet: string): string {
  return outlet === '' ? 'the power' : `outlet ${outlet}`
}
