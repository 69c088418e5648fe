import type { UpsOutage, UpsStatusResponse, UpsUnit } from '../../api/ups.ts'
import {
  activePowerOutage,
  getPowerSource,
  getStatusReading,
  hasFreshStatus,
  reportsOutputOff,
} from '../../core/queries/supply.ts'
import type { PowerOutage } from '../../core/state/features/ups.ts'
import type { State } from '../../core/state/types.ts'
import type { UpsUnitPolicy } from '../../core/state/ups-policy.ts'
import { addMs, type Instant } from '../../core/time.ts'
import { summarizeOutage } from '../../core/ups/report.ts'
import { type UpcomingStage, upcomingStages } from '../../core/ups/timing/due.ts'
import { mapDefined, toFutureTime, toIsoTimestamp, toPastTime } from './timestamps.ts'

export function buildUpsStatus(state: State, now: Instant): UpsStatusResponse {
  const activeOutage = activePowerOutage(state)
  const ended = Object.values(state.powerOutages).filter(({ phase }) => phase === 'over')
  return {
    configured: state.policy.ups !== undefined,
    units: (state.policy.ups?.units ?? []).map((unit) => toUpsUnitView(state, unit, now)),
    outage: mapDefined(activeOutage, (outage) => toUpsOutageView(outage, now, upcomingStages(state, outage, now))),
    ended: ended.sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs).map((outage) => toUpsOutageView(outage, now)),
  }
}

function toUpsUnitView(state: State, unit: UpsUnitPolicy, now: Instant): UpsUnit {
  const row = state.upsUnits[unit.name]
  const liveState = state.liveUps[unit.name]
  const heard = hasFreshStatus(state, unit, now) || reportsOutputOff(liveState)
  const {
    chargePercent,
    runtimeMs,
    loadPercent,
    watts,
    status = [],
  } = getStatusReading(liveState) ?? liveState?.heard ?? {}
  return {
    name: unit.name,
    supply: getPowerSource(state, unit, now),
    since: mapDefined(row?.since, (at) => toPastTime(at, now)),
    heard,
    why: heard ? undefined : (liveState?.reading.sentence ?? 'The UPS has not responded yet.'),
    status: [...status],
    chargePercent,
    runtimeMs,
    loadPercent,
    watts,
    forcedShutdown: row?.fsd ?? 'none',
  }
}

function toUpsOutageView(outage: PowerOutage, now: Instant, upcoming: readonly UpcomingStage[] = []): UpsOutage {
  const postponed = upcoming.filter(({ stage }) => stage.postponedToMs !== undefined)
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
        ({ dueInMs }) => toFutureTime(addMs(now, dueInMs), now),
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
