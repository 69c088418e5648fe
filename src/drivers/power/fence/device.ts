import { basename } from 'node:path'
import { reportExchange } from '../../../io/device-exchanges.ts'
import { chooseProgramAddress, getProgramAddress } from '../../../io/dns/address-book.ts'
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
import { type AgentAction, buildAgentInput } from './input.ts'
import { type AgentRun, parseOutletList, parseOutletState, parseUnknownOptions, toAgentError } from './output.ts'

const MAX_OUTPUT_BYTES = 256 * 1024
const KILL_GRACE_MS = 1000
/**
 * How long `identify` may spend querying individual outlets. The limit is short because a power cycle or a user is
 * waiting for the result.
 */
const IDENTIFY_TIME_LIMIT_MS = 8000
/**
 * A device check calls `readAll` right after `identify`. Readings younger than this are reused, so that the outlets are
 * not queried twice.
 */
const READING_CACHE_TTL_MS = 1000

/** These failures affect the whole device, so the remaining outlets are not queried. */
const DEVICE_WIDE_ERRORS: readonly DeviceErrorCode[] = ['unreachable', 'timeout', 'credentials-refused', 'aborted']

/** The agent options that select the device and the outlet. */
const ADDRESS_OPTIONS = ['ip', 'ipaddr', 'address', 'hostname', 'devices', 'device', 'ipport', 'port', 'plug'] as const

/**
 * A power device that is controlled through a ClusterLabs fence agent. Each OFF and ON command is verified with the
 * `status` action. The `reboot` action is never used, because it reports success even if turning the power back on
 * failed.
 */
