import { isInFlight } from '../../actions/attempt.ts'
import { runsWatchdog } from '../../dependencies/queries.ts'
import { isHostOnBattery } from '../../queries/supply.ts'
import type { HostProgress } from '../../state/features/ups.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import { isReached } from '../../time.ts'
import { isUnderForcedShutdown } from '../battery/runtime.ts'
import { wouldLoseQuorumWithout } from '../ha/quorum.ts'
import type { OutageEditor } from '../outage-editor.ts'

// A stage is committed before its first command is sent, and that command may never arrive. This file tells whether the
// stage still has a reason to finish once mains is back.

/** Under a forced shutdown, the UPS may cut its output even on mains. */
export function isBackOnMains({ state, policy, now }: OutageEditor, { hostPlan }: HostProgress): boolean {
  return !isHostOnBattery(state, policy, hostPlan, now) && !isUnderForcedShutdown(state, hostPlan)
}

/** Reports whether any host has followed its command, or may be about to accept one. */
export function mayHaveShutDownAnyHost(editor: OutageEditor): boolean {
  const isAsked = ({ step, attempt }: HostProgress) => step === 'shutting-down' && isInFlight(editor.draft, attempt)
  return editor.hosts().some((host) => hasObeyed(editor, host) || isAsked(host))
}

export function isCommandWithheld(editor: OutageEditor, host: HostProgress): boolean {
  return isBackOnMains(editor, host) && !mustFinishOnMains(editor, host)
}

/** Reports whether a host may yet have to follow another node, whose own shutdown is still undecided. */
export function mayHaveToFollow(editor: OutageEditor, host: HostProgress): boolean {
  const isUndecided = (other: HostProgress) =>
    other.step === 'stopping-guests' ||
    (other.step === 'shutting-down' &&
      !hasObeyed(editor, other) &&
      (isInFlight(editor.draft, other.attempt) || !isCommandWithheld(editor, other)))
  return editor.hosts().some((other) => other.cluster === host.cluster && isUndecided(other))
}

/**
 * Reports whether a host on mains has to follow others, because it would fence itself without them, or they belong to
 * its stage. The stage alone is no reason to ask the watchdog's own host again, as nothing might start that host.
 */
function mustFinishOnMains(editor: OutageEditor, host: HostProgress): boolean {
  const others = editor.hosts().filter((other) => other.host !== host.host && hasObeyed(editor, other))
  const leavingNodes = others.filter(({ cluster, step }) => cluster === host.cluster && step === 'shutting-down')
  const { ha } = editor.cluster(host.cluster)
  const mayFence = ha !== 'quiet' && ha !== 'free' && leavingNodes.length > 0
  if (mayFence && wouldLoseQuorumWithout(editor, host.cluster, leavingNodes)) return true
  if (host.attempt.attempts > 0 && runsWatchdog(editor.state, host.host) === 'yes') return false
  return others.some(({ stage }) => stage === host.stage)
}

/** If the response to a command was lost, the node's journal may still show that it has arrived. */
function hasObeyed({ state }: OutageEditor, { host, cluster, step, attempt, shutdownAt }: HostProgress): boolean {
  if (shutdownAt === undefined) return false
  if (step !== 'shutting-down' && step !== 'not-off') return step === 'off'
  if (attempt.taken === true) return true
  const peers = getClusterFeeds(state).peers[cluster]
  const stop = peers?.announcedStops?.[host] ?? peers?.cleanStops[host]
  return stop?.kind === 'shut-down' && stop.isFromJournal === true && isReached(shutdownAt, stop.at)
}
