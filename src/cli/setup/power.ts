import { formatWatts } from '../../api/words/power.ts'
import { REGISTRIES } from '../../app/registry.ts'
import { parseAddress } from '../../app/setup/certificates.ts'
import { freeName } from '../../app/setup/draft.ts'
import type { InitialDevice } from '../../config/initial.ts'
import { isRecord } from '../../core/json.ts'
import { list } from '../../core/phrase.ts'
import { sanitizeLine } from '../../core/visible.ts'
import { type DeviceDiscoveryResult, type DeviceOptions, discoverDevice, loadDriver } from '../discover-device.ts'
import { discoverNetwork, localNetworks } from '../discover-network.ts'
import { painter } from '../text/paint.ts'
import { table } from '../text/table.ts'
import { type Choice, SetupStopped } from './dialogue.ts'
import { devicesFor, type FoundDevice, type MappedOutlet, proposeOutlets } from './outlet-mapping.ts'
import { type Attempt, failed, type Session } from './session.ts'

const SEARCH_MS = 3_000
const NO_OUTLET = '(none)'

const DRIVER_LABELS: Readonly<Record<string, string>> = {
  kasa: 'TP-Link Kasa or Tapo',
  shelly: 'Shelly',
  tasmota: 'Tasmota',
  'home-assistant': 'A switch in Home Assistant',
  nut: 'The outlets of a UPS or PDU in NUT',
  redfish: 'A BMC with Redfish (iDRAC, iLO, Supermicro)',
  ipmi: 'A BMC with IPMI',
  fence: 'A PDU with a fence agent',
}

/** Adds power devices and assigns their outlets to hosts. It only reads the devices and switches nothing. */
export async function setUpPower(session: Session): Promise<void> {
  const { dialogue } = session
  let mapped = 0
  for (;;) {
    const { hosts } = await session.attempt(() => addDevice(session, mapped > 0))
    mapped += hosts
    const isComplete = session.configuration().hosts.every(({ levels }) => levels.length > 0)
    if (hosts === 0 || isComplete || !dialogue.canAsk || session.options.device !== undefined) break
  }
  if (mapped === 0) return
  dialogue.say(
    'warning',
    'Set the firmware (BIOS or UEFI) of each host to power on after AC loss. Otherwise it stays off when its outlet is turned back on.',
  )
  if (session.configuration().mode === 'act') {
    dialogue.say(
      'warning',
      'The watchdog is in mode act, so it will use these outlets as soon as you write the changes.',
    )
  }
}

type Target = { readonly address: string; readonly driver: string; readonly port?: number }

async function addDevice(session: Session, isAnother: boolean): Promise<Attempt<{ hosts: number }>> {
  const chosen = await chooseDevice(session, isAnother)
  if (!chosen.ok) return chosen
  if (chosen.target === undefined) return { ok: true, hosts: 0 }
  const found = await readDevice(session, chosen.target)
  if (!found.ok) return found
  session.dialogue.say('good', `Found ${sanitizeLine(found.identity.model)} at ${chosen.target.address}.`)
  const outlets = await mapOutlets(session, found)
  const hosts = outlets.filter(({ host }) => host !== undefined).length
  if (hosts === 0) return failed('No host was assigned an outlet, so the device was not added.')
  for (const device of devicesFor(found, outlets)) await writeDevice(session, device)
  return { ok: true, hosts }
}

