import type { PreStartReading } from '../../../core/cluster/missed-starts.ts'
import { extractFailureReason, parseTaskList, parseTaskLogLines } from '../../../core/cluster/task-log.ts'
import type { StorageStatus } from '../../../core/cluster/types.ts'
import { asRow, asText } from '../../../core/lenient-parse.ts'
import { failure } from '../../../core/result.ts'
import { elapsedMs } from '../../../core/time.ts'
import type { ApiOutcome, HistoryPoint, HistoryQuery, JournalExcerpt, JournalQuery } from '../../../ports/cluster.ts'
import type { ApiRequest } from '../api/request.ts'
import { readGuestConfig } from '../reading/guest-config.ts'
import { readHistory } from '../reading/history.ts'
import { readJournal } from '../reading/journal.ts'
import { readPermissions } from '../reading/permissions.ts'
import { readStorage } from '../reading/storage.ts'
import type { ClusterClient } from './cluster-client.ts'

const DEFAULT_JOURNAL_BYTES = 4 * 1024 * 1024
const MAX_JOURNAL_BYTES = 32 * 1024 * 1024
/** The timeout multiplier for journal requests. */
const JOURNAL_TIMEOUT_FACTOR = 3
const JOURNAL_PATH = '/nodes/{node}/journal'

/**
 * Reads a node's journal. If the response exceeds `maxBytes`, only its end is kept, because the last lines before a
 * reset matter most. The API does not accept `lastEntries` together with a time range or cursor. For such queries, the
 * entry limit is applied on the client side.
 */
export async function fetchJournal(
  cluster: ClusterClient,
  node: string,
  query: JournalQuery,
  signal?: AbortSignal,
): Promise<ApiOutcome<JournalExcerpt>> {
  const { sinceS, untilS, startCursor, lastEntries } = query
  const hasRange = sinceS !== undefined || untilS !== undefined || startCursor !== undefined
  const params = {
    node,
    // The API accepts either a start time or a cursor, but not both.
    ...(startCursor === undefined ? { since: toNonNegativeInteger(sinceS) } : { startcursor: startCursor }),
    until: toNonNegativeInteger(untilS),
    // Request at least one entry, because the API treats 0 as no limit.
    ...(hasRange ? {} : { lastentries: Math.max(1, toNonNegativeInteger(lastEntries ?? 1000) ?? 1) }),
  }
  const maxBytes = Math.min(query.maxBytes ?? DEFAULT_JOURNAL_BYTES, MAX_JOURNAL_BYTES)
  const options = { section: 'journal', maxBytes, timeoutFactor: JOURNAL_TIMEOUT_FACTOR, signal }
  const outcome = await cluster.request('read', node, (endpoint) =>
    endpoint.callText({ method: 'GET', path: JOURNAL_PATH, params }, options, 'keep-end'),
  )
  if (!outcome.ok) return outcome
  const excerpt = readJournal(outcome.value.text, outcome.value.droppedBytes)
  if (excerpt === undefined)
    return failure(
      'malformed-answer',
      `The response to GET ${JOURNAL_PATH} on ${node} does not contain journal entries.`,
    )
  const exceedsLimit = hasRange && lastEntries !== undefined && excerpt.lines.length > lastEntries
  const limitedExcerpt = exceedsLimit
    ? { ...excerpt, lines: excerpt.lines.slice(-Math.max(1, lastEntries)), truncated: true }
    : excerpt
  return { ok: true, value: limitedExcerpt }
}

function toNonNegativeInteger(value: number | undefined): number | undefined {
  return value === undefined ? undefined : Math.max(0, Math.floor(value))
}

/**
 * Reads Proxmox's metric history (RRD data). Every node stores the history of all nodes and guests, so the history of a
 * dead node is still available.
 */
