import { decideWhetherToRevert, listSettingOwners } from '../../actions/shared-settings.ts'
import { formatList } from '../../format.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/lrm.ts'
import type { HostUpdate } from '../../state/features/updates.ts'
import { findTwoNodePeer } from '../cluster-state.ts'
import type { HostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-editor.ts'

type HaRelease = NonNullable<HostUpdate['haRelease']>

/**
 * Asks HA to release the nodes' fencing watchdogs in a two-node cluster without a QDevice. Returns true if no release
 * is needed. Otherwise, returns true once HA's local resource managers (LRMs) have released their watchdogs and cannot
 * acquire them again.
 *
 * When one node reboots or restarts corosync, the other node loses quorum. That node would fence itself if its LRM
 * still held the watchdog.
 */
export function releaseWatchdogs(editor: UpdateRunEditor, { clusterState, node }: HostContext): boolean {
  if (findTwoNodePeer(clusterState, node.node) === undefined) return true
  const { disarmed, services, nodesHoldingWatchdog } = clusterState.ha
  if ((disarmed || services.length === 0) && nodesHoldingWatchdog.length === 0) return true
  const release = chooseHaReleaseMethod(editor, clusterState.ha)
  if (!disarmed && (release.method === 'disarm' || services.length > 0)) {
    editor.send({ do: 'quiet-ha', ...release }, { haRelease: release })
  } else {
    const sentence = `HA has not released its watchdog on ${formatList(nodesHoldingWatchdog)} yet. With pve-ha-manager older than 5.1.3, this takes ten minutes.`
    editor.wait('ha-not-released', sentence, LRM_IDLE_MS + editor.policy.waitDeadlineMs)
  }
  return false
}

function chooseHaReleaseMethod(
  { host, run }: UpdateRunEditor,
  { canDisarm, services }: HostContext['clusterState']['ha'],
): HaRelease {
  const previousRelease = host.haRelease
  // The Proxmox API client refuses to disarm HA if either node's version is too old to support it. This can happen when
  // only the first host has been upgraded.
  const isRefused = run.lastAction?.result?.code === 'not-supported'
  if (previousRelease?.method !== 'ignore' && canDisarm && !isRefused) return { method: 'disarm' }
  // An earlier attempt may have set HA resources to `ignored`, which removes them from `services`. That attempt saved
  // their original states. Keep the saved states, so that they can be restored later.
  const ignoredServices = previousRelease?.method === 'ignore' ? previousRelease.services : []
  return {
    method: 'ignore',
    services: [
      ...ignoredServices,
      ...services.filter(({ sid }) => !ignoredServices.some((service) => service.sid === sid)),
    ],
  }
}

/**
 * Re-arms HA after `releaseWatchdogs`, and returns true once there is nothing left to undo. It is called only while the
 * cluster has quorum.
 */
export function rearmHa(editor: UpdateRunEditor): boolean {
  const { haRelease, cluster } = editor.host
  if (haRelease === undefined) return true
  const otherOwners =
    haRelease.method === 'disarm' ? listSettingOwners(editor.draft.state, cluster, 'ha-disarmed', 'update') : []
  const decision = decideWhetherToRevert(otherOwners)
  const { isUndoing: _, ...release } = haRelease
  const action = { do: 'arm-ha', ...release } as const
  if (decision.action === 'leave' || editor.wasActionAccepted(action)) {
    editor.setHost({ haRelease: undefined })
    editor.set({ turn: editor.run.turn + 1 })
  } else if (decision.action === 'wait')
    editor.waitWithoutDeadline('ha-disarmed', `HA will stay disarmed for ${decision.reason}.`)
  else editor.send(action, { haRelease: { ...haRelease, isUndoing: true } })
  // Return false even if HA was just re-armed, because the next step needs a new observation in which HA manages its
  // guests again.
  return false
}