async function chooseDevice({ dialogue }: Session, isAnother: boolean): Promise<Attempt<{ target?: Target }>> {
  const choices = [
    { value: 'search', label: 'Yes, search the network for it' },
    { value: 'address', label: 'Yes, I know its address' },
    { value: 'none', label: isAnother ? 'No' : 'No, skip this step' },
  ] as const
  const message = isAnother
    ? 'Add another power device?'
    : 'Do you have a smart strip, plug, PDU or BMC that can power-cycle a dead host?'
  const question = { unattended: 'none', initial: isAnother ? 'none' : 'search' } as const
  const way = dialogue.has('device') ? 'address' : await dialogue.select(message, choices, question)
  if (way === 'none') return { ok: true }
  if (way === 'search') {
    const found = await discoverNetwork(localNetworks(SEARCH_MS))
    const devices = found.ok ? found.devices.filter(({ unusable }) => unusable === undefined) : []
    if (devices.length === 0) return failed('No device was found. Some do not announce themselves: enter its address.')
    const listed = devices.map(({ address, model, alias }, index) => ({
      value: `${index}`,
      label: `${alias ?? model} at ${address}`,
      hint: model,
    }))
    const target =
      devices[Number(await dialogue.select('Which one?', [...listed, { value: 'none', label: 'None of these' }]))]
    return target === undefined ? failed('Enter the address of the device instead.') : { ok: true, target }
  }
  const isScripted = dialogue.has('device')
  const typed = await dialogue.text('Address of the device', { option: 'device' })
  const drivers = Object.values(REGISTRIES.drivers)
    .filter(({ setup }) => setup !== undefined)
    .map(({ driver }) => ({ value: driver, label: DRIVER_LABELS[driver] ?? driver }))
  const driver =
    isScripted && !dialogue.has('driver')
      ? 'kasa'
      : await dialogue.select('What kind of device is it?', drivers, { option: 'driver' })
  if (driver === 'home-assistant' && typed.includes('://')) return { ok: true, target: { address: typed, driver } }
  const address = parseAddress(typed)
  if (address === undefined) return failed('That is not an address. Enter one such as 192.168.1.205.')
  return { ok: true, target: { address: address.host, port: address.port, driver } }
}

/** Reads a device as `discover` does, and asks for a login if it needs one. */
async function readDevice(session: Session, { address, driver, port }: Target): Promise<DeviceDiscoveryResult> {
  const { cli, dialogue, options } = session
  const kind = await loadDriver(driver)
  if (!kind.ok) return kind
  const { login, name } = kind.setup
  const set = [...(options.set ?? [])]
  if (driver === 'fence' && !set.some((pair) => pair.startsWith('agent='))) {
    const agent = await dialogue.text('Fence agent (for scripts, --set agent=NAME)', {
      initial: 'fence_apc_snmp',
      unattended: '',
    })
    if (agent !== '') set.push(`agent=${agent}`)
  }
  const given: DeviceOptions = { driver, port: port ?? options.port, legacyPort: options.legacyPort, set }
  // The questions are asked here, and the secret is stored in a file, because the service cannot see this shell's variables.
  const silent = { ...cli, env: {}, terminal: { ...cli.terminal, canAsk: false } }
  const exported = cli.env[login.variable] || undefined
  if (
    login.needed !== 'always' &&
    !dialogue.has('username') &&
    !dialogue.has('devicePasswordFile') &&
    exported === undefined
  ) {
    const open = await discoverDevice(silent, address, given)
    if (open.ok || (open.exit !== 'noPermission' && (open.exit !== 'usage' || login.needed === 'on-demand')))
      return open
  }
  const account = driver === 'kasa' ? 'E-mail address of your TP-Link account' : 'User name on the device'
  const username =
    login.needed === 'with-username' ? await dialogue.text(account, { option: 'username' }) : dialogue.take('username')
  const message = `${login.secret === 'token' ? 'Access token' : 'Password'} of ${username || address}`
  const secret = await dialogue.secret(message, { option: 'devicePasswordFile', unattended: exported })
  if (secret === '') return failed(`No ${login.secret} was entered.`)
  const file = session.secretFile(`${name}-${login.secret}`, secret)
  return discoverDevice(silent, address, {
    ...given,
    username: username || undefined,
    set: [...set, `${login.secret}=${JSON.stringify(file)}`],
  })
}

function outletChoice({ outlet, alias, watts, state }: MappedOutlet): Choice {
  const label = [outlet === '' ? 'This device' : `Outlet ${outlet}`, alias?.trim()].filter(Boolean).join(': ')
  return { value: outlet, label, hint: formatWatts(watts) || state }
}

