import { describeDeadApiService, findDeadApiService } from '../cluster/daemons.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import { elapsedMs } from '../time.ts'
import { listGuestFates } from './guests.ts'
import { findClusterModel, hostToNodeName } from './subjects.ts'
import type { Cause, ProblemContext } from './types.ts'

/** The probes call a node without pveproxy wedged. This adds what its API and the other nodes know to such a cause. */
export function describeClosedPort(site: ProblemContext, cause: Cause): Partial<Cause> {
  const { host = '', cluster = '' } = cause
  const liveHost = site.state.liveHosts[host]
  if (liveHost?.verdict !== 'wedged' || liveHost.contradictedSince !== undefined) return {}
  const model = findClusterModel(site, cluster)
  const node = model?.nodes.find(({ name }) => name === hostToNodeName(site, cluster, host))
  if (model === undefined || node === undefined) return {}

  const isClosed = findDeadApiService(node, model) === 'pveproxy'
  // The API can be back a few seconds before the probes see that, which is no reason to ring.
  const { viewAgeMs = Number.POSITIVE_INFINITY } = node
  const hasReopened = Object.values(liveHost.latest).every(({ sentAt }) => viewAgeMs < elapsedMs(sentAt, model.at))
  const isReportedByPeers = model.nodes.length > 1 && (node.resourceRow?.uptimeS ?? 0) > 0
  const sparesGuests =
    (isClosed || hasReopened) &&
    isReportedByPeers &&
    isOnlyWebInterfaceProbed(site, host) &&
    listGuestFates(site, cause).every(({ state, guest }) => state === 'running' && guest.frozen === undefined)
  if (!isClosed) return { sparesGuests }
  const detail = describeDeadApiService(host, 'pveproxy')
  if (!sparesGuests) return { detail }
  return {
    sparesGuests,
    title: `The web interface of ${host} is down`,
    detail: `${detail} The other nodes report that its guests are running.`,
  }
}

/** A wedged host fails the probes of all its services. If SSH is among them, for example, more than pveproxy is broken. */
function isOnlyWebInterfaceProbed({ state }: ProblemContext, host: string): boolean {
  const { channels = [] } = getPolicyIndex(state.policy).host(host) ?? {}
  const [first, ...others] = channels.filter(({ proves }) => proves === 'userland')
  return first?.name.startsWith('https') === true && others.length === 0
}
