import { lacksProxmoxAnswer, lacksTestedOutlets, lacksTestProof, type OldHostRow } from './rows/hosts.ts'

// The converter does not know the configuration, so it marks the rows that need it with `awaitsConfiguration`. A mark is
// removed only together with the change that it stands for, so a change that was never stored is made again.

type Outlet = { readonly device: string; readonly outlet: string }

/** A host as the configuration describes it. The first of the `levels` has its primary outlets. */
type ConfiguredHost = {
  readonly name: string
  readonly address: string
  readonly levels: readonly (readonly Outlet[])[]
  readonly channels: readonly { readonly name: string; readonly proves: string }[]
}

type Mark = { readonly awaitsConfiguration?: boolean }
type HostRow = OldHostRow &
  Mark & {
    readonly cycleTimes: readonly object[]
    readonly mappingSuspect?: object
    readonly provenOutlets?: readonly string[]
  }
type Rows = { readonly hosts: Readonly<Record<string, HostRow>>; readonly meta: Readonly<Record<string, Mark>> }
type FinishedRow = { readonly collection: keyof Rows; readonly key: string; readonly value: object }

/** Returns the rows that the configuration completes. A host that is not configured keeps its mark. */
export function listFinishedRows(rows: Rows, configuredHosts: readonly ConfiguredHost[]): FinishedRow[] {
  const { awaitsConfiguration: lacksProvenOutlets, ...meta } = rows.meta.meta ?? {}
  const hosts = configuredHosts.flatMap((host): FinishedRow[] => {
    const row = rows.hosts[host.name]
    if (row === undefined) return []
    const completed = row.awaitsConfiguration ? completeHostRow(row, host) : row
    const value = lacksProvenOutlets ? addProvenOutlets(completed, host) : completed
    return value === row ? [] : [{ collection: 'hosts', key: host.name, value }]
  })
  return lacksProvenOutlets === undefined ? hosts : [...hosts, { collection: 'meta', key: 'meta', value: meta }]
}

/** Completes a state on which no watchdog starts, such as that of an export. */
export function finishState<State extends Rows>(state: State, configuredHosts: readonly ConfiguredHost[]): State {
  const finished = { hosts: { ...state.hosts }, meta: { ...state.meta } }
  for (const { collection, key, value } of listFinishedRows(state, configuredHosts))
    Object.assign(finished[collection], { [key]: value })
  return { ...state, ...finished }
}

/** `outlets verify` has always tested the primary outlets. */
function completeHostRow({ awaitsConfiguration: _, ...row }: HostRow, host: ConfiguredHost): HostRow {
  const outlets = (host.levels[0] ?? []).map(toOutletKey)
  const test = { at: row.mappingVerifiedAt, by: 'test', outlets }
  // A host that is probed for another service may have been up without an answer on port 8006.
  const hasOtherService = host.channels.some(({ name, proves }) => proves === 'userland' && name !== 'https:8006')
  return {
    ...row,
    ...(lacksTestedOutlets(row) && { verifying: { ...row.verifying, outlets } }),
    ...(lacksTestProof(row) && { proofs: [test, ...(row.proofs ?? [])] }),
    ...(lacksProxmoxAnswer(row) && !hasOtherService && { proxmoxPortAddress: host.address }),
  }
}

/** The outlets of a host count as proven if they were verified, or if a power cycle has recovered the host. */
function addProvenOutlets(row: HostRow, { levels }: ConfiguredHost): HostRow {
  const { cycleTimes, outage, mappingSuspect, mappingVerifiedAt, provenOutlets = [] } = row
  const hasRecovered = cycleTimes.length > 0 && (outage === undefined || outage.recoveredAt !== undefined)
  if (mappingSuspect !== undefined || (mappingVerifiedAt === undefined && !hasRecovered)) return row
  return { ...row, provenOutlets: [...new Set([...provenOutlets, ...levels.flat().map(toOutletKey)])] }
}

const toOutletKey = ({ device, outlet }: Outlet) => `${device}/${outlet}`
