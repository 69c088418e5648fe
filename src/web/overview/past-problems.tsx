import { type Overview, PAGE_PATHS } from '../../api/page.ts'
import type { PastProblems } from '../../api/past-problems.ts'
import { formatClockTime } from '../../api/text/format.ts'
import { DAY_MS } from '../../core/time.ts'
import { serverNow } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { Badge } from '../parts/tone.tsx'

/** Counts the watchdog's repairs, and lists the newest `limit` problems that have ended. */
export function PastProblemList({ overview, limit }: { overview: Overview; limit?: number }) {
  const state = useFetch<PastProblems>(PAGE_PATHS.pastProblems, {
    refreshIntervalMs: 15_000,
    refetchKey: overview.problems.length,
  })
  return (
    <FetchedContent state={state}>
      {({ problems, repaired }) => (
        <>
          <p>{repaired}</p>
          {problems.length === 0 ? (
            <p class="dim">No past problems.</p>
          ) : (
            <ol class="past-problems">
              {problems.slice(0, limit).map(({ id, at, sentence, repair }) => (
                <li key={`${id} ${at}`}>
                  <a href={linkTo('alerts', id)}>
                    <span class="dim">{formatDayAndTime(at)}</span>{' '}
                    <span class="summary">
                      {sentence} {repair && <Badge tone="ok">{repair}</Badge>}
                    </span>
                  </a>
                </li>
              ))}
            </ol>
          )}
        </>
      )}
    </FetchedContent>
  )
}

/** Returns `Tue 03:12`, or `Mar 4 03:12` if the weekday would be ambiguous. */
function formatDayAndTime(ms: number): string {
  const date = new Date(ms)
  const day = date.toLocaleDateString(
    'en',
    serverNow() - ms < 6 * DAY_MS ? { weekday: 'short' } : { month: 'short', day: 'numeric' },
  )
  return `${day} ${formatClockTime(date.toISOString()).slice(0, 5)}`
}
