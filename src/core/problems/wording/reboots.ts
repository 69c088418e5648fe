import { REBOOT_CAUSES, type RebootCause, type RebootVerdict } from '../../reboots/types.ts'
import { MINUTE_MS } from '../../time.ts'
import { findCheckContext, hostToNodeName } from '../down/site.ts'
import { formatNameList, formatRoundedDuration } from '../format.ts'
import { asOutage, type Cause, type ProblemContext, type ProblemMember } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'

// This file says in the summary of a problem which nodes have rebooted, and why.

/** The verdicts of the `why` command that do not explain why the host failed. */
const INCONCLUSIVE_CAUSES: ReadonlySet<RebootCause> = new Set(['own-cycle', 'cannot-tell', 'abrupt-undetermined'])

type NodeHistory = {
  readonly node: string
  /** Continues the name of the node, such as `rebooted unexpectedly`. */
  readonly predicate: string
  readonly explanation?: string
  readonly awayMs?: number
  readonly hasLostPower?: true
}

const pointToEvidence = (node: string) => `For details, run \`proxmox-watchdog why ${node}\`.`

function explainVerdict({ cause, before = cause, confidence }: RebootVerdict): string | undefined {
  if (INCONCLUSIVE_CAUSES.has(before)) return undefined
  const label = confidence === 'certain' && before === cause ? 'Cause' : 'Likely cause'
  return `${confidence === 'possible' ? 'Possible cause' : label}: ${REBOOT_CAUSES[before]}`
}

export function describeFailureCause(site: ProblemContext, { cluster = '', sinceMs }: Cause, host: string): string[] {
  const node = hostToNodeName(site, cluster, host)
  const reboot = site.lastReboot?.(cluster, node)
  if (reboot === undefined || reboot.at.wallMs < sinceMs) return []
  return [`${explainVerdict(reboot.verdict) ?? 'The logs do not show why it failed.'} ${pointToEvidence(node)}`]
}

/** Describes the unexpected reboots of a problem. Nodes with the same history share a sentence. */
export function describeReboots(site: ProblemContext, cause: Cause, members: readonly ProblemMember[]): string[] {
  const alerts = members.flatMap(({ alert, role }) => (role === 'why' ? alert : []))
  const byNode = Map.groupBy(alerts, ({ labels }) => `${labels.cluster}/${labels.node}`)
  const histories = [...byNode.values()]
    .map((reboots) => buildNodeHistory(site, cause, reboots))
    .sort((a, b) => a.node.localeCompare(b.node))
  // The summary of a power failure already gives the reason and the duration.
  const isExplained = cause.kind === 'power' && histories.every(({ hasLostPower }) => hasLostPower)
  const groups = Map.groupBy(histories, ({ predicate, explanation }) => `${predicate} ${explanation}`)
  const lines = [...groups.values()].map((group) => {
    const { predicate, explanation = '' } = group[0] as NodeHistory
    const names = formatNameList(group.map(({ node }) => node))
    // The title of a network outage has its duration.
    const away = isExplained || asOutage(cause)?.origin === 'network' ? '' : describeAbsence(group)
    return `${names} ${predicate}${away}. ${explanation}`.trimEnd()
  })
  return isExplained || histories[0] === undefined ? lines : [...lines, pointToEvidence(histories[0].node)]
}

/** A node may have run for a while after its last sign of life, so the time is an upper limit. */
function describeAbsence(group: readonly NodeHistory[]): string {
  const minutes = Math.ceil(Math.max(...group.map(({ awayMs = 0 }) => awayMs)) / MINUTE_MS)
  if (minutes === 0) return ''
  return `, and ${group.length === 1 ? 'was' : 'were'} away for up to ${formatRoundedDuration(minutes * MINUTE_MS)}`
}

/** Each reboot ends the alert about the one before, and only the cause of the node's last reboot is still known. */
function buildNodeHistory(site: ProblemContext, cause: Cause, reboots: readonly ProblemAlert[]): NodeHistory {
  const { labels, status, startsMs } = reboots.at(-1) as ProblemAlert
  const { cluster, node = '' } = labels
  const last = findCheckContext(site, cluster)?.evidence.reboots?.[node]
  const { verdict, awayMs } = last && (status === 'firing' || last.at.wallMs <= startsMs) ? last : {}
  const explanation = verdict && explainVerdict(verdict)
  if (reboots.length > 1) return { node, predicate: `rebooted unexpectedly ${reboots.length} times`, explanation }
  if (verdict?.cause === 'power-loss' || (explanation === undefined && asOutage(cause)?.origin === 'blackout'))
    return { node, awayMs, predicate: 'probably lost power', hasLostPower: true }
  if (verdict?.cause === 'quorum-loss-fence' && verdict.confidence === 'certain')
    return { node, awayMs, predicate: 'lost quorum and rebooted (self-fencing)' }
  return {
    node,
    awayMs,
    predicate: 'rebooted unexpectedly',
    explanation: verdict && (explanation ?? 'The cause is unknown.'),
  }
}
