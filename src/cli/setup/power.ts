import { REGISTRIES } from '../../app/registry.ts'
import { parseAddress } from '../../app/setup/certificates.ts'
import type { Configuration, PowerDeviceConfiguration } from '../../config/configuration.ts'
import { formatList } from '../../core/format.ts'
import { isRecord } from '../../core/json.ts'
import { outletKey } from '../../core/state/features/power.ts'
import { NOT_A_NODE } from '../../core/state/policy.ts'
import {
  type DeviceDiscoveryResult,
  type DeviceOptions,
  discoverDevice,
  inspectSettings,
  loadDriver,
} from '../discover-device.ts'
import { discoverNetwork } from '../discover-network.ts'
import { SetupAbortedError } from './dialogue.ts'
import { OPTIONS_BY_OPTIONAL_STEP } from './options.ts'
import { assignOutlets, OUTLET_LEVELS } from './outlets.ts'
import { removeNamedEntry, requireConfigured } from './removal.ts'
import { type SetupResult, type SetupSession, setupFailure } from './session.ts'

const DRIVER_LABELS: Readonly<Record<string, string>> = {
  kasa: 'TP-Link Kasa or Tapo',
  shelly: 'Shelly',
  tasmota: 'Tasmota',
  'home-assistant': 'A switch in Home Assistant',
  nut: 'UPS or PDU outlets managed by NUT',
  redfish: 'A BMC with Redfish (iDRAC, iLO, Supermicro)',
  ipmi: 'A BMC with IPMI',
  fence: 'A PDU with a fence agent',
}

/** Adds power devices and assigns their outlets to hosts. It only reads the devices and switches nothing. */
export async function setUpPower(session: SetupSession): Promise<void> {
  const { dialogue } = session
  const { replace, cycleWedgedHosts } = session.options
  if (cycleWedgedHosts !== undefined) {
    chooseWedgedAction(session, cycleWedgedHosts)
    if (!dialogue.hasAnyOption('device', 'outlet', 'devicePasswordFile', 'protect', 'replace')) return
  }
  const before = session.configuration()
  if (replace !== undefined) requireConfigured('--replace', replace, listDeviceNames(before))
  session.suggestReplacing('power', listDeviceNames(before))
  let mappedCount = 0
  for (;;) {
    const { hosts } = await session.attempt(() => addDevice(session))
    mappedCount += hosts
    const isComplete = session
      .configuration()
      .hosts.every(({ levels, node }) => levels.length > 0 || node === NOT_A_NODE)
    if (hosts === 0 || isComplete || !dialogue.canPrompt || session.options.device !== undefined) break
    if (!(await dialogue.confirm('Some hosts have no outlet. Add another power device?', false))) break
  }
  if (mappedCount === 0 && replace !== undefined)
    throw new SetupAbortedError('usage', '--replace needs the address of the new device. Pass it with --device.')
  if (mappedCount === 0) return
  removeReplacedDevices(session, before)
  dialogue.print(
    'warning',
    'Set the firmware (BIOS or UEFI) of each host to power on after AC loss. Otherwise the host will stay off when its outlet is turned back on.',
  )
  if (session.configuration().mode === 'act') {
    dialogue.print(
      'warning',
      'The watchdog is in act mode, so it will use these outlets as soon as you save the changes.',
    )
  }
}

const listDeviceNames = ({ powerDevices }: Configuration) => powerDevices.map(({ name }) => name)
const listOutlets = ({ hosts }: Configuration, host?: string) =>
  hosts.filter(({ name }) => (host ?? name) === name).flatMap(({ levels }) => levels.flat())

/** Removes the device named by `--replace`, and any device whose hosts have all moved to another one. */
function removeReplacedDevices(session: SetupSession, before: Configuration): void {
  const { dialogue, options, suggestedCommands } = session
  const after = session.configuration()
  const hasHosts = (configuration: Configuration, name: string) =>
    listOutlets(configuration).some(({ device }) => device === name)
  for (const name of listDeviceNames(before)) {
    if (session.assignedDevices.has(name)) {
      if (name !== options.replace) continue
      dialogue.print('plain', `The new device has the address of ${name}, so its entry stays.`)
      suggestedCommands.set(`devices accept ${name}`, 'accepts the new device, whose outlets must then be verified')
    } else if (name === options.replace || (hasHosts(before, name) && !hasHosts(after, name))) {
      removePowerDevice(session, name)
    }
  }
  for (const { name } of before.hosts) {
    const [oldKeys = [], newKeys = []] = [before, after].map((each) => listOutlets(each, name).map(outletKey))
    if (oldKeys.some((key) => !newKeys.includes(key)) && newKeys.some((key) => !oldKeys.includes(key)))
      suggestedCommands.set(`outlets verify ${name}`, 'tests the new outlet, which counts as not verified')
  }
}

