import type { GuestRow } from '../../api/page.ts'
import type { CheckAlertName } from '../../core/alert-catalog/names.ts'
import { awaitsSignOfLife } from '../../core/checks/guests/guest-stuck.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { findCondition } from '../../core/power/presence/presence.ts'
import { toGuestRecordKey } from '../../core/problems/down/guests.ts'
import { nodeToHostName } from '../../core/state/node-hosts.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { findFailingSubjects } from './cluster.ts'
import { getCheckContext, getGuestRuns } from './cluster-models.ts'

type DisplayState = Pick<GuestRow, 'state' | 'tone'>

const FAILURE_ALERTS: readonly CheckAlertName[] = [
  'PveGuestDown',
  'PveGuestLeftDown',
  'PveGuestFrozen',
  'PveGuestStuck',
]

const DOWN: DisplayState = { state: 'down', tone: 'critical' }
const STOPPED: DisplayState = { state: 'stopped', tone: 'unknown' }

/** Returns a function that gives the state of a guest in this cluster, as every screen shows it. */
export function createGuestStateReader(daemon: Daemon, model: ClusterModel): (guest: GuestModel) => DisplayState {
  const state = daemon.state()
  const context = getCheckContext(model)
  const failingIds = new Set(FAILURE_ALERTS.flatMap((alert) => [...findFailingSubjects(model, alert)]))
  const downRecords = new Map(daemon.alerting?.recallProblems?.().down?.records.map((record) => [record.key, record]))
  const nodeNames = model.nodes.map(({ name }) => name)
  const downNodes = new Set(
    nodeNames.filter((node) => findCondition(state, nodeToHostName(state, model.cluster, node)) === 'down'),
  )

  function describeRunning(guest: GuestModel): DisplayState {
    const { id, frozen, lock } = guest
    if (failingIds.has(id)) return frozen === undefined ? DOWN : { state: 'frozen', tone: 'critical' }
    if (frozen !== undefined) return { state: frozen, tone: 'unknown' }
    if (context.evidence.wasReportedHung?.(id, context.now)) return { state: 'hung', tone: 'critical' }
    if (awaitsSignOfLife(guest, context)) return { state: 'starting', tone: 'warning' }
    return lock === undefined ? { state: 'running', tone: 'ok' } : { state: lock, tone: 'info' }
  }

  return (guest) => {
    const { id, node, template, running } = guest
    if (template) return { state: 'template', tone: 'unknown' }
    // Proxmox lists the guests of a dead node as running for a while.
    const isNodeDown = downNodes.has(node)
    if (running && !isNodeDown) return describeRunning(guest)
    if (running === undefined && !isNodeDown) return { state: 'unknown', tone: 'warning' }
    const downBy = downRecords.get(toGuestRecordKey(model.cluster, id))?.by
    const run = getGuestRuns(model)?.[id]
    if (downBy === undefined && run?.stop?.cause === 'person') return STOPPED
    if (downBy === 'failure' || failingIds.has(id)) return DOWN
    if (downBy === 'plan') return { state: 'shut down', tone: 'warning' }
    const wasSeenStopped = running === false || run?.stoppedMs !== undefined
    return wasSeenStopped ? STOPPED : { state: 'node off', tone: 'unknown' }
  }
}
