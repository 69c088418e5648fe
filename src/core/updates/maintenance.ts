import { listActiveHolds } from '../actions/holds.ts'
import type { BuiltInAlertName } from '../alert-catalog/names.ts'
import type { Hold } from '../codes.ts'
import { formatList } from '../format.ts'
import { getPresence } from '../power/presence/presence.ts'
import { listMaintenanceRequests } from '../power/requests.ts'
import { currentHost, isAwaitingMaintenance } from '../queries/active-update.ts'
import type { Result } from '../result.ts'
import type { BlockingAlert, UpdateObservation } from '../state/features/update-observation.ts'
import type { HostUpdate, Placement, UpdateRun, UpdatesPolicy } from '../state/features/updates.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import { clusterBlockers, packageManagerBlockers, serviceBlockers, updateStartBlockers } from './checks.ts'
import { findTwoNodePeer, runningGuestsOnNode } from './cluster-state.ts'
import { downtimeBlockers } from './downtime.ts'
import { buildInspectedHostContext, type InspectedHostContext } from './host-context.ts'
import { placeGuests } from './placement.ts'
import type { UpdateRunEditor } from './run-editor.ts'
import { isDrained } from './steps/drain.ts'
import { findRejoinBlocker, setNoout } from './steps/reboot.ts'
import { releaseWatchdogs } from './steps/two-nodes.ts'

// `maintenance --drain` is a run that goes from `draining` to `starting-guests` without an upgrade or a reboot, and
// waits there while the operator works. The host's maintenance request says for how long.

/**
 * These alerts do not block the drain of the node that they are about. Moving its guests away does not make them worse,
 * and is often the first step of the repair. `PvePoolStopped` and `PveGuestFrozen` are left out on purpose, because the
 * guests could neither migrate nor shut down. An update is blocked by all of them, because the node must boot again.
 */
const ALERTS_SAFE_TO_DRAIN: ReadonlySet<string> = new Set<BuiltInAlertName>([
  'OutletMappingSuspect',
  'OutletMissing',
  'OutletNameMismatch',
  'PveDiskBadSectors',
  'PveDiskFailing',
  'PveDiskHot',
  'PveDiskIoErrors',
  'PveDiskMissing',
  'PveDiskWorn',
  'PveGuestAddressLost',
  'PveGuestDown',
  'PveGuestLeftDown',
  'PveGuestMemoryStalled',
  'PveGuestNotStarted',
  'PveGuestOffAfterReboot',
  'PveGuestOomKilled',
  'PveGuestRebooting',
  'PveGuestStopped',
  'PveGuestStuck',
  'PveNodeMemoryHigh',
  'PveNodeRebooted',
  'PveNodeRootDiskFull',
  'PveNodeRootDiskOutOfSpace',
  'PveRaidDegraded',
  'PveRebootRequired',
  'PveStorageFull',
  'PveStorageInactive',
  'PveThinPoolMetadataFull',
  'PveUpdatesPending',
  'PveZfsErrors',
  'PveZfsPoolDegraded',
])

/** How to get past the other checks that a failed disk causes, and that will not pass until it has been replaced. */
const DRAIN_ADVICE: Readonly<Record<string, string>> = {
  ceph: 'If that is what you are about to repair, run `ceph health mute CODE 2h` for each warning.',
  replication: 'If that is what you are about to repair, disable each job with `pvesr disable ID` until you are done.',
}

/** Checks whether the run's host can be drained. If so, returns the run and what will happen to the guests. */
export function planDrain(
  state: State,
  { run, policy }: { readonly run: UpdateRun; readonly policy: UpdatesPolicy },
  observation: UpdateObservation,
  now: Instant,
): Result<{ run: UpdateRun; placements: readonly Placement[] }, Hold & { readonly ok: false }> {
  const update = run.hosts[0] as HostUpdate
  const result = buildInspectedHostContext(state, observation, update)
  if (!result.ok) return result
  const { context } = result
  const { placements, objections } = placeGuests(policy, context, true)
  const alerts = context.alerts.filter(
    (alert) => !(ALERTS_SAFE_TO_DRAIN.has(alert.name) && isAboutHost(alert, context)),
  )
  const blockers = [
    ...listActiveHolds(state, 'drain', { host: update.host }, now),
    ...clusterBlockers(state, context, now),
    ...updateStartBlockers(state, policy, { ...context, alerts }, now),
    ...serviceBlockers(context),
    ...objections,
    ...downtimeBlockers(state, context, placements),
  ].map(withDrainAdvice)
  if (blockers[0] !== undefined) return { ok: false, code: blockers[0].code, sentence: joinSentences(blockers) }
  const host: HostUpdate = {
    ...update,
    step: 'entering-maintenance',
    startedAt: now,
    storages: context.node.storages.map(({ storage }) => storage),
    survivor: findTwoNodePeer(context.clusterState, context.node.node),
  }
  return { ok: true, placements, run: { ...run, kind: 'drain', drain: 'emptying', surveyed: true, hosts: [host] } }
}

/** An alert about a shared storage has no node, so it is never about one host. */
function isAboutHost({ cluster, node, host, guest }: BlockingAlert, context: InspectedHostContext): boolean {
  if (cluster !== context.clusterState.cluster) return false
  const guestNode = context.clusterState.guests.find((candidate) => candidate.guest === guest)?.node
  return host === context.host || (node ?? guestNode) === context.node.node
}

