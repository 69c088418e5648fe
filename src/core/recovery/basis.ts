import type { EventCode } from '../codes.ts'
import { formatCount, formatDurationText, formatShortList, stripFinalPeriod } from '../format.ts'
import { findHostPolicy } from '../power/arbiter.ts'
import { getPresence } from '../power/presence/presence.ts'
import { findUpsHostPolicy, getPowerSource, getStatusReading } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { Event, State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'

/** The events that announce a cut, a shutdown or a start. */
const ACTION_EVENTS: ReadonlySet<EventCode> = new Set<EventCode>([
  'cycle-begun',
  'cycle-would-begin',
  'switched-off',
  'switched-on',
  'wake-on-lan-sent',
  'power-node-shutting-down',
  'power-node-starting',
])

/** A stage of the power failure plan has no host of its own, and rests on the UPSes alone. */
const STAGE_EVENTS: ReadonlySet<EventCode> = new Set<EventCode>(['power-stage-begun', 'power-stage-would-begin'])

const PROBE_RESULTS = { life: 'replied', silence: 'got no reply', 'probe-broken': 'could not run' } as const
const POWER_SOURCES = { mains: 'on mains', battery: 'on battery', unknown: 'in an unknown state' } as const
const METER_RESULTS = { off: ', so the host was off', running: ', so the host was powered up', unknown: '' } as const

/** Adds to each action of this decision what it rested on. The lines are for people, and no decision reads them. */
export function recordBasis(draft: Draft): void {
  const { state, now, events } = draft
  for (const [index, event] of events.entries()) {
    const basis = describeBasis(state, event, now)
    if (basis !== undefined) events[index] = { ...event, facts: { ...event.facts, basis } }
  }
}

function describeBasis(state: State, event: Event, now: Instant): string[] | undefined {
  if (STAGE_EVENTS.has(event.code)) return describeUpses(state, undefined, now)
  const host = ACTION_EVENTS.has(event.code) ? findHostPolicy(state, event.host ?? '') : undefined
  if (host === undefined) return undefined
  return [
    describeProbes(state, host, now),
    describePeers(state, host, now),
    describeMeter(state, host, event, now),
    ...describeUpses(state, host, now),
    ...describeGuards(state, event),
  ]
}

function formatAge(at: Instant, now: Instant): string {
  const ageMs = elapsedMs(at, now)
  return ageMs < 1000 ? 'just before' : `${formatDurationText(ageMs)} before`
}

function describeProbes(state: State, { name }: HostPolicy, now: Instant): string {
  const live = state.liveHosts[name]
  const results = Object.values(live?.latest ?? {}).map(({ channel, says }) => `${channel} ${PROBE_RESULTS[says]}`)
  if (live === undefined || results.length === 0) return 'Probes: there was no result yet.'
  const failures = Math.max(live.failures, live.wedgedRounds)
  if (failures === 0) return `Probes: ${results.join(', ')}.`
  const lastReply = live.lastLifeAt === undefined ? '' : ` The last reply came ${formatAge(live.lastLifeAt, now)}.`
  return `Probes: ${results.join(', ')}; ${formatCount(failures, 'failed check')} in a row.${lastReply}`
}

function describePeers(state: State, { name }: HostPolicy, now: Instant): string {
  const { peers, peersConfigured } = getClusterFeeds(state)
  const cluster = Object.values(peers).find(({ nodes }) => nodes.includes(name))
  if (cluster === undefined)
    return peersConfigured.length === 0
      ? 'Other nodes: none were asked, because Proxmox is not configured.'
      : 'Other nodes: no cluster had listed this host.'
  const { at, quorate, seenBy } = cluster.words?.[name] ?? {}
  if (at === undefined || seenBy === undefined) return 'Other nodes: none had reported on this host recently.'
  const view = seenBy.length === 0 ? 'none saw it' : `${formatShortList(seenBy)} saw it`
  return `Other nodes: ${view} as a cluster member, and they had ${quorate ? '' : 'no '}quorum (read ${formatAge(at, now)}).`
}

const formatWatts = (watts: number) => `${Math.round(watts * 10) / 10} W`

function describeMeter(state: State, host: HostPolicy, { operation: id = '' }: Event, now: Instant): string {
  const { shows, watts, at } = getPresence(state, host, now).power
  if (watts !== undefined) {
    const age = at === undefined ? '' : ` (read ${formatAge(at, now)})`
    return `Meter: ${formatWatts(watts)}${METER_RESULTS[shows]}${age}.`
  }
  const operation = state.operations[id]
  if (operation?.watts === undefined) return 'Meter: there was no current reading.'
  return `Meter: ${formatWatts(operation.watts)} when the action was planned, ${formatAge(operation.createdAt, now)}.`
}

function describeUpses(state: State, host: HostPolicy | undefined, now: Instant): string[] {
  const { ups } = state.policy
  if (ups === undefined) return ['UPS: none is configured.']
  const ownUnits = host && findUpsHostPolicy(ups, host.name)?.units
  return ups.units
    .filter((unit) => ownUnits?.includes(unit.name) ?? true)
    .map((unit) => {
      const { chargePercent, runtimeMs, at } = getStatusReading(state.liveUps[unit.name]) ?? {}
      const facts = [
        POWER_SOURCES[getPowerSource(state, unit, now)],
        chargePercent !== undefined && `${Math.round(chargePercent)} % charged`,
        runtimeMs !== undefined && `${formatDurationText(runtimeMs)} of runtime`,
      ]
      const age = at === undefined ? '' : ` (read ${formatAge(at, now)})`
      return `UPS ${unit.name}: ${facts.filter(Boolean).join(', ')}${age}.`
    })
}

/** Guards are reasons not to cut power. A shutdown rests on its stage instead, and nothing holds back an ON. */
function describeGuards(state: State, { code, host = '', operation: id = '' }: Event): string[] {
  if (code === 'cycle-would-begin') return ['Guards: none objected, except for dry-run mode.']
  if (code === 'power-node-shutting-down') {
    const outage = Object.values(state.powerOutages).find(({ phase }) => phase !== 'over')
    const stage = outage?.stages[outage.hosts[host]?.stage ?? -1]
    const reason = outage?.urgent?.sentence ?? stage?.why
    return reason === undefined ? [] : [`Plan: ${stripFinalPeriod(reason)}.`]
  }
  const operation = state.operations[id]
  if (operation === undefined || operation.kind === 'on') return []
  const probe = operation.finalProbe?.alive === false ? ' A final probe found no sign of life.' : ''
  const scope = operation.purpose === 'recovery' ? 'none' : 'none of those that apply to a requested cut'
  return [`Guards: ${scope} objected.${probe}`]
}
