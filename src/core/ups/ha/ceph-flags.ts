import { INITIAL_ATTEMPT, isInFlight, mayRetry, sendPowerPlanAction } from '../../actions/attempt.ts'
import { decideWhetherToRevert, listSettingOwners } from '../../actions/shared-settings.ts'
import type { CephFlag } from '../../state/features/cluster-actions.ts'
import type { ClusterProgress } from '../../state/features/ups.ts'
import type { OutageEditor } from '../outage-editor.ts'

const CEPH_ACTION_TIMEOUT_MS = 30_000
const MAX_CEPH_FLAG_ATTEMPTS = 3

/**
 * The only Ceph flag that the power failure plan sets. It is set after a node's guests have stopped, so that Ceph does
 * not rebalance while the node's OSDs are offline (pve-docs, pveceph.adoc, "Shutdown Proxmox VE + Ceph HCI Cluster").
 * Other flags do more harm than good: for example, `pause` stops all I/O, even for running guests. If an operator has
 * already set `noout`, the plan does not change it.
 */
const NOOUT_FLAG: CephFlag = 'noout'

/** Sets Ceph's `noout` flag before the first Ceph node shuts down. A failure never prevents the shutdown. */
export function setNooutFlag(editor: OutageEditor, name: string): 'wait' | 'go' {
  const cluster = editor.cluster(name)
  const { ceph, cephAttempt } = cluster
  const clusterStatus = editor.getClusterState(name)
  if (clusterStatus?.ceph !== true || ceph === 'set') return 'go'
  if (ceph === 'clear' && clusterStatus.cephFlags?.includes(NOOUT_FLAG) === true) return 'go'
  if (ceph === 'setting' && cephAttempt.attempts >= MAX_CEPH_FLAG_ATTEMPTS && cephAttempt.actionId === undefined)
    return 'go'
  if (listHarmfulCephFlags(cluster).length > 0 || !mayRetry(editor.draft, cephAttempt)) return 'wait'
  const action = { do: 'ceph-flags', cluster: name, set: true, flags: [NOOUT_FLAG] } as const
  const attempt = sendPowerPlanAction(
    editor.draft,
    ceph === 'setting' ? cephAttempt : INITIAL_ATTEMPT,
    action,
    CEPH_ACTION_TIMEOUT_MS,
  )
  editor.setCluster(name, { ceph: 'setting', cephFlags: [NOOUT_FLAG], cephAttempt: attempt })
  return 'wait'
}

/** Returns the Ceph flags that the power failure plan has to clear. */
export function cephFlagsToClear({ cephFlags = [] }: ClusterProgress): readonly CephFlag[] {
  return cephFlags
}

function listHarmfulCephFlags(cluster: ClusterProgress): readonly CephFlag[] {
  return cephFlagsToClear(cluster).filter((flag) => flag !== NOOUT_FLAG)
}

/** Clears the plan's flags other than `noout` at once, so that running guests can access their storage again. */
export function clearHarmfulCephFlags(editor: OutageEditor): void {
  for (const cluster of Object.values(editor.outage.clusters)) {
    const { cluster: name, ceph, cephAttempt } = cluster
    const flags = listHarmfulCephFlags(cluster)
    if (flags.length === 0 || ceph === 'clearing' || !mayRetry(editor.draft, cephAttempt)) continue
    const action = { do: 'ceph-flags', cluster: name, set: false, flags } as const
    editor.setCluster(name, {
      cephAttempt: sendPowerPlanAction(editor.draft, cephAttempt, action, CEPH_ACTION_TIMEOUT_MS),
    })
  }
}

/** Updates the cluster's progress after a request to set or clear Ceph flags has succeeded. */
export function recordCephFlagsChanged(editor: OutageEditor, name: string): void {
  const cluster = editor.cluster(name)
  const attemptReset = { cephAttempt: INITIAL_ATTEMPT }
  if (cluster.ceph === 'clearing') editor.setCluster(name, { ...attemptReset, ceph: 'clear', cephFlags: undefined })
  else if (listHarmfulCephFlags(cluster).length > 0)
    editor.setCluster(name, { ...attemptReset, cephFlags: [NOOUT_FLAG] })
  else editor.setCluster(name, { ...attemptReset, ceph: 'set' })
}

/**
 * Clears the Ceph flags that the plan set, and reports whether all are cleared. If `waitForHealth` is true, `noout`
 * stays until Ceph is healthy, so that OSDs that are still starting are not marked out.
 */
export function clearCephFlags(editor: OutageEditor, name: string, waitForHealth: boolean): boolean {
  const cluster = editor.cluster(name)
  const { ceph, cephAttempt } = cluster
  if (ceph === 'clear') return true
  if (ceph !== 'clearing' && listHarmfulCephFlags(cluster).length === 0) {
    const decision = decideWhetherToRevert(listSettingOwners(editor.state, name, 'noout', 'ups'))
    if (decision.action === 'leave' && !isInFlight(editor.draft, cephAttempt)) {
      editor.setCluster(name, { ceph: 'clear', cephFlags: undefined, cephAttempt: INITIAL_ATTEMPT })
      return true
    }
    const clusterStatus = editor.getClusterState(name)
    const isHealthy =
      clusterStatus?.trusted === true && clusterStatus.ceph && (clusterStatus.cephTroubles ?? []).length === 0
    if (decision.action !== 'undo' || (waitForHealth && !isHealthy)) return false
  }
  if (mayRetry(editor.draft, cephAttempt)) {
    const action = { do: 'ceph-flags', cluster: name, set: false, flags: cephFlagsToClear(cluster) } as const
    const attempt = sendPowerPlanAction(
      editor.draft,
      ceph === 'clearing' ? cephAttempt : INITIAL_ATTEMPT,
      action,
      CEPH_ACTION_TIMEOUT_MS,
    )
    editor.setCluster(name, { ceph: 'clearing', cephFlags: cephFlagsToClear(cluster), cephAttempt: attempt })
  }
  return false
}
