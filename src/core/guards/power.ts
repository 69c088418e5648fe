import { count, durationText } from '../phrase.ts'
import { conflictOfLevel, reachableLevels } from '../power/level.ts'
import type { OutletConflict } from '../power/outlet-conflicts.ts'
import { turnedOffBy } from '../power/outlet-faults.ts'
import { outletOf } from '../power/outlets.ts'
import { requestsForTarget } from '../power/requests.ts'
import { activePowerOutage } from '../queries/supply.ts'
import { AUTOMATIC_PURPOSES, OPERATION_NAMES, outletKey, type PowerOperation } from '../state/features/power.ts'
import { feedsOf, metaOf } from '../state/initial.ts'
import { allOutlets, policyIndex } from '../state/policy-index.ts'
import { operationsIn } from '../state/rows.ts'
import { sinceMs } from '../state/since.ts'
import type { HostRecord, State } from '../state/types.ts'
import type { At } from '../time.ts'
import type { Guard, GuardContext } from './guard.ts'
import { ALL_PURPOSES, RECOVERY_ONLY } from './guard.ts'

/**
 * If a power operation has been unable to turn its outlets on for this long, it stops blocking the operations on other
 * power devices.
 */
export const STUCK_AFTER_MS = 900_000
const DAY_MS = 86_400_000

/** Guards on outlets, power devices, cycle limits and running power operations. */
export const powerGuards: readonly Guard[] = [
  { code: 'unmapped', purposes: ALL_PURPOSES, check: checkHasPowerDevice },
  { code: 'protected-outlet', purposes: ALL_PURPOSES, check: checkProtectedOutlet },
  { code: 'runs-here', purposes: ALL_PURPOSES, check: checkRunsWatchdog },
  {
    code: 'outlet-missing',
    purposes: ALL_PURPOSES,
    check: (situation) => outletConflictMessage(situation, 'outlet-missing'),
  },
  { code: 'identity-mismatch', purposes: ALL_PURPOSES, check: checkDeviceIdentity },
  { code: 'power-device-unreachable', purposes: ALL_PURPOSES, check: checkDeviceReachable },
  { code: 'cycle-in-flight', purposes: ALL_PURPOSES, check: checkCycleInFlight },
  { code: 'mapping-suspect', purposes: AUTOMATIC_PURPOSES, check: checkMappingSuspect },
  {
    code: 'outlet-name-mismatch',
    purposes: AUTOMATIC_PURPOSES,
    check: (situation) => outletConflictMessage(situation, 'outlet-name-mismatch'),
  },
  { code: 'switched-off-by-operator', purposes: AUTOMATIC_PURPOSES, check: checkSwitchedOff },
  { code: 'shut-down', purposes: RECOVERY_ONLY, check: checkStandbyDraw },
  { code: 'cycle-limit', purposes: RECOVERY_ONLY, check: checkCycleLimit },
  { code: 'boot-grace', purposes: ['ups'], check: checkAlreadyBooting },
]

/** Blocks if a host that was verified off draws power again, which means that it is already booting. */
function checkAlreadyBooting({ state, host }: GuardContext): string | undefined {
  if (activePowerOutage(state)?.hosts[host.name]?.offAt === undefined || state.policy.standbyWatts === 0)
    return undefined
  const watts = (host.levels[0] ?? []).map(
    ({ device, outlet }) => state.devicesNow[device]?.readings[outlet]?.watts ?? 0,
  )
  const sum = watts.reduce((all, one) => all + one, 0)
  return sum > state.policy.standbyWatts
    ? `${host.name} is drawing ${sum.toFixed(0)} W, so it appears to be booting.`
    : undefined
}

function checkHasPowerDevice({ host }: GuardContext): string | undefined {
  return host.levels.length > 0
    ? undefined
    : `No power device is configured for ${host.name}, so the watchdog only monitors it.`
}

