import type { GuestApplicationsView } from '../../api/applications.ts'
import type { Overview } from '../../api/page.ts'
import { linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { InlineText } from '../parts/text.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'
import { ApplicationTitle } from './guest-applications.tsx'

const HOW_TO_BEGIN =
  'No applications are watched. Add one on a guest’s screen, or run `proxmox-watchdog setup proxmox --watch-applications` to find them.'

const hasFailure = ({ applications }: GuestApplicationsView) =>
  applications.some(({ state }) => state === 'down' || state === 'failing')

/** Lists the applications of all guests, and the guests that are not watched. */
export function ApplicationsScreen({ overview }: { overview: Overview }) {
  const state = useFetch<{ guests: GuestApplicationsView[] }>('/api/v1/applications', { refreshIntervalMs: 10_000 })
  const showCluster = overview.clusters.length > 1
  return (
    <>
      <h1>Applications</h1>
      <FetchedContent state={state}>
        {({ guests }) => (
          <>
            {guests.length === 0 && (
              <p>
                <InlineText text={HOW_TO_BEGIN} />
              </p>
            )}
            <GuestList title="Watched" guests={guests.filter((each) => !each.notWatched)} showCluster={showCluster} />
            <GuestList
              title="Not watched"
              guests={guests.filter((each) => each.notWatched)}
              showCluster={showCluster}
            />
          </>
        )}
      </FetchedContent>
    </>
  )
}

function GuestList({
  title,
  guests,
  showCluster,
}: {
  title: string
  guests: readonly GuestApplicationsView[]
  showCluster: boolean
}) {
  if (guests.length === 0) return null
  return (
    <Card title={title}>
      <VirtualList
        items={guests.toSorted((a, b) => Number(hasFailure(b)) - Number(hasFailure(a)))}
        renderRow={({ cluster, guest, title, notWatched, applications }) => (
          <li key={cluster + guest} class="item tight">
            <a class="name" href={linkTo('guest', `${cluster}/${guest}`)}>
              {showCluster ? `${title} in ${cluster}` : title}
            </a>
            {notWatched && (
              <p class="dim">
                <InlineText text={notWatched.sentence} />
              </p>
            )}
            {applications.map((application) => (
              <ApplicationTitle key={application.id} {...application} />
            ))}
          </li>
        )}
      />
    </Card>
  )
}
