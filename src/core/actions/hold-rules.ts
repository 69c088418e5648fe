import { formatDurationText, formatList } from '../format.ts'
import { findPresence } from '../power/presence/presence.ts'
import { describeRequest, describeRequester, getRequestExpiry, requestsForTarget } from '../power/requests.ts'
import { activeUpdateRun, findUpdateInstallingPackages } from '../queries/active-update.ts'
import { hasHandedBack, isHeldByPlan, mustKeepHaDisarmed } from '../queries/plan-progress.ts'
import {
  activePowerOutage,
  findUpsHostPolicy,
  isAnyUpsOnBattery,
  isConfirmedOnMains,
  isHostOnBattery,
  upsesInUnknownState,
} from '../queries/supply.ts'
import type { PowerRequest, RequestPurpose } from '../state/features/power.ts'
import { getClusterFeeds, getEffectiveMode, getMeta, getRoundState } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'

/** The target of an action, plus any context that the hold rules need but cannot read from `State`. */
export type HoldTarget = {
  readonly cluster?: string
  /** The Proxmox node on which the action runs. */
  readonly node?: string
  /** The host's name in the configuration. It is undefined if no configured host is matched to `node`. */
  readonly host?: string
  /** The guest's name in the configuration, if the guest is also monitored as a host. */
  readonly guestHost?: string
  /** Whether guest patching is in progress and may involve the target. */
  readonly patching?: boolean
  /**
   * Whether the decision to run the action has already been saved. If so, the action can run even while the state store
   * is unavailable.
   */
  readonly isCommitted?: boolean
}

/** A rule that can block an action. The rules are listed in the table in holds.ts. */
export type HoldRule<Code extends string = string> = {
  readonly code: Code
  /** The condition under which the rule applies, as shown in the documentation. */
  readonly conditionText: string
  readonly lasting?: boolean
  /** Returns a message for the user if the rule applies. */
  readonly check: (state: State, target: HoldTarget, now: Instant) => string | undefined
}

export const notLeaderRule: HoldRule<'not-leader'> = {
  code: 'not-leader',
  conditionText: 'This instance is not the leader.',
  check: (state) => getRoundState(state).pair?.refusal,
}

export const storeUnavailableRule = (
  sentence = 'The watchdog cannot save its state.',
): HoldRule<'store-unavailable'> => ({
  code: 'store-unavailable',
  conditionText: 'The watchdog cannot save its state.',
  check: (state, { isCommitted }) => (isCommitted || getRoundState(state).storeOk ? undefined : sentence),
})

export const dryRunRule = (sentence: string): HoldRule<'dry-run'> => ({
  code: 'dry-run',
  conditionText: 'The watchdog is in dry-run mode.',
  check(state) {
    if (getEffectiveMode(state) === 'act') return undefined
    const forcedReason = getMeta(state).forcedDryRun
    if (forcedReason === undefined) return sentence
    return `${forcedReason} Automatic switching is suspended. Check the outlets, then run \`proxmox-watchdog resume\`.`
  },
})

/**
 * Blocks the action if dry-run mode has been configured throughout the power failure. A later change to dry-run mode is
 * ignored, because it would prevent the hosts from being started again.
 */
export const outageDryRunRule: HoldRule = {
  code: 'dry-run',
  conditionText: 'The configured mode has been dry-run since the power failure began.',
  check: (state) =>
    (activePowerOutage(state)?.dryRun ?? state.policy.mode === 'dry-run')
      ? 'The watchdog is in dry-run mode, so steps are reported but not carried out.'
      : undefined,
}

/**
 * Blocks the action if dry-run mode is set in the configuration.
 *
 * The watchdog also switches itself to dry-run mode when it loses its stored state. This rule does not apply in that
 * case, so that nodes are still shut down before the UPS battery runs out.
 */
export const configuredDryRunRule: HoldRule = {
  code: 'dry-run',
  conditionText: 'The configured mode is dry-run.',
  check: ({ policy }) =>
    policy.mode === 'dry-run' ? 'The watchdog is in dry-run mode, so no shutdown stage will start.' : undefined,
}

const REQUEST_DESCRIPTIONS = {
  operator: 'The host is paused.',
  maintenance: 'The host is in maintenance.',
  update: 'The host is being updated.',
  other: 'Another watchdog feature currently controls the host.',
}
type RequestOwner = keyof typeof REQUEST_DESCRIPTIONS

