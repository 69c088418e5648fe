import { describeShutdownTargets } from '../../api/text/ups-plan.ts'
import { formatDurationText } from '../../core/format.ts'
import { handlePostponeRequest } from '../../core/orders/postpone-order.ts'
import { forecastMilestones, type Milestones } from '../../core/plan/ups/milestones.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import { Draft } from '../../core/state/draft.ts'
import type { OperatorRequest, State } from '../../core/state/types.ts'
import { type Instant, MINUTE_MS } from '../../core/time.ts'
import { findRemaining } from '../../core/ups/remaining.ts'
import { computePostponement } from '../../core/ups/timing/postpone.ts'
import { yieldToTimers } from '../../io/event-loop.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { type PreviewDetails, previewOrder } from './preview-order.ts'

/** A forecast pauses after this many steps, so that it does not delay the probes or the real plan. */
const STEPS_PER_TURN = 20
/**
 * The estimates of shutdowns are cautious. If a stage ends sooner, the load may fall in time for the next one to wait much
 * longer, and a postponement can take that chance away.
 */
const QUICK_SHUTDOWN_RATIO = 0.25

/**
 * Previews a postponement. The hosts that stay up for longer drain the battery, so it forecasts the shutdown with and
 * without the order, and names everything else that moves.
 */
export async function previewPostponement(
  daemon: Daemon,
  order: Extract<OperatorRequest, { order: 'postpone' }>,
): Promise<PreviewDetails> {
  const preview = previewOrder(daemon, order)
  const [state, now] = [daemon.state(), daemon.now()]
  const outage = activePowerOutage(state)
  const postponement = outage && computePostponement(state, outage, now, order.forMs)
  if (preview.refused !== undefined || outage === undefined || !postponement?.ok) return preview
  const draft = new Draft(state, now)
  handlePostponeRequest(draft, order)
  const expected = await compareForecasts(state, draft.state, now, 1)
  const quick = await compareForecasts(state, draft.state, now, QUICK_SHUTDOWN_RATIO)
  const stayingHosts = findRemaining(state)?.hosts
  const describe = (kind: keyof Milestones, name: string, toSentence: (verb: string, when: string) => string) => {
    const [shift, quickShift] = [expected(kind, name), quick(kind, name)]
    if (shift === undefined && quickShift?.isEarlier)
      return { isEarlier: true, sentence: toSentence(outage.dryRun ? 'might' : 'may', quickShift.text) }
    return shift
      ? { isEarlier: shift.isEarlier, sentence: toSentence(outage.dryRun ? 'would' : 'will', shift.text) }
      : []
  }
  const changes = [
    ...outage.stages
      .filter(({ name }) => name !== postponement.stage)
      .flatMap(({ name, plan }) => {
        const targets = describeShutdownTargets(plan, stayingHosts)
        return describe('stages', name, (verb, when) => `Stage ${name} ${verb} begin ${when}: ${targets}.`)
      }),
    ...Object.keys(outage.units).flatMap((unit) =>
      describe('lowBatteries', unit, (verb, when) => `The battery of UPS ${unit} ${verb} be low ${when}.`),
    ),
  ]
  const listSentences = (isEarlier: boolean) =>
    changes.filter((change) => change.isEarlier === isEarlier).map(({ sentence }) => sentence)
  return {
    ...preview,
    will: [...preview.will, ...listSentences(false)],
    against: [...(preview.against ?? []), ...listSentences(true)],
  }
}

/** Forecasts both states, and returns a function that tells how a milestone has moved. */
async function compareForecasts(state: State, postponed: State, now: Instant, shutdownRatio: number) {
  const before = await runForecast(forecastMilestones(state, now, shutdownRatio))
  const after = await runForecast(forecastMilestones(postponed, now, shutdownRatio))
  return (kind: keyof Milestones, name: string) => findShift(before[kind].get(name), after[kind].get(name))
}

async function runForecast(forecast: Generator<void, Milestones>): Promise<Milestones> {
  for (let steps = 1; ; steps += 1) {
    const step = forecast.next()
    if (step.done) return step.value
    if (steps % STEPS_PER_TURN === 0) await yieldToTimers()
  }
}

/** Describes the new time of a milestone, unless it has moved by less than a minute. */
function findShift(beforeMs: number | undefined, afterMs: number | undefined) {
  if (afterMs === undefined || (beforeMs !== undefined && Math.abs(afterMs - beforeMs) < MINUTE_MS)) return undefined
  const format = (ms: number) => formatDurationText(Math.max(1, Math.round(ms / MINUTE_MS)) * MINUTE_MS)
  const when = `in about ${format(afterMs)}`
  if (beforeMs === undefined) return { isEarlier: true, text: when }
  const isEarlier = afterMs < beforeMs
  const direction = isEarlier ? 'earlier' : 'later'
  return { isEarlier, text: `${when}, ${format(Math.abs(afterMs - beforeMs))} ${direction} than planned` }
}
