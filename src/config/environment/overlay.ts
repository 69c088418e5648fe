import { isRecord } from '../../core/json.ts'
import { arrayOrEmpty } from '../path.ts'
import type { ConfigurationProblem, Warning } from '../problem.ts'
import { ENVIRONMENT_SOURCE, VariableOrigins } from '../problems/origins.ts'
import { normalizeDuration } from '../problems/value-format.ts'
import { PLACEHOLDER } from '../secret.ts'
import { normalizeWord } from '../typos/normalize.ts'
import { parseDuration } from '../values.ts'
import { readHostsVariable } from './hosts-variable.ts'
import {
  definedVariableNames,
  ENVIRONMENT_VARIABLES,
  type Environment,
  readVariable,
  STATE_DIRECTORY_VARIABLE,
  type VariableName,
} from './variables.ts'

type Settings = Record<string, unknown>

export type OverlayResult = {
  readonly data: unknown
  readonly origins: VariableOrigins
  readonly problems: readonly ConfigurationProblem[]
  readonly warnings: readonly Warning[]
}

const KASA_KEYS = { KASA_IP: 'address', KASA_USERNAME: 'username', KASA_PASSWORD: 'password' } as const
const KASA_VARIABLES = Object.keys(KASA_KEYS) as (keyof typeof KASA_KEYS)[]
const DEFAULT_STRIP_NAME = 'strip'

/**
 * Overrides the data from the configuration file with environment variables. If there is no file, `data` is undefined
 * and the variables must supply every required setting. The merged data is later validated like a file. The returned
 * `origins` records which variable set each value.
 */
export function overlayEnvironment(data: unknown, env: Environment): OverlayResult {
  const overlay = new EnvironmentOverlay(data, env)
  const definedNames = definedVariableNames(env)
  if (data !== undefined && !isRecord(data)) return overlay.result(data)
  if (data === undefined) overlay.buildConfigFromVariables(definedNames)
  overlay.rejectPlaceholders(definedNames)
  overlay.applySimpleVariables()
  const device = overlay.applyKasaVariables(definedNames)
  overlay.hosts(device)
  overlay.applyStateDirectory()
  overlay.applyRunsIn()
  return overlay.result(overlay.root)
}

class EnvironmentOverlay {
  readonly root: Settings
  readonly #env: Environment
  readonly #hasNoFile: boolean
  readonly #origins = new VariableOrigins()
  readonly #problems: ConfigurationProblem[] = []
  readonly #warnings: Warning[] = []

  constructor(data: unknown, env: Environment) {
    this.root = isRecord(data) ? { ...data } : {}
    this.#hasNoFile = data === undefined
    this.#env = env
  }

