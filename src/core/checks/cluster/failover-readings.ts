import type { ClusterModel } from '../../cluster/model-types.ts'
import type { RequiredPrivilege } from '../../cluster/sections.ts'
import { flag, maybeText, number, parsePropertyString, type Row, row, rows, text } from '../../loose.ts'
import { compileHaRules } from '../../placement/ha-rules.ts'
import type { CephLayout, ClusterSettings, FailoverFacts } from '../../placement/site.ts'
import { type At, elapsedMs } from '../../time.ts'
import { type ClusterContext, MINUTE } from '../frame/check.ts'
import { fail, get, NOT_APPLICABLE, type Reading, tryGet } from '../frame/reading.ts'

const CLUSTER: RequiredPrivilege = { path: '/', anyOf: ['Sys.Audit'], below: false }

const EVERY_MS = 15 * MINUTE

const usesHa = (model: ClusterModel | undefined) => (model?.ha?.value.services.length ?? 0) > 0

const clusterSettings: Reading<ClusterSettings> = {
  name: 'cluster-settings',
  what: 'the HA rules and storage definitions',
  per: 'source',
  everyMs: EVERY_MS,
  needs: [CLUSTER, { path: '/storage', anyOf: ['Datastore.Audit'], below: true }],
  *read() {
    const resources = rows(yield* get('/cluster/ha/resources'))
    if (resources === undefined) return undefined
    const rules = resources.length === 0 ? undefined : yield* tryGet('/cluster/ha/rules')
    if (rules?.ok === false && rules.code !== 'not-supported') return yield* fail(rules)
    // Proxmox VE 9 keeps the groups until all nodes are upgraded, and then refuses to list them.
    const groups = resources.some(({ group }) => group !== undefined) ? yield* tryGet('/cluster/ha/groups') : undefined
    if (groups?.ok === false && !/migrated to rules/.test(groups.sentence)) return yield* fail(groups)
    const { crs } = row(yield* get('/cluster/options')) ?? {}
    const members = rows(yield* get('/cluster/config/nodes')) ?? []
    const links = members.map((member) => Object.keys(member).filter((key) => /^ring\d_addr$/.test(key)).length)
    const storages = rows(yield* get('/storage')) ?? []
    return {
      constraints: compileHaRules({ resources, rules: rules?.ok && rules.value, groups: groups?.ok && groups.value }),
      scheduler: maybeText((row(crs) ?? parsePropertyString(text(crs), '')).ha) ?? 'basic',
      corosyncLinks: links.length === 0 ? undefined : Math.min(...links),
      storages: new Map(
        storages.filter(({ disable }) => !flag(disable)).map((each) => [text(each.storage), originOf(each)]),
      ),
    }
  },
}

/** A Ceph storage belongs to the cluster's own Ceph unless it names its monitors (PVE/Storage/RBDPlugin.pm). */
function originOf({ type, server, portal, monhost, pool, 'fs-name': fileSystem }: Row) {
  if (type === 'rbd' && monhost === undefined) return { cephPool: maybeText(pool) ?? 'rbd' }
  if (type === 'cephfs' && monhost === undefined) return { cephPool: `${maybeText(fileSystem) ?? 'cephfs'}_data` }
  // An iSCSI portal may have a port, and an IPv6 address is then in brackets.
  const address = maybeText(server ?? portal)?.replace(/^\[(.*)\](?::\d+)?$|^([^:]*):\d+$/, '$1$2')
  return { server: address?.toLowerCase() }
}

// The next two readings return incomplete data without SDN.Audit and Mapping.Audit, but do not fail. They omit these
// privileges from `needs`, because a token that lacks a required privilege may not run a rolling update.

const bridges: Reading<readonly string[]> = {
  name: 'bridges',
  what: 'the network bridges',
  per: 'node',
  everyMs: EVERY_MS,
  needs: [],
  *read({ node, clusters: [model] }) {
    if (model?.ha !== undefined && !usesHa(model)) return NOT_APPLICABLE
    const listed = rows(yield* get('/nodes/{node}/network', { node, type: 'any_bridge' }))
    // The list includes bridges that are configured but not applied yet.
    return listed?.filter(({ active }) => flag(active)).map(({ iface }) => text(iface))
  },
}

