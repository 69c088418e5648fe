import { existsSync } from 'node:fs'
import { ConfigurationDraft } from '../../../../src/app/setup/draft.ts'
import { OCCASIONS, proposeSettings } from '../../../../src/app/setup/proposals.ts'
import { buildHostEntry } from '../../../../src/cli/setup/cluster-nodes.ts'
import { LAB_API_TOKEN } from '../../../../src/lab/servers/pve/options.ts'
import { type Home, macOf } from '../layout.ts'
import { APPLICATION, listRingingApplications } from './applications.ts'
import { quietHoursOf } from './quiet-hours.ts'
import { GATE_TIMEOUT_MINUTES, hasResets, listStoragesOnMains, type SiteSpec, SUBJECT } from './traits.ts'

/** `compare` also plays releases from before the buttons. */
const HAS_BUTTONS = existsSync(new URL('../../../../src/ports/buttons.ts', import.meta.url))
const PHONE_CHANNEL = {
  ...{ name: 'ntfy', type: 'ntfy', topic: 'lab', token: { env: 'TOKEN' } },
  ...(HAS_BUTTONS && { answerTopic: 'answers', buttons: 'repair' }),
}

/** The addresses and cables of a site, as its owner believes them to be. */
export type Inventory = {
  readonly gateway: string
  readonly upsServer: string
  /** The node of the watchdog's container, if it runs in one. */
  readonly ownNode: string | undefined
  readonly nodes: readonly { readonly name: string; readonly address: string; readonly power: readonly object[] }[]
  readonly circuits: readonly { readonly ups: string; readonly nodes: readonly string[] }[]
  readonly powerDevices: readonly object[]
  readonly guests: readonly { readonly name: string; readonly vmid: number }[]
}

/** Returns what `setup` writes if its proposals are accepted. */
export function configurationOf(spec: SiteSpec, inventory: Inventory, home: Home): object {
  const { gateway, ownNode } = inventory
  const machine = {
    gateway,
    vmid: ownNode === undefined ? undefined : home.vmid,
    host: spec.upsSetUp === 'later' ? undefined : ownNode,
  }
  const draft = new ConfigurationDraft(JSON.stringify(answersOf(spec, inventory, home)))
  for (const occasion of OCCASIONS) proposeSettings(draft, occasion, machine)
  if (spec.stayUp === 'no' && spec.upses !== undefined) draft.set(['ups', 'stayUp'], false)
  if (spec.timing === 'clock') for (const key of ['timing', 'stableForWhenCharged']) draft.remove(['ups', key])
  if (spec.runsIn === 'missing') draft.remove(['runsIn'])
  if (spec.ring === 'critical') draft.set(['alerts', 'ring'], 'critical')
  if (spec.quietMinutes !== undefined) draft.set(['alerts', 'quietHours'], quietHoursOf(spec.quietMinutes))
  for (const { guest, restart } of listRingingApplications(spec)) {
    if (spec.onPage && guest === SUBJECT) continue
    const vmid = inventory.guests.find(({ name }) => name === guest)?.vmid
    draft.append(['applications', 'guests'], { vmid, restart, checks: [{ port: APPLICATION.port }] })
  }
  if (spec.subject !== undefined) draft.append(['channels'], PHONE_CHANNEL)
  if (hasResets(spec)) draft.set(['guests', 'recover'], true)
  return draft.get([]) as object
}

/** Returns the part of the configuration that describes the site, and the owner's own choices. */
function answersOf(spec: SiteSpec, inventory: Inventory, home: Home): object {
  const { nodes, circuits, powerDevices } = inventory
  const login = spec.primary === undefined ? undefined : { username: 'watchdog', password: { env: 'TOKEN' } }
  const ups = {
    units: circuits.map(({ ups }) => ({ name: ups, upsName: ups, server: inventory.upsServer, login })),
    hosts: circuits.flatMap(({ ups, nodes }) =>
      nodes.map((host) => ({ host, units: [ups], mac: powerDevices.length === 0 ? macOf(host) : undefined })),
    ),
  }
  const pair = { name: home.vmid === undefined ? 'pi' : 'container', endpoints: ['http://192.0.2.79:2379'] }
  const bootGate = { storages: listStoragesOnMains(spec), timeout: `${GATE_TIMEOUT_MINUTES}m` }
  const nodePackage = {
    ...(spec.rescue === 'installed' && { networkRescue: {} }),
    ...(spec.bootGate === 'installed' && { bootGate }),
  }
  return {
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
    ...(Object.keys(nodePackage).length > 0 && { nodes: nodePackage }),
    ...(spec.upses !== undefined && { ups }),
    ...(spec.watchdog === 'pair' && { pair }),
  }
}
