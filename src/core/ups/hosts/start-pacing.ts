import { allowsConcurrentStart } from '../../guards/power.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import { isIdle } from '../../queries/plan-progress.ts'
import type { PowerOperation } from '../../state/features/power.ts'
import type { HostProgress, PowerOutage } from '../../state/features/ups.ts'
import { getMeta } from '../../state/initial.ts'
import { memoizeByCollection, memoizeByIdentity } from '../../state/memoize.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { getUpsLoadPercent } from '../battery/load.ts'
import type { OutageEditor } from '../outage-editor.ts'

/**
 * The delay between starting two machines on the same UPS. Power supplies draw an inrush current, and disks draw three
 * times their normal power while spinning up.
 *
 * If the UPS does not report its load, `UNMETERED_START_GAP_MS` is used instead. That delay covers a whole power-on
 * self-test (POST) with all fans running.
 */
const START_GAP_MS = 15_000
const UNMETERED_START_GAP_MS = 60_000
/** A machine's power draw while booting, relative to its draw before the power failure. */
const BOOT_POWER_RATIO = 1.5
const MAX_UPS_LOAD_PERCENT = 85
const LOAD_RECHECK_MS = 15_000
const POWER_CYCLE_RECHECK_MS = 5_000
/**
 * The extra start delay for each previous attempt to start a host. It lets hosts with fewer attempts go first. A host
 * that has had a start attempt may just be booting slowly.
 */
const DELAY_PER_ATTEMPT_MS = 5_000
/**
 * A Proxmox node can send a Wake-on-LAN packet on the watchdog's behalf. If the node confirms the request within this
 * time, the packet is assumed to have been sent at the time of the request.
 */
const WAKE_CONFIRMATION_WINDOW_MS = 5_000
/** A battery whose charge fell this low may have run out between two polls. */
const EMPTY_BATTERY_PERCENT = 5

/**
 * Returns how long to wait until the host's UPSes have enough capacity for it to boot, or 0 if they do now. A UPS's
 * reported load already includes other booting hosts. Retries must wait too, because any Wake-on-LAN packet could start
 * the host.
 */
export function msUntilTurn(edit: OutageEditor, host: HostProgress, method: 'wake' | 'outlet'): number {
  // A power cycle starts the host only after the outlet's off time has passed.
  const pauseMs = method === 'outlet' ? edit.policy.outletHoldMs : 0
  const waitsMs = host.hostPlan.units.map((unit) => msUntilUpsHasCapacity(edit, host, unit, pauseMs))
  return Math.max(method === 'outlet' ? msUntilPowerCycleAllowed(edit, host) : 0, ...waitsMs)
}

function msUntilUpsHasCapacity(edit: OutageEditor, host: HostProgress, unit: string, pauseMs: number): number {
  const { hostCount = 1, startedHosts = [] } = startupProgressByUps(edit.outage.hosts).get(unit) ?? {}
  const others = startedHosts.filter((other) => other.host !== host.host)
  const load = getUpsLoadPercent(edit.state, edit.policy, unit, edit.now)
  // A host's own last start counts too. Otherwise, its repeated packets would keep the others waiting.
  const gapMs = Math.max(...startedHosts.map((other) => remainingStartDelayMs(edit, other, load))) - pauseMs
  const waitMs = gapMs + host.attempt.attempts * DELAY_PER_ATTEMPT_MS
  if (waitMs > 0) return waitMs
  if (load === undefined) return 0
  // A host may always start if no other host is booting, because the UPS powered all of its hosts before the power
  // failure.
  const isAnyBooting = others.some(hasStartAttempt)
  const expectedLoadPercent = host.takesPercent ?? MAX_UPS_LOAD_PERCENT / hostCount
  return isAnyBooting && load + BOOT_POWER_RATIO * expectedLoadPercent > MAX_UPS_LOAD_PERCENT ? LOAD_RECHECK_MS : 0
}

type UpsStartupProgress = { readonly hostCount: number; readonly startedHosts: readonly HostProgress[] }

/**
 * Returns, for each UPS, the number of hosts it powers and a list of recently started hosts. The list is used to space
 * out host starts. Of the hosts that are already up, only the most recently started one is listed.
 */
const startupProgressByUps = memoizeByIdentity(
  (hosts: PowerOutage['hosts']): ReadonlyMap<string, UpsStartupProgress> => {
    const found = new Map<
      string,
      { hostCount: number; startedHosts: HostProgress[]; latestRunningHost?: HostProgress }
    >()
    for (const host of Object.values(hosts)) {
      for (const unit of host.hostPlan.units) {
        const starts = found.getOrInsertComputed(unit, () => ({ hostCount: 0, startedHosts: [] }))
        starts.hostCount += 1
        if (!isIdle(host)) {
          if (hasStartAttempt(host) || host.switchedOnAt !== undefined) starts.startedHosts.push(host)
        } else if (wasStartedLater(host, starts.latestRunningHost)) starts.latestRunningHost = host
      }
    }
    return new Map(
      [...found].map(([unit, { hostCount, startedHosts, latestRunningHost }]) => [
        unit,
        {
          hostCount,
          startedHosts: latestRunningHost === undefined ? startedHosts : [...startedHosts, latestRunningHost],
        },
      ]),
    )
  },
)

