import type { ApiOutcome, TaskEnd } from '../../ports/cluster.ts'
import type { ApiRequest } from '../api/request.ts'
import type { ClusterAsk } from './cluster-ask.ts'
import { forPeople } from './outcome.ts'
import { waitForTask } from './task.ts'

/** For a guest to start; pvedaemon itself gives a machine with much memory minutes. */
const START_LIMIT_MS = 600_000

/** `guest`: `qemu/100`. Ends when the task has; a guest that runs already is a task that failed with these words. */
export async function startGuest(
  cluster: ClusterAsk,
  guest: string,
  node: string,
  signal?: AbortSignal,
): Promise<ApiOutcome<TaskEnd>> {
  const [, type, vmid] = /^(qemu|lxc)\/([1-9]\d{2,8})$/.exec(guest) ?? []
  if (type === undefined) return forPeople('not-found', `${guest} is no guest: qemu/100 or lxc/101 is expected.`)
  const request: ApiRequest = {
    method: 'POST',
    path: `/nodes/{node}/${type}/{vmid}/status/start`,
    params: { node, vmid: Number(vmid) },
  }
  const outcome = await write(cluster, node, request, signal)
  return outcome.ok ? waitForTask(cluster, String(outcome.value), START_LIMIT_MS, signal) : outcome
}

export function disarmHa(
  cluster: ClusterAsk,
  mode: 'freeze' | 'ignore',
  signal?: AbortSignal,
): Promise<ApiOutcome<void>> {
  const params = { 'resource-mode': mode }
  return ofHa(cluster, { method: 'POST', path: '/cluster/ha/status/disarm-ha', params }, signal)
}

export function armHa(cluster: ClusterAsk, signal?: AbortSignal): Promise<ApiOutcome<void>> {
  return ofHa(cluster, { method: 'POST', path: '/cluster/ha/status/arm-ha' }, signal)
}

async function ofHa(cluster: ClusterAsk, request: ApiRequest, signal?: AbortSignal): Promise<ApiOutcome<void>> {
  const old = tooOld(cluster)
  if (old !== undefined) return old
  const outcome = await write(cluster, undefined, request, signal)
  return outcome.ok ? { ok: true, value: undefined } : outcome
}

/**
 * One old manager among new ones would not obey: each node has to know the call. The release does not tell: it came with
 * pve-ha-manager 5.1.3, which 9.1 has by an update, and with it the entry `fencing` of the status (PVE/API2/HA/Status.pm).
 * Where HA was not read, asking is the way to learn it.
 */
function tooOld(cluster: ClusterAsk): ReturnType<typeof forPeople> | undefined {
  const old = Object.values(cluster.views().views).find(({ ha }) => ha?.value.armed === 'unknown')
  if (old === undefined) return undefined
  const has = old.version === undefined ? '' : ` (Proxmox VE ${old.version.value.version})`
  const sentence = `HA can be disarmed by the API with pve-ha-manager 5.1.3 and later, which ${old.node}${has} does not have. It comes with Proxmox VE 9.2, and with the updates of 9.1.`
  return forPeople('not-supported', sentence)
}

async function write(
  cluster: ClusterAsk,
  node: string | undefined,
  request: ApiRequest,
  signal: AbortSignal | undefined,
): Promise<ApiOutcome<unknown>> {
  const options = { section: 'action', signal }
  const outcome = await cluster.ask('write', node, (endpoint) => endpoint.call(request, options))
  return outcome.ok ? { ok: true, value: outcome.value.data } : outcome
}
