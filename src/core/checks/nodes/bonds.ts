import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import type { JournalReading } from '../frame/reading.ts'
import { findNodeByName } from '../frame/subjects.ts'
import { isNodeRemoved, keepFiringUntil, splitNodeSubject } from './persistent-faults.ts'
import { plannedAbsenceReason } from './planned-downtime.ts'

// The Proxmox API shows whether an interface is enabled, but not whether it has a link. The state of a bond's members is
// therefore taken from the messages of the kernel (Linux, drivers/net/bonding/bond_main.c).

type MemberState = 'up' | 'down' | 'released'

type BondMembers = {
  /** The last logged state of each member, keyed by a name such as `bond0/eno1`. */
  readonly states: Readonly<Record<string, MemberState>>
  /** True if the journal has been followed since the node booted, so that no member is absent from `states`. */
  readonly isComplete?: boolean
}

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
  update(before = { states: {} }, { identifier, pid, message }) {
    if (identifier !== 'kernel' || pid !== undefined) return before
    if (message.startsWith('Linux version ')) return { states: {}, isComplete: true }
    const { bond, port, text = '' } = MEMBER_MESSAGE.exec(message)?.groups ?? {}
    const [state] = STATE_PATTERNS.find(([, pattern]) => pattern.test(text)) ?? []
    if (state === undefined) return before
    const entries = Object.entries({ ...before.states, [`${bond}/${port}`]: state })
    return { ...before, states: Object.fromEntries(entries.slice(-MAX_MEMBERS)) }
  },
}

function getMemberState(context: ClusterContext, subject: string): MemberState | undefined {
  const [node, member] = splitNodeSubject(subject)
  return context.journal(bondMembersReading, node)?.states[member]
}

function formatMember(subject: string): string {
  const [node, bond, port] = subject.split('/')
  return `${port} in ${bond} on ${node}`
}

const bondDegraded: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'bond', 'port'],
  description: 'The kernel has logged that a member of a network bond has no link.',
  firstStep: 'Run cat /proc/net/bonding/* on the node, then check the cable, the switch port and the network card.',
  // A switch that restarts takes a few minutes.
  forMs: 5 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (_, { node, bond, port }) => `Network bond ${bond} on ${node} has lost its link on ${port}`,
  findProblems: (context) =>
    context.model.nodes
      .filter(({ online }) => online === true)
      .flatMap((node) =>
        Object.entries(context.journal(bondMembersReading, node.name)?.states ?? {})
          .filter(([, state]) => state === 'down')
          .map(([member]) => `${node.name}/${member}`)
          .map((subject) => ({
            subject,
            sentence: `${formatMember(subject)} has no link. If the bond has no other working member, or loses it too, the node is cut off from that network.`,
            suppressedBy: plannedAbsenceReason(node, context),
          })),
      ),
  isKnown: keepFiringUntil('PveBondDegraded', (context, { subject }) => {
    const [node] = splitNodeSubject(subject)
    const state = getMemberState(context, subject)
    if (state === 'up' || isNodeRemoved(context, node)) return true
    // A shutdown releases the members too, and a boot adds them again before the node is online.
    const isOnline = findNodeByName(context.model, node)?.online === true && context.presence(node).stop === undefined
    const hasLeft =
      state === undefined ? context.journal(bondMembersReading, node)?.isComplete === true : state === 'released'
    return isOnline && hasLeft
  }),
  describeResolution: (subject, context) =>
    getMemberState(context, subject) === 'up'
      ? `${formatMember(subject)} has a link again.`
      : `${formatMember(subject)} is no longer a member of that bond. If you did not remove it, check that the network card is present.`,
}

export const bonds: Check = {
  name: 'bonds',
  title: 'Network bonds in the kernel log',
  area: 'nodes',
  journals: [bondMembersReading],
  alerts: { PveBondDegraded: bondDegraded },
}
