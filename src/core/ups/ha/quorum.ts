import type { HostProgress } from '../../state/features/ups.ts'
import type { PowerPlanCluster } from '../../state/features/ups-site.ts'
import type { OutageEditor } from '../outage-edit.ts'

/** Reports whether the cluster would lose quorum without these hosts. Unknown vote counts are treated as a loss. */
export function wouldLoseQuorumWithout(edit: OutageEditor, cluster: string, going: readonly HostProgress[]): boolean {
  const site = edit.site(cluster)
  if (site === undefined) return false
  const after = votesWithout(
    site,
    going.map(({ node }) => node),
  )
  return after === undefined || after.left < after.needed
}

/** Returns the votes left without these nodes. Offline nodes have no votes to lose, and a QDevice keeps its votes. */
export function votesWithout(
  { quorum, nodes }: PowerPlanCluster,
  going: readonly string[],
): { readonly left: number; readonly needed: number } | undefined {
  if (quorum === undefined) return undefined
  let lost = 0
  for (const { node, online, votes } of nodes) if (online && going.includes(node)) lost += votes
  return { left: quorum.present - lost, needed: quorum.needed }
}
