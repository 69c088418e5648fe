import type { HoldTarget } from '../actions/hold-rules.ts'
import { listActiveHolds } from '../actions/holds.ts'
import { getGrantedPrivileges } from '../cluster/granted-privileges.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { isStatusFromLastBoot } from '../cluster/node-times.ts'
import type { ReadinessFacts } from '../cluster/readiness-facts.ts'
import type { Hold } from '../codes.ts'
import type { LossCause, RepairOutlook } from '../state/features/guest-repairs.ts'
import type { State } from '../state/types.ts'
import { isExcludedFromRecovery } from './recover.ts'
import { checkCrashLoop, wouldBeCrashLoop } from './start/crash-loops.ts'
import { findUnreadiness } from './start/readiness.ts'
import { findRepairPurpose, wasReplaced } from './start/repair-holds.ts'

// This file predicts whether the watchdog will bring a guest back, for messages and for `what-if`. It decides nothing.

type OutlookInputs = {
  readonly state: State
  readonly model: ClusterModel
  readonly readiness: ReadinessFacts
  readonly getHoldTarget: () => HoldTarget
  /** The token's privileges by path, if they have been read. */
  readonly privileges?: Readonly<Record<string, readonly string[]>>
}

/** These refusals can end without a person, and the guest is then started after all. */
const PASSING_REFUSALS: readonly string[] = ['unsure', 'locked', 'daily-budget']

export function predictRepair(
  { state, model, readiness, getHoldTarget, privileges }: OutlookInputs,
  guest: GuestModel,
  cause: LossCause,
): RepairOutlook {
  const { cluster, at: now } = model
  const key = `${cluster}/${guest.id}`
  const repair = state.guestRepairs[key]
  const purpose = findRepairPurpose(state, key, cause)
  if (purpose === undefined) {
    // An owner who is asked to start the guest has to know of a rival.
    const hold = guest.running === false ? findUnreadiness(guest, model, readiness) : undefined
    const reason = '`guests.restart` is off.'
    return { kind: 'off', reason: hold?.lasting ? `${reason} ${hold.sentence}` : reason }
  }
  if (repair?.hold !== undefined && wasReplaced(repair))
    return {
      kind: 'refused',
      reason: `${repair.hold.sentence} Make sure that guest is stopped before you start this one.`,
    }
  if (repair?.hold?.lasting)
    return { kind: PASSING_REFUSALS.includes(repair.hold.code) ? 'held' : 'refused', ...toReason(repair.hold) }
  const exclusion = purpose === 'guest-repair' ? findExclusion(guest) : undefined
  if (exclusion !== undefined) return { kind: 'refused', ...toReason(exclusion) }
  const reason = describeMissingPrivilege(guest, cause, privileges)
  if (reason !== undefined) return { kind: 'refused', reason }
  const target = { cluster, ...getHoldTarget() }
  // A follower shows what the leader will do.
  const holds = listActiveHolds(state, purpose, target, now).filter(({ code }) => code !== 'not-leader')
  if (holds.some(({ code }) => code === 'dry-run')) return { kind: 'refused', reason: 'Dry-run mode is on.' }
  if (holds[0] !== undefined) return { kind: 'held', reason: holds[0].sentence }
  const crashLoop = purpose === 'guest-repair' ? checkCrashLoop(guest, readiness) : undefined
  if (crashLoop !== undefined) return { kind: 'refused', reason: crashLoop.sentence }
  if (cause === 'node-failure' && wouldBeCrashLoop(guest, model, readiness))
    return { kind: 'held', reason: `${guest.node} has already failed twice within six hours.` }
  // For a guest that is down, the answer is in its repair.
  const isForecast = cause === 'node-failure' && guest.running && !isStatusFromLastBoot(guest, model)
  const unreadiness = isForecast ? findUnreadiness(guest, model, readiness) : undefined
  if (unreadiness !== undefined) return { kind: 'held', reason: unreadiness.sentence, isUnready: true }
  if (
    guest.running === undefined &&
    state.liveHosts[target.host ?? '']?.refusals.some(({ code }) => code === 'shut-down')
  )
    return { kind: 'held', reason: `${guest.node} may have been shut down on purpose.` }
  if (repair?.attempt.lastError !== undefined)
    return { kind: 'expected', reason: 'It gives up after about half an hour.' }
  return { kind: 'expected', ...toReason(repair?.hold) }
}

const toReason = (hold: Hold | undefined): Pick<RepairOutlook, 'reason' | 'isLocked'> => ({
  reason: hold?.sentence,
  ...(hold?.code === 'locked' && { isLocked: true }),
})

function findExclusion(guest: GuestModel): Hold | undefined {
  if (isExcludedFromRecovery(guest)) return { code: 'excluded', sentence: 'It has the tag no-recover or maintenance.' }
  const { lock } = guest
  return lock === undefined || lock === 'backup' ? undefined : { code: 'locked', sentence: `It is locked (${lock}).` }
}

function describeMissingPrivilege({ vmid }: GuestModel, cause: LossCause, privileges: OutlookInputs['privileges']) {
  const [privilege, path] = cause === 'ha-error' ? ['Sys.Console', '/'] : ['VM.PowerMgmt', `/vms/${vmid}`]
  if (privileges === undefined || getGrantedPrivileges(path, privileges).includes(privilege)) return undefined
  return `The API token lacks ${privilege}. To see how to grant it, run \`proxmox-watchdog proxmox check\`.`
}
