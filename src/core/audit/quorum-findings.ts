import { clusterWideMargin, quorumMargin } from '../cluster/margin.ts'
import { asClause, list } from '../phrase.ts'
import { finding } from './finding.ts'
import { isSelfFencingActive } from './node-picture.ts'
import type { AuditedCluster, AuditFinding, NodeFacts, UpsStage } from './types.ts'

const QUORUM_LOST_REMEDY = 'Bring the missing nodes or the QDevice back online, and check the network between them.'

/** Checks whether one more failure would cost quorum, and whether the remaining nodes would then reset. */
export function quorumFindings(audited: AuditedCluster): readonly AuditFinding[] {
  const { cluster, model, endpoints } = audited
  const about = { cluster }
  if (model === undefined || !model.trusted) {
    if (endpoints.length === 0) return []
    const lost = Object.entries(model?.agreement.views ?? {}).filter(([, { standing }]) => standing === 'no-quorum')
    if (lost.length > 0) {
      const sentence = `Cluster ${cluster} has no quorum, according to ${list(lost.map(([node]) => node))}.`
      return [finding('quorum-lost', sentence, QUORUM_LOST_REMEDY, about)]
    }
    const sentence = `The state of cluster ${cluster} is unknown: no node with quorum has responded recently.`
    return [
      finding(
        'not-seen',
        sentence,
        'Run proxmox-watchdog proxmox check to see which endpoint is failing and why.',
        about,
      ),
    ]
  }
  const { nodes } = model
  const margin = clusterWideMargin(model)
  if (margin === undefined) return []
  if (!margin.quorate) {
    const sentence = `Cluster ${cluster} has no quorum: it has ${margin.presentVotes} of ${margin.expectedVotes} votes and needs ${margin.neededVotes}.`
    return [finding('quorum-lost', sentence, QUORUM_LOST_REMEDY, about)]
  }
  const found: AuditFinding[] = []
  if (margin.missingVotes > 0) {
    const device = margin.qdevice === 'failed' ? ' Its QDevice is not responding.' : ''
    const sentence = `Cluster ${cluster} is missing ${margin.missingVotes} of ${margin.expectedVotes} votes.${device}`
    found.push(finding('votes-missing', sentence, 'Bring the missing nodes or the QDevice back online.', about))
  }
  if (margin.survivesFailures === 0 && nodes.length > 1) found.push(zeroMarginFinding(audited, about))
  return [...found, ...upsFindings(audited, audited.upsStages ?? [])]
}

function zeroMarginFinding(audited: AuditedCluster, about: { readonly cluster: string }): AuditFinding {
  const costly = Object.entries(audited.model?.margin?.losingCosts ?? {})
    .filter(([, costs]) => costs)
    .map(([node]) => node)
  const fencing = selfFencingNodes(audited)
  const which = costly.length === 0 ? 'one more node' : costly.join(' or ')
  const start = `Cluster ${audited.cluster} will lose quorum if ${which} fails`
  const remedy =
    'Restore any missing votes, or add a QDevice. Before maintenance, disarm HA: proxmox-watchdog node-watchdog disarm NODE --for 2h.'
  if (fencing.length === 0) {
    return finding(
      'next-loss-costs-quorum',
      `${start}. No node has active HA, so none would reset itself.`,
      remedy,
      about,
    )
  }
  const rest = `${start}. Any remaining node with active HA (${list(fencing)}) would then reset itself.`
  return finding('next-loss-fences', rest, remedy, about)
}

function selfFencingNodes({ nodes, model }: AuditedCluster): readonly string[] {
  // The HA manager may report HA as disarmed while a busy local resource manager (LRM) still has its watchdog open.
  const isDisarmed = model?.ha?.value.armed === 'disarmed'
  const fences = (facts: NodeFacts) =>
    isDisarmed ? facts.lrm?.watchdog === 'active' : isSelfFencingActive(facts) === true
  return nodes.filter((facts) => facts.online !== false && fences(facts)).map(({ node }) => node)
}

function upsFindings(audited: AuditedCluster, stages: readonly UpsStage[]): AuditFinding[] {
  const { cluster, model } = audited
  const view = model?.agreement.believed
  const members = model?.nodes ?? []
  if (view === undefined) return []
  return stages.flatMap(({ name, stops, disarmsHa, why }): AuditFinding[] => {
    const status = {
      quorate: true,
      members: members.map((each) => ({
        name: each.name,
        nodeId: each.nodeId ?? 0,
        online: each.online === true && !stops.includes(each.name),
        local: false,
      })),
    }
    const left = quorumMargin(status, model?.votes, model?.qdevice?.value)
    if (left.presentVotes >= left.neededVotes || disarmsHa) return []
    const rest = selfFencingNodes(audited).filter((node) => !stops.includes(node))
    if (rest.length === 0) return []
    const because = why === undefined ? '' : ` (${asClause(why)})`
    const sentence = `Stage "${name}" of the power failure plan would reset ${list(rest)}: shutting down ${list(stops)} leaves cluster ${cluster} without quorum, and HA cannot be disarmed first${because}. This stage will therefore be delayed until the last stage.`
    const remedy = 'Allow the watchdog to disarm HA. Run proxmox-watchdog proxmox check to see what is missing.'
    return [finding('ups-phase-fences', sentence, remedy, { cluster })]
  })
}
