import type { Hold } from '../../codes.ts'
import { list } from '../../phrase.ts'
import type { UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, UpdatesPolicy } from '../../state/features/updates.ts'
import {
  clusterBlockers,
  hostProblemBlockers,
  packageManagerBlockers,
  rebootReasonsOf,
  serviceBlockers,
  updateStartBlockers,
} from '../checks.ts'
import { type InspectedHostContext, inspectedHostContextOf } from '../host-context.ts'
import { placeGuests } from '../placement.ts'
import type { UpdateRunEditor } from '../run-edit.ts'
import { msUntilNextWindow } from '../windows.ts'
import { finishHost } from './finish.ts'

type PackageCheckResult = NonNullable<HostUpdate['work']>

/** Upgrading these packages restarts services that an active LRM needs to feed its watchdog. */
const CLUSTER_PACKAGES = /^(?:corosync|libknet|pve-ha-manager|pve-cluster|ifupdown2|openvswitch-switch|frr)/

/** Checks all hosts before any is changed. Temporary conditions are checked later, when each host's turn comes. */
export function checkAllHosts(edit: UpdateRunEditor, observation: UpdateObservation): void {
  const objections = edit.run.hosts.flatMap((host) => {
    const seen = inspectedHostContextOf(edit.draft.state, observation, host)
    if (!seen.ok) return [seen]
    const unchecked = recordPackageCheck(edit, seen.context)
    return unchecked.length > 0 ? unchecked : hostUpdateBlockers(edit, seen.context).filter(({ lasting }) => lasting)
  })
  if (!edit.isBlockedBy(objections)) edit.set({ surveyed: true, turn: edit.run.turn + 1, waiting: undefined })
}

export function isWindowOpen({ run, policy }: UpdateRunEditor, { minuteOfWeek }: UpdateObservation): boolean {
  return run.ignoresWindows || msUntilNextWindow(policy.windows, minuteOfWeek) === 0
}

export function awaitWindow(edit: UpdateRunEditor, observation: UpdateObservation): void {
  if (isWindowOpen(edit, observation)) return edit.goToStep('checking')
  const windows = list(edit.policy.windows.map(({ text }) => text))
  edit.rest('window', `${edit.host.host} is waiting for the next update window: ${windows}.`)
}

export function checkHost(edit: UpdateRunEditor, context: InspectedHostContext): void {
  if (edit.isBlockedBy(recordPackageCheck(edit, context)) || edit.isBlockedBy(hostUpdateBlockers(edit, context))) return
  const work = edit.host.work as PackageCheckResult
  if (!hasWork(work)) {
    edit.setHost({ result: 'up-to-date' })
    return finishHost(edit)
  }
  const storages = context.node.storages.map(({ storage }) => storage)
  const hadFallback = context.facts.boot.fallbackKernel !== undefined
  edit.goToStep(needsDrain(edit.policy, work) ? 'entering-maintenance' : 'upgrading', {
    startedAt: edit.draft.now,
    storages,
    hadFallback,
  })
}

/** Stores the result of the package check, if this observation includes one. */
function recordPackageCheck(edit: UpdateRunEditor, context: InspectedHostContext): Hold[] {
  const { checked, facts, host } = context
  // Another apt process makes the check fail, and leaves packages half-configured for a moment.
  if (facts.packagesBusy) return packageManagerBlockers(context)
  if (checked === undefined) return []
  if (!checked.ok) return [{ code: 'apt', sentence: checked.sentence, lasting: true }]
  const { packages, problems } = checked.pending
  const rebootReasons = [...new Set([...checked.pending.rebootReasons, ...rebootReasonsOf(facts)])]
  const restartsCluster = packages.some(({ name }) => CLUSTER_PACKAGES.test(name))
  edit.setHost({ work: { at: edit.draft.now, packages: packages.length, rebootReasons, restartsCluster } }, host)
  return hostProblemBlockers(problems, rebootReasons.length > 0)
}

function hostUpdateBlockers(
  { draft: { state, now }, policy, run }: UpdateRunEditor,
  context: InspectedHostContext,
): Hold[] {
  const work = run.hosts.find(({ host }) => host === context.host)?.work as PackageCheckResult
  const reboots = work.rebootReasons.length > 0
  const problems = hostProblemBlockers(context.facts.problems, reboots)
  if (!hasWork(work)) return problems
  return [
    ...problems,
    ...clusterBlockers(state, context, now),
    ...updateStartBlockers(state, policy, context, now),
    ...serviceBlockers(context),
    ...(needsDrain(policy, work) ? placeGuests(policy, context, reboots).objections : []),
  ]
}

function hasWork({ packages, rebootReasons }: PackageCheckResult): boolean {
  return packages > 0 || rebootReasons.length > 0
}

function needsDrain(policy: UpdatesPolicy, { rebootReasons, restartsCluster }: PackageCheckResult): boolean {
  return policy.drain === 'always' || rebootReasons.length > 0 || restartsCluster
}
