import { spell } from '../../core/phrase.ts'
import { failure } from '../../core/result.ts'
import type { ActionOf, ClusterAction } from '../../core/state/features/cluster-actions.ts'
import { elapsedMs } from '../../core/time.ts'
import type { ApiOutcome, TaskEnd } from '../../ports/cluster.ts'
import type { ActOutcome } from '../../ports/write-access.ts'
import type { ApiRequest } from '../api/request.ts'
import { readTaskEnd } from '../reading/task-end.ts'
import type { ClusterAsk } from './ask-cluster.ts'
import { explainTask } from './questions.ts'

/** For a guest to start; pvedaemon itself gives a machine with much memory minutes. */
const START_LIMIT_MS = 600_000
/** Beyond the time that a guest is given to shut down. */
const STOP_SLACK_MS = 60_000
/** The longest that can be configured; the caller's signal ends the wait sooner. */
const MIGRATION_LIMIT_MS = 86_400_000

/** Carries out an action by the calls of the API that it takes, and waits for its task where it has one. */
export async function act(cluster: ClusterAsk, action: ClusterAction, signal?: AbortSignal): Promise<ActOutcome> {
  const send = async (requests: readonly ApiRequest[], node?: string): Promise<ActOutcome> => {
    for (const request of requests) {
      const outcome = await write(cluster, node, request, signal)
      if (!outcome.ok) return outcome
    }
    return { ok: true, value: undefined }
  }
  switch (action.do) {
    case 'quiet-ha':
    case 'arm-ha':
      return (action.way === 'disarm' ? tooOldToDisarm(cluster) : undefined) ?? send(haRequests(action))
    case 'ceph-flags':
      return send(action.flags.map((flag) => put('/cluster/ceph/flags/{flag}', { flag, value: action.set ? 1 : 0 })))
    case 'start-guest':
    case 'stop-guest':
      return actOnGuest(cluster, action, signal)
    case 'migrate-guest':
      return migrate(cluster, action, signal)
    // Best asked of the node itself, which needs no quorum for it.
    case 'shutdown-node':
      return send([post('/nodes/{node}/status', { node: action.node, command: 'shutdown' })], action.node)
    // Sent by whichever node is asked: the node itself sleeps.
    case 'wake':
      return send([post('/nodes/{node}/wakeonlan', { node: action.node })])
    case 'replicate':
      return send(
        [post('/nodes/{node}/replication/{id}/schedule_now', { node: action.node, id: action.job })],
        action.node,
      )
  }
}

/**
 * One old manager among new ones would not obey: each node has to know the call. The release does not show it: it came
 * with pve-ha-manager 5.1.3, which 9.1 has by an update, and with it the entry `fencing` of the status
 * (PVE/API2/HA/Status.pm). Where HA was not read, asking is the way to learn it.
 */
function tooOldToDisarm(cluster: ClusterAsk): ActOutcome | undefined {
  const old = Object.values(cluster.views().views).find(({ ha }) => ha?.value.armed === 'unknown')
  if (old === undefined) return undefined
  const has = old.version === undefined ? '' : ` (Proxmox VE ${old.version.value.version})`
  const sentence = `HA can be disarmed by the API with pve-ha-manager 5.1.3 and later, which ${old.node}${has} does not have. It comes with Proxmox VE 9.2, and with the updates of 9.1.`
  return failure('not-supported', sentence)
}

function haRequests(action: ActionOf<'quiet-ha' | 'arm-ha'>): readonly ApiRequest[] {
  if (action.way === 'ignore') {
    return action.services.map(({ sid, request }) =>
      put('/cluster/ha/resources/{sid}', { sid, state: action.do === 'quiet-ha' ? 'ignored' : request }),
    )
  }
  if (action.do === 'arm-ha') return [post('/cluster/ha/status/arm-ha')]
  return [post('/cluster/ha/status/disarm-ha', { 'resource-mode': action.mode ?? 'ignore' })]
}

/** Ends with its task. Starting a guest that runs already is a task that fails with these words. */
async function actOnGuest(
  cluster: ClusterAsk,
  action: ActionOf<'start-guest' | 'stop-guest'>,
  signal?: AbortSignal,
): Promise<ActOutcome> {
  const { guest, node } = action
  const [, type, vmid] = /^(qemu|lxc)\/([1-9]\d{2,8})$/.exec(guest) ?? []
  if (type === undefined) return failure('not-found', `${guest} is not a guest ID such as qemu/100 or lxc/101.`)
  const order: GuestOrder = (verb, more) => {
    const request = post(`/nodes/{node}/${type}/{vmid}/status/${verb}`, { node, vmid: Number(vmid), ...more })
    return write(cluster, node, request, signal)
  }
  const isStart = action.do === 'start-guest'
  const task = await (isStart ? order('start') : orderStop(order, action))
  if (!task.ok) return task
  return waitForTask(cluster, String(task.value), isStart ? START_LIMIT_MS : action.timeoutMs + STOP_SLACK_MS, signal)
}