/**
 * Returns a rule that blocks the action while the host is paused, in maintenance or being updated. `owner` selects one
 * of these three states. The watchdog stores each state as a power request. The rule applies only if that request lists
 * `blockedPurpose` in `blocks`.
 */
export const powerCutBlockedRule = <Code extends string>(
  code: Code,
  owner: Exclude<RequestOwner, 'other'>,
  blockedPurpose: RequestPurpose,
): HoldRule<Code> => ({
  code,
  conditionText: REQUEST_DESCRIPTIONS[owner],
  check(state, { host = '*' }, now) {
    const found = requestsForTarget(state, host).find(
      ({ purpose, goal, blocks }) => purpose === owner && goal === 'hands-off' && blocks.includes(blockedPurpose),
    )
    if (found === undefined) return undefined
    // Do not show the remaining time. An update keeps renewing its power request, so the expiry time does not indicate
    // when the update will finish.
    if (owner === 'update') return `The host is being ${describeRunWork(state)} (${describeRequester(found)}).`
    const expiresAt = getRequestExpiry(found.until)
    const remaining =
      expiresAt === undefined ? 'until further notice' : `for another ${formatDurationText(elapsedMs(now, expiresAt))}`
    const status = owner === 'operator' ? 'Recovery is paused' : 'The host is in maintenance'
    return `${status} ${remaining} (${describeRequester(found)}).`
  },
})

function describeRunWork(state: State): string {
  const run = activeUpdateRun(state)
  return run === undefined || run.kind === 'update'
    ? 'updated'
    : run.kind === 'drain'
      ? 'drained or refilled'
      : 'tested'
}

const pausedRule = powerCutBlockedRule('paused', 'operator', 'recovery')

/** A paused host may be started by its outlet only if the power cycle cannot interrupt anything. */
export const pausedUnlessOffRule: HoldRule<'paused'> = {
  code: 'paused',
  conditionText: 'The host is paused, and no meter shows that it is off.',
  check(state, target, now) {
    const isOff = findPresence(state, target.host ?? '', now)?.power.shows === 'off'
    const pause = isOff ? undefined : pausedRule.check(state, target, now)
    return pause && `${pause} No meter shows that the host is off.`
  },
}

/**
 * Returns a rule that blocks the action if any affected host has a conflicting power request. A request conflicts if it
 * comes from `owner` and its `blocks` list includes `blockedPurpose`.
 */
export const blockingRequestRule = (
  code: string,
  owner: Exclude<RequestOwner, 'update'>,
  blockedPurpose: RequestPurpose,
): HoldRule => ({
  code,
  conditionText: REQUEST_DESCRIPTIONS[owner],
  check(state, target) {
    const found = listAffectedHosts(state, target)
      .flatMap((host) => requestsForTarget(state, host))
      .find((request) => getRequestOwner(request) === owner && request.blocks.includes(blockedPurpose))
    if (found === undefined) return undefined
    if (owner === 'other') return `${describeRequest(found)} takes priority.`
    const subject = found.target === '*' ? 'The watchdog' : found.target
    return `${subject} is ${owner === 'operator' ? 'paused' : 'in maintenance'} (${describeRequester(found)}).`
  },
})

function getRequestOwner({ purpose, goal }: PowerRequest): RequestOwner {
  return goal === 'hands-off' && (purpose === 'operator' || purpose === 'maintenance') ? purpose : 'other'
}

/**
 * Returns the hosts that an action on the target may affect. Sometimes the watchdog cannot tell which configured host
 * is the target's Proxmox node. The result then includes every host that has not been matched to a node.
 */
function listAffectedHosts(state: State, { node, host, guestHost }: HoldTarget): readonly string[] {
  const guestHosts = guestHost === undefined ? [] : [guestHost]
  if (host !== undefined || node === undefined) return [host ?? '*', ...guestHosts]
  return [
    node,
    ...guestHosts,
    ...Object.values(getClusterFeeds(state).peers).flatMap(({ unmatched = {} }) => Object.keys(unmatched)),
  ]
}

/**
 * Returns a rule that blocks the action while an update installs packages on the host. The rule applies even if the
 * update's lease has expired, which can happen while the watchdog is down. If `scope` is `unless-paused`, an operator
 * can override the rule by pausing the update.
 */
