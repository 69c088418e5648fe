import { formatShortList } from '../../format.ts'
import type { RestartOutlook } from '../../state/features/applications.ts'

/** The restart that the failure of each application of a guest would cause, by the application's ID. */
type Restarts = ReadonlyMap<string, RestartOutlook>

/**
 * Says how a choice about one application changes whether the `others` restart their guest. A choice without a dialog says
 * this in its reply, so the sentences fit both.
 */
export function describeSideEffects(
  others: readonly { readonly id: string; readonly title: string }[],
  before: Restarts,
  after: Restarts,
): string[] {
  const changes = others.flatMap(({ id, title }) => {
    const [from, to] = [before.get(id), after.get(id)]
    const effect = from && to && describeChange(from, to)
    return effect === undefined ? [] : { title, effect }
  })
  return [...Map.groupBy(changes, ({ effect }) => effect)].map(([effect, group]) => {
    const titles = formatShortList(group.map(({ title }) => title))
    return `As a result, ${group.length === 1 ? 'a failure of' : 'the failure of one of'} ${titles} ${effect}`
  })
}

function describeChange(from: RestartOutlook, to: RestartOutlook): string | undefined {
  if (to.hold !== undefined && from.hold === undefined) return `will not restart the guest. ${to.hold.sentence}`
  const isReleased = to.hold === undefined && from.hold !== undefined
  if (from.needsOthers === to.needsOthers && !isReleased) return undefined
  return to.needsOthers
    ? 'will restart the guest only if its other applications are down too.'
    : 'will be enough to restart the guest.'
}
