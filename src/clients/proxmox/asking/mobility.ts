import { row, rows, text } from '../../../core/loose.ts'
import { compileHaRules, confinedNodesOf, type HaConfiguration } from '../../../core/placement/ha-rules.ts'
import { failure } from '../../../core/result.ts'
import type { MigrationConstraints } from '../../../core/state/features/update-observation.ts'
import type { ApiOutcome } from '../../../ports/cluster.ts'
import type { ApiRequest } from '../api/request.ts'
import { readMigrationConstraints, readVolumes } from '../reading/mobility.ts'
import type { ClusterClient } from './cluster-client.ts'

type ApiGetter = (path: string, params?: ApiRequest['params']) => Promise<ApiOutcome<{ readonly data: unknown }>>

/**
 * Finds out where a guest such as `qemu/100` can be migrated. It needs VM.Migrate, and fails while the guest is locked.
 */
export async function fetchMigrationConstraints(
  cluster: ClusterClient,
  guest: string,
  node: string,
  signal?: AbortSignal,
  batch: object = {},
): Promise<ApiOutcome<MigrationConstraints>> {
  const [type = '', vmid] = guest.split('/')
  const get: ApiGetter = (path, params) =>
    cluster.ask('read', node, (endpoint) =>
      endpoint.call({ method: 'GET', path, params }, { section: 'action', signal }),
    )
  const params = { node, vmid: Number(vmid) }
  const config = await get(`/nodes/{node}/${type}/{vmid}/config`, { ...params, current: 1 })
  if (!config.ok) return config
  const precheck = await get(`/nodes/{node}/${type}/{vmid}/migrate`, params)
  if (!precheck.ok && (type !== 'lxc' || precheck.code !== 'not-supported')) return precheck
  const mobility = readMigrationConstraints(config.value.data, precheck.ok ? precheck.value.data : {})
  if (mobility === undefined) return failure('malformed-answer', `The settings of ${guest} have an unexpected format.`)
  const more =
    type === 'lxc'
      ? await fetchPendingAndSnapshotConfigs(get, params, config.value.data)
      : NO_PENDING_OR_SNAPSHOT_CONFIGS
  if (!more.ok) return more
  const { pending, snapshots } = more.value
  const volumes = readVolumes(type, [config.value.data, pending], snapshots, precheck.ok ? precheck.value.data : {})
  const storages = [...new Set([...mobility.storages, ...volumes.map(({ storage }) => storage)])]
  const confined = await fetchAllowedNodes(cachedForBatch(batch, get), `${type === 'lxc' ? 'ct' : 'vm'}:${vmid}`)
  return confined.ok ? { ok: true, value: { ...mobility, storages, volumes, confinedTo: confined.value } } : confined
}

type PendingAndSnapshotConfigs = ApiOutcome<{ readonly pending?: unknown; readonly snapshots: readonly unknown[] }>
const NO_PENDING_OR_SNAPSHOT_CONFIGS: PendingAndSnapshotConfigs = { ok: true, value: { snapshots: [] } }

/** Reads the pending changes and each snapshot of a container, because its migration precheck does not list volumes. */
async function fetchPendingAndSnapshotConfigs(
  get: ApiGetter,
  params: ApiRequest['params'],
  current: unknown,
): Promise<PendingAndSnapshotConfigs> {
  const path = '/nodes/{node}/lxc/{vmid}/config'
  const pending = await get(path, params)
  if (!pending.ok) return pending
  const listed = await get('/nodes/{node}/lxc/{vmid}/snapshot', params)
  if (!listed.ok && listed.code !== 'not-supported') return listed
  // If snapshots cannot be listed, the configuration still names its parent snapshot.
  const names = listed.ok ? (rows(listed.value.data) ?? []).map(({ name }) => name) : [row(current)?.parent]
  const snapshots: unknown[] = []
  for (const snapshot of names.map(text).filter((name) => name !== '' && name !== 'current')) {
    const config = await get(path, { ...params, snapshot })
    if (!config.ok) return config
    snapshots.push(config.value.data)
  }
  return { ok: true, value: { pending: pending.value.data, snapshots } }
}

const responseCacheByBatch = new WeakMap<object, Map<string, ReturnType<ApiGetter>>>()

/**
 * Caches responses for a batch of guests, because the HA rules cover the whole cluster and need to be fetched only
 * once.
 */
function cachedForBatch(batch: object, get: ApiGetter): ApiGetter {
  const answers = responseCacheByBatch.get(batch) ?? new Map<string, ReturnType<ApiGetter>>()
  responseCacheByBatch.set(batch, answers)
  return (path) => {
    const answer = answers.get(path) ?? get(path)
    answers.set(path, answer)
    return answer
  }
}

async function fetchAllowedNodes(get: ApiGetter, sid: string): Promise<ApiOutcome<readonly string[] | undefined>> {
  const allowedBy = (configuration: HaConfiguration) =>
    ({ ok: true, value: confinedNodesOf(compileHaRules(configuration).get(sid)) }) as const
  const rules = await get('/cluster/ha/rules')
  if (rules.ok) return allowedBy({ rules: rules.value.data })
  if (rules.code !== 'not-supported') return rules
  const [resources, groups] = await Promise.all([get('/cluster/ha/resources'), get('/cluster/ha/groups')])
  if (!resources.ok) return resources
  return groups.ok ? allowedBy({ resources: resources.value.data, groups: groups.value.data }) : groups
}
