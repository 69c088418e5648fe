import { proposeSettings } from '../../app/setup/proposals.ts'
import type { Offer } from './offers.ts'
import type { SetupSession } from './session.ts'

const DISCOVER_PATH = ['applications', 'discover']
const LABEL = 'Find and watch the applications in your guests'
const EXPLANATION =
  'The watchdog can tell you when a web application or a name server dies in a running guest. To find them, it sends a GET request to about forty common web ports of each guest every hour, and a DNS query to port 53, which an intrusion detection system may report as a port scan. This needs no further privilege, and restarts nothing.'

export const isDiscoveryOn = ({ draft }: SetupSession) => draft.get(DISCOVER_PATH) === true

/** Asks whether to turn `applications.discover` on or off, with its present value as the default. */
export async function askAboutDiscovery(session: SetupSession): Promise<void> {
  const { dialogue, draft } = session
  const wasOn = isDiscoveryOn(session)
  dialogue.print('plain', EXPLANATION)
  if ((await dialogue.confirm(`${LABEL}?`, wasOn)) !== wasOn) draft.set(DISCOVER_PATH, !wasOn)
}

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
      label: LABEL,
      explain: () => dialogue.print('plain', EXPLANATION),
      record(isAccepted) {
        if (isAccepted) proposeSettings(draft, 'applications-offered', {})
        else draft.set(DISCOVER_PATH, false)
      },
    },
  ]
}