export async function fetchHistory(
  cluster: ClusterClient,
  query: HistoryQuery,
  signal?: AbortSignal,
): Promise<ApiOutcome<readonly HistoryPoint[]>> {
  const location = resolveHistoryLocation(cluster, query.target)
  if (location === undefined) {
    const forms = 'node/NAME, qemu/ID, lxc/ID or storage/NODE/NAME'
    return failure('not-found', `${query.target} was not found on any node. Specify the target as ${forms}.`)
  }
  const params = { ...location.params, timeframe: query.timeframe, cf: query.cf }
  const outcome = await cluster.request('read', location.node, (endpoint) =>
    endpoint.call({ method: 'GET', path: location.path, params }, { section: 'history', signal }),
  )
  if (!outcome.ok) return outcome
  const points = readHistory(outcome.value.data)
  if (points !== undefined) return { ok: true, value: points }
  return failure(
    'malformed-answer',
    `The response to GET ${location.path} does not contain valid metric history (RRD data).`,
  )
}

type HistoryLocation = {
  readonly node: string
  readonly path: string
  readonly params: NonNullable<ApiRequest['params']>
}

function resolveHistoryLocation(cluster: ClusterClient, target: string): HistoryLocation | undefined {
  const [kind = '', first = '', ...rest] = target.split('/')
  if (first === '') return undefined
  if (kind === 'node') return { node: first, path: '/nodes/{node}/rrddata', params: { node: first } }
  if (kind === 'storage' && rest.length > 0) {
    const params = { node: first, storage: rest.join('/') }
    return { node: first, path: '/nodes/{node}/storage/{storage}/rrddata', params }
  }
  if (kind !== 'qemu' && kind !== 'lxc') return undefined
  const node = findGuestNode(cluster, target)
  if (node === undefined) return undefined
  return { node, path: `/nodes/{node}/${kind}/{vmid}/rrddata`, params: { node, vmid: Number(first) } }
}

/**
 * Returns the node that hosts a guest, based on the guest lists polled from each node. If several lists contain the
 * guest, it prefers lists from nodes with quorum, and among those the newest.
 */
function findGuestNode(cluster: ClusterClient, guest: string): string | undefined {
  const now = cluster.clock.now()
  const candidates = Object.values(cluster.views().views).flatMap(({ resources, status }) => {
    const row = resources?.value.guests.find(({ id }) => id === guest)
    if (row === undefined || resources === undefined) return []
    const quorate = status?.value.quorate === true
    return [{ node: row.node, quorate, ageMs: elapsedMs(resources.at, now) }]
  })
  candidates.sort((a, b) => Number(b.quorate) - Number(a.quorate) || a.ageMs - b.ageMs)
  return candidates[0]?.node
}

/** The maximum number of tasks to request. A response with this many tasks may be incomplete. */
const MAX_TASKS = 2_000

/**
 * Reads the configuration and tasks of a guest such as `qemu/100`. The tasks are omitted if they cannot be read
 * completely.
 */
export async function fetchGuestConfigAndTasks(
  cluster: ClusterClient,
  guest: string,
  node: string,
  sinceS: number,
  signal?: AbortSignal,
): Promise<ApiOutcome<PreStartReading>> {
  const [type, vmid] = guest.split('/')
  const options = { section: 'action', signal }
  const get = (path: string, params: NonNullable<ApiRequest['params']>) =>
    cluster.request('read', node, (endpoint) => endpoint.call({ method: 'GET', path, params }, options))
  const settings = await get(`/nodes/{node}/${type}/{vmid}/config`, { node, vmid: Number(vmid) })
  if (!settings.ok) return settings
  const config = readGuestConfig(settings.value.data)
  if (config === undefined) return failure('malformed-answer', `The settings of ${guest} have an unexpected format.`)
  const taskList = await get('/nodes/{node}/tasks', { node, since: sinceS, source: 'all', limit: MAX_TASKS })
  const tasks = taskList.ok ? parseTaskList(taskList.value.data) : undefined
  return { ok: true, value: { config, ...(tasks === undefined || tasks.length >= MAX_TASKS ? {} : { tasks }) } }
}

