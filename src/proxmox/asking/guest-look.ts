import type { GuestLook } from '../../core/cluster/missed-starts.ts'
import type { ApiOutcome } from '../../ports/cluster.ts'
import type { ApiRequest } from '../api/request.ts'
import { readGuestConfig } from '../reading/guest-config.ts'
import { readTasks } from '../reading/tasks.ts'
import type { ClusterAsk } from './cluster-ask.ts'
import { forPeople } from './outcome.ts'

/** A list that is as long as this may be cut off. */
const MAX_TASKS = 2_000

/** `guest`: `qemu/100`. A list of tasks that cannot be had, or not as a whole, is missing in the answer. */
export async function lookAtGuest(
  cluster: ClusterAsk,
  guest: string,
  node: string,
  sinceS: number,
  signal?: AbortSignal,
): Promise<ApiOutcome<GuestLook>> {
  const [type, vmid] = guest.split('/')
  const options = { section: 'action', signal }
  const ask = (path: string, params: NonNullable<ApiRequest['params']>) =>
    cluster.ask('read', node, (endpoint) => endpoint.call({ method: 'GET', path, params }, options))
  const settings = await ask(`/nodes/{node}/${type}/{vmid}/config`, { node, vmid: Number(vmid) })
  if (!settings.ok) return settings
  const config = readGuestConfig(settings.value.data)
  if (config === undefined) return forPeople('malformed-answer', `The settings of ${guest} are not of the known form.`)
  const list = await ask('/nodes/{node}/tasks', { node, since: sinceS, source: 'all', limit: MAX_TASKS })
  const tasks = list.ok ? readTasks(list.value.data) : undefined
  return { ok: true, value: { config, ...(tasks === undefined || tasks.length >= MAX_TASKS ? {} : { tasks }) } }
}
