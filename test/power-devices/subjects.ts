import { randomBytes } from 'node:crypto'
import { type StripOptions, StripServer } from '../../src/lab/servers/kasa/strip-server.ts'
import { HomeAssistantServer } from '../../src/lab/servers/switches/home-assistant.ts'
import { NutPduServer } from '../../src/lab/servers/switches/nut-pdu.ts'
import { ShellyGen1Server, ShellyGen2Server } from '../../src/lab/servers/switches/shelly.ts'
import type {
  Login,
  SwitchEnvironment,
  SwitchFault,
  SwitchServer,
} from '../../src/lab/servers/switches/switch-server.ts'
import { TasmotaServer } from '../../src/lab/servers/switches/tasmota.ts'
import { missingPeers } from '../peers/find-peer.ts'
import { RedfishServer } from '../support/emulators/bmc/redfish.ts'
import { AgentDevice, IpmiDevice, ProgramDevice } from './agent-device.ts'

export const LOGIN: Login = { username: 'admin', password: 'c0rrect&horse=+%' }
export const SECRET = { env: 'CONTRACT_PASSWORD' }
process.env[SECRET.env] = LOGIN.password

/** A running emulator. The host is plugged into the world's outlet 0. */
export type Emulator = {
  /** The device's configuration section, without `name`. */
  readonly settings: Record<string, unknown>
  /** The name of the host's outlet in the configuration. It is empty for a BMC. */
  readonly outlet: string
  plan(mishap: SwitchFault): void
  demandLogin(login: Login): void
  setHubDown?(isDown: boolean): void
  follow(): Promise<void>
  stop(): Promise<void>
}

/** A driver combined with one kind of device. */
export type Subject = {
  readonly title: string
  readonly driver: string
  /**
   * The device's features. `timer` means that it can turn on by itself, `identity` that it reports a unique id, and
   * `hub` that it is reached through a hub.
   */
  readonly has: readonly ('timer' | 'identity' | 'hub')[]
  /** The reason why the device cannot be tested on this machine. */
  readonly missing?: string
  open(site: SwitchEnvironment, address: string): Promise<Emulator>
}

export function served(create: (site: SwitchEnvironment, login: Login) => SwitchServer): Subject['open'] {
  return async (site, address) => {
    const server = await create(site, LOGIN).listen(address, 0)
    return {
      settings: server.settings(SECRET),
      outlet: server.outletName(0),
      plan: (mishap) => server.scheduleFault(mishap),
      demandLogin: (login) => {
        server.login = login
      },
      setHubDown: (isDown) => {
        server.isHubDown = isDown
      },
      follow: () => server.follow(),
      stop: () => server.stop(),
    }
  }
}

export function kasa(
  options: Omit<StripOptions, 'address' | 'ports' | 'credentials'>,
  faults: Parameters<StripServer['set']>[0] = {},
): Subject['open'] {
  return async (site, address) => {
    const server = await StripServer.open(
      site.strip,
      { ...site, realNowMs: () => performance.now(), randomBytes },
      { ...options, address, ports: { klap: 0, legacy: 0, klapDiscovery: 0 }, credentials: LOGIN },
    )
    server.set(faults)
    const { klap: port, legacy: legacyPort } = server.ports
    return {
      settings: { driver: 'kasa', address, port, legacyPort, username: LOGIN.username, password: SECRET },
      outlet: '0',
      plan: (mishap) => server.scheduleFault(mishap),
      demandLogin: (login) => server.setCredentials(login),
      follow: () => server.follow(),
      stop: () => server.stop(),
    }
  }
}

/** Every registered driver needs a row. */
export const SUBJECTS: readonly Subject[] = [
  { title: 'Kasa HS300', driver: 'kasa', has: ['timer', 'identity'], open: kasa({ transport: 'klap-v2' }) },
  {
    title: 'Tapo P304M over KLAP',
    driver: 'kasa',
    has: ['timer', 'identity'],
    open: kasa({ model: 'P304M', transport: 'klap-v2' }),
  },
  {
    title: 'Tapo P110 over AES',
    driver: 'kasa',
    has: ['timer', 'identity'],
    open: kasa({ model: 'P110', transport: 'aes' }),
  },
  {
    title: 'Tapo P316M over TPAP',
    driver: 'kasa',
    has: ['timer', 'identity'],
    open: kasa({ model: 'P316M', transport: 'tpap' }),
  },
  {
    title: 'Shelly Gen 1',
    driver: 'shelly',
    has: ['timer', 'identity'],
    open: served((...at) => new ShellyGen1Server(...at)),
  },
  {
    title: 'Shelly Gen 2',
    driver: 'shelly',
    has: ['timer', 'identity'],
    open: served((...at) => new ShellyGen2Server(...at)),
  },
  {
    title: 'Tasmota',
    driver: 'tasmota',
    has: ['timer', 'identity'],
    open: served((...at) => new TasmotaServer(...at)),
  },
  {
    title: 'Home Assistant',
    driver: 'home-assistant',
    has: ['identity', 'hub'],
    open: served((...at) => new HomeAssistantServer(...at)),
  },
  {
    title: 'NUT PDU',
    driver: 'nut',
    has: ['timer', 'identity', 'hub'],
    open: served((...at) => new NutPduServer(...at)),
  },
  { title: 'Redfish', driver: 'redfish', has: ['identity'], open: served((...at) => new RedfishServer(...at)) },
  {
    title: 'IPMI',
    driver: 'ipmi',
    has: ['identity'],
    missing: missingPeers('ipmitool'),
    open: served((...at) => new IpmiDevice(...at)),
  },
  { title: 'fence agent', driver: 'fence', has: [], open: served((...at) => new AgentDevice(...at)) },
  { title: 'own program', driver: 'command', has: ['identity'], open: served((...at) => new ProgramDevice(...at)) },
]