/** Returns the privileges of the configured token or user, keyed by path. */
export async function fetchPermissions(
  cluster: ClusterClient,
  signal?: AbortSignal,
): Promise<ApiOutcome<Readonly<Record<string, readonly string[]>>>> {
  const options = { section: 'permissions', signal }
  const outcome = await cluster.request('read', undefined, (endpoint) =>
    endpoint.call({ method: 'GET', path: '/access/permissions' }, options),
  )
  if (!outcome.ok) return outcome
  const permissions = readPermissions(outcome.value.data)
  if (permissions !== undefined) return { ok: true, value: permissions }
  return failure('malformed-answer', 'The response to GET /access/permissions has an unexpected format.')
}

const WAKE_ON_LAN_MAC_PATTERN = /(?:^|,)(?:mac=)?([0-9a-f]{2}(?::[0-9a-f]{2}){5})(?:,|$)/i

/**
 * Returns the node's Wake-on-LAN MAC address, or undefined if none is set. It reads `wakeonlan` from
 * `GET /nodes/{node}/config`, which needs Sys.Audit on /. The setting has the form `bc:24:11:00:00:01` or
 * `mac=...,bind-interface=...` (PVE/NodeConfig.pm in pve-manager 9.2). The request goes to the node itself.
 */
export async function fetchWakeOnLanAddress(
  cluster: ClusterClient,
  node: string,
  signal?: AbortSignal,
): Promise<ApiOutcome<string | undefined>> {
  const options = { section: 'config', signal }
  const outcome = await cluster.request('read', node, (endpoint) =>
    endpoint.call({ method: 'GET', path: '/nodes/{node}/config', params: { node } }, options),
  )
  if (!outcome.ok) return outcome
  const config = asRow(outcome.value.data)
  if (config === undefined) {
    return failure('malformed-answer', `The response to GET /nodes/${node}/config has an unexpected format.`)
  }
  return { ok: true, value: WAKE_ON_LAN_MAC_PATTERN.exec(asText(config.wakeonlan))?.[1] }
}

/**
 * Reads the storage status of a node. The node checks each storage while it handles the call, so the result cannot be
 * stale data from before a reboot.
 */
export async function fetchStorages(
  cluster: ClusterClient,
  node: string,
  signal?: AbortSignal,
): Promise<ApiOutcome<readonly StorageStatus[]>> {
  const outcome = await cluster.request('read', node, (endpoint) =>
    endpoint.call({ method: 'GET', path: '/nodes/{node}/storage', params: { node } }, { section: 'storage', signal }),
  )
  if (!outcome.ok) return outcome
  const storages = readStorage(outcome.value.data)
  if (storages !== undefined) return { ok: true, value: storages }
  return failure('malformed-answer', `The response to GET /nodes/${node}/storage has an unexpected format.`)
}

const LOG_PAGE_LINES = 2_000
const MAX_LOG_PAGES = 25

/**
 * Returns the status of a failed task, followed by the reason from its log. The status alone is often just "migration
 * aborted".
 */
export async function describeTaskFailure(
  cluster: ClusterClient,
  upid: string,
  status: string,
  signal?: AbortSignal,
): Promise<string> {
  const reason = extractFailureReason((await readTaskLogTail(cluster, upid, signal)) ?? [], status)
  return reason === undefined ? status : `${status} (task log: "${reason}")`
}

/**
 * Returns the last two pages of a task's log, or undefined if they cannot be read. Logs can be long, because copying a
 * disk adds a line every second.
 */
export async function readTaskLogTail(
  cluster: ClusterClient,
  upid: string,
  signal?: AbortSignal,
): Promise<readonly string[] | undefined> {
  const node = upid.split(':')[1] ?? ''
  let previous: readonly string[] = []
  for (let page = 0; page < MAX_LOG_PAGES; page += 1) {
    const params = { node, upid, start: page * LOG_PAGE_LINES, limit: LOG_PAGE_LINES }
    const outcome = await cluster.request('read', node, (endpoint) =>
      endpoint.call({ method: 'GET', path: '/nodes/{node}/tasks/{upid}/log', params }, { section: 'action', signal }),
    )
    const lines = outcome.ok ? parseTaskLogLines(outcome.value.data) : undefined
    if (lines === undefined) break
    if (lines.length < LOG_PAGE_LINES) return [...previous, ...lines]
    previous = lines
  }
  return undefined
}