function wasStartedLater({ switchedOnAt }: HostProgress, other: HostProgress | undefined): boolean {
  if (switchedOnAt === undefined) return false
  return other?.switchedOnAt === undefined || elapsedMs(other.switchedOnAt, switchedOnAt) > 0
}

/**
 * Returns how long other hosts must still wait after this host was switched on, or a negative value if the delay has
 * passed. Once the host is up, it has finished its POST, so the shorter `START_GAP_MS` always applies.
 */
function remainingStartDelayMs(edit: OutageEditor, host: HostProgress, load: number | undefined): number {
  const at = switchedOnAt(edit, host)
  if (at === undefined) return Number.NEGATIVE_INFINITY
  return (load === undefined && !isIdle(host) ? UNMETERED_START_GAP_MS : START_GAP_MS) - elapsedMs(at, edit.now)
}

/**
 * Returns the latest time at which the plan may have switched the host on. For a start that is in progress, it returns
 * the current time.
 */
function switchedOnAt({ state, now }: OutageEditor, host: HostProgress): Instant | undefined {
  const cycle = findHostPowerCycle(state, host.host)
  const poweredAt = cycle === undefined ? undefined : lastPowerOnSentAt(cycle)
  if (poweredAt !== undefined) return poweredAt
  if (!hasStartAttempt(host)) return host.switchedOnAt
  if (cycle !== undefined) return now
  return host.attempt.actionId === undefined ? host.switchedOnAt : wakePacketSentAt(host, now)
}

function hasStartAttempt({ step, attempt }: HostProgress): boolean {
  return step === 'starting' && attempt.attempts > 0
}

export function findHostPowerCycle({ operations }: State, host: string): PowerOperation | undefined {
  return powerCyclesByHost(operations).get(host)
}

const powerCyclesByHost = memoizeByCollection(
  (operations: State['operations']): ReadonlyMap<string, PowerOperation> =>
    new Map(
      Object.values(operations).flatMap((operation) =>
        operation.kind === 'cycle' ? [[operation.target, operation]] : [],
      ),
    ),
)

/**
 * Returns the time at which the power operation last sent an ON command to an outlet, or undefined if it has not sent
 * one yet.
 */
export function lastPowerOnSentAt({ outlets }: PowerOperation): Instant | undefined {
  return outlets.map(({ onSentAt }) => onSentAt).findLast((at) => at !== undefined)
}

/**
 * Estimates when the last Wake-on-LAN packet was sent. The watchdog sends its own packets immediately. A Proxmox node
 * may send the packet at any time between receiving the request and confirming it.
 */
export function wakePacketSentAt({ hostPlan, attempt }: HostProgress, now: Instant): Instant {
  const { askedAt = now } = attempt
  return hostPlan.mac !== undefined || elapsedMs(askedAt, now) <= WAKE_CONFIRMATION_WINDOW_MS ? askedAt : now
}

/**
 * Returns the time until a host's outlet may be power-cycled, or 0 if it may be cycled now. Power cycles run one at a
 * time, so that a misconfigured outlet is noticed.
 *
 * A power cycle cannot harm a host that is already off. Such a host does not wait for the previous power cycle to
 * finish, only for that cycle to begin restoring power.
 */
function msUntilPowerCycleAllowed({ state, now }: OutageEditor, host: HostProgress): number {
  const isOff = host.offAt !== undefined
  const refs = findHostPolicy(state, host.host)?.levels.flat() ?? []
  const cycles = Object.values(state.operations).filter(({ kind }) => kind === 'cycle')
  const isBusy = cycles.some((operation) => !isOff || !allowsConcurrentStart(operation, refs))
  const isPlanned = Object.values(state.requests).some(
    ({ id, purpose, goal }) =>
      purpose === 'ups' && goal === 'cycle' && !cycles.some(({ request }) => request.id === id),
  )
  const lastCycleEndedAt = getMeta(state).lastCycleEndedAt
  const spacingMs =
    isOff || lastCycleEndedAt === undefined ? 0 : state.policy.cycleSpacingMs - elapsedMs(lastCycleEndedAt, now)
  return isBusy || isPlanned ? Math.max(POWER_CYCLE_RECHECK_MS, spacingMs) : Math.max(0, spacingMs)
}

/** Reports whether the host has had power ever since its shutdown, in which case its firmware will not start it. */
export function hadUninterruptedPower({ state, outage }: OutageEditor, { offAt, hostPlan }: HostProgress): boolean {
  const keptSupplyingPower = (name: string): boolean => {
    const usage = outage.units[name]
    const row = state.upsUnits[name]
    if (row === undefined || row.fsd !== 'none') return false
    return usage === undefined
      ? row.supply === 'mains'
      : !usage.unseen && (usage.lowestChargePercent ?? 100) > EMPTY_BATTERY_PERCENT
  }
  return offAt !== undefined && hostPlan.units.length > 0 && hostPlan.units.every(keptSupplyingPower)
}
