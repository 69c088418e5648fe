import { letsOthersStart } from '../../guards/power.ts'
import { isIdle } from '../../queries/plan-progress.ts'
import { derived, memoized } from '../../state/derived.ts'
import type { PowerOperation } from '../../state/features/power.ts'
import type { HostProgress, PowerOutage } from '../../state/features/ups.ts'
import { metaOf } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { type At, elapsedMs } from '../../time.ts'
import { loadPercentOf } from '../battery/load.ts'
import type { OutageEdit } from '../outage-edit.ts'

/**
 * Between two machines that are switched on by the same UPS: supplies draw a multiple of their power for a moment, and
 * disks three times theirs while they spin up. Of a UPS that does not report its load it is a whole POST with all fans.
 */
const APART_MS = 15_000
const BLIND_APART_MS = 60_000
/** What a machine draws while it boots, of what it drew before the failure. */
const BOOT_RATIO = 1.5
const FULL_PERCENT = 85
const LOOK_AGAIN_MS = 15_000
const WAIT_FOR_TURN_MS = 5_000
/** Who was switched on before and did not come leaves the next turn to those that had fewer: it may only boot slowly. */
const YIELD_MS = 5_000
/** A node that answers this fast has sent its packet when it was asked. */
const PROMPT_MS = 5_000
/** A battery that went lower may have been empty between two looks. */
const EMPTY_PERCENT = 5

/**
 * How long until one more may be switched on by the UPSes of this host; 0: now. Those that boot are seen in their load.
 * This holds for each try: nobody knows which packet is the one that is heard.
 */
export function untilCarriedMs(edit: OutageEdit, host: HostProgress): number {
  return Math.max(0, ...host.fed.units.map((unit) => untilCarriedByMs(edit, host, unit)))
}

function untilCarriedByMs(edit: OutageEdit, host: HostProgress, unit: string): number {
  const { fed = 1, started = [] } = startsIn(edit.outage.hosts).get(unit) ?? {}
  const others = started.filter((one) => one.host !== host.host)
  const load = loadPercentOf(edit.state, edit.policy, unit, edit.now)
  // An outlet has power again only after its pause.
  const pauseMs = host.fed.startBy[host.way ?? 0] === 'outlet' ? edit.policy.outletHoldMs : 0
  const apartMs = Math.max(...others.map((one) => untilApartMs(edit, one, load))) - pauseMs
  const waitMs = apartMs + host.ask.attempts * YIELD_MS
  if (waitMs > 0) return waitMs
  if (load === undefined) return 0
  // All of them together it carried before: who is the only one to boot is never refused.
  const isAnyBooting = others.some(isTried)
  const takes = host.takesPercent ?? FULL_PERCENT / fed
  return isAnyBooting && load + BOOT_RATIO * takes > FULL_PERCENT ? LOOK_AGAIN_MS : 0
}

type Starts = { readonly fed: number; readonly started: readonly HostProgress[] }

/** By UPS: how many it feeds, and whom others are kept apart from. Of those that are up that is the last one. */
const startsIn = memoized((hosts: PowerOutage['hosts']): ReadonlyMap<string, Starts> => {
  const found = new Map<string, { fed: number; started: HostProgress[]; up?: HostProgress }>()
  for (const host of Object.values(hosts)) {
    for (const unit of host.fed.units) {
      const starts = found.get(unit) ?? { fed: 0, started: [] }
      found.set(unit, starts)
      starts.fed += 1
      if (!isIdle(host)) {
        if (isTried(host) || host.switchedOnAt !== undefined) starts.started.push(host)
      } else if (isLater(host, starts.up)) starts.up = host
    }
  }
  return new Map(
    [...found].map(([unit, { fed, started, up }]) => [
      unit,
      { fed, started: up === undefined ? started : [...started, up] },
    ]),
  )
})

function isLater({ switchedOnAt }: HostProgress, than: HostProgress | undefined): boolean {
  if (switchedOnAt === undefined) return false
  return than?.switchedOnAt === undefined || elapsedMs(than.switchedOnAt, switchedOnAt) > 0
}

