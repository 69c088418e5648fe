import { isInFlight, mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { letGo, ownersOf } from '../../actions/shared-settings.ts'
import type { CephFlag } from '../../state/features/cluster-actions.ts'
import type { ClusterProgress } from '../../state/features/ups.ts'
import type { OutageEdit } from '../outage-edit.ts'

const LIMIT_MS = 30_000
const TRIES = 3

/**
 * `noout` alone, once the guests of a node are down: its OSDs are not to be filled up elsewhere while it is away
 * (pve-docs, pveceph.adoc, "Shutdown Proxmox VE + Ceph HCI Cluster"). Other flags stop more than that: `pause` all reads
 * and writes of the cluster, also of guests that still run. One that somebody else has set is left alone.
 */
const FLAG: CephFlag = 'noout'

/** What earlier versions set before a node went, in the order in which they are taken off: `pause` stops all I/O. */
export const OLD_CEPH_FLAGS = ['pause', 'nodown', 'nobackfill', 'norebalance', 'norecover', 'noout'] as const

/** The flag is set before the first Ceph node goes. It never keeps a node from going down. */
export function setCephFlag(edit: OutageEdit, name: string): 'wait' | 'go' {
  const cluster = edit.cluster(name)
  const { ceph, cephAsk } = cluster
  const site = edit.site(name)
  if (site?.ceph !== true || ceph === 'set') return 'go'
  if (ceph === 'clear' && site.cephFlags?.includes(FLAG) === true) return 'go'
  if (ceph === 'setting' && cephAsk.attempts >= TRIES && cephAsk.errand === undefined) return 'go'
  if (oldFlagsOf(cluster).length > 0 || !mayRetry(edit.draft, cephAsk)) return 'wait'
  const work = { do: 'ceph-flags', cluster: name, set: true, flags: [FLAG] } as const
  const ask = sendPlanAction(edit.draft, ceph === 'setting' ? cephAsk : NO_ATTEMPT, work, LIMIT_MS)
  edit.setCluster(name, { ceph: 'setting', cephFlags: [FLAG], cephAsk: ask })
  return 'wait'
}

/** What is ours to take off. An earlier version set six of them, and did not write down which. */
export function flagsOf({ ceph, cephFlags }: ClusterProgress): readonly CephFlag[] {
  return cephFlags ?? (ceph === 'clear' ? [] : OLD_CEPH_FLAGS)
}

function oldFlagsOf(cluster: ClusterProgress): readonly CephFlag[] {
  return flagsOf(cluster).filter((flag) => flag !== FLAG)
}

/** A newer version that takes over in the middle of a power failure gives guests that still run their storage back. */
export function releaseOldFlags(edit: OutageEdit): void {
  for (const cluster of Object.values(edit.outage.clusters)) {
    const { cluster: name, ceph, cephAsk } = cluster
    const flags = oldFlagsOf(cluster)
    if (flags.length === 0 || ceph === 'clearing' || !mayRetry(edit.draft, cephAsk)) continue
    const work = { do: 'ceph-flags', cluster: name, set: false, flags } as const
    edit.setCluster(name, { cephAsk: sendPlanAction(edit.draft, cephAsk, work, LIMIT_MS) })
  }
}

/** What was asked of Ceph last is done. */
export function noteCephFlags(edit: OutageEdit, name: string): void {
  const cluster = edit.cluster(name)
  const done = { cephAsk: NO_ATTEMPT }
  if (cluster.ceph === 'clearing') edit.setCluster(name, { ...done, ceph: 'clear', cephFlags: undefined })
  else if (oldFlagsOf(cluster).length > 0) edit.setCluster(name, { ...done, cephFlags: [FLAG] })
  else edit.setCluster(name, { ...done, ceph: 'set' })
}

/**
 * Reports whether no flag of the plan is left. While `isPatient`, `noout` stays until Ceph is healthy, so that OSDs which
 * are still starting are not marked out.
 */
export function clearCephFlags(edit: OutageEdit, name: string, isPatient: boolean): boolean {
  const cluster = edit.cluster(name)
  const { ceph, cephAsk } = cluster
  if (ceph === 'clear') return true
  if (ceph !== 'clearing' && oldFlagsOf(cluster).length === 0) {
    const next = letGo(ownersOf(edit.state, name, 'noout', 'ups'))
    if (next.do === 'leave' && !isInFlight(edit.draft, cephAsk)) {
      edit.setCluster(name, { ceph: 'clear', cephFlags: undefined, cephAsk: NO_ATTEMPT })
      return true
    }
    const site = edit.site(name)
    const isHealthy = site?.trusted === true && site.ceph && (site.cephTroubles ?? []).length === 0
    if (next.do !== 'undo' || (isPatient && !isHealthy)) return false
  }
  if (mayRetry(edit.draft, cephAsk)) {
    const work = { do: 'ceph-flags', cluster: name, set: false, flags: flagsOf(cluster) } as const
    const ask = sendPlanAction(edit.draft, ceph === 'clearing' ? cephAsk : NO_ATTEMPT, work, LIMIT_MS)
    edit.setCluster(name, { ceph: 'clearing', cephFlags: flagsOf(cluster), cephAsk: ask })
  }
  return false
}
