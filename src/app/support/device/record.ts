import type { Configuration, PowerDeviceConfiguration } from '../../../config/configuration.ts'
import { toPolicy } from '../../../config/policy.ts'
import { collectSecrets, MissingSecretError } from '../../../config/secret.ts'
import { formatList } from '../../../core/format.ts'
import { type CodedFailure, failure, type Result } from '../../../core/result.ts'
import { outletKey } from '../../../core/state/features/power.ts'
import type { Snapshot } from '../../../core/state/types.ts'
import { Pseudonyms } from '../../../core/support/pseudonyms.ts'
import { listHostOutletNames } from '../../../engine/unlisted-outlets.ts'
import { type DeviceExchange, observeExchanges } from '../../../io/device-exchanges.ts'
import { VERSION } from '../../../version.ts'
import { lookUpDriver, REGISTRIES } from '../../registry.ts'
import { FieldFilter } from './field-filter.ts'
import { filterAnswers } from './filter-answers.ts'
import { askForModel, findModelInAnswers } from './find-model.ts'
import { type QueryOutcome, queryPowerDevice, queryUps } from './query.ts'
import {
  type DeviceRecording,
  type MeasuredOutlet,
  RECORDING_FORMAT,
  type RecordedAnswer,
  type RecordedResult,
  type RecordedSettings,
} from './recording.ts'

const QUERY_TIMEOUT_MS = 60_000
const MAX_ANSWER_BYTES = 1024 * 1024
/** The lab uses loopback addresses. Only a server such as upsd, or a tunnel, is reached at one of the usual ones. */
const LAB_ADDRESS = /\b127\.(?!0\.[01]\.1\b)\d+\.\d+\.\d+\b/

type StoredState = Pick<Snapshot, 'hosts' | 'pins'>

type RecordedDevice = {
  readonly recording: DeviceRecording
  /** The number of answers that exceeded the size limit. */
  readonly omittedAnswers: number
  /** The driver's error message with the real names, for the owner's terminal. */
  readonly failure?: string
}

type Observation = {
  readonly driver: string
  readonly settings: object
  readonly hostOutlets: readonly string[]
  readonly outcome: QueryOutcome
  readonly exchanges: readonly DeviceExchange[]
  readonly measured: readonly MeasuredOutlet[]
}

/**
 * Sends a power device or UPS the read-only requests of its driver, and returns a recording that can be posted in
 * public. A device that fails is recorded too.
 */
export async function recordDevice(
  configuration: Configuration,
  name: string,
  state: StoredState,
  withSentences = false,
): Promise<Result<RecordedDevice, CodedFailure<'unknown-device'>>> {
  const units = configuration.ups?.units ?? []
  const device = configuration.powerDevices.find((each) => each.name === name)
  if (device !== undefined)
    return buildRecording(configuration, await observePowerDevice(configuration, device, state), withSentences)
  // A UPS with switched outlets may have the same name as a power device.
  const unit = units.find((each) => each.name === name || `ups:${each.name}` === name)
  if (unit === undefined) {
    const names = [...new Set([...configuration.powerDevices, ...units].map((each) => each.name))]
    const choices = names.length === 0 ? 'The configuration has none.' : `The configuration has ${formatList(names)}.`
    return failure('unknown-device', `There is no power device or UPS named ${name}. ${choices}`)
  }
  const { result: outcome, exchanges } = await observeExchanges(() => queryUps({ ...unit, host: unit.server }))
  const observation = { driver: 'ups', settings: unit, hostOutlets: [], outcome, exchanges, measured: [] }
  return buildRecording(configuration, observation, withSentences)
}

async function observePowerDevice(
  configuration: Configuration,
  configured: PowerDeviceConfiguration,
  state: StoredState,
): Promise<Observation> {
  const { name, driver, settings } = configured
  const hostOutlets = [...new Set(listHostOutletNames(toPolicy(configuration), name))]
  const device = await lookUpDriver(REGISTRIES.drivers, driver).create(name, settings)
  const signal = AbortSignal.timeout(QUERY_TIMEOUT_MS + configured.slowestCommandMs)
  const { result, exchanges } = await observeExchanges(() =>
    queryPowerDevice(device, hostOutlets, signal).finally(() => device.close()),
  )
  // These drivers report the ID of an entity or the name of a script as the model, which the owner chose.
  const isOwnName = driver === 'home-assistant' || (driver === 'fence' && !result.model?.startsWith('fence_'))
  const model = isOwnName ? undefined : result.model
  const asked = await askForModel(configured, result, signal)
  const outcome = {
    ...result,
    model: asked.model ?? model,
    firmware: asked.firmware ?? result.firmware,
    transport: asked.transport ?? result.transport,
  }
  const measured = listMeasurements(state, name, result.deviceId, hostOutlets)
  return { driver, settings: settings as object, hostOutlets, outcome, exchanges, measured }
}

