import { useEffect, useState } from 'preact/hooks'
import { PAGE_PATHS } from '../../api/page.ts'
import type { ApplicationList, ApplicationRow } from '../../api/page-applications.ts'
import { isOffByHabit } from '../../api/text/down-after.ts'
import { formatCount } from '../../core/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { answeredActionCount } from '../actions/immediate.tsx'
import { labelGuest } from '../actions/restart-consents.tsx'
import { linkTo } from '../data/route.ts'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { matchesSearch, TextField } from '../parts/fields.tsx'
import { InlineText } from '../parts/text.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'
import { ApplicationLine } from './application-line.tsx'

const HOW_TO_BEGIN =
  'No applications are watched. Add one on a guest’s screen, or run `proxmox-watchdog setup proxmox --watch-applications` to find them.'
const FIRST_SCAN = 'The applications in your guests will appear here within a few minutes.'

const MIN_ROWS_FOR_SEARCH = 16

const rankTrouble = (row: ApplicationRow) => (isOffByHabit(row) ? -1 : ['failing', 'down'].indexOf(row.state))

/** Lists the applications of all guests, and the guests that are not watched. */
export function ApplicationsScreen() {
  const state = useFetch<ApplicationList>(PAGE_PATHS.applications, { refreshIntervalMs: 10_000 })
  useEffect(() => answeredActionCount.subscribe(state.rerun), [])
  const confirmableCount = state.value?.guests.reduce((sum, view) => sum + view.confirmableCount, 0) ?? 0
  return (
    <>
      <div class="row spread">
        <h1>Applications</h1>
        <div class="row">
          {confirmableCount > 0 && (
            <>
              <p class="dim">{confirmableCount} would not ring</p>
              <ActionButton action={{ order: 'confirm-applications' }} />
            </>
          )}
          {state.value?.guests.some((view) => view.isConsentOffered) && (
            <ActionButton action={{ order: 'allow-restarts', guests: [] }} />
          )}
        </div>
      </div>
      <FetchedContent state={state}>
        {({ guests, isFirstScan }) => (
          <>
            {isFirstScan && <p>{FIRST_SCAN}</p>}
            {guests.length === 0 && !isFirstScan && (
              <p>
                <InlineText text={HOW_TO_BEGIN} />
              </p>
            )}
            <ApplicationLines guests={guests} />
            {!isFirstScan && <UnwatchedGuests guests={guests} />}
          </>
        )}
      </FetchedContent>
    </>
  )
}

function ApplicationLines({ guests }: ApplicationList) {
  const [search, setSearch] = useState('')
  const rows = guests.flatMap((view) => view.applications.map((application) => ({ view, application })))
  if (rows.length === 0) return null
  const shown = rows
    .filter(({ view, application }) => matchesSearch(search, labelGuest(view), application.title, application.state))
    .sort((a, b) => rankTrouble(b.application) - rankTrouble(a.application))
  return (
    <section class="card applications" aria-label="Applications">
      {(rows.length >= MIN_ROWS_FOR_SEARCH || search !== '') && (
        <TextField label="Find an application" value={search} onChange={setSearch} />
      )}
      <div class="application application-head dim" aria-hidden="true">
        <div class="application-title">
          <span>Application</span>
          <span>Guest</span>
        </div>
        <span>State</span>
        <span>Last 30 days</span>
        <span>If it fails</span>
      </div>
      <VirtualList
        items={shown}
        renderRow={({ view, application }) => (
          <ApplicationLine
            key={`${view.cluster}/${view.guest}/${application.id}`}
            view={view}
            application={application}
            guestLabel={labelGuest(view)}
          />
        )}
      />
    </section>
  )
}

function UnwatchedGuests({ guests }: ApplicationList) {
  const unwatched = guests.filter(({ isUnwatched }) => isUnwatched)
  if (unwatched.length === 0) return null
  return (
    <section class="card" aria-label="Not watched">
      <details open={guests.every(({ notWatched }) => notWatched)}>
        <summary>No application is watched in {formatCount(unwatched.length, 'guest')}</summary>
        <VirtualList
          items={unwatched}
          renderRow={(view) => (
            <li key={view.cluster + view.guest} class="item row">
              <a class="name" href={linkTo('guest', `${view.cluster}/${view.guest}`)}>
                {labelGuest(view)}
              </a>
              <p class="dim">
                <InlineText text={view.notWatched?.sentence ?? ''} />
              </p>
            </li>
          )}
        />
      </details>
    </section>
  )
}