export class FenceDevice implements PowerDevice {
  readonly name: string
  readonly driver = 'fence'
  readonly #settings: FenceSettings
  /** The outlets from the fence agent's most recent list, if that list had no outlet states. Otherwise empty. */
  #outletsWithoutState: readonly OutletReading[] = []
  /** The outlet states that `identify` has just read. They are discarded the next time the fence agent runs. */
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
      // Some agents cannot list outlets and also reject `status` without an outlet. For those agents, use `monitor` to
      // check that the device responds.
      if (found.error.code !== 'refused') return found
      const monitor = await this.#run('monitor', '', signal)
      if ('error' in monitor) return deviceFailure(monitor.error)
      if (!succeeded(monitor)) return deviceFailure(toAgentError(monitor))
    }
    const deviceId = [model, ...address].join(' ')
    return { ok: true, value: { deviceId, model, transport: 'fence agent', outlets: found.ok ? found.value : [] } }
  }

  readAll(signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    const recentReadings = this.#recentReadings
    const { timeout } = this.#settings
    this.#recentReadings = undefined
    const isSameCheck = recentReadings !== undefined && performance.now() - recentReadings.atMs < READING_CACHE_TTL_MS
    return isSameCheck && this.#outletsWithoutState.length > 0
      ? this.#readEachOutlet(recentReadings.outlets, timeout, signal)
      : this.#readOutlets(timeout, signal)
  }

  /**
   * Reads all outlets with `list-status` or `list`. A single-outlet device such as a BMC is read with `status`, and its
   * outlet name is empty.
   */
  async #readOutlets(timeLimitMs: number, signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>> {
    this.#outletsWithoutState = []
    for (const action of ['list-status', 'list'] as const) {
      const run = await this.#run(action, '', signal)
      if ('error' in run) return deviceFailure(run.error)
      if (!succeeded(run)) {
        const error = toAgentError(run)
        // Older agents do not support `list-status`, and some do not support `list` either.
        if (error.code === 'refused') continue
        return deviceFailure(error)
      }
      const outlets = parseOutletList(run.outcome.stdout)
      if (outlets.length === 0) break
      if (outlets.some(({ state }) => state !== 'unknown')) return { ok: true, value: outlets }
      this.#outletsWithoutState = outlets
      return this.#readEachOutlet([], timeLimitMs, signal)
    }
    const reading = await this.read('', signal)
    return reading.ok ? { ok: true, value: [reading.value] } : reading
  }

  /**
   * Runs `status` for each listed outlet that is not yet in `existingReadings`. This is needed because the agents for
   * SNMP PDUs and NETIO list every outlet as UNKNOWN.
   *
   * Outlets are queried one at a time, since some devices allow only one session. After `timeLimitMs`, the remaining
   * outlets are omitted from the result. The caller must read them separately if it needs them.
   */
  async #readEachOutlet(
    existingReadings: readonly OutletReading[],
    timeLimitMs: number,
    signal: AbortSignal,
  ): Promise<DeviceOutcome<readonly OutletReading[]>> {
    const deadlineMs = performance.now() + timeLimitMs
    const readings = [...existingReadings]
    for (const listedOutlet of this.#outletsWithoutState.slice(existingReadings.length)) {
      if (performance.now() >= deadlineMs) break
      const read = await this.read(listedOutlet.outlet, signal)
      if (!read.ok && DEVICE_WIDE_ERRORS.includes(read.error.code)) return read
      readings.push(read.ok ? read.value : listedOutlet)
    }
    return { ok: true, value: readings }
  }

  async read(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>> {
    const run = await this.#run('status', outlet, signal)
    if ('error' in run) return deviceFailure(run.error)
    const state = parseOutletState(run.outcome)
    if (state === 'off' && isUnlistedOutletNumber(outlet, this.#outletsWithoutState)) {
      const sentence = `${basename(run.agent)} does not list outlet ${outlet}: check the outlet number`
      return deviceFailure({ code: 'no-such-outlet', sentence, mayHaveTakenEffect: false })
    }
    const listedOutlet = this.#outletsWithoutState.find((entry) => entry.outlet === outlet)
    if (state !== undefined) return { ok: true, value: { ...listedOutlet, outlet, state } }
    if (!succeeded(run)) return deviceFailure(toAgentError(run))
    const sentence = `${basename(run.agent)} (status) returned conflicting results: exit code 0 means ON, but the output says OFF`
    return deviceFailure({ code: 'malformed-answer', sentence, mayHaveTakenEffect: false })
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
  async send(targetState: 'on' | 'off', outlet: string, signal: AbortSignal): Promise<DeviceOutcome<void>> {
    const run = await this.#run(targetState, outlet, signal)
    if ('error' in run) return deviceFailure(run.error)
    return succeeded(run) ? { ok: true, value: undefined } : deviceFailure(toAgentError(run))
  }

  async #switchAndVerify(
    targetState: 'on' | 'off',
    outlet: string,
    signal: AbortSignal,
  ): Promise<DeviceOutcome<OutletReading>> {
    const sent = await this.send(targetState, outlet, signal)
    if (!sent.ok) return sent
    const reading = await this.read(outlet, signal)
    if (!reading.ok) return deviceFailure({ ...reading.error, mayHaveTakenEffect: true })
    if (reading.value.state === targetState) return reading
    const prefix = `${basename(this.#settings.agent)} (${targetState}) reported success`
    return deviceFailure({
      code: 'refused',
      sentence: `${prefix}, but the power is still ${reading.value.state.toUpperCase()}`,
      mayHaveTakenEffect: true,
    })
  }

  async #run(action: AgentAction, outlet: string, signal: AbortSignal): Promise<AgentRun | { error: DeviceError }> {
    const { agent, plugOption, timeout } = this.#settings
    this.#recentReadings = undefined
    const input = buildAgentInput(await withResolvableAddress(this.#settings, action), action, outlet)
    if ('problem' in input) {
      return {
        error: {
          code: 'refused',
          sentence: `${basename(agent)} was not run: ${input.problem}`,
          mayHaveTakenEffect: false,
        },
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
    reportExchange(() => ({ kind: 'program', program: 'agent', action, outlet, outcome, secrets: input.secrets }))
    const switchesPower = action === 'on' || action === 'off'
    if (outlet !== '' && parseUnknownOptions(outcome.stderr).includes(plugOption)) {
      const sentence = `${basename(agent)} does not recognize the option ${plugOption}, so no outlet can be selected: set plugOption`
      return { error: { code: 'refused', sentence, mayHaveTakenEffect: switchesPower } }
    }
    return { agent, action, outcome, secrets: input.secrets, switchesPower }
  }
}

/** Replaces the device's name with its remembered address if the agent would not be able to resolve it. */
async function withResolvableAddress(settings: FenceSettings, action: AgentAction): Promise<FenceSettings> {
  const key = settings.options.ip === undefined ? 'ipaddr' : 'ip'
  const name = settings.options[key]
  if (typeof name !== 'string') return settings
  // An OFF has a deadline and must not wait for the resolver. The device was read just before.
  const address = action === 'off' ? getProgramAddress(name) : await chooseProgramAddress(name)
  return { ...settings, options: { ...settings.options, [key]: address } }
}

/**
 * Reports whether an outlet number is missing from the device's list of outlets. This check is needed because
 * `fence_apc_snmp` reports a nonexistent outlet as OFF. That agent treats every value other than "on" as OFF, including
 * the "no such instance" response of SNMP v2c and v3.
 */
function isUnlistedOutletNumber(outlet: string, listedOutlets: readonly OutletReading[]): boolean {
  const isNumber = (text: string) => /^\d+$/.test(text)
  const isAnotherNumber = (entry: OutletReading) => isNumber(entry.outlet) && Number(entry.outlet) !== Number(outlet)
  return isNumber(outlet) && listedOutlets.length > 0 && listedOutlets.every(isAnotherNumber)
}

function succeeded(run: AgentRun): boolean {
  const { termination, timedOut, aborted } = run.outcome
  return termination.kind === 'exited' && termination.exitCode === 0 && !timedOut && !aborted
}
