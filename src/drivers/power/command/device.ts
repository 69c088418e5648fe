import { setTimeout as sleep } from 'node:timers/promises'
import { computeCommandId } from '../../../io/process/command-secrets.ts'
import {
  type DeviceError,
  type DeviceIdentity,
  type DeviceOutcome,
  deviceFailure,
  type OutletReading,
  type PowerDevice,
} from '../../../ports/power-device.ts'
import type { CommandSettings } from './driver.ts'
import { runCommand } from './run.ts'

const VERIFY_PAUSE_MS = 500

/**
 * A power device that is controlled by a user's program. Exit code 0 from an on or off command only means that the
 * command was accepted, so the new state is verified with the status command.
 */
export class CommandDevice implements PowerDevice {
  readonly name: string
  readonly driver = 'command'
  readonly #settings: CommandSettings
  #identity: string | undefined

  constructor(name: string, settings: CommandSettings) {
    this.name = name
    this.#settings = settings
  }

  /**
   * Identifies the device. The device ID is the output of the `identify` command. If there is no such command, the
   * configured ID is used. If there is no configured ID either, a hash of the status command is used.
   */
  async identify(signal: AbortSignal): Promise<DeviceOutcome<DeviceIdentity>> {
    const { command, id } = this.#settings
    const status = Array.isArray(command) ? command : command.status
    this.#identity ??= id ?? computeCommandId(status)
    let deviceId = this.#identity
    if (!Array.isArray(command) && command.identify !== undefined) {
      const run = await runCommand(this.name, this.#settings, 'identify', '', signal)
      if ('error' in run) return deviceFailure(run.error)
      const reportedId = parseIdentifyOutput(run.stdout)
      if (reportedId === undefined) return malformedOutputFailure('the identify command did not print exactly one line')
      if (id !== undefined && reportedId !== id) {
        const sentence = `the identify command printed ${reportedId}, but the configured ID is ${id}`
        return deviceFailure({ code: 'identity-mismatch', sentence, mayHaveTakenEffect: false })
      }
      deviceId = reportedId
    }
    const outlets = await this.readAll(signal)
    if (!outlets.ok) return outlets
    return { ok: true, value: { deviceId, model: 'command', outlets: outlets.value } }
  }

  async readAll(signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    const readings: OutletReading[] = []
    for (const outlet of this.#settings.outletNames ?? ['']) {
      const reading = await this.read(outlet, signal)
      if (!reading.ok) return reading
      readings.push(reading.value)
    }
    return { ok: true, value: readings }
  }

  async read(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    const outletError = this.#unknownOutletError(outlet)
    if (outletError) return deviceFailure(outletError)
    const run = await runCommand(this.name, this.#settings, 'status', outlet, signal)
    if ('error' in run) return deviceFailure(run.error)
    const reading = parseStatusOutput(run.stdout, outlet)
    return reading
      ? { ok: true, value: reading }
      : malformedOutputFailure('the status command printed neither on nor off')
  }

  turnOff(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    return this.#switchAndVerify('off', outlet, signal)
  }

  turnOn(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    return this.#switchAndVerify('on', outlet, signal)
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  async #switchAndVerify(
    targetState: 'on' | 'off',
    outlet: string,
    signal: AbortSignal,
  ): Promise<DeviceOutcome<OutletReading>> {
    const outletError = this.#unknownOutletError(outlet)
    if (outletError) return deviceFailure(outletError)
    const run = await runCommand(this.name, this.#settings, targetState, outlet, signal)
    if ('error' in run) return deviceFailure(run.error)
    const deadlineMs = performance.now() + this.#settings.verifyWithin
    while (true) {
      const reading = await this.read(outlet, signal)
      if (!reading.ok) return deviceFailure({ ...reading.error, mayHaveTakenEffect: true })
      if (reading.value.state === targetState) return reading
      if (performance.now() + VERIFY_PAUSE_MS > deadlineMs)
        return deviceFailure(stateUnchangedError(targetState, reading.value.state))
      // If the call is cancelled during this pause, the next status check reports the cancellation.
      await sleep(VERIFY_PAUSE_MS, undefined, { signal }).catch(() => {})
    }
  }

  #unknownOutletError(outlet: string): DeviceError | undefined {
    const names = this.#settings.outletNames ?? ['']
    if (names.includes(outlet)) return undefined
    const outletList = this.#settings.outletNames?.join(', ') ?? 'none (set outletNames)'
    return {
      code: 'no-such-outlet',
      sentence: `there is no outlet '${outlet}'; configured outlets: ${outletList}`,
      mayHaveTakenEffect: false,
    }
  }
}

function stateUnchangedError(targetState: 'on' | 'off', state: OutletReading['state']): DeviceError {
  const sentence = `the ${targetState} command reported success, but the status is still ${state}`
  return { code: 'refused', sentence, mayHaveTakenEffect: true }
}

function malformedOutputFailure(sentence: string): DeviceOutcome<never> {
  return deviceFailure({ code: 'malformed-answer', sentence, mayHaveTakenEffect: false })
}

/** Matches `on`, `off` or `unknown`, optionally followed by the watts, as in `on 61.5` or `on 61.5 W`. */
const STATUS_PATTERN = /^(on|off|unknown)(?:\s+(\d{1,6}(?:\.\d+)?)(?:\s*W)?)?$/i

/** Parses the output of a status command. Returns undefined unless it is one line in the expected format. */
function parseStatusOutput(stdout: string, outlet: string): OutletReading | undefined {
  const match = STATUS_PATTERN.exec(stdout.trim())
  if (!match?.[1]) return undefined
  const state = match[1].toLowerCase() as OutletReading['state']
  return match[2] === undefined ? { outlet, state } : { outlet, state, watts: Number(match[2]) }
}

/** Parses the output of an identify command. Returns undefined unless it is exactly one line. */
function parseIdentifyOutput(stdout: string): string | undefined {
  const line = stdout.trim()
  return /^[\x20-\x7e\u00a0-\uffff]{1,200}$/.test(line) ? line : undefined
}
