import type { UpsOutage, UpsStatusResponse, UpsUnit } from '../../api/ups.ts'
import {
  activePowerOutage,
  hasFreshStatus,
  powerSourceOf,
  reportsOutputOff,
  statusReadingOf,
} from '../../core/queries/supply.ts'
import type { PowerOutage } from '../../core/state/features/ups.ts'
import type { State } from '../../core/state/types.ts'
import type { UpsUnitPolicy } from '../../core/state/ups-policy.ts'
import { type At, later } from '../../core/time.ts'
import { summarizeOutage } from '../../core/ups/report.ts'
import { type UpcomingStage, upcomingStages } from '../../core/ups/timing/due.ts'
import { mapDefined, toFutureTime, toIsoTimestamp, toPastTime } from './moments.ts'

export function upsOf(state: State, now: At): UpsStatusResponse {
  const live = activePowerOutage(state)
  const ended = Object.values(state.powerOutages).filter(({ phase }) => phase === 'over')
  return {
    configured: state.policy.ups !== undefined,
    units: (state.policy.ups?.units ?? []).map((unit) => unitOf(state, unit, now)),
    outage: mapDefined(live, (one) => outageOf(one, now, upcomingStages(state, one, now))),
    ended: ended.sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs).map((one) => outageOf(one, now)),
  }
}

function unitOf(state: State, unit: UpsUnitPolicy, now: At): UpsUnit {
  const row = state.upsUnits[unit.name]
  const known = state.upsNow[unit.name]
  const heard = hasFreshStatus(state, unit, now) || reportsOutputOff(known)
  const { chargePercent, runtimeMs, loadPercent, watts, status = [] } = statusReadingOf(known) ?? known?.heard ?? {}
  return {
    name: unit.name,
    supply: powerSourceOf(state, unit, now),
    since: mapDefined(row?.since, (at) => toPastTime(at, now)),
    heard,
    why: heard ? undefined : (known?.reading.sentence ?? 'The UPS has not responded yet.'),
    status: [...status],
    chargePercent,
    runtimeMs,
    loadPercent,
    watts,
    forcedShutdown: row?.fsd ?? 'none',
  }
}

function outageOf(outage: PowerOutage, now: At, ahead: readonly UpcomingStage[] = []): UpsOutage {
  const postponed = ahead.filter(({ stage }) => stage.postponedToMs !== undefined)
  return {
    id: outage.id,
    started: toIsoTimestamp(outage.startedAt.wallMs),
    ended: mapDefined(outage.endedAt, ({ wallMs }) => toIsoTimestamp(wallMs)),
    stage: outage.phase,
    dryRun: outage.dryRun,
    stages: outage.stages.map(({ name, begunAt, why, committedAt, finishedAt, deferred }, at) => ({
      name,
      postponedTo: mapDefined(
        postponed.find(({ index }) => index === at),
        ({ inMs }) => toFutureTime(later(now, inMs), now),
      ),
      begun: mapDefined(begunAt, (at) => toPastTime(at, now)),
      why,
      committed: committedAt !== undefined,
      finished: mapDefined(finishedAt, (at) => toPastTime(at, now)),
      waits: deferred,
    })),
    hosts: Object.values(outage.hosts).map(({ host, step, since, attempt }) => {
      return { host, step, since: toPastTime(since, now), error: attempt.lastError }
    }),
    guests: Object.values(outage.guests).map(({ guest, name, node, step }) => ({ guest, name, node, step })),
    clusters: Object.values(outage.clusters).map(({ cluster, ha, ceph }) => ({ cluster, ha, ceph })),
    report: outage.phase === 'over' ? summarizeOutage(outage) : undefined,
    story: outage.timeline.map(({ at, sentence }) => ({ at: toIsoTimestamp(at.wallMs), sentence })),
  }
}
