import { formatWatts } from '../../api/words/power.ts'
import { REGISTRIES } from '../../app/registry.ts'
import { freeName } from '../../app/setup/draft.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { InitialDevice, InitialOutlet } from '../../config/initial.ts'
import { isRecord } from '../../core/json.ts'
import { list } from '../../core/phrase.ts'
import { sanitizeLine } from '../../core/visible.ts'
import { painter } from '../text/paint.ts'
import { table } from '../text/table.ts'
import { type Choice, SetupStopped } from './dialogue.ts'
import { devicesFor, type FoundDevice, type HostToMap, type MappedOutlet, proposeOutlets } from './outlet-mapping.ts'
import type { Session } from './session.ts'

const NO_OUTLET = '(none)'
const LEVELS = ['power', 'fallback'] as const

/**
 * An outlet of the discovered device that is already assigned to a host. `ref` is the host's reference to the outlet.
 */
type HeldOutlet = Required<HostToMap> & { readonly ref: { readonly device: string; readonly outlet: string } }

/**
 * Determines which outlet of a device powers which host, and records this in the draft. Returns the number of assigned
 * outlets.
 */
export async function assignOutlets(session: Session, found: FoundDevice): Promise<number> {
  const { draft } = session
  const before = session.configuration()
  const held = heldOutlets(before, found)
  const outlets = await askForMapping(session, found, held)
  const assigned = outlets.filter(({ host }) => host !== undefined).length
  if (assigned + held.length === 0) return 0
  const written = devicesFor(found, outlets).map((device) => ({ device, ...writeDevice(session, before, device) }))
  for (const { device, name } of written) {
    for (const { host, outlet } of device.outlets) if (host !== undefined) await addOutlet(session, host, name, outlet)
  }
  for (const { name, outlet, ref } of held) {
    if (outlets.some((each) => each.outlet === outlet && each.host === name)) continue
    for (const level of LEVELS)
      draft.removeFrom(['hosts', indexOfHost(session, name), level], (each) => isRef(each, ref))
  }
  for (const { device, name, index } of written) await protectOutlets(session, index, name, device)
  return assigned + held.length
}

const settingsOf = ({ section }: InitialDevice) =>
  Object.fromEntries(section.flatMap(({ key, value }) => (value === undefined ? [] : [[key, value]])))

/** Returns the position of a device in the configuration, or -1. */
function indexOfDevice({ powerDevices }: Configuration, device: InitialDevice): number {
  const driver = REGISTRIES.drivers[device.driver]
  const endpoint = driver?.endpoint(driver.schema.parse(settingsOf(device)))
  return powerDevices.findIndex((each) => each.driver === device.driver && each.endpoint === endpoint)
}

const indexOfHost = ({ draft }: Session, name: string) =>
  draft.entries(['hosts']).findIndex((host) => String(host.name) === name)

const isRef = (entry: unknown, { device, outlet }: HeldOutlet['ref']) =>
  isRecord(entry) && entry.device === device && String(entry.outlet ?? '') === outlet

function heldOutlets(configuration: Configuration, found: FoundDevice): HeldOutlet[] {
  return found.identity.outlets.flatMap((outlet) =>
    devicesFor(found, [{ ...outlet, host: '' }]).flatMap((device) => {
      const name = configuration.powerDevices[indexOfDevice(configuration, device)]?.name
      if (name === undefined) return []
      const ref = { device: name, outlet: device.outlets[0]?.outlet ?? '' }
      const hosts = configuration.hosts.filter(({ levels }) => levels.flat().some((each) => isRef(each, ref)))
      return hosts.map((host) => ({ name: host.name, outlet: outlet.outlet, ref }))
    }),
  )
}

function outletChoice({ outlet, alias, watts, state }: InitialOutlet): Choice {
  const label = [outlet === '' ? 'This device' : `Outlet ${outlet}`, alias?.trim()].filter(Boolean).join(': ')
  return { value: outlet, label, hint: formatWatts(watts) || state }
}

/** Returns the complete outlet mapping of the device. Configured assignments take precedence over outlet names. */
async function askForMapping(
  session: Session,
  found: FoundDevice,
  held: readonly HeldOutlet[],
): Promise<readonly MappedOutlet[]> {
  const { dialogue, options } = session
  const names = session.draft.entries(['hosts']).map(({ name }) => String(name))
  const given = outletsFromOption(session, found, names)
  const kept = held.filter(({ name }) => !given?.some((each) => each.name === name))
  const others = names.filter((name) => !held.some((each) => each.name === name)).map((name) => ({ name }))
  const proposed = proposeOutlets(found, given === undefined ? [...held, ...others] : [...given, ...kept])
  showOutlets(session, found, proposed)
  const hasProposal = proposed.some(({ host }) => host !== undefined)
  if (given !== undefined || (hasProposal && options.yes === true)) return proposed
  if (!dialogue.canAsk) {
    throw new SetupStopped(
      'usage',
      'Cannot ask which outlet powers which host without a terminal. Specify them with --outlet HOST=OUTLET.',
    )
  }
  if (hasProposal && (await dialogue.confirm('Is each host plugged into the outlet shown?', true))) return proposed
  const hostsByOutlet = new Map<string, string>()
  for (const name of names) {
    const free = proposed.filter(({ outlet }) => !hostsByOutlet.has(outlet))
    if (free.length === 0) break
    const own = free.filter(({ host }) => host === name).map(({ outlet }) => outlet)
    const chosen =
      own.length > 1
        ? await dialogue.multiselect(`Which outlets power ${name}?`, free.map(outletChoice), { initial: own })
        : [
            await dialogue.select(
              `Which outlet powers ${name}?`,
              [...free.map(outletChoice), { value: NO_OUTLET, label: 'None of these' }],
              {
                initial: own[0] ?? NO_OUTLET,
              },
            ),
          ]
    for (const outlet of chosen) hostsByOutlet.set(outlet, name)
  }
  return proposed.map((outlet) => ({ ...outlet, host: hostsByOutlet.get(outlet.outlet) }))
}

