import type { Draft } from '../state/draft.ts'
import type { ClusterActionByKind, PlanAction } from '../state/features/cluster-actions.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { getMacAddresses, listDestinations } from './addresses.ts'
import { mayBeWokenByPeer } from './means.ts'

export const WAKE_ACTION_TIMEOUT_MS = 20_000

/**
 * Returns the action that wakes a host by every means, for a caller that needs its result. `host` is undefined if the
 * host is no longer configured, and `mac` is the address that it had.
 */
export function buildWakeAction(
  state: State,
  host: HostPolicy | undefined,
  target: { readonly host: string; readonly node: string; readonly mac?: string },
): ClusterActionByKind<'wake'> {
  const destinations = host === undefined ? [] : listDestinations(state, host)
  const [first] = destinations
  return { do: 'wake', ...target, ...(first && { mac: first.mac, destinations }) }
}

/** Sends a packet to each address, and asks another node to send one too, because it may be nearer to the host. */
export function sendWakePackets(draft: Draft, host: HostPolicy, purpose: PlanAction['purpose']): void {
  const { state } = draft
  const { name, cluster } = host
  for (const to of listDestinations(state, host)) draft.addEffect({ kind: 'wake-on-lan', host: name, ...to })
  if (getMacAddresses(state, host)?.proxmox === undefined || !mayBeWokenByPeer(state, host)) return
  const node = getClusterFeeds(state).peers[cluster]?.nodeNames?.[name] ?? host.node ?? name
  const envelope = { id: draft.newId('action'), limitMs: WAKE_ACTION_TIMEOUT_MS, cluster, purpose }
  draft.addEffect({ kind: 'action', action: { ...envelope, do: 'wake', node, host: name } })
}
