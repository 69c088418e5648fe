import { describeLookalikeGuests, getDependencies, runsWatchdog } from '../dependencies/queries.ts'
import { formatCount, formatDurationText } from '../format.ts'
import { findOutletConflictAtLevel, isLevelReachable, listReachableOutletLevels } from '../power/level.ts'
import type { OutletConflict } from '../power/outlet-conflicts.ts'
import { describeTurnOffCause } from '../power/outlet-faults.ts'
import { findOutletPolicy } from '../power/outlets.ts'
import { requestsForTarget } from '../power/requests.ts'
import { activePowerOutage } from '../queries/supply.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { AUTOMATIC_PURPOSES, OPERATION_NAMES, outletKey, type PowerOperation } from '../state/features/power.ts'
import { getClusterFeeds, getMeta } from '../state/initial.ts'
import { getPolicyIndex, listHostOutlets } from '../state/policy-index.ts'
import { listOperations } from '../state/rows.ts'
import type { HostRecord, State } from '../state/types.ts'
import { DAY_MS, type Instant } from '../time.ts'
import { isSetByVariable } from '../variable-advice.ts'
import type { Guard, GuardContext } from './guard.ts'
import { ALL_PURPOSES, RECOVERY_ONLY } from './guard.ts'
import { checkHostMayRunWatchdog } from './own-host.ts'
import { checkHubSurvivesCut } from './own-hub.ts'

/**
 * A power operation is considered stuck once it has been failing to turn its outlets on for this long. A stuck
 * operation does not block operations on other power devices.
 */
export const OPERATION_STUCK_AFTER_MS = 900_000

/** Guards on outlets, power devices, cycle limits and running power operations. */
export const powerGuards: readonly Guard[] = [
  { code: 'unmapped', purposes: ALL_PURPOSES, check: checkHasPowerDevice },
  { code: 'protected-outlet', purposes: ALL_PURPOSES, check: checkProtectedOutlet },
  { code: 'runs-here', purposes: ALL_PURPOSES, check: checkHostRunsWatchdog },
  // The power failure plan switches only hosts that have shut down while the watchdog kept running.
  { code: 'may-run-here', purposes: ['recovery', 'update'], check: checkHostMayRunWatchdog },
  {
    code: 'outlet-missing',
    purposes: ALL_PURPOSES,
    check: (context) => outletConflictMessage(context, 'outlet-missing'),
  },
  { code: 'identity-mismatch', purposes: ALL_PURPOSES, check: checkDeviceIdentity },
  { code: 'power-device-unreachable', purposes: ALL_PURPOSES, check: checkDeviceReachable },
  { code: 'power-device-unreachable', purposes: RECOVERY_ONLY, check: checkHubSurvivesCut },
  { code: 'cycle-in-flight', purposes: ALL_PURPOSES, check: checkCycleInFlight },
  { code: 'mapping-suspect', purposes: AUTOMATIC_PURPOSES, check: checkSuspectOutletMapping },
  {
    code: 'outlet-name-mismatch',
    purposes: AUTOMATIC_PURPOSES,
    check: (context) => outletConflictMessage(context, 'outlet-name-mismatch'),
  },
  { code: 'switched-off-by-operator', purposes: AUTOMATIC_PURPOSES, check: checkSwitchedOff },
  { code: 'cycle-limit', purposes: RECOVERY_ONLY, check: checkCycleLimit },
  { code: 'boot-grace', purposes: ['ups'], check: checkAlreadyBooting },
]

/** Blocks the power cut if a host that the power failure plan has seen off is no longer off. */
function checkAlreadyBooting({ state, host, presence }: GuardContext): string | undefined {
  if (activePowerOutage(state)?.hosts[host.name]?.offAt === undefined || presence.state === 'off') return undefined
  const { shows, watts } = presence.power
  if (watts === undefined || shows === 'off') return `${host.name} is no longer known to be off, so it may be booting.`
  return `${host.name} is drawing ${watts.toFixed(0)} W, so it ${shows === 'running' ? 'appears to be' : 'may be'} booting.`
}

function checkHasPowerDevice({ host }: GuardContext): string | undefined {
  return host.levels.length > 0
    ? undefined
    : `No power device is configured for ${host.name}, so the watchdog only monitors it.`
}

function checkProtectedOutlet({ state, host, ownOperation }: GuardContext): string | undefined {
  if (ownOperation?.overridesProtected === true) return undefined
  const index = getPolicyIndex(state.policy)
  const ref = listHostOutlets(host).find(
    (candidate) => index.hasProtectedOutlet(candidate.device) && findOutletPolicy(state, candidate)?.protected === true,
  )
  if (ref === undefined) return undefined
  const label = findOutletPolicy(state, ref)?.label
  return `Outlet ${outletKey(ref)}${label === undefined ? '' : ` (${label})`} is protected. It can only be switched manually, by overriding its protection.`
}