/** Removes a device and takes its outlets from their hosts. A host that loses its only outlet keeps its fallback. */
export function removePowerDevice(session: SetupSession, name: string): void {
  const { draft, dialogue } = session
  requireConfigured('--remove', name, listDeviceNames(session.configuration()))
  removeNamedEntry(draft, ['powerDevices'], name)
  dialogue.print('good', `Removed ${name}.`)
  const hostsWithoutOutlet: string[] = []
  for (const [index, host] of draft.entries(['hosts']).entries()) {
    const [power, fallback] = [
      ['hosts', index, 'power'],
      ['hosts', index, 'fallback'],
    ]
    const wasPrimary = draft.entries(power).some(({ device }) => device === name)
    if (!wasPrimary && !draft.entries(fallback).some(({ device }) => device === name)) continue
    for (const level of OUTLET_LEVELS) {
      draft.removeListEntries(['hosts', index, level], (entry) => isRecord(entry) && entry.device === name)
      if (draft.entries(['hosts', index, level]).length === 0) draft.remove(['hosts', index, level])
    }
    if (draft.get(power) !== undefined) {
      if (wasPrimary)
        dialogue.print('warning', `A power cycle will not stop ${host.name} while ${name} still feeds it.`)
    } else if (draft.get(fallback) === undefined) {
      hostsWithoutOutlet.push(String(host.name))
    } else {
      draft.set(power, draft.get(fallback))
      draft.remove(fallback)
    }
  }
  if (hostsWithoutOutlet.length > 0)
    dialogue.print('warning', `${formatList(hostsWithoutOutlet)} can no longer be power-cycled.`)
}

type DeviceTarget = { readonly address: string; readonly driver: string; readonly port?: number }

async function addDevice(session: SetupSession): Promise<SetupResult<{ hosts: number }>> {
  const saved = await chooseSavedDevice(session)
  const selection = saved
    ? ({ ok: true, target: { address: saved.endpoint, driver: saved.driver } } as const)
    : await chooseDevice(session)
  if (!selection.ok) return selection
  if (selection.target === undefined) return { ok: true, hosts: 0 }
  const found = await (saved ? readSavedDevice(session, saved) : readDevice(session, selection.target))
  if (!found.ok) return found
  session.dialogue.print('good', `Found ${found.identity.model} at ${selection.target.address}.`)
  const hosts = await assignOutlets(session, found, saved !== undefined)
  return hosts === 0
    ? setupFailure('No host was assigned an outlet, so the device was not added.')
    : { ok: true, hosts }
}

/** Offers the configured devices. `--device` selects one by its name or address, unless new settings come with it. */
async function chooseSavedDevice(session: SetupSession): Promise<PowerDeviceConfiguration | undefined> {
  const { dialogue, options } = session
  const devices = session.configuration().powerDevices.filter(({ driver }) => REGISTRIES.drivers[driver]?.setup)
  if (options.replace !== undefined && !dialogue.has('device')) return undefined
  if (devices.length === 0 || dialogue.hasAnyOption('username', 'devicePasswordFile', 'set', 'port', 'legacyPort'))
    return undefined
  if (dialogue.has('device')) {
    const saved = devices.find(({ name, driver, endpoint, settings }) => {
      const { address, port } = settings as { address?: string; port?: number }
      return (
        [name, endpoint, `${address}:${port}`].includes(options.device ?? '') && (options.driver ?? driver) === driver
      )
    })
    const setup = await REGISTRIES.drivers[saved?.driver ?? '']?.setup?.()
    if (setup === undefined || session.cli.env[setup.login.secretVariable]) return undefined
    dialogue.consumeOption('device')
    return saved
  }
  const choices = devices.map(({ name, endpoint }) => ({ value: name, label: name, hint: endpoint }))
  const name = await dialogue.select(
    'Which power device?',
    [...choices, { value: '', label: 'Another one, or a new login' }],
    { unattendedDefault: '' },
  )
  return devices.find((device) => device.name === name)
}

async function readSavedDevice(
  { draft }: SetupSession,
  saved: PowerDeviceConfiguration,
): Promise<DeviceDiscoveryResult> {
  const loaded = await loadDriver(saved.driver)
  if (!loaded.ok) return loaded
  const { name, driver, outlets, ...entry } =
    draft.entries(['powerDevices']).find(({ name }) => name === saved.name) ?? {}
  const found = await inspectSettings(
    loaded,
    saved.settings,
    Object.entries(entry).map(([key, value]) => ({ key, value })),
  )
  if (!found.ok) return found
  // A hub has an entry for each switch, and the keys of this one must not be copied to the others.
  const switchKeys = found.identity.outlets.flatMap(({ section = [] }) => section.map(({ key }) => key))
  return { ...found, section: found.section.filter(({ key }) => !switchKeys.includes(key)) }
}

