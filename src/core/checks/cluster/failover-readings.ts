import type { ClusterModel } from '../../cluster/model-types.ts'
import type { RequiredPrivilege } from '../../cluster/sections.ts'
import { parseStorageFolders } from '../../cluster/storage-folders.ts'
import { mapDependencies } from '../../dependencies/detect.ts'
import { listServices } from '../../dependencies/queries.ts'
import { asBoolean, asRow, asRows, asText, maybeText, parsePropertyString, type Row } from '../../lenient-parse.ts'
import type { ClusterSettings, FailoverFacts } from '../../placement/failover-context.ts'
import { areGroupsMigrated, compileHaRules } from '../../placement/ha-rules.ts'
import type { DependencyMap } from '../../state/features/dependencies.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { type ClusterContext, MINUTE } from '../frame/check.ts'
import { fail, get, NOT_APPLICABLE, type Reading, tryGet } from '../frame/reading.ts'
import { cephLayoutReading } from '../storage/ceph-layout.ts'

const CLUSTER_AUDIT_PRIVILEGE: RequiredPrivilege = { path: '/', anyOf: ['Sys.Audit'], below: false }

const REFRESH_INTERVAL_MS = 15 * MINUTE

const usesHa = (model: ClusterModel | undefined) => (model?.ha?.value.services.length ?? 0) > 0

export const clusterSettingsReading: Reading<ClusterSettings> = {
  name: 'cluster-settings',
  description: 'the HA rules and storage definitions',
  scope: 'source',
  intervalMs: REFRESH_INTERVAL_MS,
  requiredPrivileges: [CLUSTER_AUDIT_PRIVILEGE, { path: '/storage', anyOf: ['Datastore.Audit'], below: true }],
  *read() {
    const resources = asRows(yield* get('/cluster/ha/resources'))
    if (resources === undefined) return undefined
    const rules = resources.length === 0 ? undefined : yield* tryGet('/cluster/ha/rules')
    if (rules?.ok === false && rules.code !== 'not-supported') return yield* fail(rules)
    const groups = resources.some(({ group }) => group !== undefined) ? yield* tryGet('/cluster/ha/groups') : undefined
    if (
      groups?.ok === false &&
      groups.code !== 'not-supported' &&
      !areGroupsMigrated(rules?.ok && rules.value, groups.code)
    )
      return yield* fail(groups)
    const { crs } = asRow(yield* get('/cluster/options')) ?? {}
    const members = asRows(yield* get('/cluster/config/nodes')) ?? []
    const linkCounts = members.map((member) => Object.keys(member).filter((key) => /^ring\d_addr$/.test(key)).length)
    const storages = asRows(yield* get('/storage')) ?? []
    return {
      constraints: compileHaRules({ resources, rules: rules?.ok && rules.value, groups: groups?.ok && groups.value }),
      scheduler: maybeText((asRow(crs) ?? parsePropertyString(asText(crs), '')).ha) ?? 'basic',
      corosyncLinks: linkCounts.length === 0 ? undefined : Math.min(...linkCounts),
      folders: parseStorageFolders(storages),
      storages: new Map(
        storages
          .filter(({ disable }) => !asBoolean(disable))
          .map((storage) => [asText(storage.storage), parseStorageBackend(storage)]),
      ),
    }
  },
}

/**
 * Returns the Ceph pool or the server behind a storage. A Ceph storage without `monhost` uses the cluster's own Ceph
 * (PVE/Storage/RBDPlugin.pm).
 */
export function parseStorageBackend({ type, server, portal, monhost, pool, 'fs-name': fileSystem }: Row) {
  if (type === 'rbd' && monhost === undefined) return { cephPool: maybeText(pool) ?? 'rbd' }
  if (type === 'cephfs' && monhost === undefined) return { cephPool: `${maybeText(fileSystem) ?? 'cephfs'}_data` }
  // Strip the port that an iSCSI portal may have, and the brackets around an IPv6 address.
  const address = maybeText(server ?? portal)?.replace(/^\[(.*)\](?::\d+)?$|^([^:]*):\d+$/, '$1$2')
  return { server: address?.toLowerCase() }
}

