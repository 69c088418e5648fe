import { basename } from 'node:path'
import { addressWithoutSecrets } from '../../../io/process/command-secrets.ts'
import { runChild } from '../../../io/process/run-child.ts'
import {
  type DeviceError,
  type DeviceErrorCode,
  type DeviceIdentity,
  type DeviceOutcome,
  deviceFailure,
  type OutletReading,
  type PowerDevice,
} from '../../../ports/power-device.ts'
import type { FenceSettings } from './driver.ts'
import { type AgentAction, agentInput } from './input.ts'
import { type AgentRun, agentError, parseOutletList, parseOutletState, unknownOptions } from './output.ts'

const MAX_OUTPUT_BYTES = 256 * 1024
const KILL_GRACE_MS = 1000
/** The time limit for querying outlets one by one in `identify`. A power cycle or a user is waiting for the result. */
const IDENTIFY_TIME_LIMIT_MS = 8000
/**
 * A device check calls `readAll` right after `identify`. Readings younger than this are reused, so that the outlets are
 * not queried twice.
 */
const READING_REUSE_MS = 1000

/** These failures affect the whole device, so the remaining outlets are not queried. */
const DEVICE_WIDE_ERRORS: readonly DeviceErrorCode[] = ['unreachable', 'timeout', 'credentials-refused', 'aborted']

/** The agent options that select the device and the outlet. */
const ADDRESS_OPTIONS = ['ip', 'ipaddr', 'address', 'hostname', 'devices', 'device', 'ipport', 'port', 'plug'] as const

/**
 * A power device that a ClusterLabs fence agent controls. Each OFF and ON is verified with `status`. The `reboot`
 * action is never used, because it reports success even if turning the power back on failed.
 */
export class FenceDevice implements PowerDevice {
  readonly name: string
  readonly driver = 'fence'
  readonly #settings: FenceSettings
  /** The most recent outlet list, if the fence agent lists outlets without their states. Otherwise it is empty. */
  #outletsWithoutState: readonly OutletReading[] = []
  /** The states that `identify` has just read. Any further run of the agent discards them. */
  #recentReadings: { readonly outlets: readonly OutletReading[]; readonly atMs: number } | undefined

  constructor(name: string, settings: FenceSettings) {
    this.name = name
    this.#settings = settings
  }

  /**
   * Identifies the device by its agent and address, because agents report no device ID. A changed address is therefore
   * detected, but a different device at the same address is not.
   */
  async identify(signal: AbortSignal): Promise<DeviceOutcome<DeviceIdentity>> {
    const { agent, options } = this.#settings
    const address = ADDRESS_OPTIONS.flatMap((key) => {
      const value = options[key]
      return typeof value === 'string' || typeof value === 'number'
        ? [`${key}=${addressWithoutSecrets(String(value))}`]
        : []
    })
    const model = basename(agent)
    const found = await this.#readOutlets(IDENTIFY_TIME_LIMIT_MS, signal)
    if (found.ok) this.#recentReadings = { outlets: found.value, atMs: performance.now() }
    else {
      // If the agent cannot list outlets and `status` requires one, `monitor` still shows whether the device responds.
      if (found.error.code !== 'refused') return found
      const monitor = await this.#run('monitor', '', signal)
      if ('error' in monitor) return deviceFailure(monitor.error)
      if (!succeeded(monitor)) return deviceFailure(agentError(monitor))
    }
    const deviceId = [model, ...address].join(' ')
    return { ok: true, value: { deviceId, model, transport: 'fence agent', outlets: found.ok ? found.value : [] } }
  }

  readAll(signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    const identified = this.#recentReadings
    const { timeout } = this.#settings
    this.#recentReadings = undefined
    const isSameCheck = identified !== undefined && performance.now() - identified.atMs < READING_REUSE_MS
    return isSameCheck && this.#outletsWithoutState.length > 0
      ? this.#readEachOutlet(identified.outlets, timeout, signal)
      : this.#readOutlets(timeout, signal)
  }

