import { isAlert } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import type { ClusterContext } from '../../checks/frame/check.ts'
import { createClusterContext } from '../../checks/frame/context.ts'
import { indexGuestsById } from '../../cluster/guest-state.ts'
import { guestsNotStartedAtBoot } from '../../cluster/missed-starts.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import type { State } from '../../state/types.ts'
import type { Site } from '../types.ts'

// This file looks up clusters, nodes and guests.

export function findClusterModel({ clusters }: Site, cluster: string | undefined): ClusterModel | undefined {
  return clusters.find((model) => model.cluster === cluster)
}

export function findCheckContext(site: Site, cluster: string | undefined): ClusterContext | undefined {
  const model = findClusterModel(site, cluster)
  return model && (site.getCheckContext ?? createClusterContext)(model)
}

export function hostToNodeName({ state }: Site, cluster: string, host: string): string {
  return getClusterFeeds(state).peers[cluster]?.nodeNames?.[host] ?? host
}

export function isClusterSilent({ policy, liveHosts }: State, cluster: string): boolean {
  const hosts = getPolicyIndex(policy).clusters.get(cluster)
  return hosts?.every(({ name }) => liveHosts[name]?.verdict !== 'up') === true
}

export function findAlertGuest(site: Site, { cluster, guest }: Labels): GuestModel | undefined {
  const model = findClusterModel(site, cluster)
  return model === undefined || guest === undefined ? undefined : indexGuestsById(model.guests).get(guest)
}

/** Returns the alert's guest, or the guests that its node did not start. */
export function listAlertGuests(site: Site, labels: Labels): readonly GuestModel[] {
  const { alertname, cluster, node = '' } = labels
  if (!isAlert(alertname, 'PveGuestNotStarted')) return [findAlertGuest(site, labels) ?? []].flat()
  const { model, boots = {} } = findCheckContext(site, cluster) ?? {}
  const boot = boots[node]
  return model === undefined || boot === undefined ? [] : guestsNotStartedAtBoot(node, boot, model)
}
