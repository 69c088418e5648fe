import { holdsOn, type SwitchPurpose } from '../actions/holds.ts'
import { GUARDS, type GuardCode, type Hold } from '../codes.ts'
import { isProofCut, type PowerOperation, type Purpose } from '../state/features/power.ts'
import { hostRecordOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import type { At } from '../time.ts'
import { clusterGuards } from './cluster.ts'
import type { Guard, GuardContext, UnresponsiveHosts } from './guard.ts'
import { instanceGuards } from './instances.ts'
import { livenessGuards } from './liveness.ts'
import { operatorRequestGuards } from './orders.ts'
import { powerGuards } from './power.ts'
import { stormGuards, unresponsiveHosts } from './storm.ts'

/** All guards that apply when the watchdog runs as a single instance, in the order in which they are reported. */
export const ALL_GUARDS: readonly Guard[] = [
  ...livenessGuards,
  ...stormGuards,
  ...clusterGuards,
  ...powerGuards,
  ...operatorRequestGuards,
]

const PAIR_GUARDS = [...instanceGuards, ...ALL_GUARDS]
const ALL_GUARD_CODES = Object.keys(GUARDS) as GuardCode[]
/** The guard codes that apply when the watchdog runs as a single instance. */
export const SINGLE_INSTANCE_CODES = ALL_GUARD_CODES.filter(
  (code) => code !== 'not-leader' && !instanceGuards.some((guard) => guard.code === code),
)

/** Maps the purpose of a power cut to the rules in actions/holds.ts that can block it. */
const HOLD_ROW_BY_PURPOSE: Readonly<Record<Purpose, SwitchPurpose>> = {
  operator: 'switch-operator',
  maintenance: 'switch-operator',
  ups: 'switch-ups',
  update: 'switch-update',
  recovery: 'switch-recovery',
}

const isPaired = (state: State) => state.roundNow.now?.pair !== undefined
const applicableGuards = (state: State) => (isPaired(state) ? PAIR_GUARDS : ALL_GUARDS)

/** Returns the guards and holds that block cutting the power of `host` for `purpose`. An empty list allows the cut. */
export function refusalsFor(
  state: State,
  host: HostPolicy,
  purpose: Purpose,
  now: At,
  self?: PowerOperation,
  unresponsive = unresponsiveHosts(state),
): Hold<GuardCode>[] {
  const all = evaluateBlockingGuards(guardContextOf(state, host, purpose, now, self, unresponsive))
  const found = self !== undefined && isProofCut(self) ? all.filter(appliesToProof) : all
  return found.filter((hold, index) => found.findIndex(({ code }) => code === hold.code) === index)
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

export function appliesToProof({ code }: Hold<GuardCode>): boolean {
  return !GUARDS_SKIPPED_IN_RECOVERY_TEST.includes(code)
}

function evaluateBlockingGuards(situation: GuardContext, skipped?: GuardCode): Hold<GuardCode>[] {
  const { state, host, purpose, now } = situation
  const holds: Hold<GuardCode>[] = []
  for (const { code, purposes, check } of applicableGuards(state)) {
    const sentence = code !== skipped && purposes.includes(purpose) ? check(situation) : undefined
    if (sentence !== undefined) holds.push({ code, sentence })
  }
  return holds.concat(holdsOn(state, HOLD_ROW_BY_PURPOSE[purpose], { host: host.name }, now))
}

/** Returns the result of every guard, including those that pass, for `explain`. */
export function evaluateAllGuards(
  state: State,
  host: HostPolicy,
  purpose: Purpose,
  now: At,
  self?: PowerOperation,
  unresponsive = unresponsiveHosts(state),
): { code: GuardCode; holds: boolean; sentence: string }[] {
  const refused = new Map(
    refusalsFor(state, host, purpose, now, self, unresponsive).map(({ code, sentence }) => [code, sentence]),
  )
  return (isPaired(state) ? ALL_GUARD_CODES : SINGLE_INSTANCE_CODES).map((code) => ({
    code,
    holds: refused.has(code),
    sentence: refused.get(code) ?? GUARDS[code],
  }))
}

function guardContextOf(
  state: State,
  host: HostPolicy,
  purpose: Purpose,
  now: At,
  self: PowerOperation | undefined,
  unresponsive: UnresponsiveHosts,
): GuardContext {
  return {
    state,
    now,
    host,
    hostNow: state.hostsNow[host.name],
    record: hostRecordOf(state, host.name),
    purpose,
    unresponsive,
    isHeldAnyway: (other) =>
      isBlockedApartFromStorm(guardContextOf(state, other, purpose, now, undefined, unresponsive)),
    self,
  }
}

function isBlockedApartFromStorm(situation: GuardContext): boolean {
  return evaluateBlockingGuards(situation, 'storm').some(({ code }) => code !== 'dry-run')
}
