import { useMemo, useState } from 'preact/hooks'
import type { Event, EventsResponse } from '../../api/events.ts'
import type { Overview } from '../../api/page.ts'
import { formatCount } from '../../core/format.ts'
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
 * text.
 */
export function EventsScreen({ host: initialHost, overview }: { host: string; overview: Overview }) {
  const [host, setHost] = useState(initialHost)
  const [code, setCode] = useState('')
  const [rank, setRank] = useState(0)
  const [search, setSearch] = useState('')
  const [showOlder, setShowOlder] = useState(false)
  const query = new URLSearchParams({ limit: String(MAX_EVENTS), ...(host && { host }), ...(code && { code }) })
  const log = useFetch<EventsResponse>(`/api/v1/events?${query}`, { refetchKey: overview.events })
  const events = log.value?.events
  const matchingEvents = useMemo(
    () =>
      (events ?? [])
        .filter((event) => SEVERITY_RANK[event.severity] >= rank && matchesSearch(search, event.sentence, event.code))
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
            onChange={setHost}
            options={buildFilterOptions([host, ...overview.hosts.map(({ id }) => id)])}
          />
          <SelectField label="Severity" value={rank} onChange={setRank} options={SEVERITY_OPTIONS} />
          <SelectField
            label="Code"
            value={code}
            onChange={setCode}
            options={buildFilterOptions([code, ...(events ?? []).map((event) => event.code)])}
          />
          <TextField label="Search" value={search} onChange={setSearch} />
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