async function mapOutlets(session: Session, found: FoundDevice): Promise<readonly MappedOutlet[]> {
  const { dialogue, options } = session
  const names = session.draft.entries(['hosts']).map(({ name }) => String(name))
  const given = dialogue
    .take('outlet')
    ?.map((pair) => ({ name: pair.split('=')[0] ?? '', outlet: pair.split('=').slice(1).join('=') }))
  for (const { name, outlet } of given ?? []) {
    const ids = found.identity.outlets.map((each) => each.outlet)
    const isShared = given?.some((other) => other.outlet === outlet && other.name !== name)
    if (names.includes(name) && ids.includes(outlet) && !isShared) continue
    const expected = `one of the hosts ${names.join(', ')}, and an outlet of its own among ${ids.join(', ')}`
    throw new SetupStopped('usage', `--outlet ${name}=${outlet}: HOST=OUTLET is expected, with ${expected}.`)
  }
  const proposed = proposeOutlets(found, given ?? names.map((name) => ({ name })))
  showOutlets(session, found, proposed)
  if (given !== undefined) return proposed
  const hasProposal = proposed.some(({ host }) => host !== undefined)
  if (hasProposal && options.yes === true) return proposed
  if (!dialogue.canAsk) {
    throw new SetupStopped(
      'usage',
      'There is no terminal to ask which outlet powers which host. Answer it with --outlet HOST=OUTLET.',
    )
  }
  if (hasProposal && (await dialogue.confirm('Is each host plugged into the outlet that is shown?', true)))
    return proposed
  const hostsByOutlet = new Map<string, string>()
  for (const name of names) {
    const free = proposed.filter(({ outlet }) => !hostsByOutlet.has(outlet))
    if (free.length === 0) break
    const initial = free.find(({ host }) => host === name)?.outlet ?? NO_OUTLET
    const choices = [...free.map(outletChoice), { value: NO_OUTLET, label: 'None of these' }]
    hostsByOutlet.set(await dialogue.select(`Which outlet powers ${name}?`, choices, { initial }), name)
  }
  return proposed.map((outlet) => ({ ...outlet, host: hostsByOutlet.get(outlet.outlet) }))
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

/** Outlets are written as numbers if they are numbers, as people would write them. */
const outletValue = (outlet: string) => (/^(?:0|[1-9]\d{0,4})$/.test(outlet) ? Number(outlet) : outlet)

async function writeDevice(session: Session, device: InitialDevice): Promise<void> {
  const { draft } = session
  const settings = Object.fromEntries(
    device.section.flatMap(({ key, value }) => (value === undefined ? [] : [[key, value]])),
  )
  const devices = draft.entries(['powerDevices'])
  const driver = REGISTRIES.drivers[device.driver]
  const endpoint = driver?.endpoint(driver.schema.parse(settings))
  const isSame = (each: { driver: string; endpoint: string }, at: number) =>
    each.driver === device.driver &&
    each.endpoint === endpoint &&
    (devices[at]?.port ?? settings.port) === (settings.port ?? devices[at]?.port)
  const known = session.configuration().powerDevices.findIndex(isSame)
  const index = known < 0 ? devices.length : known
  const name =
    known < 0
      ? freeName(device.name, (each) => devices.some((other) => other.name === each))
      : String(devices[known]?.name)
  if (known < 0) draft.append(['powerDevices'], { name, driver: device.driver, ...settings })
  else for (const [key, value] of Object.entries(settings)) draft.set(['powerDevices', index, key], value)

  for (const [at, host] of draft.entries(['hosts']).entries()) {
    await writeHostOutlets(session, at, String(host.name), name, device)
  }
  await protectOutlets(session, index, name, device)
}

async function writeHostOutlets(session: Session, at: number, host: string, name: string, device: InitialDevice) {
  const { draft, dialogue } = session
  const own = device.outlets.filter((outlet) => outlet.host === host)
  const refs = own.map(({ outlet }) =>
    outlet === '' ? { device: name } : { device: name, outlet: outletValue(outlet) },
  )
  const listed = (level: string) => draft.entries(['hosts', at, level])
  if (refs.length === 0) {
    // The host loses an outlet that now belongs to another host, and keeps all others.
    const isTaken = (ref: unknown) =>
      isRecord(ref) &&
      ref.device === name &&
      device.outlets.some((each) => each.host && each.outlet === String(ref.outlet ?? ''))
    for (const level of ['power', 'fallback']) draft.removeFrom(['hosts', at, level], isTaken)
    return
  }
  const others = (level: string) => listed(level).filter((ref) => ref.device !== name)
  const present = ['power', 'fallback'].find((level) => listed(level).some((ref) => ref.device === name))
  if (present !== undefined) {
    const isUnchanged = refs.every((ref) =>
      listed(present).some((each) => each.device === name && `${each.outlet}` === `${ref.outlet}`),
    )
    if (!isUnchanged) draft.set(['hosts', at, present], [...others(present), ...refs])
    return
  }
  const roles = [
    { value: 'supply', label: 'It feeds a second power supply', hint: 'both are switched together' },
    { value: 'fallback', label: 'It is the fallback', hint: 'used if the first cannot be switched' },
    { value: 'replace', label: 'It replaces the first' },
  ] as const
  const question = `${host} already has ${list(others('power').map((ref) => String(ref.device)))}. What is ${name} for?`
  const scripted = roles.find(({ value }) => value === session.options.outletRole)?.value
  const role =
    others('power').length === 0
      ? 'replace'
      : (scripted ?? (await dialogue.select(question, roles, { option: 'outletRole' })))
  const level = role === 'fallback' ? 'fallback' : 'power'
  draft.set(['hosts', at, level], role === 'replace' ? refs : [...others(level), ...refs])
}

/** Asks which of the remaining outlets must never be switched. It never removes a protection. */
async function protectOutlets(session: Session, index: number, name: string, device: InitialDevice): Promise<void> {
  const { draft, dialogue } = session
  const path = ['powerDevices', index, 'outlets']
  const entryOf = (outlet: string) => draft.entries(path).findIndex((entry) => String(entry.outlet) === outlet)
  const refs = draft
    .entries(['hosts'])
    .flatMap((_, at) => ['power', 'fallback'].flatMap((level) => draft.entries(['hosts', at, level])))
  const rest = device.outlets.filter(
    ({ outlet }) =>
      outlet !== '' &&
      !refs.some((ref) => ref.device === name && String(ref.outlet) === outlet) &&
      draft.get([...path, entryOf(outlet), 'protected']) !== true,
  )
  if (rest.length === 0) return
  const inUse = rest
    .filter(({ watts, state }) => (watts === undefined ? state !== 'off' : watts > 0))
    .map(({ outlet }) => outlet)
  const choices = rest.map((outlet) => outletChoice({ ...outlet, state: outlet.state ?? 'unknown' }))
  const isProtected = (outlet: string) => draft.get([...path, entryOf(outlet), 'protected']) === true
  const repeated = dialogue.has('protect') ? device.outlets.filter(({ outlet }) => isProtected(outlet)) : []
  const all = [...choices, ...repeated.map(({ outlet }) => ({ value: outlet, label: outlet }))]
  const message = 'Which other outlets must never be switched, such as those of a NAS or a network switch?'
  const chosen = await dialogue.multiselect(message, all, { option: 'protect', initial: inUse, unattended: inUse })
  for (const { outlet, alias } of rest.filter((each) => chosen.includes(each.outlet))) {
    const label = sanitizeLine(alias?.trim() ?? '').slice(0, 64) || undefined
    if (entryOf(outlet) < 0) draft.append(path, { outlet: outletValue(outlet), label, protected: true })
    else draft.set([...path, entryOf(outlet), 'protected'], true)
  }
}
