import { count, guestTitle, list } from '../phrase.ts'
import { hostsShutDownByPlan } from '../queries/plan-progress.ts'
import { activePowerOutage, powerSourceOf } from '../queries/supply.ts'
import type { OutageHostStep, PowerOutage, StoredUpsState } from '../state/features/ups.ts'
import { requestsIn } from '../state/rows.ts'
import type { StagePolicy } from '../state/ups-policy.ts'
import { elapsedMs } from '../time.ts'
import { upcomingStages } from '../ups/timing/due.ts'
import { bootDurationKey, measuredMs } from '../ups/timing/learned.ts'
import type { Cause, Consequence, Site } from './types.ts'
import { namesAre, roughDuration, someNames } from './words.ts'

type Progress = Pick<Cause, 'doing' | 'due' | 'action'>

/**
 * Returns the cause for the current power failure, if any. It counts as a failure while the site runs on battery, and
 * as planned work once mains power has returned.
 */
export function powerCause(site: Site): Cause | undefined {
  const { state, now } = site
  const units = (state.policy.ups?.units ?? []).filter((unit) => powerSourceOf(state, unit, now) === 'battery')
  const batteries = units.flatMap(({ name }) => state.upsUnits[name] ?? [])
  const outage = activePowerOutage(state)
  const since = outage?.startedAt ?? batteries[0]?.since
  if (since === undefined) return undefined
  const common = {
    ...({ id: 'power', kind: 'power', sinceMs: since.wallMs } as const),
    title: 'Power failure: running on battery',
    detail: batteries.map((battery) => describeBattery(site, battery)).join(' ') || undefined,
  }
  if (outage === undefined) return { ...common, planned: false, severity: 'warning' }
  const leased = requestsIn(state.requests).flatMap(({ purpose, target }) => (purpose === 'ups' ? [target] : []))
  const away = hostsIn(outage, 'stopping-guests', 'shutting-down', 'off', 'not-off', 'starting', 'on')
  const back = hostsIn(outage, 'on').filter((host) => state.hostsNow[host]?.verdict === 'up')
  const reach = {
    hosts: [...new Set([...leased, ...(hostsShutDownByPlan(state) ?? []), ...back])],
    clusters: [...new Set(away.flatMap((host) => outage.hosts[host]?.cluster ?? []))],
    effects: effectsOf(site, outage, leased),
    milestones: [
      ...(away.length > 0 ? ['shutdown'] : []),
      ...(outage.urgent === undefined ? [] : ['urgent']),
      ...(outage.relapses > 0 ? [`relapse-${outage.relapses}`] : []),
    ],
  }
  if (batteries.length === 0 && outage.mainsBackAt !== undefined) {
    return {
      ...common,
      ...reach,
      planned: true,
      severity: 'info',
      title: 'Mains power is back',
      ...restart(site, outage),
    }
  }
  // After a forced shutdown, the plan runs even if the UPS is on mains power.
  const isStopping = hostsIn(outage, 'stopping-guests', 'shutting-down').length > 0
  const onBattery = isStopping ? 'Power failure: hosts are being shut down' : common.title
  const title = batteries.length === 0 ? 'The power failure plan is running' : onBattery
  return { ...common, ...reach, planned: false, severity: 'critical', title, ...shutdown(site, outage) }
}

function describeBattery({ state }: Site, stored: StoredUpsState): string {
  const { chargePercent, runtimeMs } = state.upsNow[stored.unit]?.heard ?? stored
  const facts = [
    ...(chargePercent === undefined ? [] : [`is at ${Math.round(chargePercent)} %`]),
    ...(runtimeMs === undefined ? [] : [`will last about ${roughDuration(runtimeMs)}`]),
  ]
  const whose = state.policy.ups?.units.length === 1 ? '' : ` of ${stored.unit}`
  return facts.length === 0 ? `UPS ${stored.unit} is on battery.` : `The battery${whose} ${list(facts)}.`
}

function hostsIn({ hosts }: PowerOutage, ...steps: readonly OutageHostStep[]): readonly string[] {
  return Object.values(hosts).flatMap(({ host, step }) => (steps.includes(step) ? [host] : []))
}

function shutdown({ state, now }: Site, outage: PowerOutage): Progress {
  if (outage.dryRun) return { action: 'Nothing will be shut down, because the watchdog is in dry-run mode.' }
  const stopping = hostsIn(outage, 'preparing', 'stopping-guests', 'shutting-down')
  if (stopping.length > 0) return { doing: `Shutting down ${someNames(stopping)}` }
  const [next] = upcomingStages(state, outage, now).toSorted((a, b) => a.inMs - b.inMs)
  if (next === undefined) return { doing: 'Waiting for mains power to return' }
  const due = Number.isFinite(next.inMs) ? ({ what: 'starting', atMs: now.wallMs + next.inMs } as const) : undefined
  return { doing: `The next stage will shut down ${targetsOf(next.stage.plan)}`, due }
}

function targetsOf({ shedTags, hosts }: StagePolicy): string {
  const guests = shedTags.length === 0 ? [] : [`the guests tagged ${shedTags.join(' or ')}`]
  return someNames([...guests, ...hosts]) || 'nothing'
}

function restart({ state, now }: Site, outage: PowerOutage): Progress {
  const { stableMs = 0, bootPatienceMs = 0 } = state.policy.ups ?? {}
  if (outage.phase === 'on-battery') {
    const atMs = now.wallMs + stableMs - elapsedMs(outage.mainsBackAt ?? now, now)
    return { doing: 'Waiting to confirm that power is stable', due: { what: 'restart', atMs } }
  }
  const starting = hostsIn(outage, 'starting')
  if (starting.length === 0) {
    const off = hostsIn(outage, 'off', 'not-off')
    return { doing: off.length > 0 ? `Waiting to start ${someNames(off)}` : 'Restoring HA and the guests' }
  }
  const leftMs = starting.map((host) => {
    const bootMs = measuredMs(state, bootDurationKey(host)) ?? bootPatienceMs
    return bootMs - elapsedMs(outage.hosts[host]?.startBegunAt ?? now, now)
  })
  const atMs = now.wallMs + leftMs.reduce((a, b) => Math.max(a, b))
  return { doing: `Starting ${someNames(starting)}`, due: { what: 'back', atMs } }
}

function effectsOf({ state }: Site, outage: PowerOutage, leased: readonly string[]): readonly Consequence[] {
  const off = hostsIn(outage, 'off')
  const lost = hostsIn(outage, 'running').filter(
    (host) => leased.includes(host) && state.hostsNow[host]?.verdict === 'down',
  )
  const stopped = Object.values(outage.guests).filter(({ step }) => step === 'stopped' || step === 'to-start').length
  const held = Object.values(outage.guests).filter(({ heldUp, step }) => heldUp === 'start' && step !== 'running')
  const names = held.map(({ name, guest }) => guestTitle(name, guest))
  const effects: readonly (readonly [number, Consequence])[] = [
    [lost.length, { severity: 'critical', sentence: namesAre(lost, 'not responding') }],
    [held.length, { severity: 'warning', sentence: `${someNames(names)} cannot be started yet` }],
    [off.length, { severity: 'info', sentence: namesAre(off, 'shut down') }],
    [stopped, { severity: 'info', sentence: `${count(stopped, 'guest is', 'guests are')} shut down` }],
  ]
  return effects.filter(([amount]) => amount > 0).map(([, effect]) => effect)
}
