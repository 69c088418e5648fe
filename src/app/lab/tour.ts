import type { EventCode } from '../../core/codes.ts'
import { durationText } from '../../core/phrase.ts'
import type { Event } from '../../core/state/types.ts'
import type { Lab } from '../../lab/servers/index.ts'
import type { Clock } from '../../ports/clock.ts'
import type { RunningDaemon } from '../daemon.ts'
import type { Narrator } from './narrator.ts'

export type TourOutcome = 'done' | 'failed' | 'interrupted'

type TourContext = {
  readonly lab: Lab
  readonly daemon: RunningDaemon
  readonly narrator: Narrator
  readonly clock: Clock
  readonly signal: AbortSignal
}

const HUNG_HOST = 'pve3'
/** The tour fails if a step takes longer than this in simulated time. Normal steps are much shorter. */
const STEP_TIMEOUT_MS = 40 * 60_000

/** Hangs one host and waits until the watchdog has detected it, power-cycled it and seen it recover. */
export async function tour(tour: TourContext): Promise<TourOutcome> {
  const seen: Event[] = []
  const unsubscribe = tour.daemon.subscribe((event) => seen.push(event))
  tour.narrator.showsEdits = false
  try {
    if (!(await waitUntilAllUp(tour))) return stopTour(tour)
    // The watchdog does not switch any outlet until its startup grace period has passed.
    await tour.clock.sleep(60_000, tour.signal)
    if (tour.signal.aborted) return 'interrupted'
    await tour.lab.act({ kind: 'hang', host: HUNG_HOST })
    tour.narrator.stage(
      tour.clock.now().monoMs,
      `${HUNG_HOST} hangs: it still draws power, but its kernel no longer responds.`,
    )
    const hungAt = tour.clock.now().monoMs
    for (const code of ['host-down', 'cycle-begun', 'outlets-off', 'cycle-done', 'host-recovered'] as const) {
      if (!(await waitForEvent(tour, seen, code))) return stopTour(tour)
    }
    printTourSummary(tour, seen, hungAt)
    return 'done'
  } finally {
    tour.narrator.showsEdits = true
    unsubscribe()
  }
}

function stopTour({ signal, narrator }: TourContext): TourOutcome {
  if (signal.aborted) return 'interrupted'
  narrator.plain(
    '  The tour timed out waiting for its next step. This is an internal error; please report it with the lines above.',
  )
  return 'failed'
}

async function waitUntilAllUp({ daemon, clock, signal }: TourContext): Promise<boolean> {
  const until = clock.now().monoMs + STEP_TIMEOUT_MS
  while (!signal.aborted && clock.now().monoMs < until) {
    const state = daemon.state()
    if (state.policy.hosts.every(({ name }) => state.hostsNow[name]?.verdict === 'up')) return true
    await clock.sleep(1_000, signal)
  }
  return false
}

async function waitForEvent(
  { daemon, clock, signal }: TourContext,
  seen: readonly Event[],
  code: EventCode,
): Promise<boolean> {
  const come = () => seen.some((event) => event.code === code && event.host === HUNG_HOST)
  const until = clock.now().monoMs + STEP_TIMEOUT_MS
  const patience = new AbortController()
  const unsubscribe = daemon.subscribe(() => {
    if (come()) patience.abort()
  })
  const either = AbortSignal.any([signal, patience.signal])
  if (!come()) await clock.sleep(Math.max(0, until - clock.now().monoMs), either)
  unsubscribe()
  return come()
}

function printTourSummary({ narrator, daemon, lab, clock }: TourContext, seen: readonly Event[], hungAt: number): void {
  const at = (code: EventCode) =>
    seen.find((event) => event.code === code && event.host === HUNG_HOST)?.at.monoMs ?? hungAt
  const state = daemon.state()
  const cuts = lab.state().cuts.map(({ host }) => host)
  const violations = lab.state().violations.length
  narrator.printHeading('Summary')
  narrator.plain(
    `  ${HUNG_HOST} was declared down ${durationText(at('host-down') - hungAt)} after it hung, having failed ${state.policy.failureThreshold} checks in a row.`,
  )
  narrator.plain(
    `  Its outlet was verified off ${durationText(at('outlets-off') - at('host-down'))} later, and stayed off for ${durationText(state.policy.offHoldMs)}.`,
  )
  narrator.plain(
    `  It responded again ${durationText(at('host-recovered') - at('cycle-done'))} after its outlet was verified on.`,
  )
  narrator.plain(
    `  Total time to recovery: ${durationText(at('host-recovered') - hungAt)} of simulated time, ${durationText((at('host-recovered') - hungAt) / clock.pace)} of real time.`,
  )
  narrator.plain(
    `  Power was cut ${cuts.length === 1 ? 'once' : `${cuts.length} times`} (${[...new Set(cuts)].join(', ')}); no other host was affected.`,
  )
  if (violations > 0)
    narrator.plain(`  The strip recorded ${violations} protocol violations. This is an internal error.`)
  narrator.plain(
    `  ${HUNG_HOST} has used 1 of ${state.policy.maxCyclesPerOutage} allowed power cycles. The count will reset once it has been healthy for ${durationText(state.policy.clearAfterHealthyMs)}.`,
  )
}
