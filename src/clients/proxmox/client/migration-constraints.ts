import { asRow, asRows, asText } from '../../../core/lenient-parse.ts'
import { areGroupsMigrated, compileHaRules, getNodeLimits } from '../../../core/placement/ha-rules.ts'
import { failure } from '../../../core/result.ts'
import type { HaNodeLimits, MigrationConstraints } from '../../../core/state/features/update-observation.ts'
import type { ApiOutcome } from '../../../ports/cluster.ts'
import type { ApiRequest } from '../api/request.ts'
import { readMigrationConstraints, readVolumes } from '../reading/migration-constraints.ts'
import type { ClusterClient } from './cluster-client.ts'

type ApiGetter = (path: string, params?: ApiRequest['params']) => Promise<ApiOutcome<{ readonly data: unknown }>>

/**
 * Fetches the migration constraints of a guest such as `qemu/100`. The call needs the VM.Migrate privilege, and fails
 * while the guest is locked.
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
    cluster.request('read', node, (endpoint) =>
      endpoint.call({ method: 'GET', path, params }, { section: 'action', signal }),
    )
  const params = { node, vmid: Number(vmid) }
  const config = await get(`/nodes/{node}/${type}/{vmid}/config`, { ...params, current: 1 })
  if (!config.ok) return config
  const precheck = await get(`/nodes/{node}/${type}/{vmid}/migrate`, params)
  if (!precheck.ok && (type !== 'lxc' || precheck.code !== 'not-supported')) return precheck
  const constraints = readMigrationConstraints(config.value.data, precheck.ok ? precheck.value.data : {})
  if (constraints === undefined)
    return failure('malformed-answer', `The settings of ${guest} have an unexpected format.`)
  const extraConfigs =
    type === 'lxc'
      ? await fetchPendingAndSnapshotConfigs(get, params, config.value.data)
      : NO_PENDING_OR_SNAPSHOT_CONFIGS
  if (!extraConfigs.ok) return extraConfigs
  const { pending, snapshots } = extraConfigs.value
  const volumes = readVolumes(type, [config.value.data, pending], snapshots, precheck.ok ? precheck.value.data : {})
  const storages = [...new Set([...constraints.storages, ...volumes.map(({ storage }) => storage)])]
  const limits = await fetchHaNodeLimits(withBatchCache(batch, get), `${type === 'lxc' ? 'ct' : 'vm'}:${vmid}`)
  return limits.ok ? { ok: true, value: { ...constraints, storages, volumes, ...limits.value } } : limits
}

type PendingAndSnapshotConfigs = ApiOutcome<{ readonly pending?: unknown; readonly snapshots: readonly unknown[] }>
const NO_PENDING_OR_SNAPSHOT_CONFIGS: PendingAndSnapshotConfigs = { ok: true, value: { snapshots: [] } }

/**
 * Reads a container's pending configuration and snapshot configurations. They are needed to find all its volumes,
 * because Proxmox's migration precheck does not list volumes for containers.
 */
async function fetchPendingAndSnapshotConfigs(
  get: ApiGetter,
  params: ApiRequest['params'],
  current: unknown,
): Promise<PendingAndSnapshotConfigs> {
  const path = '/nodes/{node}/lxc/{vmid}/config'
  const pending = await get(path, params)
  if (!pending.ok) return pending
  const snapshotList = await get('/nodes/{node}/lxc/{vmid}/snapshot', params)
  if (!snapshotList.ok && snapshotList.code !== 'not-supported') return snapshotList
  // If the API cannot list snapshots, use the snapshot that the configuration names in `parent`.
  const names = snapshotList.ok
    ? (asRows(snapshotList.value.data) ?? []).map(({ name }) => name)
    : [asRow(current)?.parent]
  const snapshots: unknown[] = []
  for (const snapshot of names.map(asText).filter((name) => name !== '' && name !== 'current')) {
    const config = await get(path, { ...params, snapshot })
    if (!config.ok) return config
    snapshots.push(config.value.data)
  }
  return { ok: true, value: { pending: pending.value.data, snapshots } }
}

const responseCacheByBatch = new WeakMap<object, Map<string, ReturnType<ApiGetter>>>()

/**
 * Wraps `get` with a response cache. Callers that pass the same `batch` object share the cache. This avoids fetching
 * the cluster's HA rules again for every guest.
 */
function withBatchCache(batch: object, get: ApiGetter): ApiGetter {
  const responses = responseCacheByBatch.getOrInsertComputed(batch, () => new Map<string, ReturnType<ApiGetter>>())
  return (path) => {
    return responses.getOrInsertComputed(path, () => get(path))
  }
}

/** Proxmox VE 9 has rules, but keeps applying HA groups until all nodes are upgraded. */
async function fetchHaNodeLimits(get: ApiGetter, sid: string): Promise<ApiOutcome<HaNodeLimits>> {
  const rules = await get('/cluster/ha/rules')
  if (!rules.ok && rules.code !== 'not-supported') return rules
  const resources = await get('/cluster/ha/resources')
  if (!resources.ok) return resources
  const isInGroup = asRows(resources.value.data)?.some(({ group }) => group !== undefined) === true
  const groups = isInGroup ? await get('/cluster/ha/groups') : undefined
  const configuration = { resources: resources.value.data, rules: rules.ok ? rules.value.data : undefined }
  if (groups?.ok === false && !areGroupsMigrated(configuration.rules, groups.code)) return groups
  const constraints = compileHaRules({ ...configuration, groups: groups?.ok && groups.value.data })
  return { ok: true, value: getNodeLimits(constraints.get(sid)) }
}
