import { formatWatts } from '../../api/text/power.ts'
import { REGISTRIES } from '../../app/registry.ts'
import { findUnusedName } from '../../app/setup/draft.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { InitialDevice, InitialOutlet } from '../../config/initial.ts'
import { sanitizeLine } from '../../core/escape.ts'
import { formatList } from '../../core/format.ts'
import { isRecord } from '../../core/json.ts'
import { loadStoredState } from '../stored-state.ts'
import { createPainter } from '../text/paint.ts'
import { renderTable } from '../text/table.ts'
import { type Choice, SetupAbortedError, splitList } from './dialogue.ts'
import {
  buildDeviceEntries,
  type HostToMap,
  type IdentifiedDevice,
  type MappedOutlet,
  proposeOutlets,
} from './outlet-mapping.ts'
import type { SetupSession } from './session.ts'

const NO_OUTLET = '(none)'
export const OUTLET_LEVELS = ['power', 'fallback'] as const

/**
 * An outlet of the discovered device that is already assigned to a host. `ref` is the host's reference to the outlet.
 */
type AssignedOutlet = Required<HostToMap> & { readonly ref: { readonly device: string; readonly outlet: string } }

/**
 * Determines which outlet of a device powers which host, and records this in the draft. Returns the number of assigned
 * outlets. If the device was read with its saved settings, those stay as they are.
 */
export async function assignOutlets(session: SetupSession, found: IdentifiedDevice, isSaved: boolean): Promise<number> {
  const { draft } = session
  const before = session.configuration()
  const existingAssignments = listAssignedOutlets(before, found)
  const outlets = await askForMapping(session, found, existingAssignments)
  const assignedCount = outlets.filter(({ host }) => host !== undefined).length
  if (assignedCount + existingAssignments.length === 0) return 0
  // The state remembers the identity and the verified outlets of a removed device by its name, so that is not reused.
  const formerNames = Object.keys((await loadStoredState(before.stateDirectory)).pins)
  const writtenDevices = buildDeviceEntries(found, outlets).map((device) => ({
    device,
    ...writeDevice(session, before, device, isSaved, formerNames),
  }))
  for (const { device, name } of writtenDevices) {
    session.assignedDevices.add(name)
    for (const { host, outlet } of device.outlets) if (host !== undefined) await addOutlet(session, host, name, outlet)
  }
  for (const { name, outlet, ref } of existingAssignments) {
    if (outlets.some((entry) => entry.outlet === outlet && entry.host === name)) continue
    for (const level of OUTLET_LEVELS)
      draft.removeListEntries(['hosts', indexOfHost(session, name), level], (entry) => matchesOutletRef(entry, ref))
  }
  for (const { device, name, index } of writtenDevices) await protectOutlets(session, index, name, device)
  return assignedCount + existingAssignments.length
}

const toDeviceSettings = ({ section }: InitialDevice) =>
  Object.fromEntries(section.flatMap(({ key, value }) => (value === undefined ? [] : [[key, value]])))

/** Returns the index of a device in `powerDevices`, or -1 if the device is not configured. */
function indexOfDevice({ powerDevices }: Configuration, device: InitialDevice): number {
  const driver = REGISTRIES.drivers[device.driver]
  const endpoint = driver?.endpoint(driver.schema.parse(toDeviceSettings(device)))
  return powerDevices.findIndex((candidate) => candidate.driver === device.driver && candidate.endpoint === endpoint)
}

const indexOfHost = ({ draft }: SetupSession, name: string) =>
  draft.entries(['hosts']).findIndex((host) => String(host.name) === name)

const matchesOutletRef = (entry: unknown, { device, outlet }: AssignedOutlet['ref']) =>
  isRecord(entry) && entry.device === device && String(entry.outlet ?? '') === outlet

