import type { ClusterModel } from '../../../core/cluster/model-types.ts'
import { findWitnessesToAsk } from '../../../core/evidence/guest-replies.ts'
import { isGoodResponse, mayReplyFromElsewhere } from '../../../core/guests/witnesses.ts'
import type { Evidence } from '../../../core/state/features/evidence.ts'
import type { NodeWitnesses, Witness } from '../../../core/state/features/witnesses.ts'
import type { State } from '../../../core/state/types.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { HostProber, Probe, ProbeDriver } from '../../../ports/probe.ts'
import { runProbeWithDeadline } from '../../probe-rounds.ts'
import type { GuestMonitorDeps } from '../deps.ts'

type ProbeKind = 'icmp' | 'http' | 'https'

export type WitnessProberDeps = {
  readonly clock: Clock
  readonly drivers: Readonly<Record<ProbeKind, ProbeDriver>>
  readonly state: () => State
  readonly getCluster: (cluster: string) => Pick<GuestMonitorDeps, 'model' | 'applications'> | undefined
  /** Returns where a witness is really reached, or undefined if nothing may be sent to it. Only the lab sets this. */
  readonly forward?: (witness: Witness) => Witness | undefined
}

/** This is how long a host's own ping waits by default, so asking its guests delays no round. */
const TIMEOUT = '3s'

/** Asks the guests of silent nodes. While all nodes reply, it sends nothing. */
export class WitnessProber implements HostProber {
  readonly #deps: WitnessProberDeps
  readonly #probes = new Map<ProbeKind, Promise<Probe>>()

  constructor(deps: WitnessProberDeps) {
    this.#deps = deps
  }

  /** Returns one result for each node whose guests were asked. */
  async runRound(round: number, deadlineMs: number, signal: AbortSignal, hosts?: readonly string[]) {
    const { clock } = this.#deps
    const sentAt = clock.now()
    const nodes = this.#listNodesToAsk(hosts)
    if (nodes.length === 0) return []
    const byKind = Map.groupBy(
      nodes.flatMap(({ witnesses }) => witnesses),
      ({ web }): ProbeKind => web?.protocol ?? 'icmp',
    )
    const rounds = [...byKind].map(([kind, witnesses]) => this.#ask(kind, witnesses, deadlineMs / clock.pace, signal))
    const responding = new Set((await Promise.all(rounds)).flat())
    const common = { vantage: 'here', channel: 'guests', round, sentAt, receivedAt: clock.now() }
    return nodes.map(({ host, witnesses }): Evidence => {
      const replied = witnesses.find((each) => responding.has(each))?.title
      return replied === undefined
        ? { ...common, host, says: 'silence', proves: 'none', detail: 'no reply', guests: {} }
        : { ...common, host, says: 'life', proves: 'kernel', detail: `${replied} replied`, guests: { replied } }
    })
  }

  async close(): Promise<void> {
    for (const probe of this.#probes.values()) await (await probe).close()
  }

  #listNodesToAsk(hosts: readonly string[] | undefined) {
    const state = this.#deps.state()
    const now = this.#deps.clock.now()
    const models = new Map<string, ClusterModel>()
    return state.policy.hosts.flatMap((host) => {
      if (hosts?.includes(host.name) === false) return []
      const stored = findWitnessesToAsk(state, host, hosts !== undefined, now)
      const cluster = stored && this.#deps.getCluster(host.cluster)
      if (stored === undefined || cluster === undefined) return []
      const model = models.getOrInsertComputed(host.cluster, () => cluster.model())
      const witnesses = selectValid(stored, model, cluster.applications.listTakenAddresses(model))
      return witnesses.length === 0 ? [] : { host: host.name, witnesses }
    })
  }

  /** Returns the witnesses that have responded. A probe that cannot run is as good as no reply. */
  async #ask(kind: ProbeKind, witnesses: readonly Witness[], deadlineMs: number, signal: AbortSignal) {
    const { drivers, forward = (witness) => witness } = this.#deps
    const requests = witnesses.flatMap((witness, index) => {
      const { address, web } = forward(witness) ?? {}
      const settings = drivers[kind].schema.safeParse({
        timeout: TIMEOUT,
        ...(web && { port: web.port, path: web.path }),
      })
      if (address === undefined || !settings.success) return []
      return { witness, target: { id: `guests/${index}`, address, settings: settings.data } }
    })
    if (requests.length === 0) return []
    const probe = this.#probes.getOrInsertComputed(kind, () => drivers[kind].create())
    const targets = requests.map(({ target }) => target)
    const results = await runProbeWithDeadline(probe, targets, deadlineMs, signal)
    return requests.flatMap(({ witness }, index) => {
      const result = results[index]
      return result?.outcome === 'life' && (kind === 'icmp' || isGoodResponse(result)) ? witness : []
    })
  }
}

function selectValid(
  { node, list }: NodeWitnesses,
  model: ClusterModel,
  { reserved, otherClusters }: Record<'reserved' | 'otherClusters', ReadonlySet<string>>,
): Witness[] {
  const isTaken = ({ address }: Witness) => reserved.has(address) || otherClusters.has(address)
  return list.filter((witness) => !isTaken(witness) && !mayReplyFromElsewhere(witness, node, model))
}
