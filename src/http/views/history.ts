import type { History, HistoryQuery, HistorySeriesResponse } from '../../api/cluster.ts'
import type { ApiErrorCode } from '../../api/errors.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { findName } from '../../core/find-name.ts'
import { formatGuestOnNode } from '../../core/format.ts'
import { getSeriesDefinitions, type HistorySubjectKind, type RrdPoint } from '../../core/history/metrics.ts'
import {
  combineSeries,
  detectResolutionS,
  downsample,
  type HistorySeries,
  pointsInRange,
  summarizeSamples,
} from '../../core/history/series.ts'
import { selectTimeframe, type Timeframe } from '../../core/history/timeframe.ts'
import type { CodedFailure, Result } from '../../core/result.ts'
import { HOUR_S, type Instant } from '../../core/time.ts'
import type { ApiOutcome, ClusterWatch, HistoryPoint, HistoryQuery as ProxmoxQuery } from '../../ports/cluster.ts'
import type { WatchedClusterModel } from './cluster-models.ts'
import { toIsoTimestamp } from './timestamps.ts'

export type HistoryResult = Result<{ history: History }, CodedFailure<ApiErrorCode>>

type ResourceHistory = { readonly name: string; readonly points: readonly RrdPoint[]; readonly error?: string }

/** Fetches historical metrics (RRD data) from Proxmox and converts them to time series. */
export async function fetchHistory(
  { watch, model }: WatchedClusterModel,
  query: HistoryQuery,
  queue: HistoryQueryCache,
  now: Instant,
  onlyNode?: string,
): Promise<HistoryResult> {
  const found = findTarget(model, query.target, onlyNode)
  if (!found.ok) return found
  const { target } = found
  if (getSeriesDefinitions(target.subject, query.metric) === undefined) return unsupportedMetricError(target, query)
  const nowS = now.wallMs / 1000
  const toSeconds = Math.min(query.to === undefined ? nowS : Date.parse(query.to) / 1000, nowS)
  const fromSeconds = query.from === undefined ? toSeconds - HOUR_S : Date.parse(query.from) / 1000
  if (fromSeconds >= toSeconds) return { ok: false, code: 'bad-request', sentence: 'The time range is in the future.' }
  const { timeframe, coversRange } = selectTimeframe(fromSeconds, nowS)
  const members: ResourceHistory[] = []
  // Query in batches, because a large cluster would otherwise exceed the limit on concurrent queries.
  for (let offset = 0; offset < target.members.length; offset += MAX_CONCURRENT_QUERIES) {
    const batch = target.members
      .slice(offset, offset + MAX_CONCURRENT_QUERIES)
      .map(async ({ name, id }): Promise<ResourceHistory> => {
        const outcome = await queue.query(watch, { target: id, timeframe, cf: query.cf }, now.monoMs)
        return outcome.ok ? { name, points: outcome.value } : { name, points: [], error: outcome.sentence }
      })
    members.push(...(await Promise.all(batch)))
  }
  const failed = members.filter(({ error }) => error !== undefined)
  if (members.length === failed.length) {
    const sentence = failed[0]?.error ?? 'No cluster nodes have been discovered yet.'
    return { ok: false, code: 'unavailable', sentence }
  }
  return {
    ok: true,
    history: buildHistory({ target, query, members, fromSeconds, toSeconds, timeframe, coversRange, model }),
  }
}

type HistoryInputs = {
  readonly target: HistoryTarget
  readonly query: HistoryQuery
  readonly members: readonly ResourceHistory[]
  readonly fromSeconds: number
  readonly toSeconds: number
  readonly timeframe: Timeframe
  readonly coversRange: boolean
  readonly model: WatchedClusterModel['model']
}

