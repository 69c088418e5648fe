import { isInFlight, mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { decideSettingRelease, settingOwnersOf } from '../../actions/shared-settings.ts'
import type { CephFlag } from '../../state/features/cluster-actions.ts'
import type { ClusterProgress } from '../../state/features/ups.ts'
import type { OutageEditor } from '../outage-edit.ts'

const CEPH_ACTION_TIMEOUT_MS = 30_000
const MAX_CEPH_FLAG_ATTEMPTS = 3

/**
 * Only `noout` is set, once a node's guests are down, so that Ceph does not rebalance while its OSDs are offline
 * (pve-docs, pveceph.adoc, "Shutdown Proxmox VE + Ceph HCI Cluster"). Other flags do more harm: `pause` stops all I/O,
 * even of running guests. A flag that was set by hand is left alone.
 */
const NOOUT_FLAG: CephFlag = 'noout'

/**
 * The Ceph flags that earlier versions set, in the order in which they are cleared. `pause` is first because it stops
 * all I/O.
 */
export const OLD_CEPH_FLAGS = ['pause', 'nodown', 'nobackfill', 'norebalance', 'norecover', 'noout'] as const

/** Sets Ceph's `noout` flag before the first Ceph node shuts down. A failure never prevents the shutdown. */
export function setCephFlag(edit: OutageEditor, name: string): 'wait' | 'go' {
  const cluster = edit.cluster(name)
  const { ceph, cephAttempt } = cluster
  const site = edit.site(name)
  if (site?.ceph !== true || ceph === 'set') return 'go'
  if (ceph === 'clear' && site.cephFlags?.includes(NOOUT_FLAG) === true) return 'go'
  if (ceph === 'setting' && cephAttempt.attempts >= MAX_CEPH_FLAG_ATTEMPTS && cephAttempt.actionId === undefined)
    return 'go'
  if (legacyCephFlagsOf(cluster).length > 0 || !mayRetry(edit.draft, cephAttempt)) return 'wait'
  const work = { do: 'ceph-flags', cluster: name, set: true, flags: [NOOUT_FLAG] } as const
  const ask = sendPlanAction(edit.draft, ceph === 'setting' ? cephAttempt : NO_ATTEMPT, work, CEPH_ACTION_TIMEOUT_MS)
  edit.setCluster(name, { ceph: 'setting', cephFlags: [NOOUT_FLAG], cephAttempt: ask })
  return 'wait'
}

/** Returns the flags that the plan has to clear. An earlier version set six flags without recording them. */
export function cephFlagsToClear({ ceph, cephFlags }: ClusterProgress): readonly CephFlag[] {
  return cephFlags ?? (ceph === 'clear' ? [] : OLD_CEPH_FLAGS)
}

function legacyCephFlagsOf(cluster: ClusterProgress): readonly CephFlag[] {
  return cephFlagsToClear(cluster).filter((flag) => flag !== NOOUT_FLAG)
}

/**
 * Clears the additional Ceph flags that an earlier version set, if the watchdog was upgraded during a power failure, so
 * that running guests regain their storage.
 */
export function clearLegacyCephFlags(edit: OutageEditor): void {
  for (const cluster of Object.values(edit.outage.clusters)) {
    const { cluster: name, ceph, cephAttempt } = cluster
    const flags = legacyCephFlagsOf(cluster)
    if (flags.length === 0 || ceph === 'clearing' || !mayRetry(edit.draft, cephAttempt)) continue
    const work = { do: 'ceph-flags', cluster: name, set: false, flags } as const
    edit.setCluster(name, { cephAttempt: sendPlanAction(edit.draft, cephAttempt, work, CEPH_ACTION_TIMEOUT_MS) })
  }
}

/** Records that the last Ceph action has succeeded. */
export function recordCephFlagsChanged(edit: OutageEditor, name: string): void {
  const cluster = edit.cluster(name)
  const done = { cephAttempt: NO_ATTEMPT }
  if (cluster.ceph === 'clearing') edit.setCluster(name, { ...done, ceph: 'clear', cephFlags: undefined })
  else if (legacyCephFlagsOf(cluster).length > 0) edit.setCluster(name, { ...done, cephFlags: [NOOUT_FLAG] })
  else edit.setCluster(name, { ...done, ceph: 'set' })
}

/**
 * Clears the Ceph flags that the plan set, and reports whether all are cleared. If `isPatient` is true, `noout` stays
 * until Ceph is healthy, so that OSDs that are still starting are not marked out.
 */
export function clearCephFlags(edit: OutageEditor, name: string, isPatient: boolean): boolean {
  const cluster = edit.cluster(name)
  const { ceph, cephAttempt } = cluster
  if (ceph === 'clear') return true
  if (ceph !== 'clearing' && legacyCephFlagsOf(cluster).length === 0) {
    const next = decideSettingRelease(settingOwnersOf(edit.state, name, 'noout', 'ups'))
    if (next.do === 'leave' && !isInFlight(edit.draft, cephAttempt)) {
      edit.setCluster(name, { ceph: 'clear', cephFlags: undefined, cephAttempt: NO_ATTEMPT })
      return true
    }
    const site = edit.site(name)
    const isHealthy = site?.trusted === true && site.ceph && (site.cephTroubles ?? []).length === 0
    if (next.do !== 'undo' || (isPatient && !isHealthy)) return false
  }
  if (mayRetry(edit.draft, cephAttempt)) {
    const work = { do: 'ceph-flags', cluster: name, set: false, flags: cephFlagsToClear(cluster) } as const
    const ask = sendPlanAction(edit.draft, ceph === 'clearing' ? cephAttempt : NO_ATTEMPT, work, CEPH_ACTION_TIMEOUT_MS)
    edit.setCluster(name, { ceph: 'clearing', cephFlags: cephFlagsToClear(cluster), cephAttempt: ask })
  }
  return false
}