function listAssignedOutlets(configuration: Configuration, found: IdentifiedDevice): AssignedOutlet[] {
  return found.identity.outlets.flatMap((outlet) =>
    buildDeviceEntries(found, [{ ...outlet, host: '' }]).flatMap((device) => {
      const name = configuration.powerDevices[indexOfDevice(configuration, device)]?.name
      if (name === undefined) return []
      const ref = { device: name, outlet: device.outlets[0]?.outlet ?? '' }
      const hosts = configuration.hosts.filter(({ levels }) =>
        levels.flat().some((entry) => matchesOutletRef(entry, ref)),
      )
      return hosts.map((host) => ({ name: host.name, outlet: outlet.outlet, ref }))
    }),
  )
}

function toOutletChoice({ outlet, alias, watts, state }: InitialOutlet): Choice {
  const label = [outlet === '' ? 'This device' : `Outlet ${outlet}`, alias?.trim()].filter(Boolean).join(': ')
  return { value: outlet, label, hint: formatWatts(watts) || state }
}

/** Returns the complete outlet mapping of the device. Configured assignments take precedence over outlet names. */
async function askForMapping(
  session: SetupSession,
  found: IdentifiedDevice,
  existingAssignments: readonly AssignedOutlet[],
): Promise<readonly MappedOutlet[]> {
  const { dialogue, options } = session
  const names = session.draft.entries(['hosts']).map(({ name }) => String(name))
  const flagAssignments = parseOutletOption(session, found, names)
  const retainedAssignments = existingAssignments.filter(
    ({ name }) => !flagAssignments?.some((assignment) => assignment.name === name),
  )
  const unassignedHosts = names
    .filter((name) => !existingAssignments.some((assignment) => assignment.name === name))
    .map((name) => ({ name }))
  const proposal = proposeOutlets(
    found,
    flagAssignments === undefined
      ? [...existingAssignments, ...unassignedHosts]
      : [...flagAssignments, ...retainedAssignments],
  )
  showOutlets(session, found, proposal)
  const hasProposal = proposal.some(({ host }) => host !== undefined)
  if (flagAssignments !== undefined || (hasProposal && options.yes === true)) return proposal
  if (!dialogue.canPrompt) {
    throw new SetupAbortedError(
      'usage',
      'Cannot ask which outlet powers which host without a terminal. Assign the outlets with --outlet HOST=OUTLET.',
    )
  }
  if (hasProposal && (await dialogue.confirm('Is each host plugged into the outlet shown?', true))) return proposal
  const hostsByOutlet = new Map<string, string>()
  for (const name of names) {
    const freeOutlets = proposal.filter(({ outlet }) => !hostsByOutlet.has(outlet))
    if (freeOutlets.length === 0) break
    const proposedIds = freeOutlets.filter(({ host }) => host === name).map(({ outlet }) => outlet)
    const selectedIds =
      proposedIds.length > 1
        ? await dialogue.multiselect(`Which outlets power ${name}?`, freeOutlets.map(toOutletChoice), {
            initialValue: proposedIds,
          })
        : [
            await dialogue.select(
              `Which outlet powers ${name}?`,
              [...freeOutlets.map(toOutletChoice), { value: NO_OUTLET, label: 'None of these' }],
              {
                initialValue: proposedIds[0] ?? NO_OUTLET,
              },
            ),
          ]
    for (const outlet of selectedIds) hostsByOutlet.set(outlet, name)
  }
  return proposal.map((outlet) => ({ ...outlet, host: hostsByOutlet.get(outlet.outlet) }))
}

function parseOutletOption({ dialogue }: SetupSession, { identity }: IdentifiedDevice, hosts: readonly string[]) {
  const ids = identity.outlets.map(({ outlet }) => outlet)
  const flagAssignments = dialogue.consumeOption('outlet')?.map((pair) => {
    const [name = '', ...rest] = pair.split('=')
    return { name, outlet: rest.join('=') }
  })
  for (const { name, outlet } of flagAssignments ?? []) {
    const isShared = flagAssignments?.some((other) => other.outlet === outlet && other.name !== name)
    if (hosts.includes(name) && ids.includes(outlet) && !isShared) continue
    const expected = `HOST is one of ${hosts.join(', ')} and OUTLET is one of ${ids.join(', ')}`
    throw new SetupAbortedError(
      'usage',
      `--outlet ${name}=${outlet}: expected HOST=OUTLET, where ${expected}. Hosts cannot share an outlet.`,
    )
  }
  return flagAssignments
}