function checkProtectedOutlet({ state, host, self }: GuardContext): string | undefined {
  if (self?.overridesProtected === true) return undefined
  const index = policyIndex(state.policy)
  const ref = allOutlets(host).find(
    (each) => index.hasProtectedOutlet(each.device) && outletOf(state, each)?.protected === true,
  )
  if (ref === undefined) return undefined
  const label = outletOf(state, ref)?.label
  return `Outlet ${outletKey(ref)}${label === undefined ? '' : ` (${label})`} is protected. It can only be switched manually, with --protected.`
}

function checkRunsWatchdog({ state, host, purpose }: GuardContext): string | undefined {
  // The `peers-unknown` guard blocks automatic cycles of a host that is not matched to a node. Operators bypass that
  // guard, so they need this check.
  for (const { unmatched, ownNodeWithoutHost: node } of purpose === 'operator'
    ? Object.values(feedsOf(state).peers)
    : []) {
    if (node === undefined || unmatched === undefined || !Object.hasOwn(unmatched, host.name)) continue
    return `The watchdog runs in a guest on node ${node}, which may be ${host.name}. ${unmatched[host.name]}`
  }
  if (feedsOf(state).peers[host.cluster]?.carriesUs.includes(host.name) === true) {
    return `The watchdog runs in a guest on ${host.name}.`
  }
  if (!host.runsHere) return undefined
  return `The watchdog runs on ${host.name}, so it could not turn the power back on.`
}

function checkDeviceIdentity({ state, host }: GuardContext): string | undefined {
  const bad = allOutlets(host).find(({ device }) => state.devicesNow[device]?.identityOk === false)
  if (bad === undefined) return undefined
  return `${bad.device} does not match its pinned identity. If it was replaced, run proxmox-watchdog devices accept ${bad.device}.`
}

function checkDeviceReachable({ state, host, self }: GuardContext): string | undefined {
  if (host.levels.length === 0 || reachableLevels(state, host, self?.level ?? 0).length > 0) return undefined
  const devices = [...new Set(allOutlets(host).map(({ device }) => device))]
  const reasons = devices.map((device) => {
    const error = state.devicesNow[device]?.lastError
    return `${device}: ${error?.sentence ?? 'not checked yet'}`
  })
  return `${host.name} has no usable power device (${reasons.join('; ')}).`
}

/**
 * Allows one power operation at a time, with a pause in between. Starting a host after a power failure interrupts
 * nothing, so such a start skips the pause and may overlap with other starts.
 */
function checkCycleInFlight({ state, now, host, self, purpose }: GuardContext): string | undefined {
  const isStart = purpose === 'ups' && activePowerOutage(state)?.hosts[host.name]?.offAt !== undefined
  for (const operation of operationsIn(state.operations)) {
    if (operation.id === self?.id) continue
    if (isStart && allowsConcurrentStart(operation, allOutlets(host))) continue
    if (hasFinishedCutting(operation) && !sharesDevice(operation, allOutlets(host))) continue
    return `The ${OPERATION_NAMES[operation.kind]} of ${operation.target} is in progress, and only one host can be switched at a time.`
  }
  if (isStart || purpose === 'operator' || (self !== undefined && self.phase !== 'checking')) return undefined
  const ended = metaOf(state).lastCycleEndedAt
  if (ended === undefined) return undefined
  const leftMs = state.policy.cycleSpacingMs - sinceMs(state, ended, now)
  if (leftMs <= 0) return undefined
  return `A power cycle has just finished. The next one can start in ${durationText(leftMs)}.`
}

/**
 * Reports whether another host may be started while this operation turns its outlets on. That is allowed on a different
 * device, or on the same device once it has accepted the ON.
 */
export function allowsConcurrentStart(
  { phase, aborted, outlets }: PowerOperation,
  refs: readonly { device: string }[],
): boolean {
  if (phase !== 'all-on' || aborted !== undefined) return false
  const own = outlets.filter(({ ref }) => refs.some(({ device }) => device === ref.device))
  return own.every(({ step }) => step === 'settling' || step === 'on')
}

