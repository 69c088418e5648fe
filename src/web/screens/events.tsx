import { useMemo, useRef, useState } from 'preact/hooks'
import type { Event, EventsResponse } from '../../api/events.ts'
import type { Overview } from '../../api/page.ts'
import { formatLocalTime } from '../../api/text/format.ts'
import { formatCount } from '../../core/format.ts'
import { setRouteParameter } from '../data/route.ts'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { matchesSearch, SelectField, type SelectOptions, TextField } from '../parts/fields.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { DatedTimeline } from '../parts/timeline.tsx'

const INITIAL_EVENT_COUNT = 100
/** The maximum number of events that the API returns in one request. */
const MAX_EVENTS = 1000
const SEVERITY_RANK = { debug: 0, info: 0, warning: 1, critical: 2 } as const
const SEVERITY_OPTIONS: SelectOptions<number> = [
  [0, 'all'],
  [1, 'warning or worse'],
  [2, 'critical'],
]

/**
 * The event log. The server filters its whole history by host and code. The page filters the results by severity and
 * text, which may be a date. The filters are kept in the address.
 */
export function EventsScreen({
  host: linkedHost,
  filters,
  overview,
}: {
  host: string
  filters: URLSearchParams
  overview: Overview
}) {
  const host = filters.get('host') ?? linkedHost
  const code = filters.get('code') ?? ''
  const rank = Number(filters.get('severity')) || 0
  const search = filters.get('search') ?? ''
  const [showOlder, setShowOlder] = useState(false)
  const query = new URLSearchParams({ limit: String(MAX_EVENTS), ...(host && { host }), ...(code && { code }) })
  const log = useFetch<EventsResponse>(`/api/v1/events?${query}`, { refetchKey: overview.events })
  const events = log.value?.events
  // A list that is filtered by code has no other codes to offer.
  const seenCodes = useRef(new Set<string>()).current
  for (const event of events ?? []) seenCodes.add(event.code)
  const matchingEvents = useMemo(
    () =>
      (events ?? [])
        .filter(
          (event) =>
            SEVERITY_RANK[event.severity] >= rank &&
            matchesSearch(search, event.sentence, event.code, formatLocalTime(event.at)),
        )
        .reverse(),
    [events, rank, search],
  )
  const list = useMemo(
    () => <EventList events={showOlder ? matchingEvents : matchingEvents.slice(0, INITIAL_EVENT_COUNT)} showCodes />,
    [matchingEvents, showOlder],
  )
  return (
    <>
      <h1>Events</h1>
      <div class="card">
        <div class="filters">
          <SelectField
            label="Host"
            value={host}
            onChange={(value) => setRouteParameter('host', value)}
            options={buildFilterOptions([host, ...overview.hosts.map(({ id }) => id)])}
          />
          <SelectField
            label="Severity"
            value={rank}
            onChange={(value) => setRouteParameter('severity', String(value))}
            options={SEVERITY_OPTIONS}
          />
          <SelectField
            label="Code"
            value={code}
            onChange={(value) => setRouteParameter('code', value)}
            options={buildFilterOptions([code, ...seenCodes])}
          />
          <TextField
            label="Search words or a date"
            value={search}
            onChange={(value) => setRouteParameter('search', value)}
          />
        </div>
        <FetchedContent state={log}>{() => list}</FetchedContent>
        {!showOlder && matchingEvents.length > INITIAL_EVENT_COUNT ? (
          <button type="button" onClick={() => setShowOlder(true)}>
            Show {formatCount(matchingEvents.length - INITIAL_EVENT_COUNT, 'older event')}
          </button>
        ) : (
          events?.length === MAX_EVENTS && (
            <p class="dim">
              Only the newest {MAX_EVENTS} events were searched. Filter by host or event code to search further back.
            </p>
          )
        )}
      </div>
    </>
  )
}

function buildFilterOptions(names: readonly string[]): SelectOptions<string> {
  return [...new Set(['', ...names])].sort().map((name) => [name, name || 'all'])
}

export function EventList({ events, showCodes }: { events: readonly Event[]; showCodes?: boolean }) {
  if (events.length === 0) return <p class="dim">No events.</p>
  return (
    <DatedTimeline
      entries={events.map(({ at, severity, sentence, code }) => {
        const isSevere = severity === 'warning' || severity === 'critical'
        return {
          at,
          tone: isSevere ? severity : 'unknown',
          text: (
            <>
              <InlineText text={sentence} />{' '}
              {showCodes && <p class="dim">{joinWithDots(isSevere && severity, code)}</p>}
            </>
          ),
        }
      })}
    />
  )
}
