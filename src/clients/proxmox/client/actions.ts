import { listStartableDaemons } from '../../../core/cluster/daemons.ts'
import { formatDurationText } from '../../../core/format.ts'
import { failure } from '../../../core/result.ts'
import type { ClusterAction, ClusterActionByKind } from '../../../core/state/features/cluster-actions.ts'
import { DAY_MS, elapsedMs } from '../../../core/time.ts'
import type { ApiOutcome, TaskOutcome } from '../../../ports/cluster.ts'
import type { ClusterActionOutcome } from '../../../ports/write-access.ts'
import type { ApiRequest } from '../api/request.ts'
import { readServices } from '../reading/services.ts'
import { readTaskStatus } from '../reading/task-status.ts'
import type { ClusterClient } from './cluster-client.ts'
import { describeTaskFailure } from './queries.ts'

/** The timeout for starting a guest. pvedaemon itself allows several minutes for a VM with a lot of memory. */
const GUEST_START_TIMEOUT_MS = 600_000
/** systemd gives a service 90 seconds to start. */
const SERVICE_START_TIMEOUT_MS = 120_000
/** Added to a guest's shutdown timeout when waiting for its shutdown task to finish. */
const GUEST_STOP_MARGIN_MS = 60_000
/**
 * How long to wait for a migration task. It equals the longest migration timeout that can be configured. Callers apply
 * a shorter timeout through their abort signal.
 */
const MIGRATION_TIMEOUT_MS = DAY_MS

/**
 * Performs an action through the API. If the action starts, stops or migrates a guest, waits for the Proxmox task to
 * finish.
 */