function outletsFromOption({ dialogue }: Session, { identity }: FoundDevice, hosts: readonly string[]) {
  const ids = identity.outlets.map(({ outlet }) => outlet)
  const given = dialogue.take('outlet')?.map((pair) => {
    const [name = '', ...rest] = pair.split('=')
    return { name, outlet: rest.join('=') }
  })
  for (const { name, outlet } of given ?? []) {
    const isShared = given?.some((other) => other.outlet === outlet && other.name !== name)
    if (hosts.includes(name) && ids.includes(outlet) && !isShared) continue
    const expected = `HOST is one of ${hosts.join(', ')} and OUTLET is one of ${ids.join(', ')}`
    throw new SetupStopped(
      'usage',
      `--outlet ${name}=${outlet}: expected HOST=OUTLET, where ${expected}. Hosts cannot share an outlet.`,
    )
  }
  return given
}

function showOutlets({ dialogue }: Session, { setup }: FoundDevice, outlets: readonly MappedOutlet[]): void {
  const columns = ['OUTLET', 'LABEL', 'NAME', 'STATE', 'POWER', 'HOST'].map((title) => ({
    title,
    right: title === 'POWER',
  }))
  const rows = outlets.map(({ outlet, alias = '', state, watts, host = '' }) =>
    [outlet, setup.label?.(outlet) ?? '', alias, state, formatWatts(watts), host].map(sanitizeLine),
  )
  dialogue.say('plain', table(columns, rows, painter(false)).join('\n'))
}

/**
 * Converts an outlet ID for the configuration. A numeric ID becomes a number, and the empty ID of a device with a
 * single switch is omitted.
 */
const outletValue = (outlet: string) => (/^(?:0|[1-9]\d{0,4})$/.test(outlet) ? Number(outlet) : outlet || undefined)

/** Adds a device, or updates the settings of a configured one. */
function writeDevice(
  { draft }: Session,
  before: Configuration,
  device: InitialDevice,
): { name: string; index: number } {
  const index = indexOfDevice(before, device)
  const known = before.powerDevices[index]?.name
  if (known !== undefined) {
    for (const [key, value] of Object.entries(settingsOf(device))) draft.set(['powerDevices', index, key], value)
    return { name: known, index }
  }
  const devices = draft.entries(['powerDevices'])
  const name = freeName(device.name, (each) => devices.some((other) => other.name === each))
  draft.append(['powerDevices'], { name, driver: device.driver, ...settingsOf(device) })
  return { name, index: devices.length }
}

const ROLES = [
  { value: 'supply', label: 'It feeds a second power supply', hint: 'both are switched together' },
  { value: 'fallback', label: 'It is the fallback', hint: 'used if the existing device cannot be switched' },
  { value: 'replace', label: 'It replaces the existing device' },
] as const

async function addOutlet(session: Session, host: string, device: string, outlet: string): Promise<void> {
  const { draft, dialogue, options } = session
  const pathOf = (level: string) => ['hosts', indexOfHost(session, host), level]
  if (LEVELS.some((level) => draft.entries(pathOf(level)).some((each) => isRef(each, { device, outlet })))) return
  const ref = { device, outlet: outletValue(outlet) }
  const first = draft.entries(pathOf('power')).map((each) => String(each.device))
  const present = LEVELS.find((level) => draft.entries(pathOf(level)).some((each) => each.device === device))
  if (present !== undefined) return draft.append(pathOf(present), ref)
  const question = `${host} already has ${list([...new Set(first)])}. What is ${device} for?`
  const scripted = ROLES.find(({ value }) => value === options.outletRole)?.value
  const role =
    first.length === 0 ? 'replace' : (scripted ?? (await dialogue.select(question, ROLES, { option: 'outletRole' })))
  const path = pathOf(role === 'fallback' ? 'fallback' : 'power')
  draft.set(path, role === 'replace' ? [ref] : [...draft.entries(path), ref])
}

/** Asks which of the remaining outlets must never be switched. It never removes a protection. */
async function protectOutlets(session: Session, index: number, name: string, device: InitialDevice): Promise<void> {
  const { draft, dialogue } = session
  const path = ['powerDevices', index, 'outlets']
  const entryOf = (outlet: string) => draft.entries(path).findIndex((entry) => String(entry.outlet) === outlet)
  const isProtected = (outlet: string) => draft.get([...path, entryOf(outlet), 'protected']) === true
  const spare = device.outlets.filter(({ outlet, host }) => outlet !== '' && host === undefined)
  const offered = spare.filter(({ outlet }) => dialogue.has('protect') || !isProtected(outlet))
  if (offered.length === 0) return
  const inUse = offered
    .filter(({ watts, state }) => (watts === undefined ? state !== 'off' : watts > 0))
    .map(({ outlet }) => outlet)
  const message = `Which other outlets of ${name} must never be switched, for example because they power a NAS?`
  const chosen = await dialogue.multiselect(message, offered.map(outletChoice), {
    option: 'protect',
    initial: inUse,
    unattended: inUse,
  })
  for (const { outlet, alias } of offered.filter((each) => chosen.includes(each.outlet))) {
    const label = sanitizeLine(alias?.trim() ?? '').slice(0, 64) || undefined
    if (entryOf(outlet) < 0) draft.append(path, { outlet: outletValue(outlet), label, protected: true })
    else draft.set([...path, entryOf(outlet), 'protected'], true)
  }
}
