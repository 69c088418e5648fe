import { REGISTRIES } from '../../app/registry.ts'
import { parseAddress } from '../../app/setup/certificates.ts'
import { type DeviceDiscoveryResult, type DeviceOptions, discoverDevice, loadDriver } from '../discover-device.ts'
import { discoverNetwork } from '../discover-network.ts'
import { OPTIONAL_STEPS } from './options.ts'
import { assignOutlets } from './outlets.ts'
import { type Attempt, failed, type Session } from './session.ts'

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
export async function setUpPower(session: Session): Promise<void> {
  const { dialogue } = session
  let mapped = 0
  for (;;) {
    const { hosts } = await session.attempt(() => addDevice(session))
    mapped += hosts
    const isComplete = session.configuration().hosts.every(({ levels }) => levels.length > 0)
    if (hosts === 0 || isComplete || !dialogue.canAsk || session.options.device !== undefined) break
    if (!(await dialogue.confirm('Some hosts have no outlet. Add another power device?', false))) break
  }
  if (mapped === 0) return
  dialogue.say(
    'warning',
    'Set the firmware (BIOS or UEFI) of each host to power on after AC loss. Otherwise the host will stay off when its outlet is turned back on.',
  )
  if (session.configuration().mode === 'act') {
    dialogue.say(
      'warning',
      'The watchdog is in act mode, so it will use these outlets as soon as you save the changes.',
    )
  }
}

type Target = { readonly address: string; readonly driver: string; readonly port?: number }

async function addDevice(session: Session): Promise<Attempt<{ hosts: number }>> {
  const chosen = await chooseDevice(session)
  if (!chosen.ok) return chosen
  if (chosen.target === undefined) return { ok: true, hosts: 0 }
  const found = await readDevice(session, chosen.target)
  if (!found.ok) return found
  session.dialogue.say('good', `Found ${found.identity.model} at ${chosen.target.address}.`)
  const hosts = await assignOutlets(session, found)
  return hosts === 0 ? failed('No host was assigned an outlet, so the device was not added.') : { ok: true, hosts }
}

async function chooseDevice(session: Session): Promise<Attempt<{ target?: Target }>> {
  const { dialogue } = session
  const isScripted = dialogue.has('device')
  if (!dialogue.canAsk && !dialogue.hasAny(...OPTIONAL_STEPS.power)) return { ok: true }
  let typed = await dialogue.text('Address of the strip, plug, PDU or BMC (Enter searches the network)', {
    option: 'device',
  })
  if (typed === '' && !isScripted) {
    const found = await searchForDevice(session)
    if (found !== undefined) return { ok: true, target: found }
    typed = await dialogue.text('Address of the device (Enter skips this step)')
  }
  if (typed === '') return { ok: true }
  const drivers = Object.values(REGISTRIES.drivers)
    .filter(({ setup }) => setup !== undefined)
    .map(({ driver }) => ({ value: driver, label: DRIVER_LABELS[driver] ?? driver }))
  const driver =
    isScripted && !dialogue.has('driver')
      ? 'kasa'
      : await dialogue.select('What kind of device is it?', drivers, { option: 'driver' })
  if (driver === 'home-assistant' && typed.includes('://')) return { ok: true, target: { address: typed, driver } }
  const address = parseAddress(typed)
  if (address === undefined) return failed('That is not a valid address. Example: 192.168.1.205.')
  return { ok: true, target: { address: address.host, port: address.port, driver } }
}

async function searchForDevice({ dialogue, surroundings }: Session): Promise<Target | undefined> {
  dialogue.say('plain', 'Searching...')
  const found = await discoverNetwork(surroundings.networks)
  const all = found.ok ? found.devices : []
  for (const { address, model, unusable } of all) {
    if (unusable !== undefined) dialogue.say('warning', `${address} (${model}) cannot be used: ${unusable}`)
  }
  const devices = all.filter(({ unusable }) => unusable === undefined)
  if (devices.length === 0) {
    dialogue.say('warning', 'No device was found. Some devices cannot be discovered automatically.')
    return undefined
  }
  const listed = devices.map(({ address, model, alias }, index) => ({
    value: `${index}`,
    label: `${alias ?? model} at ${address}`,
    hint: model,
  }))
  return devices[Number(await dialogue.select('Which one?', [...listed, { value: 'none', label: 'None of these' }]))]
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
  // Discovery must not prompt or read the environment. This step asks for the login itself and stores the secret in a
  // file, because the service cannot see this shell's environment variables.
  const silent = { ...cli, env: {}, terminal: { ...cli.terminal, canAsk: false } }
  const exported = cli.env[login.variable] || undefined
  if (login.needed !== 'always' && !dialogue.hasAny('username', 'devicePasswordFile') && exported === undefined) {
    const open = await discoverDevice(silent, address, given)
    if (open.ok || (open.exit !== 'noPermission' && (open.exit !== 'usage' || login.needed === 'on-demand')))
      return open
  }
  const account = driver === 'kasa' ? 'E-mail address of your TP-Link account' : 'User name on the device'
  const username =
    login.needed === 'with-username' ? await dialogue.text(account, { option: 'username' }) : dialogue.take('username')
  const message = `${login.secret === 'token' ? 'Access token' : 'Password'} for ${username || address}`
  const secret = await dialogue.secret(message, { option: 'devicePasswordFile', unattended: exported })
  if (secret === '') return failed(`No ${login.secret} was entered.`)
  const file = session.secretFile(`${name}-${login.secret}`, secret)
  return discoverDevice(silent, address, {
    ...given,
    username: username || undefined,
    set: [...set, `${login.secret}=${JSON.stringify(file)}`],
  })
}