// Without SDN.Audit and Mapping.Audit, `bridgesReading` and `mappingsReading` return incomplete data but do not fail.
// These privileges are deliberately omitted from `requiredPrivileges`. Listing them would block rolling updates for
// tokens that lack them.

const bridgesReading: Reading<readonly string[]> = {
  name: 'bridges',
  description: 'the network bridges',
  scope: 'node',
  intervalMs: REFRESH_INTERVAL_MS,
  requiredPrivileges: [],
  *read({ node, clusters: [model] }) {
    if (model?.ha !== undefined && !usesHa(model)) return NOT_APPLICABLE
    const interfaces = asRows(yield* get('/nodes/{node}/network', { node, type: 'any_bridge' }))
    // The list includes bridges that are configured but not applied yet.
    return interfaces?.filter(({ active }) => asBoolean(active)).map(({ iface }) => asText(iface))
  },
}

/**
 * The poll interval for resource mappings. It is short so that the watchdog notices quickly when the cluster starts
 * using them. Otherwise, a poll reuses the previous result until it is REFRESH_INTERVAL_MS old.
 */
const OPTIONAL_FEATURE_POLL_MS = 2 * MINUTE
const isRecent = (at: Instant, now: Instant) => elapsedMs(at, now) < REFRESH_INTERVAL_MS

type ResourceMappings = {
  readonly at: Instant
  readonly kinds: string
  readonly nodes: ReadonlyMap<string, readonly string[]>
}

const mappingsReading: Reading<ResourceMappings> = {
  name: 'mappings',
  description: 'the resource mappings',
  scope: 'source',
  intervalMs: OPTIONAL_FEATURE_POLL_MS,
  maxAgeMs: REFRESH_INTERVAL_MS,
  requiredPrivileges: [],
  *read({ clusters: [model], previous, now }) {
    const usedMappings = (model?.guests ?? []).flatMap(({ ha, startNeeds }) => (ha && startNeeds?.mappings) ?? [])
    const kinds = [...new Set(usedMappings.map((mapping) => mapping.kind))].sort()
    if (previous?.kinds === kinds.join() && isRecent(previous.at, now)) return previous
    const found = new Map<string, readonly string[]>()
    for (const kind of kinds) {
      for (const { id, map } of asRows(yield* get(`/cluster/mapping/${kind}`)) ?? []) {
        const nodes = [map].flat().map((entry) => asText(parsePropertyString(asText(entry), '').node))
        found.set(`${kind}/${asText(id)}`, nodes)
      }
    }
    return { at: now, kinds: kinds.join(), nodes: found }
  },
}

export const FAILOVER_READINGS: readonly Reading[] = [
  clusterSettingsReading,
  bridgesReading,
  mappingsReading,
  cephLayoutReading,
]

export function buildFailoverFacts({
  model,
  listKnownValues,
}: Pick<ClusterContext, 'model' | 'listKnownValues'>): FailoverFacts {
  const settings = listKnownValues(clusterSettingsReading)[0]?.value
  // Failovers are predicted only for nodes that are online, so the stored answers are not needed.
  let map: DependencyMap | undefined
  const listStorageServers = () => {
    map ??= mapDependencies({ services: [] }, { hosts: [], clusters: [{ name: model.cluster, model, settings }] })
    return listServices(map, 'storage')
  }
  return {
    model,
    settings,
    listStorageServers,
    bridges: new Map(listKnownValues(bridgesReading).map(({ node, value }) => [node, value])),
    mappings: listKnownValues(mappingsReading)[0]?.value.nodes,
    ceph: listKnownValues(cephLayoutReading)[0]?.value,
  }
}
