import { parseBackupMode } from '../../../core/cluster/task-log.ts'
import { WATCHDOG_FEED_SCRIPT } from '../../../core/guests/setup.ts'
import { asRow, asRows, asText } from '../../../core/lenient-parse.ts'
import { failure } from '../../../core/result.ts'
import type { Vm, VmOrContainer, VmOutcome } from '../../../ports/vms.ts'
import type { WritableVmApi } from '../../../ports/write-access.ts'
import type { ApiRequest } from '../api/request.ts'
import { waitForTask } from '../client/actions.ts'
import type { ClusterClient } from '../client/cluster-client.ts'
import { readTaskLogTail } from '../client/queries.ts'
import { isPendingChange, readVmSample, readWatchdogSettings } from '../reading/vms.ts'
import { GuestAgent } from './agent.ts'
import { buildKernelPanicScript, INSPECT_SCRIPT, parseGuestInspection, readGuestBootInfo } from './linux.ts'
import { readGuestNetwork } from './network.ts'

const TASK_TIMEOUT_MS = 60_000

/**
 * Creates a client that can read a VM's status, configure its watchdog device, reset, stop or resume it, and call its guest
 * agent. Proxmox implements the VM calls in PVE/API2/Qemu.pm (qemu-server 9.2.6). `signal` aborts all calls.
 */
export function createVmApi(cluster: ClusterClient, signal: AbortSignal): WritableVmApi {
  // Treat every call as a write, so that it is not retried on another endpoint. A retry would not help, because every
  // endpoint forwards the call to the same node.
  const send = async (node: string, request: ApiRequest): Promise<VmOutcome> => {
    const outcome = await cluster.request('write', node, (endpoint) =>
      endpoint.call(request, { section: 'vms', signal }),
    )
    return outcome.ok ? { ok: true, value: outcome.value.data } : outcome
  }
  const call = (
    method: ApiRequest['method'],
    { node, vmid, type = 'qemu' }: Vm & Partial<VmOrContainer>,
    path: string,
    extraParams?: ApiRequest['params'],
  ) => send(node, { method, path: `/nodes/{node}/${type}/{vmid}/${path}`, params: { node, vmid, ...extraParams } })
  const runTask = async (vm: Vm, path: string): Promise<VmOutcome> => {
    const task = await call('POST', vm, path)
    if (!task.ok) return task
    const taskResult = await waitForTask(cluster, asText(task.value), TASK_TIMEOUT_MS, signal)
    return taskResult.ok && !taskResult.value.ok
      ? failure('rejected', `The task failed: ${taskResult.value.exitStatus}.`)
      : taskResult
  }
  const agent = (vm: Vm) => new GuestAgent(cluster, vm, signal)
  return {
    samples: (node) =>
      parseOutcome(send(node, { method: 'GET', path: '/nodes/{node}/qemu', params: { node, full: true } }), (data) =>
        asRows(data)?.flatMap((vmRow) => readVmSample(node, vmRow) ?? []),
      ),
    sample: (vm) => parseOutcome(call('GET', vm, 'status/current'), (data) => readVmSample(vm.node, data)),
    settings: (vm) => parseOutcome(call('GET', vm, 'pending'), readWatchdogSettings),
    hasPendingChanges: (vm) => parseOutcome(call('GET', vm, 'pending'), (data) => asRows(data)?.some(isPendingChange)),
    setWatchdog(vm, device) {
      const watchdog = device && `model=${device.model},action=${device.action}`
      return call('PUT', vm, 'config', watchdog === undefined ? { delete: 'watchdog' } : { watchdog })
    },
    reset: (vm) => runTask(vm, 'status/reset'),
    stop: (vm) => call('POST', vm, 'status/stop'),
    resume: (vm) => runTask(vm, 'status/resume'),
    reboot: (guest, timeoutS) => call('POST', guest, 'status/reboot', { timeout: timeoutS }),
    stopTask: (node, upid) =>
      send(node, { method: 'DELETE', path: '/nodes/{node}/tasks/{upid}', params: { node, upid } }),
    readNetwork: (guest) => readGuestNetwork(guest.type, (path) => call('GET', guest, path)),
    readBackupMode: async (upid) => parseBackupMode((await readTaskLogTail(cluster, upid, signal)) ?? []),
    ping: (vm) => agent(vm).call('POST', 'ping'),
    getOsId: (vm) => parseOutcome(agent(vm).call('GET', 'get-osinfo'), ({ result }) => asText(asRow(result)?.id)),
    readBootInfo: (vm, previousBoot) => readGuestBootInfo(agent(vm), previousBoot),
    inspect: (vm) => parseOutcome(agent(vm).run(INSPECT_SCRIPT), parseGuestInspection),
    setUpWatchdogFeeder: (vm) => agent(vm).run(`set -e\n${WATCHDOG_FEED_SCRIPT}`),
    triggerKernelPanic: (vm, fallbackS) => agent(vm).run(buildKernelPanicScript(fallbackS)),
  }
}

async function parseOutcome<Data, T>(
  pendingOutcome: Promise<VmOutcome<Data>>,
  parse: (data: Data) => T | undefined,
): Promise<VmOutcome<T>> {
  const outcome = await pendingOutcome
  if (!outcome.ok) return outcome
  const value = parse(outcome.value)
  if (value === undefined) return failure('malformed-answer', 'The API returned the VM data in an unexpected format.')
  return { ok: true, value }
}
