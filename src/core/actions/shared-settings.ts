import { formatList } from '../format.ts'
import { activeUpdateRun, currentHost } from '../queries/active-update.ts'
import { mustKeepHaDisarmed } from '../queries/plan-progress.ts'
import { getRunDisplayName } from '../queries/proofs.ts'
import { activePowerOutage } from '../queries/supply.ts'
import type { State } from '../state/types.ts'

/** A cluster-wide setting that is shared. Several watchdog features and human operators may depend on it at once. */
export type SharedSetting = 'ha-disarmed' | 'ha-maintenance' | 'noout'

/**
 * A watchdog feature that relies on a shared cluster setting. Owners are computed from each feature's stored state, so
 * they are never out of date.
 */
export type SettingOwner = {
  /** The owner's ID, which is `ups`, `update` or `disarm/NODE`. */
  readonly id: string
  /** The reason for keeping the setting, such as `work on pve2`. */
  readonly reason: string
  /** Whether this owner needs the setting to stay as it is. */
  readonly needsSetting: boolean
  /**
   * Whether this owner is responsible for reverting the setting. The owner that applied the setting is responsible, and
   * so is any owner that shares it. If no owner is responsible, an operator applied the setting manually.
   */
  readonly mustRevertSetting: boolean
  /** True if the command to undo the setting has already been sent. The setting may then be reverted at any moment. */
  readonly isUndoing?: boolean
  /** How Proxmox HA treats its resources while HA is disarmed. */
  readonly mode?: 'freeze' | 'ignore'
}

/** Returns the owners of a setting, omitting the owner whose ID is `excludedId`. */
export function listSettingOwners(
  state: State,
  cluster: string,
  setting: SharedSetting,
  excludedId?: string,
): readonly SettingOwner[] {
  const owners = [
    ...(setting === 'ha-disarmed' ? listDisarmOwners(state, cluster) : []),
    findPowerPlanOwner(state, cluster, setting),
    findUpdateOwner(state, cluster, setting),
  ]
  return owners.filter(
    (owner): owner is SettingOwner =>
      owner !== undefined && owner.id !== excludedId && (owner.needsSetting || owner.mustRevertSetting),
  )
}

/**
 * Decides what an owner should do once it no longer needs a shared setting.
 * - `undo`: revert the setting, because no other owner needs it.
 * - `leave`: do nothing, because another owner still needs the setting and will revert it later.
 * - `wait`: try again later, because other owners still need the setting but none of them will revert it.
 */
export function decideWhetherToRevert(others: readonly SettingOwner[]): {
  readonly action: 'undo' | 'leave' | 'wait'
  readonly reason: string
} {
  const activeOwners = others.filter(({ needsSetting }) => needsSetting)
  const reason = formatList(activeOwners.map((owner) => owner.reason))
  if (activeOwners.length === 0) return { action: 'undo', reason }
  return { action: activeOwners.some(({ mustRevertSetting }) => mustRevertSetting) ? 'leave' : 'wait', reason }
}

function listDisarmOwners({ disarms }: State, cluster: string): readonly SettingOwner[] {
  return Object.values(disarms)
    .filter((row) => row.cluster === cluster && row.mustRearmHa)
    .map(({ node, goal, askedAt, mode }) => ({
      id: `disarm/${node}`,
      reason: `work on ${node}`,
      needsSetting: goal === 'disarmed',
      mustRevertSetting: true,
      isUndoing: goal === 'armed' && askedAt !== undefined,
      mode,
    }))
}

/**
 * Returns the `SettingOwner` for the power failure plan. The plan needs the setting until the cluster's nodes are
 * running again. `needsSetting` can be true even before the plan has applied the setting.
 */
function findPowerPlanOwner(state: State, cluster: string, setting: SharedSetting): SettingOwner | undefined {
  const outage = activePowerOutage(state)
  if (outage === undefined || setting === 'ha-maintenance') return undefined
  const { ha, haMethod, ceph = 'clear' } = outage.clusters[cluster] ?? {}
  const base = { id: 'ups', reason: 'the power failure', needsSetting: mustKeepHaDisarmed(state, cluster) }
  if (setting === 'noout') return { ...base, mustRevertSetting: ceph !== 'clear', isUndoing: ceph === 'clearing' }
  const mustRevertSetting = haMethod === 'disarm' && ha !== 'rearmed' && ha !== 'free'
  return { ...base, mustRevertSetting, isUndoing: mustRevertSetting && ha === 'arming', mode: 'ignore' }
}

function findUpdateOwner(state: State, cluster: string, setting: SharedSetting): SettingOwner | undefined {
  const run = activeUpdateRun(state)
  const host = run && currentHost(run)
  if (run === undefined || host?.cluster !== cluster) return undefined
  const base = { id: 'update', reason: `the ${getRunDisplayName(run)} of ${host.host}` }
  if (setting !== 'ha-disarmed') {
    const isSet = (setting === 'noout' ? host.noout : host.maintenance) !== undefined
    // During `returning-guests`, the update may already have cleared `noout`. Set `needsSetting` to false, so that
    // other features do not rely on the update to clear the flag later.
    return { ...base, needsSetting: isSet && host.step !== 'returning-guests', mustRevertSetting: isSet }
  }
  if (host.haRelease?.method !== 'disarm') return undefined
  const isUndoing = host.haRelease.isUndoing === true
  return { ...base, needsSetting: !isUndoing, mustRevertSetting: true, isUndoing, mode: 'ignore' }
}
