import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { formatGuestName, formatShortList } from '../../core/format.ts'
import type { RestartOutlook } from '../../core/state/features/applications.ts'
import type { State } from '../../core/state/types.ts'
import { getCheckContext } from '../views/cluster-models.ts'

/** A dialog has room for more names than a reply. */
const MAX_DIALOG_GUESTS = 12

const canRestart = (restarts: ReadonlyMap<string, RestartOutlook>) =>
  restarts.values().some(({ hold }) => hold === undefined)

/** Names the guests whose restart for a dead application an order holds back or releases. `after` is the state with that order. */
export function describeRestartHolds(clusters: readonly ClusterModel[], after: State): string[] {
  const changes = clusters.flatMap((model) => {
    const facts = getCheckContext(model).evidence.applications
    if (!facts?.isInUse()) return []
    const [predictBefore, predictAfter] = [facts.createRestartPredictor(), facts.createRestartPredictor(after)]
    return model.guests.flatMap((guest) => {
      const isHeld = !canRestart(predictAfter(guest))
      if (isHeld !== canRestart(predictBefore(guest))) return []
      return { name: formatGuestName(guest), isHeld, isAnnounced: facts.describe(guest).restart?.stage === 'announced' }
    })
  })
  const describe = (selected: typeof changes, toSentence: (names: string) => string) => {
    const names = selected.map(({ name }) => name)
    return names.length === 0 ? [] : [toSentence(formatShortList(names, MAX_DIALOG_GUESTS))]
  }
  const held = changes.filter(({ isHeld }) => isHeld)
  const announced = held.filter(({ isAnnounced }) => isAnnounced)
  const released = changes.filter(({ isHeld }) => !isHeld)
  return [
    ...describe(held, (names) => `Meanwhile, a dead application will not restart ${names}.`),
    ...describe(announced, (names) => `That includes the restart that has been announced for ${names}.`),
    ...describe(released, (names) => `A dead application can then restart ${names} again.`),
  ]
}
