import type { Incident } from '../../../src/core/alert-catalog/types.ts'
import type { Arrival } from './moody-channel.ts'
import type { Site } from './site.ts'
import type { Sources } from './sources.ts'

const ALL = 1_000_000
/** The events that are sent at most once per firing on each channel. */
const ONCE = ['firing', 'resolved', 'notice']

/** Returns the violations found after a month that ended with all faults healed. */
export function judge(site: Site, sources: Sources): readonly string[] {
  return [
    ...site.internalErrors.map((sentence) => `internal error: ${sentence}`),
    ...unfinished(site),
    ...lost(site, sources),
    ...disordered(site.arrivals),
    ...doubled(site.arrivals),
  ]
}

function unfinished({ store }: Site): string[] {
  const wrong: string[] = []
  if (store.inboxSize() > 0) wrong.push(`${store.inboxSize()} rows are left in the inbox`)
  for (const { id, channel, state } of store.listDeliveries({ states: ['queued', 'sending'], limit: ALL })) {
    wrong.push(`delivery ${id} of ${channel} is still ${state}`)
  }
  store.transact((rows) => {
    for (const { receiver, key } of rows.listDueHeldEvents(Number.MAX_SAFE_INTEGER, ALL))
      wrong.push(`${key} is held for ${receiver}`)
  })
  return wrong
}

/** Checks that every acknowledged alert was delivered, became a dead letter, or is recorded as muted. */
function lost({ store, arrivals }: Site, sources: Sources): string[] {
  const incidents = new Map<string, Incident[]>()
  for (const incident of store.listIncidents({ limit: ALL })) {
    const run = incident.annotations.run ?? ''
    incidents.set(run, [...(incidents.get(run) ?? []), incident])
  }
  const arrivedRuns = new Set(arrivals.map(({ run }) => run))
  const sentOver = new Set(arrivals.filter(({ status }) => status === 'resolved').map(({ run }) => run))
  const wrong: string[] = []
  for (const run of sources.runs.values()) {
    if (run.accepted.size === 0) continue
    const known = incidents.get(run.id) ?? []
    if (known.length === 0) {
      wrong.push(`${run.id} was acknowledged, and nothing is known of it`)
      continue
    }
    if (known.some((incident) => isExcused(store, incident))) continue
    if (!arrivedRuns.has(run.id)) wrong.push(`${run.id} was sent to nobody`)
    else if (run.accepted.has('resolved') && !sentOver.has(run.id))
      wrong.push(`the end of ${run.id} was sent to nobody`)
  }
  return wrong
}

function isExcused(store: Site['store'], incident: Incident): boolean {
  if (store.listDeliveries({ incident: incident.id, states: ['dead'], limit: 1 }).length > 0) return true
  const story = store.transact((rows) => rows.timeline(incident.id, ALL))
  return story.ok && story.value.some(({ kind }) => kind === 'muted')
}

/** Checks that no channel shows an alert as firing after its resolution. */
function disordered(arrivals: readonly Arrival[]): string[] {
  const over = new Set<string>()
  const wrong: string[] = []
  for (const { channel, run, status } of arrivals) {
    const key = `${run} on ${channel}`
    if (status === 'resolved') over.add(key)
    else if (status === 'firing' && over.has(key)) wrong.push(`${key} fires after it was over`)
  }
  return wrong
}

/** Checks that no message is sent again after its delivery was recorded. */
function doubled(arrivals: readonly Arrival[]): string[] {
  const sure = new Set<string>()
  const wrong: string[] = []
  for (const arrival of arrivals) {
    const { channel, run, event, severity, edit } = arrival
    if (edit || !(ONCE.includes(event) || event === 'escalated')) continue
    const key = `${event} ${event === 'escalated' ? severity : ''} of ${run} on ${channel}`
    if (sure.has(key)) wrong.push(`${key} was sent twice`)
    if (arrival.sure) sure.add(key)
  }
  return wrong
}