function buildHistory({
  target,
  query,
  members,
  fromSeconds,
  toSeconds,
  timeframe,
  coversRange,
  model,
}: HistoryInputs): History {
  const steps = members.flatMap(({ points }) => detectResolutionS(points) ?? [])
  const stepS = steps.length === 0 ? undefined : Math.max(...steps)
  const downsampled = members.map(({ points }) => downsample(points, stepS ?? 0))
  const inRange = downsampled.map((points) => pointsInRange(points, fromSeconds, toSeconds, stepS ?? 0))
  const definitions = getSeriesDefinitions(target.subject, query.metric) ?? []
  const lines = definitions.map((definition) => combineSeries(definition, inRange))
  // Use the unfiltered data to find the earliest sample. This shows whether the history goes back to the start of the
  // requested range.
  const firstDataS = earliestSampleTime(definitions.map((definition) => combineSeries(definition, downsampled)))
  return {
    cluster: model.cluster,
    target: target.id,
    title: target.title,
    metric: query.metric,
    cf: query.cf,
    from: toIsoTimestamp(fromSeconds * 1000),
    to: toIsoTimestamp(toSeconds * 1000),
    timeframe,
    resolutionS: stepS ?? null,
    reaches: coversRange && firstDataS !== undefined && firstDataS <= fromSeconds + (stepS ?? 0),
    firstDataS,
    lines: lines.map(toHistoryLine),
    missing: members.flatMap(({ name, points, error }, index) => {
      if (error !== undefined) return [`${name}: ${error}`]
      const hasData = definitions.some(
        (definition) => summarizeSamples(combineSeries(definition, [inRange[index] ?? []]).samples) !== undefined,
      )
      return hasData || points.length === 0 ? [] : [`${name} has no data for that period.`]
    }),
  }
}

function toHistoryLine({ name, unit, samples }: HistorySeries): HistorySeriesResponse {
  const points = samples.map(({ timeS, value }) => ({ timeS, value: value ?? null }))
  return { name, unit, ...summarizeSamples(samples), points }
}

function earliestSampleTime(lines: readonly HistorySeries[]): number | undefined {
  const firstTimes = lines.flatMap(({ samples }) => samples.find(({ value }) => value !== undefined)?.timeS ?? [])
  return firstTimes.length === 0 ? undefined : Math.min(...firstTimes)
}

function unsupportedMetricError({ title, subject }: HistoryTarget, { metric }: HistoryQuery): HistoryResult {
  const availableMetrics = (['cpu', 'mem', 'disk', 'net', 'load'] as const).filter((candidate) =>
    getSeriesDefinitions(subject, candidate),
  )
  const sentence = `Proxmox does not record ${metric} for ${title}. Available metrics: ${availableMetrics.join(', ')}.`
  return { ok: false, code: 'bad-request', sentence }
}

/** The subject of a history query. For a cluster, the data of all its nodes is combined. */
type HistoryTarget = {
  /** An ID such as `node/pve1`, `qemu/100`, `storage/pve1/local` or `cluster`. */
  readonly id: string
  readonly title: string
  readonly subject: HistorySubjectKind
  /** The resources to query, each with its Proxmox ID and its display name. */
  readonly members: readonly { readonly name: string; readonly id: string }[]
}

export type TargetLookupResult = Result<{ target: HistoryTarget }, CodedFailure<'no-such-target' | 'bad-request'>>

/**
 * Finds the node, guest or storage to query. `requestedName` can be a node name, a guest's VMID, ID (`qemu/100`) or
 * name, or `storage/NODE/NAME`. If it is undefined, the target is the whole cluster.
 */