export const installingPackagesRule = (scope: 'always' | 'unless-paused'): HoldRule<'updating'> => ({
  code: 'updating',
  conditionText:
    scope === 'always'
      ? 'The host is installing packages.'
      : 'The host is installing packages, and the update is not paused.',
  check(state, { host = '' }) {
    const run = findUpdateInstallingPackages(state, host)
    if (run === undefined || (scope === 'unless-paused' && run.paused !== undefined)) return undefined
    const overrideHint = scope === 'always' ? '' : ' To proceed anyway, first run `proxmox-watchdog updates pause`.'
    return `${host} is installing packages, and may not boot again if it loses power now.${overrideHint}`
  },
})

/**
 * Blocks the action while any host is being updated. An update affects the other hosts too, because it migrates guests
 * between them.
 */
export const updateInProgressRule: HoldRule = {
  code: 'updating',
  conditionText: 'At least one host is being updated or tested.',
  check(state) {
    const update = Object.values(state.requests).find(({ purpose }) => purpose === 'update')
    return update && `Host ${update.target} is being ${describeRunWork(state)}.`
  },
}

export const guestPatchingRule = (conditionText: string): HoldRule => ({
  code: 'guest-patching',
  conditionText,
  check: (_, { patching }) => (patching ? 'Guests are being patched.' : undefined),
})

/**
 * Reports whether a power failure is in progress. A power failure lasts from the moment a UPS switches to battery until
 * all hosts and guests are running again. In dry-run mode nothing is shut down, so the power failure ends as soon as
 * mains power returns.
 */
function isPowerFailure(state: State, now: Instant): boolean {
  return state.policy.ups !== undefined && (isAnyUpsOnBattery(state, now) || activePowerOutage(state)?.dryRun === false)
}

export const powerFailureRule = (code: string, sentence = 'A power failure is in progress.'): HoldRule => ({
  code,
  conditionText: 'A power failure is in progress.',
  check: (state, _, now) => (isPowerFailure(state, now) ? sentence : undefined),
})

export const guestPowerFailureRule: HoldRule = {
  code: 'power-failure',
  conditionText: 'A UPS is on battery, or the power failure plan has not yet brought back the host and its guests.',
  check: (state, { host }, now) =>
    isPowerFailure(state, now) && (isAnyUpsOnBattery(state, now) || !hasHandedBack(state, host))
      ? 'A power failure is in progress.'
      : undefined,
}

export const hostPowerFailureRule: HoldRule<'ups-on-battery'> = {
  code: 'ups-on-battery',
  conditionText:
    'A power failure is in progress. The action is blocked until mains power is restored and the host is back up.',
  check(state, { host = '' }, now) {
    if (!isPowerFailure(state, now)) return undefined
    if (isAnyUpsOnBattery(state, now))
      return 'A UPS is on battery, so the power failure plan is in control of the hosts.'
    const outage = activePowerOutage(state)
    const progress = outage?.hosts[host]
    if (outage?.phase === 'returning' && (progress === undefined || !isHeldByPlan(progress))) return undefined
    return 'The power failure plan is still running and will restart the hosts in order.'
  },
}

export const hostOnBatteryRule: HoldRule<'ups-on-battery'> = {
  code: 'ups-on-battery',
  conditionText: 'The host is on battery again.',
  check(state, { host = '' }, now) {
    const { ups } = state.policy
    const upsHost = findUpsHostPolicy(ups, host)
    if (ups === undefined || upsHost === undefined || !isHostOnBattery(state, ups, upsHost, now)) return undefined
    return `${host} will not be started while it is on battery.`
  },
}

export const upsUnknownRule: HoldRule<'ups-unknown'> = {
  code: 'ups-unknown',
  conditionText: 'The state of a UPS is unknown.',
  check(state, _, now) {
    const names = upsesInUnknownState(state, now)
    if (names.length === 0) return undefined
    const responds = names.length === 1 ? 'it responds' : 'they respond'
    return `The state of UPS ${formatList(names)} is unknown. A power failure cannot be ruled out until ${responds} or enough time has passed for the batteries to run out.`
  },
}

export const hostUpsUnknownRule: HoldRule<'ups-unknown'> = {
  code: 'ups-unknown',
  conditionText: 'The state of a UPS is unknown, and the host’s own UPSes do not all report mains power.',
  check: (state, target, now) =>
    isConfirmedOnMains(state, target.host ?? '', now) ? undefined : upsUnknownRule.check(state, target, now),
}

export const haMustStayDisarmedRule: HoldRule = {
  code: 'power-failure',
  conditionText: 'The power failure plan may cause the cluster to lose quorum, or is still starting the nodes.',
  check: (state, { cluster = '' }) =>
    mustKeepHaDisarmed(state, cluster) ? 'HA will stay disarmed until the power failure is over.' : undefined,
}
