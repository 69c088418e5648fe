import { setImmediate } from 'node:timers/promises'
import { type CodedFailure, failure, type Result } from '../core/result.ts'
import type { Command, CommandResult, TimedOutletReading } from '../core/state/features/power.ts'
import type { Instant } from '../core/time.ts'
import type { Clock } from '../ports/clock.ts'
import type { LeadershipCheckResult } from '../ports/pair.ts'
import {
  type DeviceError,
  type DeviceOutcome,
  OFF_COMMAND_SEND_DEADLINE_MS,
  type OutletReading,
  type PowerDevice,
} from '../ports/power-device.ts'
import { fillMissingOutletReadings } from './unlisted-outlets.ts'

/** The result of checking a whole device. */
export type DeviceCheckResult = Result<
  {
    identity: { readonly deviceId: string; readonly model: string }
    readings: Readonly<Record<string, TimedOutletReading>>
    /** True if the readings cover every outlet of the device. */
    coversAllOutlets: boolean
  },
  CodedFailure
>

/**
 * A last-resort timeout for a call to a device driver. Drivers normally time out much earlier, but a stuck driver must
 * not block a power-on command forever.
 */
export const CALL_TIMEOUT_MS = 900_000
const DRIVER_FAILED = 'driver-failed'

/**
 * Serializes the calls to each power device, and gives commands priority over checks. A check in progress is aborted
 * when a command arrives, so that the command is sent at once.
 */