/**
 * `migrate_vm` of qemu-server 9.2.6 and pve-container 6.1.10. Replicated disks need `with-local-disks`, too; whether
 * others may be copied is the caller's decision.
 */
async function migrate(
  cluster: ClusterAsk,
  { guest, node, target, timeoutMs }: ActionOf<'migrate-guest'>,
  signal?: AbortSignal,
): Promise<ActOutcome> {
  const [type, vmid] = guest.split('/')
  const how =
    type === 'lxc' ? { restart: 1, timeout: Math.ceil(timeoutMs / 1_000) } : { online: 1, 'with-local-disks': 1 }
  const request = post(`/nodes/{node}/${type}/{vmid}/migrate`, { node, vmid: Number(vmid), target, ...how })
  const task = await write(cluster, node, request, signal)
  return task.ok ? waitForTask(cluster, String(task.value), MIGRATION_LIMIT_MS, signal) : task
}

type GuestOrder = (verb: 'start' | 'shutdown' | 'stop', more?: ApiRequest['params']) => Promise<ApiOutcome<unknown>>

async function orderStop(
  order: GuestOrder,
  { force, timeoutMs }: ActionOf<'stop-guest'>,
): Promise<ApiOutcome<unknown>> {
  if (force !== true) return order('shutdown', { timeout: Math.max(1, Math.round(timeoutMs / 1_000)), forceStop: 1 })
  // A shutdown that still waits for the guest holds its lock: from 8.2 on it is ended first (PVE/API2/Qemu.pm).
  const outcome = await order('stop', { 'overrule-shutdown': 1 })
  // Older versions reject that parameter.
  return !outcome.ok && outcome.code === 'rejected' ? order('stop') : outcome
}

/** `node` is asked first. */
export async function write(
  cluster: ClusterAsk,
  node: string | undefined,
  request: ApiRequest,
  signal?: AbortSignal,
): Promise<ApiOutcome<unknown>> {
  const outcome = await cluster.ask('write', node, (endpoint) => endpoint.call(request, { section: 'action', signal }))
  return outcome.ok ? { ok: true, value: outcome.value.data } : outcome
}

function post(path: string, params?: ApiRequest['params']): ApiRequest {
  return { method: 'POST', path, params }
}

function put(path: string, params: ApiRequest['params']): ApiRequest {
  return { method: 'PUT', path, params }
}

const TASK_PATH = '/nodes/{node}/tasks/{upid}/status'
const EVERY_MS = 1_000
const MAX_EVERY_MS = 5_000

/**
 * Waits until a task has ended, asking once a second and then more seldom. A question that fails is asked again: the
 * task goes on, whether or not its node can be reached just now. After `limitMs` it may still be running.
 * The status of a failed task includes the reason from its log.
 */
export async function waitForTask(
  cluster: ClusterAsk,
  upid: string,
  limitMs: number,
  signal?: AbortSignal,
): Promise<ApiOutcome<TaskEnd>> {
  const node = upid.split(':')[1] ?? ''
  if (!upid.startsWith('UPID:') || node === '') {
    return failure('malformed-answer', 'The reply to the action is not a task ID (UPID:...).')
  }
  const began = cluster.clock.now()
  let last = ''
  for (let pauseMs = EVERY_MS; ; pauseMs = Math.min(MAX_EVERY_MS, pauseMs * 1.5)) {
    const outcome = await cluster.ask('read', node, (endpoint) =>
      endpoint.call({ method: 'GET', path: TASK_PATH, params: { node, upid } }, { section: 'task-status', signal }),
    )
    if (signal?.aborted === true) return failure('aborted', `The wait for task ${upid} was cancelled.`)
    if (outcome.ok) {
      const end = readTaskEnd(upid, outcome.value.data)
      if (end === undefined) return failure('malformed-answer', `The answer about the task ${upid} has no status.`)
      if (end !== 'running') {
        const exitStatus = end.ok ? end.exitStatus : await explainTask(cluster, upid, end.exitStatus, signal)
        return { ok: true, value: { ...end, exitStatus } }
      }
    } else if (outcome.code === 'forbidden' || outcome.code === 'aborted') return outcome
    last = outcome.ok ? '' : ` The last status check failed: ${outcome.sentence}`
    if (elapsedMs(began, cluster.clock.now()) >= limitMs) {
      return failure('timeout', `The task ${upid} had not ended after ${spell(limitMs)}; it may still run.${last}`)
    }
    await cluster.clock.sleep(pauseMs, signal)
  }
}
