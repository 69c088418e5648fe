import { BUILT_IN_ALERTS } from '../../alerts/own/catalog.ts'
import { recallGuest } from '../../cluster/guest-runs.ts'
import { shouldRun } from '../../cluster/guest-state.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { formatGuestName } from '../../format.ts'
import { nodeToHostName } from '../../state/node-hosts.ts'
import { joinWords } from '../../words.ts'
import { findCheckContext } from '../down/site.ts'
import { formatNamesWithState, hasText } from '../format.ts'
import type { ProblemAlert } from '../types.ts'
import type { ProblemContext } from './types.ts'

// One of two nodes has no quorum by itself. This file says what that means for its guests, and gives the way out.

export function adviseSurvivor(alert: ProblemAlert, site: ProblemContext | undefined): ProblemAlert {
  const { name, status, labels } = alert
  if (site === undefined || name !== 'PveQuorumLost' || status !== 'firing' || labels.node !== undefined) return alert
  const context = findCheckContext(site, labels.cluster)
  if (context?.model.nodes.length !== 2) return alert
  const { cluster, nodes, guests } = context.model
  const survivor = nodes.find(({ viewQuality }) => viewQuality === 'no-quorum')
  const other = nodes.find(({ viewQuality }) => viewQuality !== 'no-quorum')
  if (survivor === undefined || other === undefined) return alert
  const { bootedS = 0 } = getNodeTimes(context.model, survivor.name)
  const waiting = guests.flatMap((listed) => {
    const run = context.evidence.guestRuns?.[listed.id]
    const guest = recallGuest(listed, run)
    const hasBootedSince = run?.seenS !== undefined && run.seenS < bootedS
    const isWanted = shouldRun(guest) === true || run?.stoppedMs === undefined
    return guest.node === survivor.name && !guest.template && hasBootedSince && isWanted ? formatGuestName(guest) : []
  })
  const harm =
    waiting.length === 0
      ? `${survivor.name} has no quorum without ${other.name}, so it cannot start guests, and resets itself if HA is active on it.`
      : `${formatNamesWithState(waiting, 'down')}, because ${survivor.name} starts no guest without ${other.name}.`
  const isUnreachable = site.state.liveHosts[nodeToHostName(site.state, cluster, other.name)]?.verdict === 'down'
  const network = isUnreachable ? undefined : BUILT_IN_ALERTS.PveQuorumLost.firstStep
  const wayOut = `Once ${other.name} is certainly off, log in to ${survivor.name} and run \`pvecm expected 1\`.`
  return hasText(alert)
    ? { ...alert, text: { finding: harm, advice: joinWords([network, wayOut]), keepsAdvice: true } }
    : alert
}