function withDrainAdvice(hold: Hold): Hold {
  const advice = DRAIN_ADVICE[hold.code]
  return advice === undefined ? hold : { ...hold, sentence: `${hold.sentence} ${advice}` }
}

function joinSentences(holds: readonly Hold[]): string {
  return [...new Set(holds.map(({ sentence }) => sentence))].join(' ')
}

/** Prepares the cluster for the host's absence as an update does before a reboot, and leaves the host to the operator. */
export function finishDrain(editor: UpdateRunEditor, context: InspectedHostContext): void {
  if (!isDrained(editor, context)) return editor.goToStep('entering-maintenance')
  if (editor.isBlockedBy(downtimeBlockers(editor.draft.state, context, editor.host.guests))) return
  if (!releaseWatchdogs(editor, context) || !setNoout(editor, context)) return
  editor.set({ drain: 'drained' })
  editor.goToStep('starting-guests')
}

/** Turns back if the maintenance ends before the host is empty, even if the run is paused or has stopped. */
export function turnBackIfMaintenanceEnded(editor: UpdateRunEditor): void {
  const { run, host } = editor
  const isEmptying = ['entering-maintenance', 'draining', 'upgrading'].includes(host.step)
  if (!isEmptying || listMaintenanceRequests(editor.draft.state, host.host).length > 0) return
  editor.set({
    paused: undefined,
    lastAction: run.lastAction?.result?.outcome === 'failed' ? undefined : run.lastAction,
  })
  editor.goToStep('starting-guests')
}

/** Reports whether the run waits for an operator whose host is off, so that there is nothing to observe. */
export function isDrainedHostAway(state: State, run: UpdateRun): boolean {
  if (!isAwaitingMaintenance(run)) return false
  const host = getPolicyIndex(state.policy).host(currentHost(run)?.host ?? '')
  return host === undefined || getPresence(state, host).evidence !== 'replies'
}

/**
 * Waits until the maintenance has ended and the host has rejoined its cluster. No deadline applies while the host is in
 * maintenance or off, because the operator may need days.
 */
export function awaitEndOfMaintenance(editor: UpdateRunEditor, observation: UpdateObservation): void {
  const { state } = editor.draft
  const { host } = editor.host
  const isInMaintenance = listMaintenanceRequests(state, host).length > 0
  const isAborted = editor.run.abortedBy !== undefined
  if (isDrainedHostAway(state, editor.run)) {
    const condition = isInMaintenance && !isAborted ? 'it is back and its maintenance has ended' : 'it is back'
    const policy = getPolicyIndex(state.policy).host(host)
    const isOff = policy !== undefined && getPresence(state, policy).state === 'off'
    return editor.waitWithoutDeadline(
      'host-away',
      `${host} is ${isOff ? 'off' : 'not responding'}. Its guests will return once ${condition}.`,
    )
  }
  if (isInMaintenance && !isAborted) {
    const { code, sentence } = judgeShutdown(editor, observation)
    if (code === 'drained' && editor.run.waiting?.code !== code)
      editor.draft.report('update-progress', sentence, { host })
    return editor.waitWithoutDeadline(code, sentence)
  }
  // An abort is the way out if a storage has been removed for good.
  const blocker = isAborted ? undefined : findRejoinBlocker(editor, observation)
  if (blocker !== undefined) return editor.wait(blocker.code, blocker.sentence)
  editor.set({ drain: 'returning' })
  editor.goToStep('starting-guests')
}

/** Says whether the host can be shut down now. This is judged at every observation, because the cluster may change. */
function judgeShutdown(editor: UpdateRunEditor, observation: UpdateObservation): Hold {
  const { state, now } = editor.draft
  const { host, guests, survivor } = editor.host
  const refuse = (reason: string) => ({ code: 'not-safe', sentence: `Do not shut ${host} down now. ${reason}` })
  const result = buildInspectedHostContext(state, observation, editor.host)
  if (!result.ok) return refuse(result.sentence)
  const { context } = result
  const { clusterState, node } = context
  const running = formatList(runningGuestsOnNode(clusterState, node.node).map(({ name }) => name))
  const isFencingArmed = survivor !== undefined && clusterState.ha.nodesHoldingWatchdog.length > 0
  if (editor.run.drain !== 'drained' || !isDrained(editor, context) || isFencingArmed) {
    const reason = running === '' ? 'HA is not prepared for it' : `It runs ${running}`
    return refuse(`${reason}. To drain it again, run \`proxmox-watchdog maintenance ${host} --drain\`.`)
  }
  const blockers = [
    ...clusterBlockers(state, context, now),
    ...downtimeBlockers(state, context, guests),
    ...packageManagerBlockers(context),
  ]
  if (blockers.length > 0) return refuse(joinSentences(blockers))
  const sentences = [
    `${host} is drained, and it is safe to shut it down.`,
    running !== '' && `${running} will stop with it.`,
    context.runsWatchdog && `The watchdog runs on ${host}, and will be off too.`,
    survivor !== undefined && `Meanwhile ${survivor} will have no quorum, and cannot start guests.`,
  ]
  return { code: 'drained', sentence: sentences.filter((sentence) => sentence !== false).join(' ') }
}
