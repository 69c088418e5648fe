import type { ApiOutcome, PowerAction, TaskEnd } from '../../ports/cluster.ts'
import type { ApiRequest } from '../api/request.ts'
import { row, text } from '../reading/loose.ts'
import type { ClusterAsk } from './cluster-ask.ts'
import { forPeople } from './outcome.ts'
import { waitForTask } from './task.ts'

/** Beyond the time that a guest is given itself. */
const TASK_SLACK_MS = 60_000

/** Does it, and waits for its task where it has one. */
export async function actOnPower(
  cluster: ClusterAsk,
  action: PowerAction,
  signal?: AbortSignal,
): Promise<ApiOutcome<TaskEnd | undefined>> {
  const found = requestOf(action)
  if (typeof found === 'string') return forPeople('not-found', found)
  const options = { section: 'action', signal }
  const call = (request: ApiRequest) => cluster.ask('write', found.at, (endpoint) => endpoint.call(request, options))
  let outcome = await call(found.request)
  if (!outcome.ok && outcome.code === 'rejected' && found.before !== undefined) outcome = await call(found.before)
  if (!outcome.ok) return outcome
  if (action.do !== 'stop-guest') return { ok: true, value: undefined }
  const limitMs = action.timeoutS * 1_000 + TASK_SLACK_MS
  return waitForTask(cluster, String(outcome.value.data), limitMs, signal)
}

const MAC = /(?:^|,)(?:mac=)?([0-9a-f]{2}(?::[0-9a-f]{2}){5})(?:,|$)/i

/**
 * `wakeonlan` of `GET /nodes/{node}/config`: `bc:24:11:00:00:01`, or `mac=...,bind-interface=...`; missing where none was
 * set (PVE/NodeConfig.pm of pve-manager 9.2). Asked of the node itself, and needs Sys.Audit on /.
 */
export async function askWakeAddress(
  cluster: ClusterAsk,
  node: string,
  signal?: AbortSignal,
): Promise<ApiOutcome<string | undefined>> {
  const options = { section: 'config', signal }
  const outcome = await cluster.ask('read', node, (endpoint) =>
    endpoint.call({ method: 'GET', path: '/nodes/{node}/config', params: { node } }, options),
  )
  if (!outcome.ok) return outcome
  const config = row(outcome.value.data)
  if (config === undefined) {
    return forPeople('malformed-answer', `The answer to GET /nodes/${node}/config is not of the form that is known.`)
  }
  return { ok: true, value: MAC.exec(text(config.wakeonlan))?.[1] }
}

type Found = {
  readonly request: ApiRequest
  /** The node that is asked first; a node on its way down is best asked itself, and needs no quorum for it. */
  readonly at?: string
  /** The same for a version that refuses a parameter of it. */
  readonly before?: ApiRequest
}

function requestOf(action: PowerAction): Found | string {
  switch (action.do) {
    case 'stop-guest': {
      const [, type, vmid] = /^(qemu|lxc)\/([1-9]\d{2,8})$/.exec(action.guest) ?? []
      if (type === undefined) return `${action.guest} is no guest: qemu/100 or lxc/101 is expected.`
      const { node, timeoutS } = action
      if (action.force === true) {
        const path = `/nodes/{node}/${type}/{vmid}/status/stop`
        const guest = { node, vmid: Number(vmid) }
        // A shutdown that still waits for the guest holds its lock: from 8.2 on it is ended first (PVE/API2/Qemu.pm).
        return { at: node, request: post(path, { ...guest, 'overrule-shutdown': 1 }), before: post(path, guest) }
      }
      const params = { node, vmid: Number(vmid), timeout: Math.max(1, Math.round(timeoutS)), forceStop: 1 }
      return { at: node, request: post(`/nodes/{node}/${type}/{vmid}/status/shutdown`, params) }
    }
    case 'shutdown-node':
      return { at: action.node, request: post('/nodes/{node}/status', { node: action.node, command: 'shutdown' }) }
    // Sent by whoever is asked: the node itself sleeps.
    case 'wake-node':
      return { request: post('/nodes/{node}/wakeonlan', { node: action.node }) }
    case 'ha-state': {
      const params = { sid: action.sid, state: action.state }
      return { request: { method: 'PUT', path: '/cluster/ha/resources/{sid}', params } }
    }
    case 'ceph-flag': {
      const params = { flag: action.flag, value: action.set ? 1 : 0 }
      return { request: { method: 'PUT', path: '/cluster/ceph/flags/{flag}', params } }
    }
    case 'replicate': {
      const params = { node: action.node, id: action.job }
      return { at: action.node, request: post('/nodes/{node}/replication/{id}/schedule_now', params) }
    }
  }
}

function post(path: string, params: ApiRequest['params']): ApiRequest {
  return { method: 'POST', path, params }
}
