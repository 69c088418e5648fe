import type { Hold } from '../../codes.ts'
import { refusalsFor } from '../../guards/evaluate.ts'
import { asClause, durationText, list } from '../../phrase.ts'
import { hostOf, operationOnTarget } from '../../power/arbiter.ts'
import { makeRequest } from '../../power/requests.ts'
import type { BootFacts } from '../../state/features/update-host.ts'
import type { UpdateGuest, UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, UpdatesPolicy } from '../../state/features/updates.ts'
import { later } from '../../time.ts'
import { hostProblemBlockers, packageManagerBlockers, rebootReasonsOf, serviceBlockers } from '../checks.ts'
import { type HostContext, type InspectedHostContext, inspectedHostContextOf } from '../host-context.ts'
import { areOtherNodesOffline } from '../other-nodes.ts'
import type { UpdateRunEditor } from '../run-edit.ts'
import { guestsOn, otherNodeOfTwoNodeCluster } from '../site.ts'
import { isDrained } from './drain.ts'
import { releaseWatchdogs } from './two-nodes.ts'

type Reboot = NonNullable<HostUpdate['reboot']>

/** The time for which a guard may block the power cycle of a hung host before the operator is alerted. */
const GUARD_WAIT_MS = 2 * 60_000

/**
 * Reports whether the new kernel is booted as a one-time trial. If an earlier update fell back to the old kernel, a
 * trial is required regardless of the configuration.
 */
export function usesKernelTrialBoot(policy: UpdatesPolicy, boot: BootFacts): boolean {
  const isWanted = policy.onHungReboot === 'cycle' || boot.fallbackKernel !== undefined
  return isWanted && boot.noOneShot === undefined && boot.runningKernel !== boot.nextKernel
}

export function reboot(edit: UpdateRunEditor, context: InspectedHostContext): void {
  const { facts, site } = context
  const { bootId, boot } = facts
  // The host has already been rebooted by a person or a power failure, which also uses up a one-shot boot entry.
  if (edit.host.reboot !== undefined && edit.host.reboot.bootId !== bootId) return edit.goToStep('booting')
  if (rebootReasonsOf(facts).length === 0) return edit.goToStep('starting-guests', { result: 'updated' })
  if (!isDrained(edit, context)) return edit.goToStep('entering-maintenance')
  if (edit.isBlockedBy(packageManagerBlockers(context)) || edit.isBlockedBy(hostProblemBlockers(facts.problems, true)))
    return
  if (!releaseWatchdogs(edit, context) || !setNoout(edit, context)) return
  const marks = {
    reboot: {
      bootId,
      kernel: boot.nextKernel,
      cycles: 0,
      survivor: otherNodeOfTwoNodeCluster(site, context.node.node),
    },
  }
  if (usesKernelTrialBoot(edit.policy, boot) && edit.host.trial !== 'set') {
    const work = { do: 'try-kernel', kernel: boot.nextKernel, fallback: boot.runningKernel } as const
    if (!edit.wasActionAccepted(work)) return edit.send(work, { ...marks, trial: 'requested' })
    edit.setHost({ trial: 'set' })
  }
  const booting = { result: 'incomplete', step: 'booting', since: edit.draft.now } as const
  edit.send({ do: 'reboot', bootId }, { ...marks, ...booting, keptStopped: guestsToKeepStopped(edit, context) })
}

/**
 * Sets Ceph's `noout` flag, which prevents rebalancing while the host is down. Returns true once the flag is set, or if
 * it is not needed.
 */
export function setNoout(edit: UpdateRunEditor, { site }: HostContext): boolean {
  if (site.ceph?.noout !== false || edit.host.noout === 'set') return true
  const work = { do: 'ceph-flags', set: true, flags: ['noout'] } as const
  const isSet = edit.wasActionAccepted(work)
  if (isSet) edit.setHost({ noout: 'set' })
  else edit.send(work, { noout: 'requested' })
  return isSet
}

/** Returns the guests that the next boot will start, although they were already stopped before the run. */
export function guestsToKeepStopped(edit: UpdateRunEditor, context: HostContext): readonly string[] {
  const moved = new Set(edit.host.guests.map(({ guest }) => guest))
  return guestsStartedByReboot(context).flatMap(({ guest }) => (moved.has(guest) ? [] : [guest]))
}

/**
 * Returns the stopped guests that Proxmox starts at boot. Proxmox skips HA guests (`startall` in PVE/API2/Nodes.pm)
 * unless HA is ignoring them, which is the case during a reboot in a two-node cluster.
 */
export function guestsStartedByReboot({ site, node }: Pick<HostContext, 'site' | 'node'>): readonly UpdateGuest[] {
  const isHaReleased = otherNodeOfTwoNodeCluster(site, node.node) !== undefined
  return guestsOn(site, node.node).filter(
    ({ running, onboot, ha }) => running === false && onboot && (!ha || isHaReleased),
  )
}