/** How long another one is to be kept apart from this one, negative where that time is over. What is up has ended its POST. */
function untilApartMs(edit: OutageEdit, one: HostProgress, load: number | undefined): number {
  const at = switchedOnAt(edit, one)
  if (at === undefined) return Number.NEGATIVE_INFINITY
  return (load === undefined && !isIdle(one) ? BLIND_APART_MS : APART_MS) - elapsedMs(at, edit.now)
}

/** When it was last switched on by us, or may have been. What is being done counts as now, as long as it is its way. */
function switchedOnAt({ state, now }: OutageEdit, one: HostProgress): At | undefined {
  const cycle = cycleOf(state, one.host)
  const poweredAt = cycle === undefined ? undefined : powerSentAt(cycle)
  if (poweredAt !== undefined) return poweredAt
  if (!isTried(one)) return one.switchedOnAt
  if (cycle !== undefined) return now
  return one.ask.errand === undefined ? one.switchedOnAt : wokenAt(one, now)
}

function isTried({ step, ask }: HostProgress): boolean {
  return step === 'starting' && ask.attempts > 0
}

export function cycleOf({ intents: operations }: State, host: string): PowerOperation | undefined {
  return cyclesIn(operations).get(host)
}

const cyclesIn = derived(
  (operations: State['intents']): ReadonlyMap<string, PowerOperation> =>
    new Map(
      Object.values(operations).flatMap((operation) =>
        operation.kind === 'cycle' ? [[operation.target, operation]] : [],
      ),
    ),
)

/** When a cycle last turned an outlet on; undefined: it has not yet. */
export function powerSentAt({ legs }: PowerOperation): At | undefined {
  return legs.map(({ onSentAt }) => onSentAt).findLast((at) => at !== undefined)
}

/** When the packet left that was asked for last: ours at once, that of a node at any time until it answers. */
export function wokenAt({ fed, ask }: HostProgress, now: At): At {
  const { askedAt = now } = ask
  return fed.mac !== undefined || elapsedMs(askedAt, now) <= PROMPT_MS ? askedAt : now
}

/**
 * How long until the outlet of a host may be cycled; 0: now. One at a time, so that a wrong outlet is noticed; what is off
 * waits only until the one before has its power again, and for no pause: it is switched on, and nobody loses anything.
 */
export function untilTurnMs({ state, now }: OutageEdit, host: HostProgress, policy: HostPolicy | undefined): number {
  const isOff = host.offAt !== undefined
  const refs = policy?.levels.flat() ?? []
  const cycles = Object.values(state.intents).filter(({ kind }) => kind === 'cycle')
  const isBusy = cycles.some((operation) => !isOff || !letsOthersStart(operation, refs))
  const isPlanned = Object.values(state.claims).some(
    ({ id, purpose, goal }) =>
      purpose === 'ups' && goal === 'cycle' && !cycles.some(({ claim: request }) => request.id === id),
  )
  const ended = metaOf(state).lastCycleEndedAt
  const spacingMs = isOff || ended === undefined ? 0 : state.policy.cycleSpacingMs - elapsedMs(ended, now)
  return isBusy || isPlanned ? Math.max(WAIT_FOR_TURN_MS, spacingMs) : Math.max(0, spacingMs)
}

/** Its power was there all the time since it was shut down: its firmware has nothing to start it by. */
export function keptPower({ state, outage }: OutageEdit, { offAt, fed }: HostProgress): boolean {
  const isKept = (name: string): boolean => {
    const part = outage.units[name]
    const row = state.upsUnits[name]
    if (row === undefined || row.fsd !== 'none') return false
    return part === undefined
      ? row.supply === 'mains'
      : !part.unseen && (part.lowestChargePercent ?? 100) > EMPTY_PERCENT
  }
  return offAt !== undefined && fed.units.length > 0 && fed.units.every(isKept)
}
