import type { ClusterModel } from '../../cluster/model-types.ts'
import { asBoolean, asRows, asText, type Row } from '../../lenient-parse.ts'
import type { Instant } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import type { CheckInputs } from '../frame/context.ts'
import { get, type JournalReading, type Reading, readingKey } from '../frame/reading.ts'
import { findNodeByName } from '../frame/subjects.ts'
import { hasBootedSince, isNodeRemoved, keepFiringUntil, splitNodeSubject } from './persistent-faults.ts'
import { plannedAbsenceReason } from './planned-downtime.ts'

// The Proxmox API shows which members a bond should have and whether their devices exist, but not whether they have a link
// or have left the bond. That is taken from the messages of the kernel (Linux, drivers/net/bonding/bond_main.c).

type MemberState = 'up' | 'down' | 'released'

type BondMembers = {
  /** The last logged state of each member, keyed by a name such as `bond0/eno1`. */
  readonly states: Readonly<Record<string, MemberState>>
  /** When the last release of a member was seen. */
  readonly releasedAt?: Instant
}

type ConfiguredMember = { readonly isMissing: boolean; readonly isActiveLinuxBond: boolean }

const MAX_MEMBERS = 64
const MEMBER_MESSAGE = /^(?<bond>[\w.-]+)(?: \(unregistering\))?: \(slave (?<port>[\w.-]+)\): (?<text>.*)/
const STATE_PATTERNS: readonly (readonly [MemberState, RegExp])[] = [
  ['down', /^(?:link status definitely down|interface is now down|Enslaving .* with a down link)/],
  ['up', /^(?:link status definitely up|interface is now up|Enslaving .* with an up link)/],
  ['released', /^Releasing /],
]