export async function performAction(
  cluster: ClusterClient,
  action: ClusterAction,
  signal?: AbortSignal,
): Promise<ClusterActionOutcome> {
  const send = async (requests: readonly ApiRequest[], node?: string): Promise<ClusterActionOutcome> => {
    for (const request of requests) {
      const outcome = await sendWriteRequest(cluster, node, request, signal)
      if (!outcome.ok) return outcome
    }
    return { ok: true, value: undefined }
  }
  switch (action.do) {
    case 'quiet-ha':
    case 'arm-ha':
      return (action.method === 'disarm' ? checkDisarmSupport(cluster) : undefined) ?? send(buildHaRequests(action))
    case 'ceph-flags':
      return send(action.flags.map((flag) => put('/cluster/ceph/flags/{flag}', { flag, value: action.set ? 1 : 0 })))
    case 'start-guest':
    case 'stop-guest':
      return startOrStopGuest(cluster, action, signal)
    case 'clear-backup-lock':
      return clearBackupLock(cluster, action, signal)
    case 'request-ha-state': {
      const sid = action.guest.replace('qemu/', 'vm:').replace('lxc/', 'ct:')
      return send([put('/cluster/ha/resources/{sid}', { sid, state: action.state })])
    }
    case 'migrate-guest':
      return migrateGuest(cluster, action, signal)
    case 'start-service':
      return startFailedService(cluster, action, signal)
    // The shutdown request is sent to the node's own endpoint first, because that works without quorum.
    case 'shutdown-node':
      return send([post('/nodes/{node}/status', { node: action.node, command: 'shutdown' })], action.node)
    // The target node is off, so the request goes to another node, which sends the Wake-on-LAN packet.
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
 * Returns a failure if any node runs an HA manager that is too old to be disarmed. Such a manager would ignore the
 * request. Returns undefined if the HA status is unknown, so that the request is sent anyway.
 *
 * Disarming was added in pve-ha-manager 5.1.3, an update within Proxmox VE 9.1, so the Proxmox version is not a
 * reliable test. Instead, support is detected from the `fencing` entry of the HA status (PVE/API2/HA/Status.pm).
 */
function checkDisarmSupport(cluster: ClusterClient): ClusterActionOutcome | undefined {
  const outdatedView = Object.values(cluster.views().views).find(({ ha }) => ha?.value.armed === 'unknown')
  if (outdatedView === undefined) return undefined
  const versionSuffix = outdatedView.version === undefined ? '' : ` (Proxmox VE ${outdatedView.version.value.version})`
  const sentence = `Disarming HA through the API requires pve-ha-manager 5.1.3 or later, but ${outdatedView.node}${versionSuffix} has an older version. Install the latest updates for Proxmox VE 9.1, or upgrade to 9.2.`
  return failure('not-supported', sentence)
}

function buildHaRequests(action: ClusterActionByKind<'quiet-ha' | 'arm-ha'>): readonly ApiRequest[] {
  if (action.method === 'ignore') {
    return action.services.map(({ sid, request }) =>
      put('/cluster/ha/resources/{sid}', { sid, state: action.do === 'quiet-ha' ? 'ignored' : request }),
    )
  }
  if (action.do === 'arm-ha') return [post('/cluster/ha/status/arm-ha')]
  return [post('/cluster/ha/status/disarm-ha', { 'resource-mode': action.mode ?? 'ignore' })]
}

const GUEST_ID_PATTERN = /^(qemu|lxc)\/([1-9]\d{2,8})$/

const invalidGuestFailure = (guest: string) =>
  failure('not-found', `${guest} is not a guest ID such as qemu/100 or lxc/101.`)

/** No token may unlock a guest, but `startall` does. With an empty `vms`, it would start guests that are meant to be off. */
async function clearBackupLock(
  cluster: ClusterClient,
  { guest, node }: ClusterActionByKind<'clear-backup-lock'>,
  signal?: AbortSignal,
): Promise<ClusterActionOutcome> {
  const vms = GUEST_ID_PATTERN.exec(guest)?.[2]
  if (vms === undefined) return invalidGuestFailure(guest)
  const task = await sendWriteRequest(cluster, node, post('/nodes/{node}/startall', { node, vms }), signal)
  return task.ok ? waitForTask(cluster, String(task.value), GUEST_START_TIMEOUT_MS, signal) : task
}

/** Starts or stops a guest and waits for the task. Starting a guest that is already running makes the task fail. */
async function startOrStopGuest(
  cluster: ClusterClient,
  action: ClusterActionByKind<'start-guest' | 'stop-guest'>,
  signal?: AbortSignal,
): Promise<ClusterActionOutcome> {
  const { guest, node } = action
  const [, type, vmid] = GUEST_ID_PATTERN.exec(guest) ?? []
  if (type === undefined) return invalidGuestFailure(guest)
  const sendCommand: GuestCommandSender = (verb, extraParams) => {
    const request = post(`/nodes/{node}/${type}/{vmid}/status/${verb}`, { node, vmid: Number(vmid), ...extraParams })
    return sendWriteRequest(cluster, node, request, signal)
  }
  const isStart = action.do === 'start-guest'
  const task = await (isStart ? sendCommand('start') : requestStop(sendCommand, action))
  if (!task.ok) return task
  return waitForTask(
    cluster,
    String(task.value),
    isStart ? GUEST_START_TIMEOUT_MS : action.timeoutMs + GUEST_STOP_MARGIN_MS,
    signal,
  )
}

/**
 * Migrates a guest with `migrate_vm` (qemu-server 9.2.6, pve-container 6.1.10). `with-local-disks` is always set for a
 * VM, because even replicated disks require it. The flag also lets Proxmox copy unreplicated disks, so the caller must
 * decide beforehand whether that is acceptable.
 */
async function migrateGuest(
  cluster: ClusterClient,
  { guest, node, target, timeoutMs }: ClusterActionByKind<'migrate-guest'>,
  signal?: AbortSignal,
): Promise<ClusterActionOutcome> {
  const [type, vmid] = guest.split('/')
  const modeParams =
    type === 'lxc' ? { restart: 1, timeout: Math.ceil(timeoutMs / 1_000) } : { online: 1, 'with-local-disks': 1 }
  const request = post(`/nodes/{node}/${type}/{vmid}/migrate`, { node, vmid: Number(vmid), target, ...modeParams })
  const task = await sendWriteRequest(cluster, node, request, signal)
  return task.ok ? waitForTask(cluster, String(task.value), MIGRATION_TIMEOUT_MS, signal) : task
}

/** Reads the node's services once more before the start, because a person may have acted since the last poll. */
async function startFailedService(
  cluster: ClusterClient,
  { node, service, isInCluster }: ClusterActionByKind<'start-service'>,
  signal?: AbortSignal,
): Promise<ClusterActionOutcome> {
  const list = await cluster.request('read', node, (endpoint) =>
    endpoint.call({ method: 'GET', path: '/nodes/{node}/services', params: { node } }, { section: 'services', signal }),
  )
  if (!list.ok) return list
  if (!listStartableDaemons(readServices(list.value.data) ?? [], isInCluster).includes(service))
    return failure(
      'rejected',
      `The services of ${node} have changed since the last poll, so ${service} was left alone.`,
    )
  const request = post('/nodes/{node}/services/{service}/start', { node, service })
  const task = await sendWriteRequest(cluster, node, request, signal)
  return task.ok ? waitForTask(cluster, String(task.value), SERVICE_START_TIMEOUT_MS, signal) : task
}

type GuestCommandSender = (
  verb: 'start' | 'shutdown' | 'stop',
  extraParams?: ApiRequest['params'],
) => Promise<ApiOutcome<unknown>>

async function requestStop(
  sendCommand: GuestCommandSender,
  { force, timeoutMs }: ClusterActionByKind<'stop-guest'>,
): Promise<ApiOutcome<unknown>> {
  if (force !== true)
    return sendCommand('shutdown', { timeout: Math.max(1, Math.round(timeoutMs / 1_000)), forceStop: 1 })
  // A pending shutdown task holds the guest's lock. Since Proxmox VE 8.2, `overrule-shutdown` cancels that task before
  // stopping the guest (PVE/API2/Qemu.pm).
  const outcome = await sendCommand('stop', { 'overrule-shutdown': 1 })
  // Versions before Proxmox VE 8.2 reject `overrule-shutdown`, so the request is retried without it.
  return !outcome.ok && outcome.code === 'rejected' ? sendCommand('stop') : outcome
}

/** Sends a write request, preferring the endpoint of `node`. */
export async function sendWriteRequest(
  cluster: ClusterClient,
  node: string | undefined,
  request: ApiRequest,
  signal?: AbortSignal,
): Promise<ApiOutcome<unknown>> {
  const outcome = await cluster.request('write', node, (endpoint) =>
    endpoint.call(request, { section: 'action', signal }),
  )
  return outcome.ok ? { ok: true, value: outcome.value.data } : outcome
}

function post(path: string, params?: ApiRequest['params']): ApiRequest {
  return { method: 'POST', path, params }
}

function put(path: string, params: ApiRequest['params']): ApiRequest {
  return { method: 'PUT', path, params }
}

const TASK_PATH = '/nodes/{node}/tasks/{upid}/status'
const TASK_POLL_MS = 1_000
const MAX_TASK_POLL_MS = 5_000
/** The next guest of a node waits for a start, so its task is polled every second for this long. */
const USUAL_START_MS = 15_000

/**
 * Polls a task until it finishes, first every second and then less often. Failed polls are retried, because the task
 * continues even if its node is unreachable. Returns a timeout failure after `timeoutMs`, although the task may still
 * be running. If the task fails, the returned status includes the reason from its log.
 */
export async function waitForTask(
  cluster: ClusterClient,
  upid: string,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<ApiOutcome<TaskOutcome>> {
  const node = upid.split(':')[1] ?? ''
  if (!upid.startsWith('UPID:') || node === '') {
    return failure('malformed-answer', 'The response from the Proxmox API is not a task ID (UPID:...).')
  }
  const startedAt = cluster.clock.now()
  let lastErrorSuffix = ''
  const isUrgent = () => /:(?:qm|vz)start:/.test(upid) && elapsedMs(startedAt, cluster.clock.now()) < USUAL_START_MS
  for (let pauseMs = TASK_POLL_MS; ; pauseMs = isUrgent() ? pauseMs : Math.min(MAX_TASK_POLL_MS, pauseMs * 1.5)) {
    const outcome = await cluster.request('read', node, (endpoint) =>
      endpoint.call({ method: 'GET', path: TASK_PATH, params: { node, upid } }, { section: 'task-status', signal }),
    )
    if (signal?.aborted === true) return failure('aborted', `Stopped waiting for task ${upid}.`)
    if (outcome.ok) {
      const taskStatus = readTaskStatus(upid, outcome.value.data)
      if (taskStatus === undefined) return failure('malformed-answer', `The API returned no status for task ${upid}.`)
      if (taskStatus !== 'running') {
        const exitStatus = taskStatus.ok
          ? taskStatus.exitStatus
          : await describeTaskFailure(cluster, upid, taskStatus.exitStatus, signal)
        return { ok: true, value: { ...taskStatus, exitStatus } }
      }
    } else if (outcome.code === 'forbidden' || outcome.code === 'aborted') return outcome
    lastErrorSuffix = outcome.ok ? '' : ` The last status check failed: ${outcome.sentence}`
    if (elapsedMs(startedAt, cluster.clock.now()) >= timeoutMs) {
      return failure(
        'timeout',
        `The task ${upid} did not finish within ${formatDurationText(timeoutMs)} and may still be running.${lastErrorSuffix}`,
      )
    }
    await cluster.clock.sleep(pauseMs, signal)
  }
}