/** Waits until the host has a new boot ID, has rejoined the cluster, and has its services and storages back. */
export function awaitBoot(edit: UpdateRunEditor, observation: UpdateObservation): void {
  const { host } = edit.host
  const expected = edit.host.reboot as Reboot
  const inspected = observation.hosts[host]?.inspected
  if (inspected?.ok !== true) return handleHostUnreachable(edit, expected, inspected?.sentence ?? '')
  if (inspected.facts.bootId === expected.bootId) return handleNotRebooted(edit, expected)
  if (!hasRejoined(edit, observation)) return
  const { runningKernel, fallbackKernel } = inspected.facts.boot
  if (runningKernel === expected.kernel) {
    if (expected.cycles > 0)
      edit.recordDeferredProblem('reboot-hung', `The reboot of ${host} was overdue, and a power cycle was requested.`)
    return edit.goToStep('starting-guests', { result: 'updated' })
  }
  const kept = fallbackKernel === runningKernel ? ', and will keep booting the old kernel by default' : ''
  const cause = expected.cycles > 0 ? ' Its reboot hung.' : kept === '' ? '' : ' It may have crashed, or lost power.'
  const sentence = `${host} is running kernel ${runningKernel} instead of ${expected.kernel}${kept}.${cause} Find out why before other hosts get the new kernel.`
  edit.recordDeferredProblem('wrong-kernel', sentence)
  edit.goToStep('starting-guests', { trial: undefined })
}

/**
 * Reports whether a rebooted host has rejoined the cluster with its services and storages active. If it has not, the
 * run is made to wait.
 */
export function hasRejoined(edit: UpdateRunEditor, observation: UpdateObservation): boolean {
  const missing = whatIsNotBack(edit, observation)
  if (missing !== undefined) edit.wait(missing.code, missing.sentence)
  return missing === undefined
}

export function whatIsNotBack(edit: UpdateRunEditor, observation: UpdateObservation): Hold | undefined {
  const { host, storages, reboot } = edit.host
  const seen = inspectedHostContextOf(edit.draft.state, observation, edit.host)
  if (!seen.ok) return seen
  const { context } = seen
  const { site, node } = context
  // Without corosync a node describes itself as a single node with quorum.
  const missesSurvivor = reboot?.survivor !== undefined && !site.nodes.some((each) => each.node === reboot.survivor)
  if (!node.online || areOtherNodesOffline(site, host) || missesSurvivor)
    return { code: 'not-member', sentence: `${host} has booted, but has not rejoined the cluster.` }
  const [services] = serviceBlockers(context)
  if (services !== undefined) return services
  // The cluster status is read after the host has reported its new boot ID, so the storages were confirmed after the
  // reboot.
  const confirmed = node.storages.filter((storage) => storage.confirmed).map(({ storage }) => storage)
  const missing = storages.filter((name) => !confirmed.includes(name))
  if (missing.length === 0) return undefined
  const state = confirmed.length < node.storages.length ? 'has not been reported as active by' : 'is not active on'
  return { code: 'storage', sentence: `Storage ${list(missing)} ${state} ${host}.` }
}

function handleNotRebooted(edit: UpdateRunEditor, { bootId }: Reboot): void {
  if (edit.wasActionAccepted({ do: 'reboot', bootId })) {
    edit.wait('not-rebooted', `${edit.host.host} accepted the reboot command, but has not gone down.`)
  } else if (!edit.isSettling()) edit.goToStep('rebooting')
}

function handleHostUnreachable(edit: UpdateRunEditor, expected: Reboot, sshError: string): void {
  const { draft, policy, run } = edit
  const { host, trial } = edit.host
  if (operationOnTarget(draft.state, host) !== undefined)
    return edit.rest('power-cycle', `${host} is being power-cycled.`)
  const since = run.waiting?.since
  if (since === undefined || !edit.isDeadlineExceeded(since, policy.rebootDeadlineMs)) {
    return edit.wait('booting', `${host} is rebooting.`)
  }
  const late = `${host} is not back ${durationText(policy.rebootDeadlineMs)} after its ${expected.cycles > 0 ? 'power cycle' : 'reboot'}`
  const subject = hostOf(draft.state, host)
  if (draft.state.hostsNow[host]?.verdict === 'up') {
    return edit.stop('ssh', `${late}: it responds to probes, but not to SSH. ${sshError}`)
  }
  // The host is not power-cycled after an abort, because the operator may be working at its console.
  if (run.abortedBy !== undefined)
    return edit.stop('reboot-hung', `${late}. To stop waiting for the host, abort with --force.`)
  // After a hang during shutdown, the one-shot boot entry is still unused, so it takes a second power cycle to reach
  // the fallback kernel.
  const maxCycles = trial === 'set' ? 2 : 1
  if (policy.onHungReboot !== 'cycle' || run.paused || subject === undefined || expected.cycles >= maxCycles) {
    return edit.stop('reboot-hung', `${late}. Check its console.`)
  }
  const refusals = refusalsFor(draft.state, subject, 'update', draft.now).map(({ sentence }) => asClause(sentence))
  if (refusals.length > 0) {
    const sentence = `${late}, and cannot be power-cycled: ${refusals.join('. ')}.`
    return edit.wait('reboot-hung', sentence, policy.rebootDeadlineMs + GUARD_WAIT_MS)
  }
  const until = { at: later(draft.now, GUARD_WAIT_MS) }
  makeRequest(draft, { target: host, purpose: 'update', by: run.id, reason: late, goal: 'cycle', blocks: [], until })
  edit.goToStep('booting', { reboot: { ...expected, cycles: expected.cycles + 1 } })
}