const bondMembersReading: JournalReading<BondMembers> = {
  name: 'bonds',
  linePattern: /: \(slave |Linux version /,
  isStored: true,
  update(before = { states: {} }, { identifier, pid, message }, { now }) {
    if (identifier !== 'kernel' || pid !== undefined) return before
    if (message.startsWith('Linux version ')) return { states: {} }
    const { bond, port, text = '' } = MEMBER_MESSAGE.exec(message)?.groups ?? {}
    const [state] = STATE_PATTERNS.find(([, pattern]) => pattern.test(text)) ?? []
    if (state === undefined) return before
    const entries = Object.entries({ ...before.states, [`${bond}/${port}`]: state })
    const states = Object.fromEntries(entries.slice(-MAX_MEMBERS))
    return { ...before, states, ...(state === 'released' && { releasedAt: now }) }
  },
}

/** Proxmox lists a card with such a name whenever it exists. It may list other devices only if they are configured. */
const CARD_NAME = /^(?:eth\d+|en[^:.]+|nic\d+)$/

/** Only physical devices have `exists`, so `active` counts too (pve-common, PVE/Network/Interfaces.pm). */
function isDeviceMissing(port: string, interfaces: readonly Row[]): boolean {
  const rows = interfaces.filter(
    ({ iface, altnames }) => iface === port || (Array.isArray(altnames) && altnames.includes(port)),
  )
  if (rows.length === 0) return CARD_NAME.test(port)
  return !rows.some(({ exists, active }) => asBoolean(exists) || asBoolean(active))
}

type NetworkSettings = {
  /** The members of the Linux and Open vSwitch bonds that are in use, keyed by a name such as `bond0/eno1`. */
  readonly members: ReadonlyMap<string, ConfiguredMember>
  /** The node's own addresses, which are never probed for a guest. */
  readonly addresses: readonly string[]
}

export const bondSettingsReading: Reading<NetworkSettings> = {
  name: 'bond-settings',
  description: 'the network settings',
  scope: 'node',
  // This is shorter than the alert's delay, so that a member that was removed on purpose raises no alert.
  intervalMs: 4 * MINUTE,
  requiredPrivileges: [],
  *read({ node }) {
    const interfaces = asRows(yield* get('/nodes/{node}/network', { node }))
    if (interfaces === undefined) return undefined
    const members = new Map<string, ConfiguredMember>()
    for (const bond of interfaces) {
      const isActiveLinuxBond = asBoolean(bond.active) && bond.type !== 'OVSBond'
      // An Open vSwitch bond starts with its bridge, and need not be a device of the kernel.
      if (!isActiveLinuxBond && !asBoolean(bond.autostart) && bond.type !== 'OVSBond') continue
      for (const port of asText(bond.slaves ?? bond.ovs_bonds).match(/\S+/g) ?? []) {
        members.set(`${asText(bond.iface)}/${port}`, {
          isMissing: isDeviceMissing(port, interfaces),
          isActiveLinuxBond,
        })
      }
    }
    const addresses = interfaces.flatMap(({ address, address6 }) => [asText(address), asText(address6)])
    return { members, addresses: addresses.filter((address) => address !== '') }
  },
}

/** Lists the addresses in the nodes' network settings. A node that is away keeps those that were last read. */
export function listNodeAddresses({ nodes }: ClusterModel, { readings }: CheckInputs = {}): readonly string[] {
  return nodes.flatMap(({ name }) => {
    const settings = readings?.get(readingKey(bondSettingsReading, name))?.last?.value as NetworkSettings | undefined
    return settings?.addresses ?? []
  })
}

function getConfiguredMembers(context: ClusterContext, node: string): ReadonlyMap<string, ConfiguredMember> {
  const reading = context.read(bondSettingsReading, node)
  return reading.state === 'known' ? reading.value.members : new Map()
}

/** Returns a phrase for each faulty member of a node's bonds. */
function describeFaults(context: ClusterContext, node: string): Map<string, string> {
  const { states = {}, releasedAt } = context.journal(bondMembersReading, node) ?? {}
  const faults = new Map<string, string>()
  for (const [member, state] of Object.entries(states)) if (state === 'down') faults.set(member, 'has no link')
  // A shutdown releases the members too, and the lines of the next boot may have been missed.
  const isReleaseCurrent = releasedAt !== undefined && !hasBootedSince(context, node, releasedAt)
  for (const [member, { isMissing, isActiveLinuxBond }] of getConfiguredMembers(context, node)) {
    if (isMissing) faults.set(member, 'is missing: its device was unplugged, has failed or has a new name')
    // Proxmox caches `exists`, and a device that returns does not rejoin its bond by itself.
    else if (isActiveLinuxBond && isReleaseCurrent && states[member] === 'released')
      faults.set(member, 'has left the bond, although the network settings still list it')
  }
  return faults
}

function formatMember(subject: string): string {
  const [node, bond, port] = subject.split('/')
  return `${port} in ${bond} on ${node}`
}

const bondDegraded: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'bond', 'port'],
  description: 'A member of a network bond has no link, has left the bond or is missing.',
  firstStep: 'Run `cat /proc/net/bonding/*` on the node, then check the cable, the switch port and the network card.',
  // A switch that restarts takes a few minutes.
  forMs: 5 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (_, { node, bond, port }) => `Network bond ${bond} on ${node} has lost its link on ${port}`,
  findProblems: (context) =>
    context.model.nodes
      .filter(({ online }) => online === true)
      .flatMap((node) =>
        [...describeFaults(context, node.name)].map(([member, fault]) => {
          const subject = `${node.name}/${member}`
          return {
            subject,
            sentence: `${formatMember(subject)} ${fault}. If the bond has no other working member, or loses it too, the node is cut off from that network.`,
            suppressedBy: plannedAbsenceReason(node, context),
          }
        }),
      ),
  isKnown: keepFiringUntil('PveBondDegraded', (context, { subject }) => {
    const [node] = splitNodeSubject(subject)
    if (isNodeRemoved(context, node)) return true
    // A shutdown releases the members too, and a boot adds them again before the node is online.
    const isOnline = findNodeByName(context.model, node)?.online === true && context.presence(node).stop === undefined
    return isOnline && context.read(bondSettingsReading, node).state !== 'unknown'
  }),
  describeResolution(subject, context) {
    const [node, member] = splitNodeSubject(subject)
    if (context.journal(bondMembersReading, node)?.states[member] === 'up')
      return `${formatMember(subject)} has a link again.`
    return getConfiguredMembers(context, node).has(member)
      ? `The device of ${formatMember(subject)} is present. Check on the node that it has joined the bond.`
      : `${formatMember(subject)} is no longer a member of that bond.`
  },
}

export const bonds: Check = {
  name: 'bonds',
  title: 'Network bonds',
  area: 'nodes',
  readings: [bondSettingsReading],
  journals: [bondMembersReading],
  alerts: { PveBondDegraded: bondDegraded },
}
