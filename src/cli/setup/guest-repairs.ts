import { configuredClusters } from '../../app/proxmox/configured-clusters.ts'
import { proposeSettings } from '../../app/setup/proposals.ts'
import type { Offer } from './offers.ts'
import { findReachableNode } from './privileges.ts'
import type { SetupSession } from './session.ts'

const RESTART_PATH = ['guests', 'restart']
const RESET_PATH = ['guests', 'recover']
const SERVICES_PATH = ['recovery', 'startFailedServices']

/**
 * Sets the keys of the repairs from their options. If this run has connected the first cluster, it also
 * offers to restart guests and services, and to reset hung VMs. A refusal is written too, so that "Not protected yet"
 * does not repeat the offer.
 */
export function chooseGuestRepairs(session: SetupSession, hadCluster: boolean): Offer[] {
  const { dialogue, draft, options } = session
  if (options.restartGuests !== undefined) draft.set(RESTART_PATH, options.restartGuests)
  if (options.resetHungVms !== undefined) draft.set(RESET_PATH, options.resetHungVms)
  if (options.startFailedServices !== undefined) draft.set(SERVICES_PATH, options.startFailedServices)
  if (options.agentPrivileges !== undefined) draft.set(['guests', 'agentPrivileges'], options.agentPrivileges)
  if (hadCluster || !dialogue.isAttended || session.visitedClusters.size === 0 || draft.get(RESTART_PATH) !== undefined)
    return []
  const coversServices = draft.get(SERVICES_PATH) === undefined
  // The required privileges follow from the configuration, so the proposal is entered before the question is asked.
  proposeSettings(draft, 'restarts-offered', {})
  return [
    {
      value: 'restarts',
      isTicked: true,
      label: `Restart ${coversServices ? 'guests and Proxmox services' : 'guests'} after a failure`,
      async explain() {
        dialogue.print(
          'plain',
          'The watchdog can bring back the guests that were running before a crash, a blackout, a storage outage or an out-of-memory kill, also without "Start at boot". A guest that you stopped stays off.',
        )
        dialogue.print('plain', await describePrivileges(session))
        if (coversServices)
          dialogue.print(
            'plain',
            'It can also start Proxmox’s own services, such as pvestatd, if they crash. For that, the token gets Sys.Modify on /nodes, which also allows changing a node’s network, firewall and certificates.',
          )
      },
      record(isAccepted) {
        draft.set(RESTART_PATH, isAccepted)
        if (coversServices) draft.set(SERVICES_PATH, isAccepted)
      },
    },
    ...offerResets(session),
  ]
}

function offerResets({ draft }: SetupSession): Offer[] {
  if (draft.get(RESET_PATH) !== undefined) return []
  return [
    {
      value: 'resets',
      label: 'Reset VMs that hang or panic',
      hint: 'their unsaved data is lost',
      record: (isAccepted) => draft.set(RESET_PATH, isAccepted),
    },
  ]
}

async function describePrivileges(session: SetupSession): Promise<string> {
  const [cluster] = configuredClusters(session.configuration())
  const features = cluster && ((await findReachableNode(session, cluster)) ?? cluster).features
  const power = 'For this, its token gets VM.PowerMgmt on /vms, which allows starting and stopping guests.'
  return features?.includes('ha-errors')
    ? `${power} It also gets Sys.Console on /, to take a guest out of HA’s error state. That is a powerful privilege, which allows any change to HA.`
    : power
}