export class DeviceQueues {
  readonly #devices: Map<string, PowerDevice>
  readonly #clock: Clock
  readonly #queueTails = new Map<string, Promise<unknown>>()
  readonly #runningChecks = new Map<string, AbortController>()
  /** The power-off commands that are in flight. */
  readonly #powerOffsInFlight = new Set<{
    readonly isStillNeeded: () => boolean
    readonly abortController: AbortController
  }>()
  readonly #commands = new Set<Promise<unknown>>()
  readonly #closing = new AbortController()

  constructor(devices: readonly PowerDevice[], clock: Clock) {
    this.#devices = new Map(devices.map((device) => [device.name, device]))
    this.#clock = clock
  }

  names(): readonly string[] {
    return [...this.#devices.keys()]
  }

  /**
   * Runs one command and returns its result. Never rejects. When the command reaches the front of the queue, `permit`
   * is called to check leadership. The command is not sent if that check fails.
   */
  run(
    command: Command,
    isWanted: () => boolean,
    permit?: () => Promise<LeadershipCheckResult>,
  ): Promise<CommandResult> {
    const device = this.#devices.get(command.ref.device)
    if (device === undefined) {
      const sentence = `The power device ${command.ref.device} is not configured.`
      return Promise.resolve({ outcome: 'not-sent', code: 'unmapped', sentence })
    }
    this.#runningChecks.get(device.name)?.abort()
    const queued = this.#enqueue(device.name, async (): Promise<CommandResult> => {
      const permitResult = permit === undefined ? undefined : await permit()
      if (permitResult?.ok === false)
        return { outcome: 'not-sent', code: permitResult.code, sentence: permitResult.sentence }
      const cutsPower = command.op === 'off' || command.op === 'arm'
      if (cutsPower && (this.#timeLeftMs(command) <= 0 || !isWanted())) {
        const sentence = 'The command was dropped because it could not be sent in time.'
        return { outcome: 'not-sent', code: 'expired', sentence }
      }
      return this.#executeCommand(device, command, isWanted)
    })
    // An exception from a driver is an internal error, but the command may still have reached the device.
    const result = queued.catch((error: unknown): CommandResult => {
      return { outcome: 'ambiguous', code: DRIVER_FAILED, sentence: describeDriverError(device.name, error) }
    })
    this.#commands.add(result)
    return result.finally(() => this.#commands.delete(result))
  }

  /**
   * Resolves when `signal` aborts or all commands have finished. This includes commands that are queued in response to
   * the result of an earlier command.
   */
  async waitForCommands(signal: AbortSignal): Promise<void> {
    const aborted = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }))
    while (this.#commands.size > 0 && !signal.aborted) {
      await Promise.race([Promise.all(this.#commands), aborted])
      await setImmediate()
    }
  }

  /**
   * Aborts every in-flight power-off command that is no longer needed. This can still prevent the power cut, because a
   * fence agent may take a minute to switch the outlet.
   */
  abortUnwantedPowerOffs(): void {
    for (const powerOff of this.#powerOffsInFlight) if (!powerOff.isStillNeeded()) powerOff.abortController.abort()
  }

  /**
   * Returns the milliseconds left until a command's send deadline. The wall clock is checked too, because the monotonic
   * clock stops while the machine is suspended.
   */
  #timeLeftMs({ sendBefore }: Command): number {
    const now = this.#clock.now()
    if (sendBefore.bootId !== now.bootId) return 0
    return Math.min(sendBefore.monoMs - now.monoMs, sendBefore.wallMs - now.wallMs)
  }

  async #turnOff(device: PowerDevice, command: Command, isStillNeeded: () => boolean): Promise<CommandResult> {
    const powerOff = { isStillNeeded, abortController: new AbortController() }
    this.#powerOffsInFlight.add(powerOff)
    if (this.#closing.signal.aborted) powerOff.abortController.abort()
    // Convert to real time, because devices do not follow the simulator's accelerated clock.
    const withinMs = Math.min(OFF_COMMAND_SEND_DEADLINE_MS, this.#timeLeftMs(command) / this.#clock.pace)
    try {
      return this.#toCommandResult(
        await device.turnOff(command.ref.outlet, powerOff.abortController.signal, withinMs, command.armSeconds),
      )
    } finally {
      this.#powerOffsInFlight.delete(powerOff)
    }
  }

  /** Reads the identity and all outlets of a device. Never rejects. */
  inspect(name: string, requiredOutlets: readonly string[] = []): Promise<DeviceCheckResult> {
    const device = this.#devices.get(name)
    if (device === undefined) {
      return Promise.resolve(failure('unmapped', `The power device ${name} is not configured.`))
    }
    const cancel = new AbortController()
    if (this.#closing.signal.aborted) cancel.abort()
    this.#runningChecks.set(name, cancel)
    return this.#enqueue(name, () => this.#readDevice(device, requiredOutlets, cancel.signal))
      .catch((error: unknown): DeviceCheckResult => failure(DRIVER_FAILED, describeDriverError(name, error)))
      .finally(() => {
        if (this.#runningChecks.get(name) === cancel) this.#runningChecks.delete(name)
      })
  }

  async #readDevice(
    device: PowerDevice,
    requiredOutlets: readonly string[],
    signal: AbortSignal,
  ): Promise<DeviceCheckResult> {
    const identity = await device.identify(signal)
    if (!identity.ok) return failedCheckResult(identity.error)
    const allOutlets = await device.readAll(signal)
    if (!allOutlets.ok) return failedCheckResult(allOutlets.error)
    const outlets = await fillMissingOutletReadings(device, allOutlets.value, requiredOutlets, signal)
    if (signal.aborted && outlets !== allOutlets.value) return failure('aborted', 'The check was cancelled.')
    const at = this.#clock.now()
    const readings: Record<string, TimedOutletReading> = {}
    for (const outlet of outlets) readings[outlet.outlet] = toTimedOutletReading(outlet, at)
    const { deviceId, model } = identity.value
    return { ok: true, identity: { deviceId, model }, readings, coversAllOutlets: device.listsAllOutlets === true }
  }

  /** Adds devices, replacing those with the same name. Returns the replaced devices, which the caller must close. */
  replace(devices: readonly PowerDevice[]): PowerDevice[] {
    const replaced: PowerDevice[] = []
    for (const device of devices) {
      const old = this.#devices.get(device.name)
      if (old !== undefined) replaced.push(old)
      this.#devices.set(device.name, device)
    }
    return replaced
  }

  async close(): Promise<void> {
    this.#closing.abort()
    for (const check of this.#runningChecks.values()) check.abort()
    for (const powerOff of this.#powerOffsInFlight) powerOff.abortController.abort()
    await Promise.all(this.#queueTails.values())
    await Promise.all([...this.#devices.values()].map((device) => device.close()))
  }

  #enqueue<T>(name: string, job: () => Promise<T>): Promise<T> {
    const queueTail = this.#queueTails.get(name) ?? Promise.resolve()
    const runWithTimeout = () => this.#withTimeout(job)
    const queued = queueTail.then(runWithTimeout, runWithTimeout)
    this.#queueTails.set(
      name,
      queued.catch(() => undefined),
    )
    return queued
  }

  async #withTimeout<T>(job: () => Promise<T>): Promise<T> {
    const cleanup = new AbortController()
    const timeout = this.#clock.sleep(CALL_TIMEOUT_MS * this.#clock.pace, cleanup.signal).then((): never => {
      throw new TypeError('the call timed out')
    })
    return Promise.race([job(), timeout]).finally(() => cleanup.abort())
  }

  async #executeCommand(device: PowerDevice, command: Command, isWanted: () => boolean): Promise<CommandResult> {
    const { outlet } = command.ref
    const signal = this.#closing.signal
    switch (command.op) {
      case 'identify':
        return this.#identify(device, outlet, signal)
      case 'read':
        return this.#toCommandResult(await device.read(outlet, signal))
      case 'off':
        return this.#turnOff(device, command, isWanted)
      case 'on':
        return this.#toCommandResult(await device.turnOn(outlet, signal))
      case 'arm':
        return toTimerResult(await device.arm?.(outlet, command.armSeconds ?? 0, signal))
      case 'disarm':
        return toTimerResult(await device.disarm?.(outlet, signal))
    }
  }

  async #identify(device: PowerDevice, outlet: string, signal: AbortSignal): Promise<CommandResult> {
    const found = await device.identify(signal)
    if (!found.ok) return deviceErrorToResult(found.error)
    const { deviceId, model, outlets } = found.value
    const outletReading = outlets.find((candidate) => candidate.outlet === outlet)
    const at = this.#clock.now()
    if (outletReading !== undefined)
      return { outcome: 'ok', identity: { deviceId, model }, reading: toTimedOutletReading(outletReading, at) }
    const readResult = await device.read(outlet, signal)
    if (!readResult.ok) return deviceErrorToResult(readResult.error)
    return {
      outcome: 'ok',
      identity: { deviceId, model },
      reading: toTimedOutletReading(readResult.value, this.#clock.now()),
    }
  }

  #toCommandResult(outcome: DeviceOutcome<OutletReading>): CommandResult {
    if (!outcome.ok) return deviceErrorToResult(outcome.error)
    return { outcome: 'ok', reading: toTimedOutletReading(outcome.value, this.#clock.now()) }
  }
}

function describeDriverError(device: string, error: unknown): string {
  return `The driver for ${device} failed: ${error instanceof Error ? error.message : String(error)}`
}

function toTimedOutletReading(
  { state, watts, onForMs, restorePolicy, alias, faults, timer }: OutletReading,
  at: Instant,
): TimedOutletReading {
  return { state, at, watts, onForMs, restorePolicy, alias, faults, timer }
}

function deviceErrorToResult({ code, sentence, mayHaveTakenEffect }: DeviceError): CommandResult {
  return { outcome: mayHaveTakenEffect ? 'ambiguous' : 'failed', code, sentence }
}

function toTimerResult(outcome: DeviceOutcome<void> | undefined): CommandResult {
  if (outcome === undefined) {
    return { outcome: 'failed', code: 'not-supported', sentence: 'The device has no built-in timer.' }
  }
  return outcome.ok ? { outcome: 'ok' } : deviceErrorToResult(outcome.error)
}

function failedCheckResult({ code, sentence }: DeviceError): DeviceCheckResult {
  return failure(code, sentence)
}
