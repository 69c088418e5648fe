import type { UpsOutage, UpsStatusResponse, UpsUnit } from '../../api/ups.ts'
import { hasFreshStatus, liveOutage, reportsOutputOff, statusReadingOf, supplyOf } from '../../core/queries/supply.ts'
import type { PowerOutage } from '../../core/state/features/ups.ts'
import type { State } from '../../core/state/types.ts'
import type { UnitPolicy } from '../../core/state/ups-policy.ts'
import { type At, later } from '../../core/time.ts'
import { reportOf } from '../../core/ups/report.ts'
import { type StageAhead, stagesAhead } from '../../core/ups/timing/due.ts'
import { futureOf, isoOf, mapDefined, pastOf } from './moments.ts'

export function upsOf(state: State, now: At): UpsStatusResponse {
  const live = liveOutage(state)
  const ended = Object.values(state.powerOutages).filter(({ phase }) => phase === 'over')
  return {
    configured: state.policy.ups !== undefined,
    units: (state.policy.ups?.units ?? []).map((unit) => unitOf(state, unit, now)),
    outage: mapDefined(live, (one) => outageOf(one, now, stagesAhead(state, one, now))),
    ended: ended.sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs).map((one) => outageOf(one, now)),
  }
}

function unitOf(state: State, unit: UnitPolicy, now: At): UpsUnit {
  const row = state.upsUnits[unit.name]
  const known = state.upsNow[unit.name]
  const heard = hasFreshStatus(state, unit, now) || reportsOutputOff(known)
  const { chargePercent, runtimeMs, loadPercent, watts, status = [] } = statusReadingOf(known) ?? known?.heard ?? {}
  return {
    name: unit.name,
    supply: supplyOf(state, unit, now),
    since: mapDefined(row?.since, (at) => pastOf(at, now)),
    heard,
    why: heard ? undefined : (known?.reading.sentence ?? 'It has not responded yet.'),
    status: [...status],
    chargePercent,
    runtimeMs,
    loadPercent,
    watts,
    forcedShutdown: row?.fsd ?? 'none',
  }
}

function outageOf(outage: PowerOutage, now: At, ahead: readonly StageAhead[] = []): UpsOutage {
  const postponed = ahead.filter(({ stage }) => stage.postponedToMs !== undefined)
  return {
    id: outage.id,
    started: isoOf(outage.startedAt.wallMs),
    ended: mapDefined(outage.endedAt, ({ wallMs }) => isoOf(wallMs)),
    stage: outage.phase,
    dryRun: outage.dryRun,
    stages: outage.stages.map(({ name, begunAt, why, committedAt, finishedAt, deferred }, at) => ({
      name,
      postponedTo: mapDefined(
        postponed.find(({ index }) => index === at),
        ({ inMs }) => futureOf(later(now, inMs), now),
      ),
      begun: mapDefined(begunAt, (at) => pastOf(at, now)),
      why,
      committed: committedAt !== undefined,
      finished: mapDefined(finishedAt, (at) => pastOf(at, now)),
      waits: deferred,
    })),
    hosts: Object.values(outage.hosts).map(({ host, step, since, ask }) => {
      return { host, step, since: pastOf(since, now), error: ask.lastError }
    }),
    guests: Object.values(outage.guests).map(({ guest, name, node, step }) => ({ guest, name, node, step })),
    clusters: Object.values(outage.clusters).map(({ cluster, ha, ceph }) => ({ cluster, ha, ceph })),
    report: outage.phase === 'over' ? reportOf(outage) : undefined,
    story: outage.story.map(({ at, sentence }) => ({ at: isoOf(at.wallMs), sentence })),
  }
}