async function chooseDevice(session: SetupSession): Promise<SetupResult<{ target?: DeviceTarget }>> {
  const { dialogue } = session
  const isScripted = dialogue.has('device')
  if (!dialogue.canPrompt && !dialogue.hasAnyOption(...OPTIONS_BY_OPTIONAL_STEP.power)) return { ok: true }
  let input = await dialogue.text('Address of the strip, plug, PDU or BMC (Enter to search the network)', {
    option: 'device',
  })
  if (input === '' && !isScripted) {
    const found = await searchForDevice(session)
    if (found !== undefined) return { ok: true, target: found }
    input = await dialogue.text('Address of the device (Enter to skip this step)')
  }
  if (input === '') return { ok: true }
  const drivers = Object.values(REGISTRIES.drivers)
    .filter(({ setup }) => setup !== undefined)
    .map(({ driver }) => ({ value: driver, label: DRIVER_LABELS[driver] ?? driver }))
  const driver =
    isScripted && !dialogue.has('driver')
      ? 'kasa'
      : await dialogue.select('What kind of device is it?', drivers, { option: 'driver' })
  if (driver === 'home-assistant' && input.includes('://')) return { ok: true, target: { address: input, driver } }
  const address = parseAddress(input)
  if (address === undefined) return setupFailure('That is not a valid address. Example: 192.168.1.205.')
  return { ok: true, target: { address: address.host, port: address.port, driver } }
}

async function searchForDevice({ dialogue, environment }: SetupSession): Promise<DeviceTarget | undefined> {
  dialogue.print('plain', 'Searching...')
  const found = await discoverNetwork(environment.networks)
  const discoveredDevices = found.ok ? found.devices : []
  for (const { address, model, unusable } of discoveredDevices) {
    if (unusable !== undefined) dialogue.print('warning', `${address} (${model}) cannot be used: ${unusable}`)
  }
  const devices = discoveredDevices.filter(({ unusable }) => unusable === undefined)
  if (devices.length === 0) {
    dialogue.print('warning', 'No device was found. Some devices cannot be discovered automatically.')
    return undefined
  }
  const choices = devices.map(({ address, model, alias }, index) => ({
    value: `${index}`,
    label: `${alias ?? model} at ${address}`,
    hint: model,
  }))
  return devices[Number(await dialogue.select('Which one?', [...choices, { value: 'none', label: 'None of these' }]))]
}

/** Queries a power device in the same way as the `discover` command, and asks for credentials if they are required. */
async function readDevice(
  session: SetupSession,
  { address, driver, port }: DeviceTarget,
): Promise<DeviceDiscoveryResult> {
  const { cli, dialogue, options } = session
  const loadedDriver = await loadDriver(driver)
  if (!loadedDriver.ok) return loadedDriver
  const { login, name } = loadedDriver.setup
  const set = [...(options.set ?? [])]
  if (driver === 'fence' && !set.some((pair) => pair.startsWith('agent='))) {
    const agent = await dialogue.text('Fence agent (for scripts, --set agent=NAME)', {
      initialValue: 'fence_apc_snmp',
      unattendedDefault: '',
    })
    if (agent !== '') set.push(`agent=${agent}`)
  }
  const deviceOptions: DeviceOptions = { driver, port: port ?? options.port, legacyPort: options.legacyPort, set }
  // Prevent `discoverDevice` from prompting or reading environment variables. Setup collects the credentials itself and
  // stores the secret in a file, because the service cannot see this shell's environment.
  const nonInteractiveCli = { ...cli, env: {}, terminal: { ...cli.terminal, canPrompt: false } }
  const envSecret = cli.env[login.secretVariable] || undefined
  if (
    login.credentialsPolicy !== 'always' &&
    !dialogue.hasAnyOption('username', 'devicePasswordFile') &&
    envSecret === undefined
  ) {
    const anonymousResult = await discoverDevice(nonInteractiveCli, address, deviceOptions)
    if (
      anonymousResult.ok ||
      (anonymousResult.exit !== 'noPermission' &&
        (anonymousResult.exit !== 'usage' || login.credentialsPolicy === 'on-demand'))
    )
      return anonymousResult
  }
  const usernamePrompt = driver === 'kasa' ? 'E-mail address of your TP-Link account' : 'User name on the device'
  const username =
    login.credentialsPolicy === 'with-username'
      ? await dialogue.text(usernamePrompt, { option: 'username' })
      : dialogue.consumeOption('username')
  const message = `${login.secretKind === 'token' ? 'Access token' : 'Password'} for ${username || address}`
  const secret = await dialogue.secret(message, { option: 'devicePasswordFile', unattendedDefault: envSecret })
  if (secret === '') return setupFailure(`No ${login.secretKind} was entered.`)
  const file = session.storeSecret(`${name}-${login.secretKind}`, secret)
  return discoverDevice(nonInteractiveCli, address, {
    ...deviceOptions,
    username: username || undefined,
    set: [...set, `${login.secretKind}=${JSON.stringify(file)}`],
  })
}

function chooseWedgedAction(session: SetupSession, shouldCycle: boolean): void {
  const { dialogue, draft } = session
  const action = shouldCycle ? 'cycle' : 'alert'
  draft.set(['recovery', 'onWedged'], action)
  if (shouldCycle) {
    dialogue.print(
      'warning',
      'A host that replies to ping while its services do not respond will be power-cycled. Guests that still run on it lose their unsaved data.',
    )
  }
  for (const { name, onWedged } of session.configuration().hosts)
    if (onWedged !== action) dialogue.print('warning', `${name} keeps its own setting, \`onWedged: ${onWedged}\`.`)
}
