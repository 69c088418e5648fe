import { buildHostEntry } from '../../../../src/cli/setup/cluster-nodes.ts'
import { LAB_API_TOKEN } from '../../../../src/lab/servers/pve/options.ts'
import { type Home, macOf } from '../layout.ts'
import type { SiteSpec } from './traits.ts'

/** The addresses and cables of a site, as its owner believes them to be. */
export type Inventory = {
  readonly gateway: string
  readonly upsServer: string
  /** The node of the watchdog's container, if it runs in one. */
  readonly ownNode: string | undefined
  readonly nodes: readonly { readonly name: string; readonly address: string; readonly power: readonly object[] }[]
  readonly circuits: readonly { readonly ups: string; readonly nodes: readonly string[] }[]
  readonly powerDevices: readonly object[]
}

/** Returns what `setup` writes if its proposals are accepted. It sets no timers. */
export function configurationOf(spec: SiteSpec, inventory: Inventory, home: Home): object {
  const { nodes, circuits, powerDevices, ownNode } = inventory
  const isOwnNodeLast = ownNode !== undefined && spec.upsSetUp !== 'later'
  const login = spec.primary === undefined ? undefined : { username: 'watchdog', password: { env: 'TOKEN' } }
  const ups = {
    units: circuits.map(({ ups }) => ({ name: ups, upsName: ups, server: inventory.upsServer, login })),
    hosts: circuits.flatMap(({ ups, nodes }) =>
      nodes.map((host) => ({ host, units: [ups], mac: powerDevices.length === 0 ? macOf(host) : undefined })),
    ),
    primary: [isOwnNodeLast ? ownNode : 'pve1'],
    ...(spec.stayUp !== 'no' && { stayUp: true }),
  }
  const pair = { name: home.vmid === undefined ? 'pi' : 'container', endpoints: ['http://192.0.2.79:2379'] }
  return {
    references: [{ name: 'gateway', address: inventory.gateway }],
    proxmox: [
      {
        cluster: 'main',
        token: { id: LAB_API_TOKEN.id, secret: { env: 'TOKEN' } },
        ssh: { keyFile: '/dev/null' },
        endpoints: nodes.map(({ name, address }) => ({ node: name, url: `https://${address}:8006` })),
      },
    ],
    hosts: nodes.map(({ name, address, power }) => ({
      ...buildHostEntry(name, address, 'main'),
      power,
      ...(spec.spare === 'yes' && name === nodes.at(-1)?.name && { mayBeOff: true }),
    })),
    powerDevices,
    channels: ['discord', 'slack'].map((type) => ({ name: type, type, webhook: { env: 'WEBHOOK' } })),
    updates: {},
    ...(spec.onWedged === 'cycle' && { recovery: { onWedged: 'cycle' } }),
    ...(spec.rescue === 'installed' && { nodes: { networkRescue: {} } }),
    ...(spec.upses !== undefined && { ups }),
    ...(spec.watchdog === 'pair' && { pair }),
  }
}