/**
 * Reports whether an operation will cut no more power but may remain unfinished, because turning the outlet on keeps
 * failing or a device timer still has to be disarmed.
 */
function hasFinishedCutting({ phase, kind }: PowerOperation): boolean {
  return phase === 'stuck' || (kind === 'off' && phase === 'holding')
}

function sharesDevice(operation: PowerOperation, refs: readonly { readonly device: string }[]): boolean {
  return operation.outlets.some(({ ref }) => refs.some(({ device }) => device === ref.device))
}

function checkMappingSuspect({ record }: GuardContext): string | undefined {
  return record.mappingSuspect?.sentence
}

/**
 * Blocks if the primary power device and every usable fallback have an outlet conflict. For a running operation, only
 * the outlets that it uses are checked.
 */
function outletConflictMessage(
  { state, host, purpose, self }: GuardContext,
  code: OutletConflict['code'],
): string | undefined {
  const answering = reachableLevels(state, host, 0)
  const levels = self !== undefined ? [self.level] : answering.length > 0 ? answering : [...host.levels.keys()]
  const doubts = levels.map((level) => conflictOfLevel(state, host, level, purpose))
  return doubts.includes(undefined) ? undefined : doubts.find((doubt) => doubt?.code === code)?.sentence
}

function checkSwitchedOff({ state, host }: GuardContext): string | undefined {
  const order = requestsForTarget(state, host.name).find(
    ({ goal, purpose }) => goal === 'off' && purpose !== 'recovery',
  )
  if (order !== undefined) return `${host.name} is being kept off at the request of ${order.by}: ${order.reason}.`
  for (const ref of host.levels[0] ?? []) {
    const outlet = state.outlets[outletKey(ref)]
    if (outlet?.offOnPurpose !== undefined)
      return `Outlet ${outletKey(ref)} is off at the request of ${outlet.offOnPurpose.by}.`
    if (outlet?.manuallyOffSince !== undefined) {
      const advice = outlet.tripped === undefined ? 'Turn it on when you are done.' : 'Check the device and its load.'
      return `Outlet ${outletKey(ref)} was turned off ${turnedOffBy(outlet)}. ${advice}`
    }
  }
  return undefined
}

/**
 * Blocks if the host draws only standby power, which means that it was shut down. A hung host draws its usual power.
 */
function checkStandbyDraw({ state, host }: GuardContext): string | undefined {
  const limit = state.policy.standbyWatts
  const legs = host.levels[0] ?? []
  if (limit <= 0 || legs.length === 0) return undefined
  let total = 0
  for (const { device, outlet } of legs) {
    const reading = state.devicesNow[device]?.readings[outlet]
    if (reading?.watts === undefined || reading.state !== 'on') return undefined
    total += reading.watts
  }
  if (total > limit) return undefined
  return `${host.name} is drawing only ${total.toFixed(1)} W, so it was shut down or its power supply has failed.`
}

export function countCyclesInLastDay(state: State, record: HostRecord, now: At): number {
  return record.cycleTimes.filter((at) => sinceMs(state, at, now) < DAY_MS).length
}

/**
 * Enforces the power cycle limits per outage and per 24 hours. A host that was locked out stays blocked even after
 * those limits have reset.
 */
function checkCycleLimit({ state, now, record, self }: GuardContext): string | undefined {
  // A power cycle that has begun is already included in the count, so it is not checked against the limit again.
  if (self !== undefined && self.phase !== 'checking') return undefined
  if (record.lockout !== undefined) return record.lockout.sentence
  const { maxCyclesPerOutage, maxCyclesPerDay } = state.policy
  const cycles = record.outage?.cycles ?? 0
  if (cycles >= maxCyclesPerOutage)
    return `${count(cycles, 'power cycle')} did not help, and the limit for one outage has been reached.`
  const recent = countCyclesInLastDay(state, record, now)
  if (recent >= maxCyclesPerDay)
    return `The host has reached the daily limit, with ${count(recent, 'power cycle')} in the last 24 hours.`
  return undefined
}