function showOutlets({ dialogue }: SetupSession, { setup }: IdentifiedDevice, outlets: readonly MappedOutlet[]): void {
  const columns = ['OUTLET', 'LABEL', 'NAME', 'STATE', 'POWER', 'HOST'].map((title) => ({
    title,
    alignRight: title === 'POWER',
  }))
  const rows = outlets.map(({ outlet, alias = '', state, watts, host = '' }) =>
    [outlet, setup.label?.(outlet) ?? '', alias, state, formatWatts(watts), host].map(sanitizeLine),
  )
  dialogue.print('plain', renderTable(columns, rows, createPainter(false)).join('\n'))
}

/**
 * Converts an outlet ID for the configuration. A numeric ID becomes a number, and the empty ID of a device with a
 * single switch is omitted.
 */
const toOutletConfigValue = (outlet: string) =>
  /^(?:0|[1-9]\d{0,4})$/.test(outlet) ? Number(outlet) : outlet || undefined

/** Adds a device, or updates the settings of a configured one. */
function writeDevice(
  { draft }: SetupSession,
  before: Configuration,
  device: InitialDevice,
  isSaved: boolean,
  formerNames: readonly string[],
): { name: string; index: number } {
  const index = indexOfDevice(before, device)
  const existingName = before.powerDevices[index]?.name
  if (existingName !== undefined) {
    for (const [key, value] of Object.entries(isSaved ? {} : toDeviceSettings(device)))
      draft.set(['powerDevices', index, key], value)
    return { name: existingName, index }
  }
  const devices = draft.entries(['powerDevices'])
  const name = findUnusedName(
    device.name,
    (candidate) => formerNames.includes(candidate) || devices.some((other) => other.name === candidate),
  )
  draft.append(['powerDevices'], { name, driver: device.driver, ...toDeviceSettings(device) })
  return { name, index: devices.length }
}

const OUTLET_ROLE_CHOICES = [
  { value: 'supply', label: 'It feeds a second power supply', hint: 'both are switched together' },
  { value: 'fallback', label: 'It is the fallback', hint: 'used if the existing device cannot be switched' },
  { value: 'replace', label: 'It replaces the existing device' },
] as const

async function addOutlet(session: SetupSession, host: string, device: string, outlet: string): Promise<void> {
  const { draft, dialogue, options } = session
  const levelPath = (level: string) => ['hosts', indexOfHost(session, host), level]
  if (
    OUTLET_LEVELS.some((level) =>
      draft.entries(levelPath(level)).some((entry) => matchesOutletRef(entry, { device, outlet })),
    )
  )
    return
  const ref = { device, outlet: toOutletConfigValue(outlet) }
  const primaryDevices = draft.entries(levelPath('power')).map((entry) => String(entry.device))
  const existingLevel = OUTLET_LEVELS.find((level) =>
    draft.entries(levelPath(level)).some((entry) => entry.device === device),
  )
  if (existingLevel !== undefined) return draft.append(levelPath(existingLevel), ref)
  const isReplaced = (entry: unknown) => isRecord(entry) && entry.device === options.replace
  const replacedLevel = OUTLET_LEVELS.find((level) => draft.entries(levelPath(level)).some(isReplaced))
  if (replacedLevel !== undefined) {
    const path = levelPath(replacedLevel)
    return draft.set(path, [...draft.entries(path).filter((entry) => !isReplaced(entry)), ref])
  }
  if (primaryDevices.length === 0) return draft.set(levelPath('power'), [ref])
  const question = `${host} is already powered by ${formatList([...new Set(primaryDevices)])}. What is the role of ${device}?`
  const flagRole = OUTLET_ROLE_CHOICES.find(({ value }) => value === options.outletRole)?.value
  const role = flagRole ?? (await dialogue.select(question, OUTLET_ROLE_CHOICES, { option: 'outletRole' }))
  const path = levelPath(role === 'fallback' ? 'fallback' : 'power')
  draft.set(path, role === 'replace' ? [ref] : [...draft.entries(path), ref])
}

