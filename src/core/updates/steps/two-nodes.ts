import { decideSettingRelease, settingOwnersOf } from '../../actions/shared-settings.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import { list } from '../../phrase.ts'
import type { HostUpdate } from '../../state/features/updates.ts'
import type { HostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-edit.ts'
import { otherNodeOfTwoNodeCluster } from '../site.ts'

type HaRelease = NonNullable<HostUpdate['haRelease']>

/**
 * In a two-node cluster without a QDevice, the other node loses quorum when this one reboots or restarts corosync, and
 * fences itself if its LRM holds the watchdog. Returns true if no LRM holds or can take the watchdog. Otherwise it asks
 * HA to release the watchdogs, or waits.
 */
export function releaseWatchdogs(edit: UpdateRunEditor, { site, node }: HostContext): boolean {
  if (otherNodeOfTwoNodeCluster(site, node.node) === undefined) return true
  const { disarmed, services, holding } = site.ha
  if ((disarmed || services.length === 0) && holding.length === 0) return true
  const release = chooseHaReleaseMethod(edit, site.ha)
  if (!disarmed && (release.method === 'disarm' || services.length > 0)) {
    edit.send({ do: 'quiet-ha', ...release }, { haRelease: release })
  } else {
    const sentence = `HA has not released its watchdog on ${list(holding)} yet. With pve-ha-manager older than 5.1.3, this takes ten minutes.`
    edit.wait('ha-not-released', sentence, LRM_IDLE_MS + edit.policy.waitDeadlineMs)
  }
  return false
}

function chooseHaReleaseMethod(
  { host, run }: UpdateRunEditor,
  { canDisarm, services }: HostContext['site']['ha'],
): HaRelease {
  const known = host.haRelease
  // The Proxmox API client refuses to disarm HA while one node still has an older version, such as after the first
  // host's upgrade.
  const isRefused = run.lastAction?.result?.code === 'not-supported'
  if (known?.method !== 'ignore' && canDisarm && !isRefused) return { method: 'disarm' }
  // A resource that is ignored already is no longer listed, so its requested state has to be kept from the earlier attempt.
  const before = known?.method === 'ignore' ? known.services : []
  return {
    method: 'ignore',
    services: [...before, ...services.filter(({ sid }) => !before.some((each) => each.sid === sid))],
  }
}

/**
 * Undoes the release of the watchdogs, and reports whether that is done. It is called only while the cluster has
 * quorum.
 */
export function rearmHa(edit: UpdateRunEditor): boolean {
  const { haRelease, cluster } = edit.host
  if (haRelease === undefined) return true
  const others =
    haRelease.method === 'disarm' ? settingOwnersOf(edit.draft.state, cluster, 'ha-disarmed', 'update') : []
  const next = decideSettingRelease(others)
  const { isUndoing: _, ...release } = haRelease
  const work = { do: 'arm-ha', ...release } as const
  if (next.do === 'leave' || edit.wasActionAccepted(work)) {
    edit.setHost({ haRelease: undefined })
    edit.set({ turn: edit.run.turn + 1 })
  } else if (next.do === 'wait') edit.rest('ha-disarmed', `HA will stay disarmed for ${next.reason}.`)
  else edit.send(work, { haRelease: { ...haRelease, isUndoing: true } })
  // The next step needs a new observation in which HA manages its guests again.
  return false
}
