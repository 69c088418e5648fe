import { WATCHDOG_FEED_SCRIPT } from '../../../core/guests/setup.ts'
import { row, rows, text } from '../../../core/loose.ts'
import { failure } from '../../../core/result.ts'
import type { Vm, VmOutcome } from '../../../ports/vms.ts'
import type { WritableVms } from '../../../ports/write-access.ts'
import type { ApiRequest } from '../api/request.ts'
import { waitForTask } from '../asking/actions.ts'
import type { ClusterClient } from '../asking/cluster-client.ts'
import { readVmSample, readWatchdogSettings } from '../reading/vms.ts'
import { GuestAgent } from './agent.ts'
import { INSPECT_SCRIPT, kernelPanicScript, readGuestBootInfo, readInspection } from './linux.ts'

const TASK_TIMEOUT_MS = 60_000

/** Wraps the watchdog, reset and resume calls of PVE/API2/Qemu.pm (qemu-server 9.2.6). `signal` aborts all of them. */
export function createVmApi(cluster: ClusterClient, signal: AbortSignal): WritableVms {
  // Calls are sent as writes so that they are not retried, because every endpoint would forward them to the same node.
  const send = async (node: string, request: ApiRequest): Promise<VmOutcome> => {
    const outcome = await cluster.ask('write', node, (endpoint) => endpoint.call(request, { section: 'vms', signal }))
    return outcome.ok ? { ok: true, value: outcome.value.data } : outcome
  }
  const call = (method: ApiRequest['method'], { node, vmid }: Vm, path: string, more?: ApiRequest['params']) =>
    send(node, { method, path: `/nodes/{node}/qemu/{vmid}/${path}`, params: { node, vmid, ...more } })
  const runTask = async (vm: Vm, path: string): Promise<VmOutcome> => {
    const task = await call('POST', vm, path)
    if (!task.ok) return task
    const end = await waitForTask(cluster, text(task.value), TASK_TIMEOUT_MS, signal)
    return end.ok && !end.value.ok ? failure('rejected', `The task failed: ${end.value.exitStatus}.`) : end
  }
  const agent = (vm: Vm) => new GuestAgent(cluster, vm, signal)
  return {
    samples: (node) =>
      parseOutcome(send(node, { method: 'GET', path: '/nodes/{node}/qemu', params: { node, full: true } }), (data) =>
        rows(data)?.flatMap((each) => readVmSample(node, each) ?? []),
      ),
    sample: (vm) => parseOutcome(call('GET', vm, 'status/current'), (data) => readVmSample(vm.node, data)),
    settings: (vm) => parseOutcome(call('GET', vm, 'pending'), readWatchdogSettings),
    setWatchdog(vm, device) {
      const watchdog = device && `model=${device.model},action=${device.action}`
      return call('PUT', vm, 'config', watchdog === undefined ? { delete: 'watchdog' } : { watchdog })
    },
    reset: (vm) => runTask(vm, 'status/reset'),
    resume: (vm) => runTask(vm, 'status/resume'),
    ping: (vm) => agent(vm).call('POST', 'ping'),
    systemId: (vm) => parseOutcome(agent(vm).call('GET', 'get-osinfo'), ({ result }) => text(row(result)?.id)),
    boot: (vm, known) => readGuestBootInfo(agent(vm), known),
    inspect: (vm) => parseOutcome(agent(vm).run(INSPECT_SCRIPT), readInspection),
    setUpFeeding: (vm) => agent(vm).run(`set -e\n${WATCHDOG_FEED_SCRIPT}`),
    hang: (vm, fallbackS) => agent(vm).run(kernelPanicScript(fallbackS)),
  }
}

async function parseOutcome<Data, T>(
  asked: Promise<VmOutcome<Data>>,
  parse: (data: Data) => T | undefined,
): Promise<VmOutcome<T>> {
  const outcome = await asked
  if (!outcome.ok) return outcome
  const value = parse(outcome.value)
  if (value === undefined) return failure('malformed-answer', 'The API returned the VM data in an unexpected format.')
  return { ok: true, value }
}
