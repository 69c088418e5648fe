import type { Hold } from '../../codes.ts'
import { formatDurationText, formatList, stripFinalPeriod } from '../../format.ts'
import { listPowerCutHolds } from '../../guards/evaluate.ts'
import { findHostPolicy, findTargetOperation } from '../../power/arbiter.ts'
import { createRequest } from '../../power/requests.ts'
import type { BootFacts } from '../../state/features/update-host.ts'
import type { GuestForUpdate, UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, UpdatesPolicy } from '../../state/features/updates.ts'
import { addMs, isReached } from '../../time.ts'
import { hostProblemBlockers, listRebootReasons, packageManagerBlockers, serviceBlockers } from '../checks.ts'
import { findTwoNodePeer, guestsOnNode } from '../cluster-state.ts'
import { downtimeBlockers, listLostServices } from '../downtime.ts'
import { buildInspectedHostContext, type HostContext, type InspectedHostContext } from '../host-context.ts'
import { areOtherNodesOffline } from '../other-nodes.ts'
import type { UpdateRunEditor } from '../run-editor.ts'
import { isDrained } from './drain.ts'
import { releaseWatchdogs } from './two-nodes.ts'

type RebootProgress = NonNullable<HostUpdate['reboot']>

/** How long a safety guard may block the power cycle of a hung host before the operator is alerted. */
const GUARD_BLOCK_ALERT_DELAY_MS = 2 * 60_000

/**
 * Reports whether the new kernel is booted as a one-time trial. If an earlier update fell back to the old kernel, a
 * trial is required regardless of the configuration.
 */
export function usesKernelTrialBoot(policy: UpdatesPolicy, boot: BootFacts): boolean {
  const isTrialRequired = policy.onHungReboot === 'cycle' || boot.fallbackKernel !== undefined
  return isTrialRequired && boot.oneShotUnsupportedReason === undefined && boot.runningKernel !== boot.nextKernel
}

export function reboot(editor: UpdateRunEditor, context: InspectedHostContext): void {
  const { facts, clusterState } = context
  const { bootId, boot } = facts
  // A changed boot ID means that an operator or a power failure has already rebooted the host. That boot also consumed
  // any one-shot boot entry, so continue as if the update had rebooted the host.
  if (editor.host.reboot !== undefined && editor.host.reboot.bootId !== bootId) return editor.goToStep('booting')
  if (listRebootReasons(facts).length === 0) return editor.goToStep('starting-guests', { result: 'updated' })
  if (!isDrained(editor, context)) return editor.goToStep('entering-maintenance')
  if (
    editor.isBlockedBy(packageManagerBlockers(context)) ||
    editor.isBlockedBy(downtimeBlockers(editor.draft.state, context, editor.host.guests)) ||
    editor.isBlockedBy(hostProblemBlockers(facts.problems, true))
  )
    return
  if (!releaseWatchdogs(editor, context) || !setNoout(editor, context)) return
  const hostPatch = {
    reboot: { bootId, kernel: boot.nextKernel, cycles: 0 },
    survivor: findTwoNodePeer(clusterState, context.node.node),
  }
  if (usesKernelTrialBoot(editor.policy, boot) && editor.host.trial !== 'set') {
    const action = { do: 'try-kernel', kernel: boot.nextKernel, fallback: boot.runningKernel } as const
    if (!editor.wasActionAccepted(action)) return editor.send(action, { ...hostPatch, trial: 'requested' })
    editor.setHost({ trial: 'set' })
  }
  const bootingPatch = { result: 'incomplete', step: 'booting', since: editor.draft.now } as const
  editor.send(
    { do: 'reboot', bootId },
    { ...hostPatch, ...bootingPatch, keptStopped: guestsToKeepStopped(editor, context) },
  )
}

/**
 * Sets Ceph's `noout` flag, which prevents rebalancing while the host is down. Returns true once the flag is set, or if
 * it is not needed.
 */
export function setNoout(editor: UpdateRunEditor, { clusterState }: HostContext): boolean {
  if (clusterState.ceph?.noout !== false || editor.host.noout === 'set') return true
  const action = { do: 'ceph-flags', set: true, flags: ['noout'] } as const
  const isSet = editor.wasActionAccepted(action)
  if (isSet) editor.setHost({ noout: 'set' })
  else editor.send(action, { noout: 'requested' })
  return isSet
}

