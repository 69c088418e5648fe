import type { Configuration } from '../../config/configuration.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { getDependencies, listServices } from '../../core/dependencies/queries.ts'
import { isApplicationAlert } from '../../core/problems/correlation-rules.ts'
import type { RestartAnnouncement } from '../../core/state/features/applications.ts'
import type { State } from '../../core/state/types.ts'
import { toCanonicalAddress } from '../../io/addresses.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import { listLocalAddresses } from '../configuration/machine-facts.ts'

const MAX_TIMELINE_ENTRIES = 50

/** Returns the addresses that are never probed for a guest: those of the nodes, the power devices and the watchdog. */
export function listReservedAddresses(
  { hosts, proxmox }: Configuration,
  state: State,
  models: readonly ClusterModel[],
  findHostName: (cluster: string, node: string) => string | undefined,
): ReadonlySet<string> {
  const map = getDependencies(state)
  const nodeHosts = new Set(
    models.flatMap(({ cluster, nodes }) => nodes.map(({ name }) => findHostName(cluster, name))),
  )
  const machines = hosts.filter(({ name, levels }) => nodeHosts.has(name) || levels.length > 0)
  const addresses = [
    ...listLocalAddresses(),
    ...models.flatMap(({ nodes }) => nodes.flatMap(({ ip }) => ip ?? [])),
    ...machines.flatMap(({ name, address }) => map.hostAddresses[name] ?? address),
    ...proxmox.flatMap(({ endpoints }) => endpoints.map(({ url }) => new URL(url).hostname)),
    ...(['power-device', 'watchdog'] as const)
      .flatMap((kind) => listServices(map, kind))
      .flatMap((each) => each.addresses),
  ]
  return new Set(addresses.map(toCanonicalAddress))
}

/**
 * Reads what has become of the alert that announced a restart. `guestKey` has the form `CLUSTER/TYPE/VMID`. A message can
 * link to another alert about the guest's applications, so acknowledging any of them counts.
 */
export function readAnnouncement(
  store: Pick<AlertStore, 'transact'>,
  { alerts }: State,
  guestKey: string,
  announcedMs: number,
): RestartAnnouncement | undefined {
  const { fired, raised } = alerts[`PveApplicationRestart/${guestKey}`] ?? {}
  if (fired === undefined || raised?.facts?.occurrenceId !== String(announcedMs)) return undefined
  const related = Object.values(alerts)
    .flatMap((alert) => (isApplicationAlert(alert.name) ? (alert.fired ?? []) : []))
    .filter(({ labels }) => `${labels.cluster}/${labels.guest}` === guestKey)
  const result = store.transact((rows) => {
    const incident = rows.findFiringIncident(fired.fingerprint)
    const sentMs =
      incident && rows.timeline(incident.id, MAX_TIMELINE_ENTRIES).find(({ kind }) => kind === 'sent')?.atMs
    const isAcknowledged = related.some(
      ({ fingerprint }) => (rows.findFiringIncident(fingerprint)?.acknowledged?.atMs ?? 0) >= announcedMs,
    )
    return { sentMs, isAcknowledged: isAcknowledged || (sentMs !== undefined && incident?.muted !== undefined) }
  })
  return result.ok ? result.value : undefined
}