  result(data: unknown): OverlayResult {
    return { data, origins: this.#origins, problems: this.#problems, warnings: this.#warnings }
  }

  /**
   * Sets the mode and checks for required environment variables when there is no configuration file. Missing variables
   * are errors, because an incomplete configuration would leave hosts unprotected.
   */
  buildConfigFromVariables(definedNames: readonly VariableName[]): void {
    // MODE is read only when there is no configuration file, because it may have been set for another program. The
    // schema validates its value later.
    const mode = readVariable(this.#env, 'MODE')
    this.root.mode = mode ?? 'act'
    this.#origins.set(['mode'], mode === undefined ? ENVIRONMENT_SOURCE : 'MODE')
    if (definedNames.length === 0) {
      const message = 'no configuration found: create a file, or set variables such as HOSTS and KASA_IP'
      this.#problems.push({ path: '', message })
      return
    }
    const missing = new Set<VariableName>()
    const hosts = readVariable(this.#env, 'HOSTS')
    if (hosts === undefined) missing.add('HOSTS')
    const needsStrip = definedNames.some((name) => name in KASA_KEYS) || (hosts?.includes('@') ?? false)
    for (const name of needsStrip ? KASA_VARIABLES : []) if (!definedNames.includes(name)) missing.add(name)
    for (const name of missing) {
      const example = name === 'HOSTS' ? '; for example, set HOSTS to pve1=192.168.1.105@0' : ''
      const message = `is not set; it is required when there is no configuration file (already set: ${definedNames.join(', ')})${example}`
      this.#addProblem(name, message)
    }
  }

  /**
   * Rejects placeholder values left over from a deployment manifest. Otherwise the watchdog would monitor no hosts or
   * poll a power strip that does not exist.
   */
  rejectPlaceholders(definedNames: readonly VariableName[]): void {
    for (const name of definedNames.filter((name) => readVariable(this.#env, name) === PLACEHOLDER)) {
      const example = ENVIRONMENT_VARIABLES.find((variable) => variable.name === name)?.example ?? ''
      const exampleSuffix = name === 'KASA_PASSWORD' ? '' : `, such as ${example}`
      this.#addProblem(
        name,
        `is still set to the placeholder ${PLACEHOLDER}: replace it with your own value${exampleSuffix}`,
      )
    }
  }

  applySimpleVariables(): void {
    this.#applyVariable('CHECK_INTERVAL', 'rounds', 'interval', parseDurationVariable)
    this.#applyVariable('FAILURE_THRESHOLD', 'rounds', 'failureThreshold', parseWholeNumber)
    this.#applyVariable('BOOT_WAIT_TIME', 'recovery', 'offHold', parseDurationVariable)
    this.#applyVariable('MAX_POWER_CYCLES', 'recovery', 'maxCyclesPerOutage', parseWholeNumber)
    this.#applyVariable('METRICS_PORT', 'http', 'port', parseWholeNumber)
    this.#applyVariable('HTTP_READ', 'http', 'read', normalizeWord)
    this.#applyVariable('ALERTS_RING', 'alerts', 'ring', normalizeWord)
    this.#applyVariable('ACCEPT_SELF_CUT', 'recovery', 'acceptSelfCut', parseBoolean)
  }

  #applyVariable(
    name: VariableName,
    section: string,
    key: string,
    read: (text: string) => string | number | boolean | InvalidValue,
  ): void {
    const text = readVariable(this.#env, name)
    if (text === undefined) return
    const value = read(text)
    if (typeof value === 'object') {
      this.#addProblem(name, value.message, text)
      return
    }
    const currentSection = this.root[section] ?? {}
    // If the section is not a map, leave it unchanged so that schema validation reports the error.
    if (!isRecord(currentSection)) return
    this.root[section] = { ...currentSection, [key]: value }
    this.#origins.set([section, key], name)
  }

  /** Applies the KASA_* variables. Returns the name of the kasa device if there is exactly one. */
  applyKasaVariables(definedNames: readonly VariableName[]): string | undefined {
    const kasaVariables = KASA_VARIABLES.filter((name) => definedNames.includes(name))
    const devices = [...arrayOrEmpty(this.root.powerDevices)]
    const kasaIndexes = devices.flatMap((device, index) => (isKasaDevice(device) ? [index] : []))
    const nameAt = (index: number) => entryNameOrDefault(devices[index], DEFAULT_STRIP_NAME)
    if (kasaVariables.length > 0 && kasaIndexes.length > 1) {
      // With several Kasa devices, it is unclear which one the KASA_* variables refer to. Only KASA_IP is reported as
      // an error, because KASA_USERNAME and KASA_PASSWORD may have been set for the `discover` command.
      const names = kasaIndexes.map(nameAt).join(', ')
      if (kasaVariables.includes('KASA_IP'))
        this.#addProblem(
          'KASA_IP',
          `the file has ${kasaIndexes.length} kasa devices (${names}), so it is unclear which one this address is for`,
        )
      return undefined
    }
    const isDeviceListInvalid =
      this.root.powerDevices !== undefined && this.root.powerDevices !== null && !Array.isArray(this.root.powerDevices)
    if (kasaVariables.length === 0 || isDeviceListInvalid)
      return kasaIndexes.length === 1 ? nameAt(kasaIndexes[0] as number) : undefined
    // `buildConfigFromVariables` has already reported the missing KASA_* variables. Adding an incomplete device would
    // produce duplicate errors.
    if (this.#hasNoFile && kasaVariables.length < KASA_VARIABLES.length) return undefined
    const index = kasaIndexes[0] ?? devices.length
    if (kasaIndexes.length === 0) {
      if (!this.#hasNoFile && !kasaVariables.includes('KASA_IP')) return undefined
      devices.push({ name: DEFAULT_STRIP_NAME, driver: 'kasa' })
      this.#origins.set(['powerDevices', index], kasaVariables[0] as string)
    }
    const device = { ...(devices[index] as Settings) }
    // Ignore a lone KASA_USERNAME or KASA_PASSWORD if the file has no credentials for the device. The variable was
    // probably set for the `discover` command.
    const lacksCredentialsAndIp =
      device.username === undefined && device.password === undefined && !kasaVariables.includes('KASA_IP')
    for (const name of lacksCredentialsAndIp && kasaVariables.length === 1 ? [] : kasaVariables) {
      device[KASA_KEYS[name]] = name === 'KASA_PASSWORD' ? { env: name } : readVariable(this.#env, name)
      this.#origins.set(['powerDevices', index, KASA_KEYS[name]], name)
    }
    devices[index] = device
    this.root.powerDevices = devices
    return entryNameOrDefault(device, DEFAULT_STRIP_NAME)
  }

  hosts(device: string | undefined): void {
    const text = readVariable(this.#env, 'HOSTS')
    if (text === undefined || text === PLACEHOLDER) return
    const read = readHostsVariable(text)
    for (const { message, value } of read.problems) this.#addProblem('HOSTS', message, value)
    const replacedNames = arrayOrEmpty(this.root.hosts).map((host) => entryNameOrDefault(host, '?'))
    if (replacedNames.length > 0) {
      const sentence = `HOSTS replaces the hosts in the configuration file (${replacedNames.join(', ')}) and all their settings.`
      this.#warnings.push({ code: 'hosts-replaced', sentence })
    }
    this.root.hosts = read.hosts.map(({ name, address, outlet }) => {
      return outlet === undefined
        ? { name, address }
        : { name, address, power: [{ device: device ?? DEFAULT_STRIP_NAME, outlet: Number(outlet) }] }
    })
    this.#origins.set(['hosts'], 'HOSTS')
    const hostWithOutlet = read.hosts.find((host) => host.outlet !== undefined)
    const hasKasaProblem = this.#problems.some((problem) => problem.path.startsWith('KASA_'))
    if (hostWithOutlet !== undefined && device === undefined && !this.#hasNoFile && !hasKasaProblem) {
      const message = `${hostWithOutlet.name} is on outlet ${hostWithOutlet.outlet}, but the file does not have exactly one kasa device; set KASA_IP or list the hosts in the file`
      this.#addProblem('HOSTS', message)
      this.root.hosts = []
    }
    if (this.#hasNoFile && device === undefined)
      this.root.hosts = read.hosts.map(({ name, address }) => ({ name, address }))
  }

  applyStateDirectory(): void {
    // systemd sets STATE_DIRECTORY to a colon-separated list if the unit has several state directories. Use the first.
    const directory = readVariable(this.#env, STATE_DIRECTORY_VARIABLE)?.split(':')[0]
    if (directory === undefined || directory === '' || (this.root.stateDirectory ?? null) !== null) return
    this.root.stateDirectory = directory
    this.#origins.set(['stateDirectory'], STATE_DIRECTORY_VARIABLE)
  }

  applyRunsIn(): void {
    const guest = readVariable(this.#env, 'RUNS_IN')
    if (guest === undefined) return
    this.root.runsIn = guest
    this.#origins.set(['runsIn'], 'RUNS_IN')
  }

  #addProblem(name: VariableName, message: string, value?: string): void {
    this.#problems.push({
      file: ENVIRONMENT_SOURCE,
      path: name,
      message,
      value: value?.slice(0, 80),
    })
  }
}

/**
 * Returns the name of a list entry, or `defaultName` if the name is not a string. Schema validation reports an invalid
 * name later.
 */
function entryNameOrDefault(entry: unknown, defaultName: string): string {
  return isRecord(entry) && typeof entry.name === 'string' ? entry.name : defaultName
}

/** The variables are applied before `applyCorrections`, so this accepts every spelling that it would correct. */
function isKasaDevice(device: unknown): boolean {
  return isRecord(device) && typeof device.driver === 'string' && normalizeWord(device.driver).toLowerCase() === 'kasa'
}

type InvalidValue = { readonly message: string }

function parseWholeNumber(text: string): number | InvalidValue {
  const word = normalizeWord(text)
  return /^\d{1,9}$/.test(word) ? Number(word) : { message: 'expected a whole number' }
}

function parseBoolean(text: string): boolean | InvalidValue {
  if (/^(?:true|yes|1)$/i.test(text)) return true
  return /^(?:false|no|0)$/i.test(text) ? false : { message: 'expected true or false' }
}

/** Accepts a plain number of seconds or a duration. */
function parseDurationVariable(text: string): string | InvalidValue {
  const word = normalizeWord(text)
  if (/^\d{1,9}$/.test(word)) return `${word}s`
  if (parseDuration(word) !== undefined) return word
  return normalizeDuration(word) ?? { message: 'expected a number of seconds (30) or a duration (30s, 10m)' }
}