/**
 * Returns the IDs of the guests that must be shut down again after the reboot. These guests were already stopped before
 * the run, but Proxmox will start them at boot.
 */
export function guestsToKeepStopped(editor: UpdateRunEditor, context: HostContext): readonly string[] {
  const movedIds = new Set(editor.host.guests.map(({ guest }) => guest))
  return listStoppedAutostartGuests(context).flatMap(({ guest }) => (movedIds.has(guest) ? [] : [guest]))
}

/**
 * Returns the stopped guests that Proxmox starts at boot. Proxmox skips HA guests (`startall` in PVE/API2/Nodes.pm)
 * unless HA is ignoring them, which is the case during a reboot in a two-node cluster.
 */
export function listStoppedAutostartGuests({
  clusterState,
  node,
}: Pick<HostContext, 'clusterState' | 'node'>): readonly GuestForUpdate[] {
  const isHaReleased = findTwoNodePeer(clusterState, node.node) !== undefined
  return guestsOnNode(clusterState, node.node).filter(
    ({ running, onboot, ha }) => running === false && onboot && (!ha || isHaReleased),
  )
}

/** Waits until the host has a new boot ID, has rejoined the cluster, and has its services and storages back. */
export function awaitBoot(editor: UpdateRunEditor, observation: UpdateObservation): void {
  const { host } = editor.host
  const rebootProgress = editor.host.reboot as RebootProgress
  const inspected = observation.hosts[host]?.inspection
  if (inspected?.ok !== true) return handleHostUnreachable(editor, rebootProgress, inspected?.sentence ?? '')
  if (inspected.facts.bootId === rebootProgress.bootId) return handleUnchangedBootId(editor, rebootProgress)
  if (!hasRejoined(editor, observation)) return
  const { runningKernel, fallbackKernel } = inspected.facts.boot
  if (runningKernel === rebootProgress.kernel) {
    if (rebootProgress.cycles > 0)
      editor.recordDeferredProblem('reboot-hung', `The reboot of ${host} was overdue, and a power cycle was requested.`)
    return editor.goToStep('starting-guests', { result: 'updated' })
  }
  const fallbackNote = fallbackKernel === runningKernel ? ', and will keep booting the old kernel by default' : ''
  const cause =
    rebootProgress.cycles > 0 ? ' Its reboot hung.' : fallbackNote === '' ? '' : ' It may have crashed, or lost power.'
  const sentence = `${host} is running kernel ${runningKernel} instead of ${rebootProgress.kernel}${fallbackNote}.${cause} Find out why before other hosts get the new kernel.`
  editor.recordDeferredProblem('wrong-kernel', sentence)
  editor.goToStep('starting-guests', { trial: undefined })
}

/**
 * Reports whether a rebooted host has rejoined the cluster and its services and storages are active. If not, it puts
 * the update into a waiting state.
 */
export function hasRejoined(editor: UpdateRunEditor, observation: UpdateObservation): boolean {
  const blocker = findRejoinBlocker(editor, observation)
  if (blocker !== undefined) editor.wait(blocker.code, blocker.sentence)
  return blocker === undefined
}

export function findRejoinBlocker(editor: UpdateRunEditor, observation: UpdateObservation): Hold | undefined {
  const { host, storages, survivor } = editor.host
  const result = buildInspectedHostContext(editor.draft.state, observation, editor.host)
  const notMember = { code: 'not-member', sentence: `${host} has booted, but has not rejoined the cluster.` }
  // With two nodes, neither has quorum until this one has rejoined.
  if (!result.ok && result.code === 'cluster-unknown' && survivor !== undefined)
    return { ...result, sentence: notMember.sentence }
  if (!result.ok) return result
  const { context } = result
  const { clusterState, node } = context
  // If corosync is not running, the node reports itself as a single-node cluster with quorum. To detect this, check
  // that the node list includes the peer node.
  const isPeerMissing = survivor !== undefined && !clusterState.nodes.some((member) => member.node === survivor)
  if (!node.online || areOtherNodesOffline(clusterState, host) || isPeerMissing) return notMember
  const [serviceBlocker] = serviceBlockers(context)
  if (serviceBlocker !== undefined) return serviceBlocker
  // Accept only storages that the node itself has reported as active (`confirmed`). These reports cannot predate the
  // reboot, because the cluster status is read after the new boot ID.
  const confirmedStorages = node.storages.filter((storage) => storage.confirmed).map(({ storage }) => storage)
  // A storage that is served by a guest of this host returns only after that guest has been started.
  const pendingStorages = listLostServices(context, editor.host.guests).flatMap(({ service, provider }) =>
    service.kind === 'storage' && provider.guest !== undefined ? [service.name] : [],
  )
  const missingStorages = storages.filter(
    (name) => !confirmedStorages.includes(name) && !pendingStorages.includes(name),
  )
  if (missingStorages.length === 0) return undefined
  const statusText =
    confirmedStorages.length < node.storages.length ? 'has not been reported as active by' : 'is not active on'
  return { code: 'storage', sentence: `Storage ${formatList(missingStorages)} ${statusText} ${host}.` }
}

