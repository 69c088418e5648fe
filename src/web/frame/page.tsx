import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Overview } from '../../api/page.ts'
import { ActionDialog } from '../actions/dialog.tsx'
import { ActionToast } from '../actions/immediate.tsx'
import { toRelativeUrl } from '../data/api-client.ts'
import { formatServerAge, isStale, liveOverview } from '../data/live.ts'
import { useObservable } from '../data/observable.ts'
import { isKiosk, type Route, route } from '../data/route.ts'
import { session } from '../data/session.ts'
import { OverviewScreen } from '../overview/overview.tsx'
import { joinWithDots } from '../parts/text.tsx'
import { Note } from '../parts/tone.tsx'
import { AlertsScreen } from '../screens/alerts.tsx'
import { ApplicationsScreen } from '../screens/applications.tsx'
import { AuditScreen } from '../screens/audit.tsx'
import { BackupsScreen } from '../screens/backups.tsx'
import { EventsScreen } from '../screens/events.tsx'
import { GuestScreen } from '../screens/guest.tsx'
import { GuestsScreen } from '../screens/guests.tsx'
import { HostScreen } from '../screens/host/host.tsx'
import { LoginScreen } from '../screens/login.tsx'
import { OverflowMenuScreen } from '../screens/more.tsx'
import { PowerPlanScreen } from '../screens/power-plan.tsx'
import { ProblemScreen } from '../screens/problem.tsx'
import { StorageScreen } from '../screens/storage.tsx'
import { ConnectionBanner, DeliveryFailureBanner } from './banners.tsx'
import { CompactHeadline, Headline, HeadlineAnnouncer } from './headline.tsx'
import { useShellHint } from './shell-hint.tsx'
import { TopBar } from './top-bar.tsx'

/**
 * The root component. It renders after each update from the server, and once a second to refresh elapsed times and
 * countdowns.
 */
export function Page() {
  const { overview } = useObservable(liveOverview)
  const currentSession = useObservable(session)
  const currentRoute = useObservable(route)
  const main = useRef<HTMLElement>(null)
  const initialRoute = useRef(currentRoute)
  const [, tick] = useState({})
  const [painted, setPainted] = useState(false)
  const stale = isStale()
  // A hidden tab is not kept up to date, so its title shows no status.
  const title = joinWithDots(
    !document.hidden && (stale ? 'No connection' : overview?.headline.sentence),
    'Proxmox Watchdog',
  )
  const needsLogin = currentSession !== undefined && (!currentSession.mayRead || currentRoute.screen === 'login')

  // The headline is painted one frame before the rest of the page, which is slow to render on a phone.
  useEffect(() => setPainted(overview !== undefined), [overview !== undefined])
  useEffect(() => {
    const timer = setInterval(() => document.hidden || tick({}), 1000)
    return () => clearInterval(timer)
  }, [])
  useLayoutEffect(() => {
    document.title = title
  }, [title])
  useLayoutEffect(() => {
    if (currentRoute === initialRoute.current) return
    main.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [currentRoute.screen, currentRoute.id])
  useShellHint(main, isKiosk ? undefined : overview?.watchdog.shellHint)

  return (
    <div class={stale || overview?.watchdog.stale ? 'stale' : undefined}>
      <DeliveryFailureBanner messages={overview?.undelivered ?? []} />
      <header class="top">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <TopBar overview={overview} />
        <ConnectionBanner />
      </header>
      <main ref={main} class="stack" tabIndex={-1}>
        {needsLogin ? (
          <LoginScreen session={currentSession} />
        ) : overview === undefined || currentRoute.screen === 'login' ? (
          <p class="dim">Connecting…</p>
        ) : (
          <>
            {currentRoute.screen === '' ? (
              <Headline overview={overview} stale={stale} />
            ) : (
              <CompactHeadline overview={overview} stale={stale} />
            )}
            {painted && (
              <Screen key={`${currentRoute.screen}/${currentRoute.id}`} {...currentRoute} overview={overview} />
            )}
          </>
        )}
      </main>
      {overview && painted && (
        <footer class="dim">
          {joinWithDots(
            `proxmox-watchdog ${overview.watchdog.version}`,
            `started ${formatServerAge(overview.watchdog.started)} ago`,
            overview.watchdog.lastRound !== undefined &&
              `last probed ${formatServerAge(overview.watchdog.lastRound)} ago`,
            currentSession?.user && `logged in as ${currentSession.user.name} (${currentSession.user.role})`,
          )}{' '}
          · <a href={toRelativeUrl('/runbook')}>Runbook</a>
          <HeadlineAnnouncer {...overview.headline} />
        </footer>
      )}
      <ActionToast />
      {currentSession?.mayRead && <ActionDialog session={currentSession} />}
    </div>
  )
}

/**
 * Renders the current screen inside an error boundary, so that the headline keeps updating if the screen throws an
 * error.
 */
function Screen({ screen, id, query, overview }: Route & { overview: Overview }) {
  const [error] = useErrorBoundary(reportError)
  if (error)
    return (
      <Note tone="critical">
        Internal error: this screen could not be displayed. Reload the page. ({String(error)})
      </Note>
    )
  switch (screen) {
    case '':
      return <OverviewScreen overview={overview} />
    case 'hosts':
      return <HostScreen name={id} overview={overview} />
    case 'alerts':
      return id === '' ? <AlertsScreen overview={overview} /> : <ProblemScreen id={id} overview={overview} />
    case 'guests':
      return <GuestsScreen cluster={id} overview={overview} />
    case 'guest':
      return <GuestScreen id={id} overview={overview} />
    case 'applications':
      return <ApplicationsScreen />
    case 'backups':
      return <BackupsScreen />
    case 'storage':
      return <StorageScreen />
    case 'more':
      return <OverflowMenuScreen overview={overview} />
    case 'ups':
      return <PowerPlanScreen overview={overview} />
    case 'events':
      return <EventsScreen host={id} filters={query} overview={overview} />
    case 'audit':
      return <AuditScreen overview={overview} />
    default:
      return (
        <>
          <h1>Page not found</h1>
          <a href="#/">Back to the overview</a>
        </>
      )
  }
}