function checkHostRunsWatchdog({ state, host, purpose }: GuardContext): string | undefined {
  // The watchdog runs in a guest, but the guest's node may not be matched to a configured host. In that case, any
  // unmatched host could be that node. The `peers-unknown` guard already blocks automatic power cycles of unmatched
  // hosts. Operator requests bypass that guard, so they are checked here.
  for (const { unmatched, ownNodeWithoutHost: node } of purpose === 'operator'
    ? Object.values(getClusterFeeds(state).peers)
    : []) {
    if (node === undefined || unmatched === undefined || !Object.hasOwn(unmatched, host.name)) continue
    return `The watchdog runs in a guest on node ${node}, which may be ${host.name}. ${unmatched[host.name]}`
  }
  if (host.runsHere) return `The watchdog runs on ${host.name}, so it could not turn the power back on.`
  if (runsWatchdog(state, host.name) !== 'yes') return undefined
  return describeLookalikeGuests(getDependencies(state)) ?? `The watchdog runs in a guest on ${host.name}.`
}

function checkDeviceIdentity({ state, host }: GuardContext): string | undefined {
  const mismatchedOutlet = listHostOutlets(host).find(({ device }) => state.liveDevices[device]?.identityOk === false)
  if (mismatchedOutlet === undefined) return undefined
  return `${mismatchedOutlet.device} is reporting a different identity than the one on record. If it was replaced, run \`proxmox-watchdog devices accept ${mismatchedOutlet.device}\`.`
}

function checkDeviceReachable({ state, host, ownOperation }: GuardContext): string | undefined {
  if (host.levels.length === 0) return undefined
  for (let level = ownOperation?.level ?? 0; level < host.levels.length; level += 1)
    if (isLevelReachable(state, host, level)) return undefined
  const devices = [...new Set(listHostOutlets(host).map(({ device }) => device))]
  const reasons = devices.map((device) => {
    const error = state.liveDevices[device]?.lastError
    return `${device}: ${error?.sentence ?? 'not checked yet'}`
  })
  return `${host.name} has no usable power device (${reasons.join('; ')}).`
}

/**
 * Allows only one power operation at a time, with a pause between power cycles. Hosts that are being started after a
 * power failure are exempt, because starting them interrupts no workload. They skip the pause, and several may start at
 * once.
 */
function checkCycleInFlight({ state, now, host, ownOperation, purpose }: GuardContext): string | undefined {
  const isStart = purpose === 'ups' && activePowerOutage(state)?.hosts[host.name]?.offAt !== undefined
  for (const operation of listOperations(state.operations)) {
    if (operation.id === ownOperation?.id) continue
    if (isStart && allowsConcurrentStart(operation, listHostOutlets(host))) continue
    if (isPowerOffPhaseComplete(operation) && !sharesDevice(operation, listHostOutlets(host))) continue
    return `The ${OPERATION_NAMES[operation.kind]} of ${operation.target} is in progress, and only one host can be switched at a time.`
  }
  if (isStart || purpose === 'operator' || (ownOperation !== undefined && ownOperation.phase !== 'checking'))
    return undefined
  const lastCycleEnd = getMeta(state).lastCycleEndedAt
  if (lastCycleEnd === undefined) return undefined
  const remainingMs = state.policy.cycleSpacingMs - elapsedSinceMs(state, lastCycleEnd, now)
  if (remainingMs <= 0) return undefined
  return `A power cycle has just finished. The next one can start in ${formatDurationText(remainingMs)}.`
}

/**
 * Reports whether a second host may be started while the given operation is still turning its outlets on. `refs` are
 * the outlets of the second host. If the two hosts share a power device, that device must already have accepted the
 * operation's ON commands.
 */
export function allowsConcurrentStart(
  { phase, aborted, outlets }: PowerOperation,
  refs: readonly { device: string }[],
): boolean {
  if (phase !== 'all-on' || aborted !== undefined) return false
  const sameDeviceOutlets = outlets.filter(({ ref }) => refs.some(({ device }) => device === ref.device))
  return sameDeviceOutlets.every(({ step }) => step === 'settling' || step === 'on')
}

/**
 * Reports whether an unfinished operation has no more outlets to turn off. Such an operation is either repeatedly
 * failing to turn an outlet on, or still has to disarm a timer on the power device.
 */
function isPowerOffPhaseComplete({ phase, kind }: PowerOperation): boolean {
  return phase === 'stuck' || (kind === 'off' && phase === 'holding')
}

