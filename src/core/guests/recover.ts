import { holdsOn } from '../actions/holds.ts'
import type { HoldTarget } from '../actions/holds-rules.ts'
import { guestTitle, isManagedByHa } from '../cluster/guest-duty.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { blockingCephProblem, storesGuestDisks } from '../cluster/storage-trouble.ts'
import type { Hold } from '../codes.ts'
import { count, durationText, list } from '../phrase.ts'
import {
  type GuestMonitorState,
  type GuestRecoveryPolicy,
  INITIAL_GUEST_MONITOR_STATE,
} from '../state/features/guests.ts'
import { roundOf } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { type At, elapsedMs } from '../time.ts'
import { inactiveMs, isHung, isPossiblyHung } from './signs.ts'

const DAY_MS = 86_400_000
const OPT_OUT_TAGS = ['no-recover', 'maintenance']

export type RecoveryContext = {
  readonly guest: GuestModel
  readonly model: ClusterModel
  /** The tracking state of all VMs in the cluster, by ID. */
  readonly tracks: ReadonlyMap<string, GuestMonitorState>
  readonly policy: GuestRecoveryPolicy
  /** The site-wide condition that blocks all VM resets, if there is one. */
  readonly site: Hold | undefined
  readonly now: At
}

export type RecoveryDecision =
  | { readonly do: 'nothing'; readonly track: GuestMonitorState }
  | { readonly do: 'hold'; readonly track: GuestMonitorState; readonly hold: Hold }
  /** The reset is already counted in `track`, which must be stored before the reset is sent. */
  | { readonly do: 'reset'; readonly track: GuestMonitorState }

export function isExcludedFromRecovery({ tags }: GuestModel): boolean {
  return tags.some((tag) => OPT_OUT_TAGS.includes(tag.toLowerCase()))
}

export function decideRecovery(context: RecoveryContext): RecoveryDecision {
  const { guest, policy, now } = context
  const before = context.tracks.get(guest.id) ?? INITIAL_GUEST_MONITOR_STATE
  if (!isPossiblyHung(before, now) || isExcludedFromRecovery(guest)) {
    return { do: 'nothing', track: before }
  }
  const excuse = externalHold(guest, context.model, before.signs.sample?.lock) ?? multipleHangsHold(context)
  const track = excuse === undefined ? before : { ...before, signs: { ...before.signs, excusedAt: now } }
  if (!isHung(track, policy, now)) return { do: 'nothing', track }
  const hold = excuse ?? perGuestHold(track, context) ?? context.site
  return hold === undefined ? { do: 'reset', track: withResetCounted(track, now) } : { do: 'hold', track, hold }
}

/** Returns an external condition that could explain why a VM is stalled, or could keep it from booting again. */
export function externalHold(guest: GuestModel, model: ClusterModel, lock = guest.lock): Hold | undefined {
  if (!model.trusted || guest.running !== true || model.sections.tasks?.fresh !== true) {
    return {
      code: 'cluster-unknown',
      sentence: 'No node with quorum has recently reported the VM’s state and tasks.',
    }
  }
  if (lock !== undefined) return { code: 'locked', sentence: `It is locked (${lock}).` }
  if (guest.task !== undefined) return { code: 'task', sentence: `A ${guest.task.type} task is running.` }
  if (isManagedByHa(guest) && guest.ha?.state !== 'started') {
    return { code: 'ha-busy', sentence: `Its HA state is ${guest.ha?.state ?? 'unknown'}.` }
  }
  const node = model.nodes.find(({ name }) => name === guest.node)
  if (node?.inMaintenance === true) return { code: 'maintenance', sentence: `${guest.node} is in maintenance.` }
  const trouble = guestStorageProblem(guest, model)
  return trouble === undefined ? undefined : { code: 'storage', sentence: trouble }
}

/** Returns the reason why a guest cannot rely on its storage, if there is one. */
export function guestStorageProblem(
  { node, needs = [] }: GuestModel,
  { storages, ceph }: ClusterModel,
): string | undefined {
  const here = storages.filter((each) => each.node === node)
  const needed = needs.length > 0 ? needs : here.filter(storesGuestDisks).map(({ storage }) => storage)
  if (needed.length === 0) return `No storage information is available for ${node}.`
  const inactive = needed.find((name) => !here.some(({ storage, active }) => storage === name && active === true))
  if (inactive !== undefined) return `Storage ${inactive} is not active on ${node}.`
  if (ceph?.value.checks.some((check) => check.startsWith('SLOW_OPS'))) return 'Ceph has slow operations.'
  return ceph === undefined ? undefined : blockingCephProblem(ceph.value)
}

