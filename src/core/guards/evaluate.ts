import { listActiveHolds, type SwitchPurpose } from '../actions/holds.ts'
import { GUARDS, type GuardCode, type Hold } from '../codes.ts'
import { getPresence } from '../power/presence/presence.ts'
import { isRecoveryTestPowerCut, type PowerOperation, type RequestPurpose } from '../state/features/power.ts'
import { getHostRecord } from '../state/initial.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import { clusterGuards } from './cluster.ts'
import type { Guard, GuardContext, UnresponsiveHostLookup } from './guard.ts'
import { instanceGuards } from './instances.ts'
import { livenessGuards } from './liveness.ts'
import { operatorRequestGuards } from './orders.ts'
import { powerGuards } from './power.ts'
import { createUnresponsiveHostLookup, stormGuards } from './storm.ts'

/** All guards that apply when the watchdog runs as a single instance. Their results are reported in this order. */
export const SINGLE_INSTANCE_GUARDS: readonly Guard[] = [
  ...livenessGuards,
  ...stormGuards,
  ...clusterGuards,
  ...powerGuards,
  ...operatorRequestGuards,
]

const MULTI_INSTANCE_GUARDS = [...instanceGuards, ...SINGLE_INSTANCE_GUARDS]
const ALL_GUARD_CODES = Object.keys(GUARDS) as GuardCode[]
/** The guard codes that apply when the watchdog runs as a single instance. */
export const SINGLE_INSTANCE_CODES = ALL_GUARD_CODES.filter(
  (code) => code !== 'not-leader' && !instanceGuards.some((guard) => guard.code === code),
)

/** Maps the purpose of a power cut to a `SwitchPurpose`, which selects the blocking rules in actions/holds.ts. */
const SWITCH_PURPOSE_BY_REQUEST_PURPOSE: Readonly<Record<RequestPurpose, SwitchPurpose>> = {
  operator: 'switch-operator',
  maintenance: 'switch-operator',
  ups: 'switch-ups',
  update: 'switch-update',
  recovery: 'switch-recovery',
}

const isMultiInstance = (state: State) => state.liveRound.now?.pair !== undefined
const applicableGuards = (state: State) =>
  groupByPurpose(isMultiInstance(state) ? MULTI_INSTANCE_GUARDS : SINGLE_INSTANCE_GUARDS)

const groupByPurpose = memoizeByIdentity((guards: readonly Guard[]) => {
  const groups: Record<RequestPurpose, Guard[]> = { operator: [], maintenance: [], ups: [], update: [], recovery: [] }
  for (const guard of guards) for (const purpose of guard.purposes) groups[purpose].push(guard)
  return groups
})

/**
 * Returns the holds (reasons not to act) that block cutting the power of `host` for `purpose`. They come from the
 * safety guards and from the rules in actions/holds.ts. An empty list means that power may be cut.
 */
export function listPowerCutHolds(
  state: State,
  host: HostPolicy,
  purpose: RequestPurpose,
  now: Instant,
  ownOperation?: PowerOperation,
  unresponsive = createUnresponsiveHostLookup(state),
): Hold<GuardCode>[] {
  const allHolds = evaluateBlockingGuards(buildGuardContext(state, host, purpose, now, ownOperation, unresponsive))
  const applicableHolds =
    ownOperation !== undefined && isRecoveryTestPowerCut(ownOperation)
      ? allHolds.filter(appliesToRecoveryTest)
      : allHolds
  return applicableHolds.filter((hold, index) => applicableHolds.findIndex(({ code }) => code === hold.code) === index)
}

/**
 * The guards that do not apply to a recovery test. The test cuts the power of a running host, so it needs no evidence
 * that the host is dead. It may also use an outlet whose mapping is suspect, because the test itself verifies the
 * mapping.
 */
const GUARDS_SKIPPED_IN_RECOVERY_TEST: readonly GuardCode[] = [
  'evidence-missing',
  'peers-see-it',
  'seen-elsewhere',
  'alone',
  'mapping-suspect',
  'outlet-name-mismatch',
]

export function appliesToRecoveryTest({ code }: Hold<GuardCode>): boolean {
  return !GUARDS_SKIPPED_IN_RECOVERY_TEST.includes(code)
}

function evaluateBlockingGuards(context: GuardContext, skippedCode?: GuardCode): Hold<GuardCode>[] {
  const { state, host, purpose, now } = context
  const holds: Hold<GuardCode>[] = []
  for (const { code, check } of applicableGuards(state)[purpose]) {
    const sentence = code !== skippedCode ? check(context) : undefined
    if (sentence !== undefined) holds.push({ code, sentence })
  }
  return holds.concat(listActiveHolds(state, SWITCH_PURPOSE_BY_REQUEST_PURPOSE[purpose], { host: host.name }, now))
}

/**
 * Returns the result of every safety guard, including those that do not block. It is used to explain why a host is or
 * is not being power-cycled.
 */
export function evaluateAllGuards(
  state: State,
  host: HostPolicy,
  purpose: RequestPurpose,
  now: Instant,
  ownOperation?: PowerOperation,
  unresponsive = createUnresponsiveHostLookup(state),
): { code: GuardCode; holds: boolean; sentence: string }[] {
  const messagesByCode = new Map(
    listPowerCutHolds(state, host, purpose, now, ownOperation, unresponsive).map(({ code, sentence }) => [
      code,
      sentence,
    ]),
  )
  return (isMultiInstance(state) ? ALL_GUARD_CODES : SINGLE_INSTANCE_CODES).map((code) => ({
    code,
    holds: messagesByCode.has(code),
    sentence: messagesByCode.get(code) ?? GUARDS[code],
  }))
}

function buildGuardContext(
  state: State,
  host: HostPolicy,
  purpose: RequestPurpose,
  now: Instant,
  ownOperation: PowerOperation | undefined,
  unresponsive: UnresponsiveHostLookup,
): GuardContext {
  return {
    state,
    now,
    host,
    liveHostState: state.liveHosts[host.name],
    record: getHostRecord(state, host.name),
    presence: getPresence(state, host, now),
    purpose,
    unresponsive,
    isBlockedByOtherGuard: (other) =>
      isBlockedByNonStormGuard(buildGuardContext(state, other, purpose, now, undefined, unresponsive)),
    ownOperation,
  }
}

function isBlockedByNonStormGuard(context: GuardContext): boolean {
  return evaluateBlockingGuards(context, 'storm').some(({ code }) => code !== 'dry-run')
}