  /**
   * Reads all outlets with `list-status` or `list`. A single-outlet device such as a BMC is read with `status`, and its
   * outlet name is empty.
   */
  async #readOutlets(statesWithinMs: number, signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    this.#outletsWithoutState = []
    for (const action of ['list-status', 'list'] as const) {
      const run = await this.#run(action, '', signal)
      if ('error' in run) return deviceFailure(run.error)
      if (!succeeded(run)) {
        const error = agentError(run)
        // Older agents do not support `list-status`, and some do not support `list` either.
        if (error.code === 'refused') continue
        return deviceFailure(error)
      }
      const outlets = parseOutletList(run.outcome.stdout)
      if (outlets.length === 0) break
      if (outlets.some(({ state }) => state !== 'unknown')) return { ok: true, value: outlets }
      this.#outletsWithoutState = outlets
      return this.#readEachOutlet([], statesWithinMs, signal)
    }
    const single = await this.read('', signal)
    return single.ok ? { ok: true, value: [single.value] } : single
  }

  /**
   * Queries the outlets after `known` with `status`, because the agents for SNMP PDUs and NETIO list every outlet as
   * UNKNOWN. It queries one at a time, since some devices allow only one session. Outlets that are not reached within
   * `withinMs` are omitted, and the caller reads the one that it needs.
   */
  async #readEachOutlet(
    known: readonly OutletReading[],
    withinMs: number,
    signal: AbortSignal,
  ): Promise<DeviceOutcome<readonly OutletReading[]>> {
    const endMs = performance.now() + withinMs
    const readings = [...known]
    for (const listed of this.#outletsWithoutState.slice(known.length)) {
      if (performance.now() >= endMs) break
      const read = await this.read(listed.outlet, signal)
      if (!read.ok && DEVICE_WIDE_ERRORS.includes(read.error.code)) return read
      readings.push(read.ok ? read.value : listed)
    }
    return { ok: true, value: readings }
  }

  async read(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    const run = await this.#run('status', outlet, signal)
    if ('error' in run) return deviceFailure(run.error)
    const state = parseOutletState(run.outcome)
    if (state === 'off' && isUnlistedOutletNumber(outlet, this.#outletsWithoutState)) {
      const sentence = `${basename(run.agent)} does not list outlet ${outlet}: check the outlet number`
      return deviceFailure({ code: 'no-such-outlet', sentence, mayHaveLanded: false })
    }
    const listed = this.#outletsWithoutState.find((each) => each.outlet === outlet)
    if (state !== undefined) return { ok: true, value: { ...listed, outlet, state } }
    if (!succeeded(run)) return deviceFailure(agentError(run))
    const sentence = `${basename(run.agent)} (status) returned conflicting results: exit code 0 means ON, but the output says OFF`
    return deviceFailure({ code: 'malformed-answer', sentence, mayHaveLanded: false })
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

  /** Runs the agent's `on` or `off` action without verification. The caller must read the state back. */
  async send(wanted: 'on' | 'off', outlet: string, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    const run = await this.#run(wanted, outlet, signal)
    if ('error' in run) return deviceFailure(run.error)
    return succeeded(run) ? { ok: true, value: undefined } : deviceFailure(agentError(run))
  }

  async #switchAndVerify(
    wanted: 'on' | 'off',
    outlet: string,
    signal: AbortSignal,
  ): Promise<DeviceOutcome<OutletReading>> {
    const sent = await this.send(wanted, outlet, signal)
    if (!sent.ok) return sent
    const reading = await this.read(outlet, signal)
    if (!reading.ok) return deviceFailure({ ...reading.error, mayHaveLanded: true })
    if (reading.value.state === wanted) return reading
    const said = `${basename(this.#settings.agent)} (${wanted}) reported success`
    return deviceFailure({
      code: 'refused',
      sentence: `${said}, but the power is still ${reading.value.state.toUpperCase()}`,
      mayHaveLanded: true,
    })
  }

  async #run(action: AgentAction, outlet: string, signal: AbortSignal): Promise<AgentRun | { error: DeviceError }> {
    const { agent, plugOption, timeout } = this.#settings
    this.#recentReadings = undefined
    const input = agentInput(this.#settings, action, outlet)
    if ('problem' in input) {
      return {
        error: { code: 'refused', sentence: `${basename(agent)} was not run: ${input.problem}`, mayHaveLanded: false },
      }
    }
    const outcome = await runChild({
      command: agent,
      args: [],
      stdin: input.text,
      timeoutMs: timeout,
      killGraceMs: KILL_GRACE_MS,
      maxOutputBytes: MAX_OUTPUT_BYTES,
      signal,
      // Agents are installed in sbin, which is not in an ordinary user's PATH.
      env: { PATH: [process.env.PATH ?? '/usr/bin:/bin', '/usr/sbin', '/sbin'].join(':') },
    })
    const switches = action === 'on' || action === 'off'
    if (outlet !== '' && unknownOptions(outcome.stderr).includes(plugOption)) {
      const sentence = `${basename(agent)} does not recognize the option ${plugOption}, so no outlet can be selected: set plugOption`
      return { error: { code: 'refused', sentence, mayHaveLanded: switches } }
    }
    return { agent, action, outcome, secrets: input.secrets, switches }
  }
}

/**
 * Reports whether an outlet number is missing from the device's list of outlets. This check is needed because
 * `fence_apc_snmp` reports an outlet that does not exist as OFF: it treats every value other than "on" that way,
 * including the "no such instance" response of SNMP v2c and v3.
 */
function isUnlistedOutletNumber(outlet: string, listed: readonly OutletReading[]): boolean {
  const isNumber = (text: string) => /^\d+$/.test(text)
  const isAnotherNumber = (each: OutletReading) => isNumber(each.outlet) && Number(each.outlet) !== Number(outlet)
  return isNumber(outlet) && listed.length > 0 && listed.every(isAnotherNumber)
}

function succeeded(run: AgentRun): boolean {
  const { end, timedOut, aborted } = run.outcome
  return end.kind === 'exited' && end.exitCode === 0 && !timedOut && !aborted
}