/**
 * Blocks the reset of a VM if other VMs appear to be hung too. Another VM counts as hung if it has missed a guest agent
 * ping, or if it has not been pinged yet but has been idle for about as long as this VM.
 */
function multipleHangsHold({ guest, model, tracks, policy, now }: RecoveryContext): Hold | undefined {
  const ownMs = Math.max(policy.afterMs, inactiveMs(tracks.get(guest.id) ?? INITIAL_GUEST_MONITOR_STATE, now))
  const others = model.guests.filter(({ id, running }) => {
    const track = tracks.get(id)
    if (id === guest.id || running !== true || track === undefined) return false
    const { sample, misses = 0 } = track.signs
    if (sample?.state === 'io-error' || sample?.state === 'unresponsive') return true
    return isPossiblyHung(track, now) && (misses > 0 || inactiveMs(track, now) >= ownMs - policy.afterMs / 4)
  })
  if (others.length === 0) return undefined
  const names = [...others.slice(0, 3).map(guestTitle), ...(others.length > 3 ? [`${others.length - 3} more`] : [])]
  return { code: 'several-hang', sentence: `${list(names)} stopped responding too, which suggests a storage problem.` }
}

function perGuestHold({ record, signs }: GuestMonitorState, { policy, now }: RecoveryContext): Hold | undefined {
  const within = (at: At | undefined, ms: number) => at !== undefined && elapsedMs(at, now) < ms
  if (signs.probesDead !== true) {
    const sentence =
      'The hang cannot be confirmed: the VM has never responded to a network probe, or the probes are not working.'
    return { code: 'probes-unknown', sentence }
  }
  if (record.outageResets >= policy.maxResetsPerOutage) {
    return { code: 'outage-budget', sentence: `${count(record.outageResets, 'reset')} did not help.` }
  }
  const today = record.resets.filter((at) => within(at, DAY_MS)).length
  if (today >= policy.maxResetsPerDay) {
    return { code: 'daily-budget', sentence: `It was reset ${count(today, 'time')} in the last 24 hours.` }
  }
  const wasReset = [record.resets.at(-1), record.last?.at].some((at) => within(at, policy.bootGraceMs))
  if (wasReset || (signs.sample?.uptimeS ?? 0) * 1000 < policy.bootGraceMs) {
    return {
      code: 'boot-grace',
      sentence: `It was started or reset less than ${durationText(policy.bootGraceMs)} ago.`,
    }
  }
  if (!within(signs.excusedAt, policy.afterMs)) return undefined
  return {
    code: 'settling',
    sentence: `A condition that may have stalled the VM has just cleared, so the VM is being given ${durationText(policy.afterMs)} to recover.`,
  }
}

function withResetCounted({ record, signs }: GuestMonitorState, now: At): GuestMonitorState {
  const resets = [...record.resets.filter((at) => elapsedMs(at, now) < DAY_MS), now]
  return {
    record: { ...record, resets, outageResets: record.outageResets + 1 },
    signs: { ...signs, stillSince: now, misses: 0, probesDead: false, agentLostAt: undefined },
  }
}

/**
 * Reports whether a VM was reset within the last day. Its record must then be kept, even if the VM is no longer listed.
 */
export function wasResetInLastDay({ record }: GuestMonitorState, now: At): boolean {
  return record.resets.some((at) => elapsedMs(at, now) < DAY_MS)
}

/**
 * Returns the watchdog-wide condition that blocks resetting a hung VM, if any. Dry-run mode is checked last, because
 * reporting it implies that nothing else blocks the reset.
 */
export function siteHold(state: State, target: HoldTarget, now: At): Hold | undefined {
  const [hold] = holdsOn(state, 'guest-recovery', target, now)
  if (hold !== undefined && hold.code !== 'dry-run') return hold
  const own = target.guestHost
  if (state.policy.hosts.some(({ name, levels }) => name === own && levels.length > 0)) {
    return {
      code: 'has-power-device',
      sentence: `This VM is also configured as host ${own}, so its power device is used to recover it.`,
    }
  }
  if (roundOf(state).referencesAnswer === false) {
    return {
      code: 'self-isolated',
      sentence: 'None of the reference targets is reachable, so the problem may be the watchdog’s own network.',
    }
  }
  return hold
}