/** Returns what tests and recoveries have measured, leaving out what was measured with an earlier device of that name. */
function listMeasurements(
  { hosts, pins }: StoredState,
  device: string,
  deviceId: string | undefined,
  outlets: readonly string[],
): MeasuredOutlet[] {
  const pin = pins[device]
  if (pin === undefined || pin.deviceId !== deviceId) return []
  const records = Object.values(hosts)
  return outlets.map((outlet) => {
    const key = outletKey({ device, outlet })
    const cycles = records
      .flatMap(({ proofs = [] }) => proofs)
      .filter((proof) => proof.outlets.includes(key) && proof.at.wallMs >= pin.at.wallMs)
      .map(({ by, bootMs, downMs }) => ({ by, bootMs, downMs }))
    const isProven = records.some(({ provenOutlets }) => provenOutlets?.includes(key))
    return { outlet, isProven, timerSurvivedOff: pin.timerSurvivedOff?.[outlet], cycles }
  })
}

function buildRecording(
  configuration: Configuration,
  observation: Observation,
  withSentences: boolean,
): RecordedDevice & { ok: true } {
  const { driver, settings, outcome, exchanges } = observation
  const filter = new FieldFilter(
    createPseudonyms(configuration, settings),
    listSecrets(settings, exchanges),
    withSentences,
  )
  // The first pass registers the names and serial numbers, which an earlier answer may mention in a text.
  filterAnswers(driver, exchanges, filter)
  const allAnswers = filterAnswers(driver, exchanges, filter)
  const answers = limitSize(allAnswers)
  const inAnswers = findModelInAnswers(answers)
  const filterText = (text: string | undefined) => text && filter.text(text)
  const recording: DeviceRecording = {
    format: RECORDING_FORMAT,
    version: VERSION,
    source: LAB_ADDRESS.test(JSON.stringify(settings)) ? 'emulator' : 'hardware',
    driver,
    model: filterText(outcome.model) ?? inAnswers.model,
    firmware: filterText(outcome.firmware) ?? inAnswers.firmware,
    transport: filterText(outcome.transport),
    settings: filterSettings(settings, filter),
    hostOutlets: observation.hostOutlets.map((outlet) => filter.outlet(outlet)),
    result: filterResult(outcome.result, filter),
    failure: outcome.failure && filter.message(outcome.failure),
    measured: observation.measured.map((entry) => ({ ...entry, outlet: filter.outlet(entry.outlet) })),
    answers,
  }
  return { ok: true, recording, omittedAnswers: allAnswers.length - answers.length, failure: outcome.failure }
}

function createPseudonyms({ hosts, powerDevices, ups }: Configuration, settings: object): Pseudonyms {
  const pseudonyms = new Pseudonyms()
  const { username, address, server, upsName } = settings as Record<string, unknown>
  const names = (rows: readonly { name: string }[]) => rows.map(({ name }) => name)
  pseudonyms.register('host', names(hosts))
  pseudonyms.register('device', names(powerDevices))
  pseudonyms.register('ups', names(ups?.units ?? []))
  pseudonyms.register(
    'name',
    [username, address, server, upsName].filter((value) => typeof value === 'string'),
  )
  return pseudonyms
}

function listSecrets(settings: object, exchanges: readonly DeviceExchange[]): string[] {
  const configured = collectSecrets(settings).flatMap(({ secret }) => {
    try {
      return [secret.reveal()]
    } catch (error) {
      if (error instanceof MissingSecretError) return []
      throw error
    }
  })
  return [...new Set([...configured, ...exchanges.flatMap((each) => (each.kind === 'program' ? each.secrets : []))])]
}

function limitSize(answers: readonly RecordedAnswer[]): RecordedAnswer[] {
  let bytes = 0
  return answers.filter((answer) => {
    bytes += Buffer.byteLength(JSON.stringify(answer, null, 2))
    return bytes <= MAX_ANSWER_BYTES
  })
}

function filterSettings(settings: object, filter: FieldFilter): RecordedSettings {
  const { entity, powerSensor, pinDevice, system, checkLogin, cipher, outletNames, command } =
    settings as RecordedSettings & { command?: object }
  return {
    entity: entity && filter.field('entity', entity),
    powerSensor: powerSensor && filter.field('entity', powerSensor),
    pinDevice,
    system: system && filter.field('path', system),
    checkLogin,
    cipher,
    outletNames: outletNames?.map((outlet) => filter.outlet(outlet)),
    hasIdentifyCommand: command && 'identify' in command,
  }
}

function filterResult(result: RecordedResult, filter: FieldFilter): RecordedResult {
  if ('error' in result) return result
  if ('ups' in result) return { ups: { ...result.ups, status: result.ups.status.map((flag) => filter.text(flag)) } }
  return { outlets: result.outlets.map((reading) => ({ ...reading, outlet: filter.outlet(reading.outlet) })) }
}