function handleUnchangedBootId(editor: UpdateRunEditor, { bootId }: RebootProgress): void {
  if (editor.wasActionAccepted({ do: 'reboot', bootId })) {
    editor.wait('not-rebooted', `${editor.host.host} accepted the reboot command, but has not gone down.`)
  } else if (!editor.isAwaitingActionEffect()) editor.goToStep('rebooting')
}

function handleHostUnreachable(editor: UpdateRunEditor, rebootProgress: RebootProgress, sshError: string): void {
  const { draft, policy, run } = editor
  const { host, trial } = editor.host
  if (findTargetOperation(draft.state, host) !== undefined)
    return editor.waitWithoutDeadline('power-cycle', `${host} is being power-cycled.`)
  const since = run.waiting?.since
  if (since === undefined || !editor.isDeadlineExceeded(since, policy.rebootDeadlineMs)) {
    return editor.wait('booting', `${host} is rebooting.`)
  }
  const overdueMessage = `${host} is still not back ${formatDurationText(policy.rebootDeadlineMs)} after its ${rebootProgress.cycles > 0 ? 'power cycle' : 'reboot'}`
  const hostPolicy = findHostPolicy(draft.state, host)
  if (draft.state.liveHosts[host]?.verdict === 'up') {
    return editor.stop('ssh', `${overdueMessage}: it responds to probes, but not to SSH. ${sshError}`)
  }
  // The host is not power-cycled after an abort, because the operator may be working at its console.
  if (run.abortedBy !== undefined)
    return editor.stop('reboot-hung', `${overdueMessage}. To stop waiting for the host, abort with --force.`)
  // The power failure plan has told the owner that the watchdog will not start the host.
  const wasLeftOff = Object.values(draft.state.powerOutages).some(({ hosts }) => {
    const { leftAlone, step, unseen, offAt } = hosts[host] ?? {}
    return leftAlone && step === 'off' && !unseen && offAt !== undefined && isReached(editor.host.since, offAt)
  })
  if (wasLeftOff)
    return editor.stop('reboot-hung', `${host} was left off after the power failure. Press its power button.`)
  // If the host hung while shutting down, the first power cycle boots the trial kernel. If that kernel hangs too, a
  // second power cycle is needed to boot the fallback kernel.
  const maxCycles = trial === 'set' ? 2 : 1
  if (policy.onHungReboot !== 'cycle' || run.paused || hostPolicy === undefined || rebootProgress.cycles >= maxCycles) {
    return editor.stop('reboot-hung', `${overdueMessage}. Check its console.`)
  }
  const refusals = listPowerCutHolds(draft.state, hostPolicy, 'update', draft.now).map(({ sentence }) =>
    stripFinalPeriod(sentence),
  )
  if (refusals.length > 0) {
    const sentence = `${overdueMessage}, and cannot be power-cycled: ${refusals.join('. ')}.`
    return editor.wait('reboot-hung', sentence, policy.rebootDeadlineMs + GUARD_BLOCK_ALERT_DELAY_MS)
  }
  const until = { at: addMs(draft.now, GUARD_BLOCK_ALERT_DELAY_MS) }
  createRequest(draft, {
    target: host,
    purpose: 'update',
    by: run.id,
    reason: overdueMessage,
    goal: 'cycle',
    blocks: [],
    until,
  })
  editor.goToStep('booting', { reboot: { ...rebootProgress, cycles: rebootProgress.cycles + 1 } })
}