function sharesDevice(operation: PowerOperation, refs: readonly { readonly device: string }[]): boolean {
  return operation.outlets.some(({ ref }) => refs.some(({ device }) => device === ref.device))
}

function checkSuspectOutletMapping({ record }: GuardContext): string | undefined {
  return record.mappingSuspect?.sentence
}

/**
 * Returns the message for an outlet conflict of type `code`, or undefined if there is none.
 *
 * A host can have a primary set of outlets and fallback sets. A conflict is reported only if every usable set has one.
 * If an operation is already running, only the set that it uses is checked.
 */
function outletConflictMessage(
  { state, host, purpose, ownOperation }: GuardContext,
  code: OutletConflict['code'],
): string | undefined {
  // The first choice is usually fine, and the fallbacks then make no difference.
  const first = ownOperation?.level ?? 0
  if (isLevelReachable(state, host, first) && !findOutletConflictAtLevel(state, host, first, purpose)) return undefined
  const usableLevels = listReachableOutletLevels(state, host, 0)
  const levels =
    ownOperation !== undefined ? [ownOperation.level] : usableLevels.length > 0 ? usableLevels : [...host.levels.keys()]
  let sentence: string | undefined
  for (const level of levels) {
    const conflict = findOutletConflictAtLevel(state, host, level, purpose)
    if (conflict === undefined) return undefined
    if (conflict.code === code) sentence ??= conflict.sentence
  }
  return sentence
}

function checkSwitchedOff({ state, host }: GuardContext): string | undefined {
  const offRequest = requestsForTarget(state, host.name).find(
    ({ goal, purpose }) => goal === 'off' && purpose !== 'recovery',
  )
  if (offRequest !== undefined)
    return `${host.name} is being kept off at the request of ${offRequest.by}: ${offRequest.reason}.`
  for (const ref of host.levels[0] ?? []) {
    const outlet = state.outlets[outletKey(ref)]
    if (outlet?.offOnPurpose !== undefined)
      return `Outlet ${outletKey(ref)} is off at the request of ${outlet.offOnPurpose.by}.`
    if (outlet?.manuallyOffSince !== undefined) {
      const advice =
        outlet.tripped === undefined ? 'Turn it back on when you are ready.' : 'Check the device and its load.'
      return `Outlet ${outletKey(ref)} was turned off ${describeTurnOffCause(outlet)}. ${advice}`
    }
  }
  return undefined
}

export function countCyclesInLastDay(state: State, record: HostRecord, now: Instant): number {
  return record.cycleTimes.filter((at) => elapsedSinceMs(state, at, now) < DAY_MS).length
}

/**
 * Enforces the power cycle limits per outage and per 24 hours. A host that was locked out stays blocked even after
 * those limits have reset.
 */
function checkCycleLimit({ state, now, record, ownOperation }: GuardContext): string | undefined {
  // A power cycle that has begun is already included in the count, so it is not checked against the limit again.
  if (ownOperation !== undefined && ownOperation.phase !== 'checking') return undefined
  if (record.lockout !== undefined) return record.lockout.sentence
  const { maxCyclesPerOutage, maxCyclesPerDay } = state.policy
  const cycles = record.outage?.cycles ?? 0
  if (cycles >= maxCyclesPerOutage) {
    const isVariable = isSetByVariable(state.policy.variables, 'MAX_POWER_CYCLES')
    const setting = isVariable ? 'MAX_POWER_CYCLES' : 'recovery.maxCyclesPerOutage'
    return `${describeCycles(record, cycles)}, the limit for one outage (${setting}).`
  }
  const recentCycles = countCyclesInLastDay(state, record, now)
  if (recentCycles >= maxCyclesPerDay)
    return `${describeCycles(record, recentCycles)}, the limit for 24 hours (recovery.maxCyclesPerDay).`
  return undefined
}

export function wasCycleSuccessful({ successfulCycleTimes = [] }: HostRecord, at: Instant | undefined): boolean {
  return successfulCycleTimes.some(({ wallMs }) => wallMs === at?.wallMs)
}

/** Says what came of a host's last `count` power cycles. */
function describeCycles(record: HostRecord, count: number): string {
  const { host, outage, cycleTimes } = record
  const cycles = formatCount(count, 'power cycle')
  const returns = cycleTimes.slice(-count).filter((at) => wasCycleSuccessful(record, at)).length
  if (returns === count) return `${host} came back after ${count === 1 ? cycles : `each of its ${cycles}`}`
  if (returns > 0) return `${host} came back after ${returns} of its ${cycles}`
  if (outage?.cycles !== count) return `${host} has had ${cycles}`
  const hasReplied = (outage.recoveredAt ?? outage.relapsedAt) !== undefined
  return `${host} did not ${hasReplied ? 'stay up' : 'come back'} after ${cycles}`
}