/**
 * The polling interval of the next two readings. They depend on which features the cluster uses, which may be unknown
 * at first and may change. They therefore run often, but repeat their requests only every EVERY_MS.
 */
const FEATURE_POLL_MS = 2 * MINUTE
const isRecent = (at: At, now: At) => elapsedMs(at, now) < EVERY_MS

type Mappings = { readonly at: At; readonly kinds: string; readonly nodes: ReadonlyMap<string, readonly string[]> }

const mappings: Reading<Mappings> = {
  name: 'mappings',
  what: 'the resource mappings',
  per: 'source',
  everyMs: FEATURE_POLL_MS,
  maxAgeMs: EVERY_MS,
  needs: [],
  *read({ clusters: [model], previous, now }) {
    const used = (model?.guests ?? []).flatMap(({ ha, startNeeds }) => (ha && startNeeds?.mappings) ?? [])
    const kinds = [...new Set(used.map((each) => each.kind))].sort()
    if (previous?.kinds === kinds.join() && isRecent(previous.at, now)) return previous
    const found = new Map<string, readonly string[]>()
    for (const kind of kinds) {
      for (const { id, map } of rows(yield* get(`/cluster/mapping/${kind}`)) ?? []) {
        const nodes = [map].flat().map((entry) => text(parsePropertyString(text(entry), '').node))
        found.set(`${kind}/${text(id)}`, nodes)
      }
    }
    return { at: now, kinds: kinds.join(), nodes: found }
  },
}

const cephLayout: Reading<CephLayout & { readonly at: At }> = {
  name: 'ceph-layout',
  what: 'the Ceph monitors, OSDs and pools',
  per: 'source',
  everyMs: FEATURE_POLL_MS,
  maxAgeMs: EVERY_MS,
  isSlow: true,
  needs: [CLUSTER],
  *read({ clusters: [model], previous, now }) {
    // Query the node that reported Ceph's health, because other nodes may not have Ceph installed.
    const node = model?.ceph?.node
    if (node === undefined) return NOT_APPLICABLE
    if (previous !== undefined && isRecent(previous.at, now)) return previous
    const monitors = rows(yield* get('/nodes/{node}/ceph/mon', { node }))
    const root = row(row(yield* get('/nodes/{node}/ceph/osd', { node }))?.root)
    const pools = rows(yield* get('/nodes/{node}/ceph/pool', { node }))
    if (monitors === undefined || root === undefined || pools === undefined) return undefined
    return {
      at: now,
      // A service that is not in the monitor map has no rank.
      monitors: monitors
        .filter(({ rank }) => rank !== undefined && number(rank) >= 0)
        .map(({ host, name, quorum }) => ({ host: text(host ?? name), inQuorum: flag(quorum) })),
      osds: osdsBelow(root).map(({ host, status }) => ({ host: text(host), up: status === 'up' })),
      // Pools such as `.mgr` hold no guest data.
      pools: pools
        .filter(({ pool_name: name }) => !/^\.|^device_health_metrics$/.test(text(name)))
        .map((pool) => ({
          name: text(pool.pool_name),
          size: number(pool.size),
          minSize: number(pool.min_size),
          hasCustomRule: pool.crush_rule_name !== 'replicated_rule',
        })),
    }
  },
}

function osdsBelow(bucket: Row): readonly Row[] {
  if (bucket.type === 'osd') return flag(bucket.in) ? [bucket] : []
  return (rows(bucket.children) ?? []).flatMap(osdsBelow)
}

export const FAILOVER_READINGS: readonly Reading[] = [clusterSettings, bridges, mappings, cephLayout]

export function failoverFactsOf({ model, known }: Pick<ClusterContext, 'model' | 'known'>): FailoverFacts {
  return {
    model,
    settings: known(clusterSettings)[0]?.value,
    bridges: new Map(known(bridges).map(({ node, value }) => [node, value])),
    mappings: known(mappings)[0]?.value.nodes,
    ceph: known(cephLayout)[0]?.value,
  }
}
