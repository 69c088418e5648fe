import { proposeSettings } from '../../app/setup/proposals.ts'
import type { Offer } from './offers.ts'
import type { SetupSession } from './session.ts'

const DISCOVER_PATH = ['applications', 'discover']

/** Sets `applications.discover` from its option, or offers it if this run has connected the first cluster. */
export function chooseApplicationDiscovery(session: SetupSession, hadCluster: boolean): Offer[] {
  const { dialogue, draft, options } = session
  if (options.watchApplications !== undefined) draft.set(DISCOVER_PATH, options.watchApplications)
  if (
    hadCluster ||
    !dialogue.isAttended ||
    session.visitedClusters.size === 0 ||
    draft.get(DISCOVER_PATH) !== undefined
  )
    return []
  return [
    {
      value: 'applications',
      isTicked: true,
      label: 'Find and watch the applications in your guests',
      explain: () =>
        dialogue.print(
          'plain',
          'The watchdog can tell you when a web application dies in a running guest. To find them, it sends a GET request to about forty common web ports of each guest every hour, which an intrusion detection system may report as a port scan. This needs no further privilege, and restarts nothing.',
        ),
      record(isAccepted) {
        if (isAccepted) proposeSettings(draft, 'applications-offered', {})
        else draft.set(DISCOVER_PATH, false)
      },
    },
  ]
}
