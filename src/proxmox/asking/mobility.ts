import { failure } from '../../core/result.ts'
import type { Mobility } from '../../core/updates/sight.ts'
import type { ApiOutcome } from '../../ports/cluster.ts'
import type { ApiRequest } from '../api/request.ts'
import { readConfinement, readGroupConfinement, readMobility } from '../reading/mobility.ts'
import type { ClusterAsk } from './ask-cluster.ts'

type Get = (path: string, params?: ApiRequest['params']) => Promise<ApiOutcome<{ readonly data: unknown }>>

/** Where a guest such as `qemu/100` could be migrated to. Needs VM.Migrate, and fails while the guest is locked. */
export async function askMobility(
  cluster: ClusterAsk,
  guest: string,
  node: string,
  signal?: AbortSignal,
): Promise<ApiOutcome<Mobility>> {
  const [type, vmid] = guest.split('/')
  const get: Get = (path, params) =>
    cluster.ask('read', node, (endpoint) =>
      endpoint.call({ method: 'GET', path, params }, { section: 'action', signal }),
    )
  const params = { node, vmid: Number(vmid) }
  const config = await get(`/nodes/{node}/${type}/{vmid}/config`, { ...params, current: 1 })
  if (!config.ok) return config
  const precheck = await get(`/nodes/{node}/${type}/{vmid}/migrate`, params)
  if (!precheck.ok && (type !== 'lxc' || precheck.code !== 'not-supported')) return precheck
  const mobility = readMobility(config.value.data, precheck.ok ? precheck.value.data : {})
  if (mobility === undefined) return failure('malformed-answer', `The settings of ${guest} have an unexpected format.`)
  const confined = await askConfinement(get, `${type === 'lxc' ? 'ct' : 'vm'}:${vmid}`)
  return confined.ok ? { ok: true, value: { ...mobility, confinedTo: confined.value } } : confined
}

async function askConfinement(get: Get, sid: string): Promise<ApiOutcome<readonly string[] | undefined>> {
  const rules = await get('/cluster/ha/rules')
  if (rules.ok) return { ok: true, value: readConfinement(sid, rules.value.data) }
  if (rules.code !== 'not-supported') return rules
  const [resources, groups] = await Promise.all([get('/cluster/ha/resources'), get('/cluster/ha/groups')])
  if (!resources.ok) return resources
  return groups.ok ? { ok: true, value: readGroupConfinement(sid, resources.value.data, groups.value.data) } : groups
}