/**
 * Asks which of the unassigned outlets must never be switched, and marks them as protected. Outlets that are already
 * protected stay protected, unless a host is assigned to one and a person agrees to remove the protection.
 */
async function protectOutlets(
  session: SetupSession,
  index: number,
  name: string,
  device: InitialDevice,
): Promise<void> {
  const { draft, dialogue } = session
  const path = ['powerDevices', index, 'outlets']
  const findEntryIndex = (outlet: string) => draft.entries(path).findIndex((entry) => String(entry.outlet) === outlet)
  const isProtected = (outlet: string) => draft.get([...path, findEntryIndex(outlet), 'protected']) === true
  for (const { outlet, host } of device.outlets) {
    if (host === undefined || !isProtected(outlet)) continue
    const question = `Outlet ${outlet} of ${name} is protected. Remove the protection, so that ${host} can be power-cycled?`
    if (await dialogue.confirm(question, false, { unattendedDefault: false }))
      draft.remove([...path, findEntryIndex(outlet), 'protected'])
  }
  const unassignedOutlets = device.outlets.filter(({ outlet, host }) => outlet !== '' && host === undefined)
  const candidates = unassignedOutlets.filter(({ outlet }) => dialogue.has('protect') || !isProtected(outlet))
  if (candidates.length === 0) return
  const inUse = candidates
    .filter(({ watts, state }) => (watts === undefined ? state !== 'off' : watts > 0))
    .map(({ outlet }) => outlet)
  const message = `Which other outlets of ${name} must never be switched, such as one that powers a NAS?`
  const selectedIds = await dialogue.multiselect(message, candidates.map(toOutletChoice), {
    option: 'protect',
    initialValue: inUse,
    unattendedDefault: inUse,
  })
  const switchable = candidates.filter(({ outlet }) => !selectedIds.includes(outlet) && !isProtected(outlet))
  if (switchable.length > 0)
    dialogue.print('plain', `Not protected: ${formatList(switchable.map((outlet) => toOutletChoice(outlet).label))}.`)
  for (const { outlet, alias } of candidates.filter((candidate) => selectedIds.includes(candidate.outlet))) {
    const label = sanitizeLine(alias?.trim() ?? '').slice(0, 64) || undefined
    if (findEntryIndex(outlet) < 0) draft.append(path, { outlet: toOutletConfigValue(outlet), label, protected: true })
    else draft.set([...path, findEntryIndex(outlet), 'protected'], true)
  }
}

/**
 * Aborts `setup` unless every outlet that `--protect` names is protected. The option refers to a device that this run has
 * set up. Without one, it could mean any device that has numbered or named outlets.
 */
export function requireProtectedOutlets(session: SetupSession): void {
  const { options, assignedDevices } = session
  const { powerDevices, hosts } = session.configuration()
  const singleSwitches = hosts.flatMap(({ levels }) => levels.flat()).filter(({ outlet }) => outlet === '')
  const strips = powerDevices.filter(({ name }) => !singleSwitches.some(({ device }) => device === name))
  const unprotected = splitList(options.protect ?? '').filter((id) => {
    const protecting = strips.filter(({ outlets }) => outlets.some((entry) => entry.outlet === id && entry.protected))
    if (assignedDevices.size > 0) return !protecting.some(({ name }) => assignedDevices.has(name))
    return protecting.length === 0 || protecting.length < strips.length
  })
  if (unprotected.length === 0) return
  const remedy =
    assignedDevices.size > 0
      ? 'Name only outlets of this device that are not assigned to a host.'
      : `Name the device too: ${session.command(`setup power --device NAME --protect ${unprotected.join()}`)}`
  const noun = unprotected.length === 1 ? 'outlet' : 'outlets'
  throw new SetupAbortedError(
    'usage',
    `--protect: ${noun} ${formatList(unprotected)} would not be protected. ${remedy}`,
  )
}
