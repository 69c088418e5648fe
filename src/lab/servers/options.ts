import type { WorldSpec } from '../world/index.ts'
import type { KasaModel } from './kasa/models.ts'
import type { Transport } from './kasa/strip-server.ts'
import type { Credentials } from './kasa/transports/klap-cipher.ts'
import { LabError } from './lab-error.ts'
import type { PveOptions } from './pve/options.ts'
import type { Login, SwitchEnvironment, SwitchServer } from './switches/switch-server.ts'

export type LabPorts = {
  readonly https: number
  readonly banner: number
  readonly gateway: number
  readonly klap: number
  readonly legacy: number
  readonly klapDiscovery: number
  readonly upsd: number
}

/**
 * The default ports. Unprivileged users cannot bind ports below 1024, so the emulated power strip uses 8080 instead of
 * 80.
 */
export const DEFAULT_LAB_PORTS: LabPorts = {
  https: 8006,
  banner: 2222,
  gateway: 5300,
  klap: 8080,
  legacy: 9999,
  klapDiscovery: 20_002,
  // The standard port 3493 is avoided because a real upsd on this machine may already be listening on it.
  upsd: 34_930,
}

export const LAB_CREDENTIALS: Credentials = { username: 'lab@example.com', password: 'lab-only' }

export type LabOptions = {
  readonly spec: WorldSpec
  /** How many times faster than real time the simulation runs. The default is 1. */
  readonly timeScale?: number
  /** The loopback /24 that the lab uses, by default `127.77.0`. Concurrent labs need different subnets. */
  readonly network?: string
  /** Fixed addresses, keyed by host name, strip name, `gateway` or `upsd`. All others are assigned automatically. */
  readonly addresses?: Readonly<Record<string, string>>
  /** Overrides the default ports. A value of 0 picks a free port. */
  readonly ports?: Partial<LabPorts>
  /** The model to emulate, by default `HS300`. */
  readonly kasaModel?: KasaModel
  /** A class that replaces the Kasa emulator for all power strips. Each instance listens on `ports.klap`. */
  readonly switchServer?: new (
    site: SwitchEnvironment,
    login: Login,
  ) => SwitchServer
  readonly transport?: Transport
  readonly credentials?: Credentials
  /**
   * Returns a random number in [0, 1) for the device's handshake seeds and cookies. The default is `Math.random`,
   * because the lab needs no secure randomness.
   */
  readonly random?: () => number
  /** The users, tokens and failure delays of the emulated Proxmox API. */
  readonly proxmox?: PveOptions
  /** If set, an emulated Backup Server listens on this port. Use `withBackupServer` to add a storage that uses it. */
  readonly backupServerPort?: number
  /** A monotonic clock in milliseconds, by default `performance.now`. */
  readonly realNowMs?: () => number
}

const BASE_HOST_NUMBER_BY_ROLE = { gateway: 1, nas: 10, pbs: 11, guest: 20, host: 105, strip: 205, upsd: 251 }

/** Assigns a loopback address to each host, strip and guest with a web page, to the gateway and to upsd. */
export function assignAddresses(
  options: Pick<LabOptions, 'spec' | 'network' | 'addresses' | 'backupServerPort'>,
): Record<string, string> {
  const { spec, network = '127.77.0', addresses: fixedAddresses = {} } = options
  if (!/^127\.\d{1,3}\.\d{1,3}$/.test(network)) {
    throw new LabError('bad-options', `the lab's network must be a loopback prefix such as 127.77.0, not ${network}`)
  }
  if (spec.hosts.length > 90 || spec.strips.length > 45) {
    throw new LabError('bad-options', 'the lab supports at most 90 hosts and 45 strips')
  }
  const addresses: Record<string, string> = { gateway: `${network}.${BASE_HOST_NUMBER_BY_ROLE.gateway}` }
  let nextHostSuffix = BASE_HOST_NUMBER_BY_ROLE.host
  for (const { name } of spec.hosts)
    addresses[name] = `${network}.${name === 'nas' ? BASE_HOST_NUMBER_BY_ROLE.nas : nextHostSuffix++}`
  spec.strips.forEach(({ name }, index) => {
    addresses[name] = `${network}.${BASE_HOST_NUMBER_BY_ROLE.strip + index}`
  })
  let nextGuestSuffix = BASE_HOST_NUMBER_BY_ROLE.guest
  for (const { name, webPage } of (spec.clusters ?? []).flatMap(({ guests = [] }) => guests))
    if (webPage !== undefined) addresses[name] = `${network}.${nextGuestSuffix++}`
  if ((spec.upses ?? []).length > 0) addresses.upsd = `${network}.${BASE_HOST_NUMBER_BY_ROLE.upsd}`
  if (options.backupServerPort !== undefined) addresses.pbs = `${network}.${BASE_HOST_NUMBER_BY_ROLE.pbs}`
  Object.assign(addresses, fixedAddresses)
  for (const address of Object.values(addresses)) {
    if (!address.startsWith('127.'))
      throw new LabError('bad-options', `the lab uses only loopback addresses, not ${address}`)
  }
  return addresses
}
