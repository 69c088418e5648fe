import { addAbortListener } from 'node:events'
import { DNS_PORT, formatHostAndPort } from '../../../core/guests/applications/ports.ts'
import type {
  ApplicationEndpoint,
  ApplicationProtocol,
  ApplicationReply,
} from '../../../core/state/features/applications.ts'
import type { Probe, ProbeDriver, ProbeResult } from '../../../ports/probe.ts'

export type ApplicationTarget = ApplicationEndpoint & { readonly host: string }

type TcpProtocol = Exclude<ApplicationProtocol, 'dns'>
type AskNameServer = (server: string) => Promise<ApplicationReply>
type Replies = [ApplicationTarget, ApplicationReply][]
type ReadyProbe = { readonly probe: Promise<Probe>; readonly defaults: object }

const TIMEOUT = '10s'
const DEADLINE_MS = 25_000

/** Probes applications with the drivers that probe hosts, which send one GET and keep no body, or with a DNS query. */
export class ApplicationProbes {
  readonly #drivers: Readonly<Record<TcpProtocol, ProbeDriver>>
  readonly #askNameServer: AskNameServer
  readonly #probes = new Map<TcpProtocol, ReadyProbe>()

  constructor(drivers: Readonly<Record<TcpProtocol, ProbeDriver>>, askNameServer: AskNameServer) {
    this.#drivers = drivers
    this.#askNameServer = askNameServer
  }

  async probe(
    targets: readonly ApplicationTarget[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<ApplicationTarget, ApplicationReply>> {
    const groups = Map.groupBy(targets, ({ protocol }) => protocol)
    const rounds = [...groups].map(([protocol, group]) =>
      protocol === 'dns' ? this.#query(group, signal) : this.#connect(protocol, group, signal),
    )
    return new Map((await Promise.all(rounds)).flat())
  }

  async #connect(protocol: TcpProtocol, targets: ApplicationTarget[], signal: AbortSignal): Promise<Replies> {
    const { probe, defaults } = this.#getProbe(protocol)
    const requests = targets.map(({ host, port, path }, index) => ({
      id: String(index),
      address: host,
      settings: { ...defaults, port, path },
    }))
    const results = await (await probe).round(requests, DEADLINE_MS, signal)
    return results.flatMap((result): Replies => {
      const target = targets[Number(result.id)]
      return target === undefined ? [] : [[target, toReply(target, result)]]
    })
  }

  /** A query cannot be cancelled, so a shutdown only stops waiting for it. */
  async #query(targets: ApplicationTarget[], signal: AbortSignal): Promise<Replies> {
    const { promise: cancellation, resolve } = Promise.withResolvers<ApplicationReply>()
    using _ = addAbortListener(signal, () => resolve({ outcome: 'unknown', detail: 'the check was cancelled' }))
    const queries = targets.map(async (target): Promise<Replies[number]> => {
      const reply = await Promise.race([this.#askNameServer(formatNameServer(target)), cancellation])
      return [target, { ...reply, address: target.host, isReachable: reply.outcome === 'answered' }]
    })
    return await Promise.all(queries)
  }

  async close(): Promise<void> {
    for (const { probe } of this.#probes.values()) await (await probe).close()
  }

  #getProbe(protocol: TcpProtocol): ReadyProbe {
    const driver = this.#drivers[protocol]
    const ready = this.#probes.get(protocol) ?? {
      probe: driver.create(),
      defaults: driver.schema.parse({ port: 80, timeout: TIMEOUT }) as object,
    }
    this.#probes.set(protocol, ready)
    return ready
  }
}

export function formatNameServer({ host, port }: ApplicationTarget): string {
  return port === DNS_PORT ? host : formatHostAndPort(host, port)
}

function toReply({ protocol, host }: ApplicationTarget, result: ProbeResult): ApplicationReply {
  const { outcome, proves, detail, httpStatus, isConnected, speaksTls, namesTransmission } = result
  if (outcome !== 'life' && outcome !== 'silence') return { outcome: 'unknown', detail }
  const isBadStatus = httpStatus !== undefined && (httpStatus < 200 || httpStatus >= 500)
  const hasAnswered = protocol === 'tcp' ? isConnected : proves === 'userland' && !isBadStatus
  return {
    outcome: hasAnswered ? 'answered' : 'failed',
    detail,
    httpStatus,
    isConnected,
    isTimeout: outcome === 'silence' || result.hasTimedOut === true || httpStatus === 504,
    speaksTls,
    certificate: result.certificate,
    namesTransmission,
    address: result.resolvedAddress ?? host,
    isReachable: outcome === 'life',
  }
}
