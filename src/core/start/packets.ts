import { activePowerOutage } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import type { PlanAction } from '../state/features/cluster-actions.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getMacAddresses, listDestinations } from './addresses.ts'
import { mayBeWokenByPeer } from './means.ts'

const WAKE_ACTION_TIMEOUT_MS = 20_000

/**
 * Sends a packet to each address, and asks another node to send one too, because it may be nearer to the host. Returns
 * the ID of that action. The plan, which gives no `purpose`, asks even if the address in Proxmox could not be read.
 */
export function sendWakePackets(draft: Draft, host: HostPolicy, purpose: PlanAction['purpose']): string | undefined {
  const { state } = draft
  const { name, cluster } = host
  for (const to of listDestinations(state, host)) draft.addEffect({ kind: 'wake-on-lan', host: name, ...to })
  const isWorthAsking = purpose === undefined || getMacAddresses(state, host)?.proxmox !== undefined
  if (!isWorthAsking || !mayBeWokenByPeer(state, host)) return undefined
  const knownNode =
    getClusterFeeds(state).peers[cluster]?.nodeNames?.[name] ?? activePowerOutage(state)?.hosts[name]?.node
  const envelope = { id: draft.newId('action'), limitMs: WAKE_ACTION_TIMEOUT_MS, cluster, purpose }
  draft.addEffect({
    kind: 'action',
    action: { ...envelope, do: 'wake', node: knownNode ?? host.node ?? name, host: name },
  })
  return envelope.id
}
