import { type Action, PAGE_PATHS, type RestartConsentAction } from '../../api/page.ts'
import type { ApplicationList, GuestApplicationRows } from '../../api/page-applications.ts'
import { liveOverview } from '../data/live.ts'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { Checkbox } from '../parts/fields.tsx'

export function labelGuest({ title, cluster }: GuestApplicationRows): string {
  return (liveOverview.value.overview?.clusters.length ?? 0) > 1 ? `${title} in ${cluster}` : title
}

/** Has a checkbox for each guest whose restarts could be allowed, and one for all of them. */
export function RestartConsents({
  action,
  onChange,
}: {
  action: RestartConsentAction
  onChange: (action: Action) => void
}) {
  const state = useFetch<ApplicationList>(PAGE_PATHS.applications)
  const renderCheckbox = (view: GuestApplicationRows) => {
    const { cluster, guest } = view
    const others = action.guests.filter((each) => each.cluster !== cluster || each.guest !== guest)
    return (
      <Checkbox
        key={`${cluster}/${guest}`}
        label={labelGuest(view)}
        value={others.length < action.guests.length}
        onChange={(isTicked) => onChange({ ...action, guests: isTicked ? [...others, { cluster, guest }] : others })}
      />
    )
  }
  const renderList = (views: readonly GuestApplicationRows[]) => {
    const all = views.map(({ cluster, guest }) => ({ cluster, guest }))
    return (
      <div class="tight">
        {all.length > 1 && (
          <Checkbox
            label={<b>Select all</b>}
            value={action.guests.length === all.length}
            onChange={(isTicked) => onChange({ ...action, guests: isTicked ? all : [] })}
          />
        )}
        {views.map(renderCheckbox)}
      </div>
    )
  }
  return (
    <FetchedContent state={state}>
      {({ guests }) => renderList(guests.filter((view) => view.isConsentOffered))}
    </FetchedContent>
  )
}
