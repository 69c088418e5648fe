import type { Configuration } from '../../config/configuration.ts'
import type { AlertRecord } from '../../core/alert-catalog/built-in-types.ts'
import { toRecordKey } from '../../core/alert-catalog/names.ts'
import type { CheckInputs } from '../../core/checks/frame/context.ts'
import { listNodeAddresses } from '../../core/checks/nodes/bonds.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { getDependencies, listServices } from '../../core/dependencies/queries.ts'
import type { ApplicationRecord, RestartAnnouncement } from '../../core/state/features/applications.ts'
import type { State } from '../../core/state/types.ts'
import { toCanonicalAddress } from '../../io/addresses.ts'
import type { PairStatus } from '../../ports/pair.ts'
import { listLocalAddresses } from '../configuration/machine-facts.ts'
import type { ClusterServiceDeps } from './deps.ts'

const MAX_TIMELINE_ENTRIES = 50

/** Returns the addresses that are never probed for a guest: those of the nodes, the power devices and the watchdog. */
export function listReservedAddresses(
  { hosts, proxmox }: Configuration,
  state: State,
  models: readonly ClusterModel[],
  findHostName: (cluster: string, node: string) => string | undefined,
  getCheckInputs: (cluster: string) => CheckInputs | undefined,
): ReadonlySet<string> {
  const map = getDependencies(state)
  const nodeHosts = new Set(
    models.flatMap(({ cluster, nodes }) => nodes.map(({ name }) => findHostName(cluster, name))),
  )
  const machines = hosts.filter(({ name, levels }) => nodeHosts.has(name) || levels.length > 0)
  const addresses = [
    ...listLocalAddresses(),
    ...models.flatMap(({ nodes }) => nodes.flatMap(({ ip }) => ip ?? [])),
    ...models.flatMap((model) => listNodeAddresses(model, getCheckInputs(model.cluster))),
    ...machines.flatMap(({ name, address }) => map.hostAddresses[name] ?? address),
    ...proxmox.flatMap(({ endpoints }) => endpoints.map(({ url }) => new URL(url).hostname)),
    ...(['power-device', 'watchdog'] as const)
      .flatMap((kind) => listServices(map, kind))
      .flatMap((each) => each.addresses),
  ]
  return new Set(addresses.map(toCanonicalAddress))
}

/** Reports whether another instance keeps the history of applications. One of another version may not. */
export function isLeaderRecording({ name, leader, etcdError, instances }: PairStatus): boolean {
  if (etcdError !== undefined || leader === undefined || leader.name === name) return false
  const findVersion = (instance: string) => instances.find((each) => each.name === instance)?.version
  return findVersion(leader.name) === findVersion(name)
}

/**
 * Reads what has become of the alerts about a guest's latest outage, and of the one that announced its restart.
 * `guestKey` has the form `CLUSTER/TYPE/VMID`.
 */
export function readAnnouncement(
  { store, readCancelButtons }: Pick<ClusterServiceDeps, 'store' | 'readCancelButtons'>,
  { alerts }: State,
  guestKey: string,
  { restart, down }: ApplicationRecord,
): RestartAnnouncement | undefined {
  const [cluster, , vmid] = guestKey.split('/')
  const announcement = alerts[toRecordKey('PveApplicationRestart', guestKey)]
  const isCurrent = restart !== undefined && announcement?.raised?.facts?.occurrenceId === String(restart.announcedMs)
  const isUnderWay = restart !== undefined && restart.stage !== 'failed'
  const outageMs = isUnderWay ? restart.outageMs : Math.max(...down.map((each) => each.outageMs))
  const related = down
    .filter((each) => each.outageMs >= outageMs)
    .flatMap(({ id }) =>
      (['PveApplicationDown', 'PveApplicationMissing'] as const).map(
        (name) => alerts[toRecordKey(name, `${cluster}/${vmid}/${id}`)],
      ),
    )
  const result = store.transact((rows) => {
    const findIncident = (alert: AlertRecord | undefined) =>
      alert?.fired && rows.findFiringIncident(alert.fired.fingerprint)
    const incident = isCurrent ? findIncident(announcement) : undefined
    const sentMs =
      incident && rows.timeline(incident.id, MAX_TIMELINE_ENTRIES).find(({ kind }) => kind === 'sent')?.atMs
    const isAcknowledged = [announcement, ...related].some((alert) => findIncident(alert)?.acknowledged !== undefined)
    const isCancelled = sentMs !== undefined && incident?.muted !== undefined
    return {
      incidentId: incident?.id,
      sentMs,
      isAcknowledged: isAcknowledged || isCancelled,
      ...(incident?.muted?.by === 'silence' && { isMuted: true }),
    }
  })
  if (!result.ok) return undefined
  const { incidentId, ...delivery } = result.value
  const isCancellable = incidentId !== undefined && restart?.stage === 'announced'
  return isCancellable ? { ...delivery, ...readCancelButtons(incidentId) } : delivery
}
