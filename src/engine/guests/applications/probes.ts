import type {
  ApplicationEndpoint,
  ApplicationProtocol,
  ApplicationReply,
} from '../../../core/state/features/applications.ts'
import type { Probe, ProbeDriver, ProbeResult } from '../../../ports/probe.ts'

export type ApplicationTarget = ApplicationEndpoint & { readonly host: string }

type ReadyProbe = { readonly probe: Promise<Probe>; readonly defaults: object }

const TIMEOUT = '10s'
const DEADLINE_MS = 25_000

/** Probes applications with the drivers that probe hosts. These send one GET, and keep no body. */
export class ApplicationProbes {
  readonly #drivers: Readonly<Record<ApplicationProtocol, ProbeDriver>>
  readonly #probes = new Map<ApplicationProtocol, ReadyProbe>()

  constructor(drivers: Readonly<Record<ApplicationProtocol, ProbeDriver>>) {
    this.#drivers = drivers
  }

  async probe(
    targets: readonly ApplicationTarget[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<ApplicationTarget, ApplicationReply>> {
    const replies = new Map<ApplicationTarget, ApplicationReply>()
    const rounds = [...Map.groupBy(targets, ({ protocol }) => protocol)].map(async ([protocol, group]) => {
      const { probe, defaults } = this.#getProbe(protocol)
      const requests = group.map(({ host, port, path }, index) => ({
        id: String(index),
        address: host,
        settings: { ...defaults, port, path },
      }))
      for (const result of await (await probe).round(requests, DEADLINE_MS, signal)) {
        const target = group[Number(result.id)]
        if (target !== undefined) replies.set(target, toReply(target, result))
      }
    })
    await Promise.all(rounds)
    return replies
  }

  async close(): Promise<void> {
    for (const { probe } of this.#probes.values()) await (await probe).close()
  }

  #getProbe(protocol: ApplicationProtocol): ReadyProbe {
    const driver = this.#drivers[protocol]
    const ready = this.#probes.get(protocol) ?? {
      probe: driver.create(),
      defaults: driver.schema.parse({ port: 80, timeout: TIMEOUT }) as object,
    }
    this.#probes.set(protocol, ready)
    return ready
  }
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