function findTarget(model: ClusterModel, requestedName: string | undefined, onlyNode?: string): TargetLookupResult {
  if (requestedName === undefined) return clusterTargetResult(model, onlyNode)
  const name = findName(listTargetNames(model), requestedName) ?? requestedName
  const node = model.nodes.find((candidate) => candidate.name === name || `node/${candidate.name}` === name)
  if (node !== undefined) return singleTargetResult(`node/${node.name}`, node.name, 'node')
  const storage = model.storages.find((candidate) => `storage/${candidate.node}/${candidate.storage}` === name)
  if (storage !== undefined) return singleTargetResult(name, `${storage.storage} on ${storage.node}`, 'storage')
  const byNumber = model.guests.find(({ id, vmid }) => id === name || String(vmid) === name)
  const guests = byNumber === undefined ? model.guests.filter((guest) => guest.name === name) : [byNumber]
  const [guest, secondMatch] = guests
  if (guest === undefined) {
    const sentence = `${onlyNode ?? `Cluster ${model.cluster}`} has no node, guest or storage called ${name}.`
    return { ok: false, code: 'no-such-target', sentence }
  }
  if (secondMatch !== undefined) {
    const sentence = `Several guests are called ${name}. Specify VMID ${guests.map(({ vmid }) => vmid).join(' or ')}.`
    return { ok: false, code: 'bad-request', sentence }
  }
  return singleTargetResult(guest.id, formatHistoryTitle(guest), 'guest')
}

function* listTargetNames({ nodes, storages, guests }: ClusterModel): Generator<string> {
  for (const { name } of nodes) yield* [name, `node/${name}`]
  for (const { node, storage } of storages) yield `storage/${node}/${storage}`
  for (const { id, name } of guests) yield* [id, name]
}

function singleTargetResult(id: string, title: string, subject: HistorySubjectKind): TargetLookupResult {
  return { ok: true, target: { id, title, subject, members: [{ name: title, id }] } }
}

function clusterTargetResult({ cluster: name, nodes }: ClusterModel, onlyNode?: string): TargetLookupResult {
  const title = onlyNode ?? `cluster ${name} (${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'})`
  const members = nodes.map((node) => ({ name: node.name, id: `node/${node.name}` }))
  return { ok: true, target: { id: 'cluster', title, subject: 'node', members } }
}

function formatHistoryTitle(guest: GuestModel): string {
  return formatGuestOnNode(guest, guest.node)
}

type HistoryPointsResult = ApiOutcome<readonly HistoryPoint[]>
type CacheEntry = { readonly watch: ClusterWatch; readonly atMs: number; readonly points: Promise<HistoryPointsResult> }

const CACHE_TTL_MS = 15_000
const MAX_CACHE_ENTRIES = 64
const MAX_CONCURRENT_QUERIES = 16

/**
 * Caches history query results for 15 seconds and limits the number of queries in flight. This keeps a burst of client
 * requests from overloading the Proxmox API.
 */
export class HistoryQueryCache {
  readonly #cache = new Map<string, CacheEntry>()
  #inFlight = 0

  query(watch: ClusterWatch, query: ProxmoxQuery, monoMs: number): Promise<HistoryPointsResult> {
    const key = [watch.cluster, query.target, query.timeframe, query.cf].join('\n')
    const cachedEntry = this.#cache.get(key)
    // Ignore entries from before a configuration reload. A reload replaces the cluster poller (`watch`).
    if (cachedEntry?.watch === watch && monoMs - cachedEntry.atMs < CACHE_TTL_MS) return cachedEntry.points
    if (this.#inFlight >= MAX_CONCURRENT_QUERIES) {
      const sentence = `Too many history queries are running (the limit is ${MAX_CONCURRENT_QUERIES}). Try again in a moment.`
      return Promise.resolve({ ok: false, code: 'aborted', sentence })
    }
    this.#inFlight += 1
    const points = watch.history(query).finally(() => {
      this.#inFlight -= 1
    })
    this.#store(key, { watch, atMs: monoMs, points })
    return points
  }

  /** Caches a result and evicts the oldest entries. Failures are removed, so that the next request retries. */
  #store(key: string, entry: CacheEntry): void {
    this.#cache.delete(key)
    this.#cache.set(key, entry)
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size <= MAX_CACHE_ENTRIES) break
      this.#cache.delete(oldest)
    }
    const evict = () => {
      if (this.#cache.get(key) === entry) this.#cache.delete(key)
    }
    void entry.points.then((outcome) => outcome.ok || evict(), evict)
  }
}
