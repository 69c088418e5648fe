import { INITIAL_ATTEMPT } from '../../core/actions/attempt.ts'
import type { HoldTarget } from '../../core/actions/hold-rules.ts'
import { listActiveHolds } from '../../core/actions/holds.ts'
import { hasPrivilegesOnGuest, type Permissions } from '../../core/audit/access/privileges.ts'
import { getGrantedPrivileges } from '../../core/cluster/granted-privileges.ts'
import { toHaServiceId } from '../../core/cluster/guest-models.ts'
import { toStartStatus } from '../../core/cluster/guest-state.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { ReadinessFacts } from '../../core/cluster/readiness-facts.ts'
import type { Hold } from '../../core/codes.ts'
import { formatGuestName } from '../../core/format.ts'
import { checkGuestOrder, type GuestOrder } from '../../core/guests/orders.ts'
import { checkMounts, findUnreadiness } from '../../core/guests/start/readiness.ts'
import { planGuestStart } from '../../core/guests/start/starter.ts'
import { failure } from '../../core/result.ts'
import { Draft } from '../../core/state/draft.ts'
import type { StartAction } from '../../core/state/features/guest-repairs.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { Actions } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { GuestOrderPreview, GuestOrderRequest, GuestOrders, OrderGate } from '../../ports/guest-orders.ts'
import type { OrderResponse } from '../../ports/updates.ts'
import type { GuestMonitor } from './monitor.ts'

export type GuestOrderDeps = {
  readonly clock: Pick<Clock, 'now'>
  readonly state: () => State
  readonly dispatch: (input: Input) => void
  readonly watches: () => readonly Pick<ClusterWatch, 'cluster' | 'pollMs' | 'views' | 'refresh' | 'permissions'>[]
  readonly getReadiness: (cluster: string) => ReadinessFacts | undefined
  readonly getMonitor: (cluster: string) => GuestMonitor | undefined
  readonly perform: Actions['perform']
  readonly toHoldTarget: (guest: GuestModel, model: ClusterModel) => HoldTarget
}

type CheckedOrder = {
  readonly guest: GuestModel
  readonly target: HoldTarget
  readonly request: StartAction
  readonly warning?: string
}
type OrderCheckResult = { readonly hold: Hold } | ({ readonly hold?: undefined } & CheckedOrder)

/**
 * The timeout for starting or resuming a guest. It must be shorter than the three minutes that the web UI waits for a
 * response.
 */
const ORDER_TIMEOUT_MS = 150_000

export class GuestOrderService implements GuestOrders {
  readonly #deps: GuestOrderDeps
  readonly #busyGuests = new Set<string>()

  constructor(deps: GuestOrderDeps) {
    this.#deps = deps
  }

  async preview(order: GuestOrder, request: GuestOrderRequest): Promise<GuestOrderPreview> {
    const checked = await this.#check(order, request)
    return checked.hold === undefined ? { warning: checked.warning } : checked
  }

  async run(
    order: GuestOrder,
    request: GuestOrderRequest & { readonly by: string },
    gate?: OrderGate,
  ): Promise<OrderResponse> {
    const key = `${request.cluster}/${request.guest}`
    if (this.#busyGuests.has(key))
      return { ok: false, code: 'in-progress', sentence: 'This guest is already being started or resumed.' }
    this.#busyGuests.add(key)
    try {
      const checked = await this.#check(order, request)
      if (checked.hold !== undefined) return { ok: false, code: checked.hold.code, sentence: checked.hold.sentence }
      const refusal = gate?.()
      if (refusal !== undefined) return failure(refusal.code, refusal.sentence)
      return await this.#send(order, request, checked)
    } finally {
      this.#busyGuests.delete(key)
    }
  }

  /** Says why a guest is not ready to be started or resumed. */
  findWarning(guest: GuestModel, model: ClusterModel): Hold | undefined {
    const readiness = this.#deps.getReadiness(model.cluster)
    return readiness && (findUnreadiness(guest, model, readiness) ?? checkMounts(guest, model, readiness))
  }

  async previewReset(request: GuestOrderRequest): Promise<GuestOrderPreview> {
    const found = this.#findVm(request)
    return found.ok ? found.monitor.previewReset(found.guest) : { hold: found }
  }

  async reset(request: GuestOrderRequest & { readonly by: string }): Promise<OrderResponse> {
    const found = this.#findVm(request)
    return found.ok ? found.monitor.orderReset(found.guest, request.by) : found
  }

  #nameCluster(cluster: string): string {
    return findOnlyNode(this.#deps.state()) ?? `Cluster ${cluster}`
  }

  #findVm({ cluster, guest: id }: GuestOrderRequest) {
    const monitor = this.#deps.getMonitor(cluster)
    if (monitor === undefined) return failure('no-such-cluster', `No Proxmox cluster named ${cluster} is configured.`)
    const guest = monitor.deps.model().guests.find((each) => each.id === id && each.type === 'qemu')
    if (guest === undefined) return failure('no-such-target', `${this.#nameCluster(cluster)} has no VM ${id}.`)
    return { ok: true, monitor, guest } as const
  }

  async #send(
    order: GuestOrder,
    { cluster, by }: GuestOrderRequest & { readonly by: string },
    { guest, target, request, warning }: CheckedOrder,
  ): Promise<OrderResponse> {
    const { dispatch, perform } = this.#deps
    const { id, node } = guest
    const [name, pastTense] = [`${formatGuestName(guest)} on ${node}`, order === 'start' ? 'started' : 'resumed']
    const warningText = warning === undefined ? '' : ` Warning: ${warning}`
    const hasWarning = warning !== undefined || undefined
    const facts = { guest: `${cluster}/${id}` }
    dispatch({ kind: 'noted', code: 'guest-order', sentence: `${by} asked to ${order} ${name}.`, facts })
    if (request.do === 'request-ha-state') {
      // This takes two requests. The core stores its progress, so that a restart does not leave the guest disabled.
      dispatch({ kind: 'guest-repair-order', cluster, guest: id, name: guest.name, node })
      return {
        ok: true,
        code: 'starting',
        sentence: `HA will be asked to start ${name} again, which takes about a minute.${warningText}`,
        hasWarning,
      }
    }
    const result = await perform({ purpose: 'guest-order', cluster, request, target, limitMs: ORDER_TIMEOUT_MS })
    if (result.outcome === 'done')
      return { ok: true, code: pastTense, sentence: `${name} has been ${pastTense}.${warningText}`, hasWarning }
    const failureText =
      result.outcome === 'unclear'
        ? `It is not known whether ${name} was ${pastTense}`
        : `${name} could not be ${pastTense}`
    const sentence = `${failureText}. ${result.sentence}`
    dispatch({ kind: 'noted', code: 'guest-order-failed', sentence, facts })
    return { ok: false, code: result.outcome === 'unclear' ? 'unclear' : result.code, sentence }
  }

  async #check(order: GuestOrder, { cluster, guest: id }: GuestOrderRequest): Promise<OrderCheckResult> {
    const { clock, state, watches, toHoldTarget } = this.#deps
    const watch = watches().find((candidate) => candidate.cluster === cluster)
    if (watch === undefined)
      return { hold: { code: 'no-such-cluster', sentence: `No Proxmox cluster named ${cluster} is configured.` } }
    const [permissions] = await Promise.all([watch.permissions(), watch.refresh(['resources', 'tasks', 'storage'])])
    const model = buildClusterModel(watch.views(), clock.now(), watch.pollMs)
    const guest = model.guests.find((candidate) => candidate.id === id)
    if (guest === undefined)
      return { hold: { code: 'no-such-target', sentence: `${this.#nameCluster(cluster)} has no guest ${id}.` } }
    const target = { cluster, ...toHoldTarget(guest, model) }
    const readiness = this.#deps.getReadiness(cluster)
    const hold =
      listActiveHolds(state(), 'guest-order', target, clock.now())[0] ??
      checkGuestOrder(order, guest, model, readiness?.runs)
    if (hold !== undefined) return { hold }
    const start = {
      cluster,
      guest: id,
      node: guest.node,
      status: toStartStatus(guest, model),
      attempt: INITIAL_ATTEMPT,
    }
    const step = planGuestStart(new Draft(state(), clock.now()), 'order', start)
    if (step.kind !== 'send')
      return { hold: { code: 'wrong-state', sentence: `${formatGuestName(guest)} cannot be started now.` } }
    const sentence = permissions.ok ? describeMissingPrivilege(order, guest, permissions.value) : undefined
    return sentence === undefined
      ? {
          guest,
          target,
          request: step.action,
          warning: this.findWarning(guest, model)?.sentence,
        }
      : { hold: { code: 'token-lacks', sentence } }
  }
}

export function describeMissingPrivilege(
  order: GuestOrder,
  guest: GuestModel,
  permissions: Permissions,
): string | undefined {
  const describe = (privilege: string, command: string) =>
    `The watchdog’s API token lacks the privilege ${privilege}. Grant it, or run ${command} on ${guest.node}.`
  if (guest.ha?.state === 'error') {
    if (getGrantedPrivileges('/', permissions).includes('Sys.Console')) return undefined
    const command = `ha-manager set ${toHaServiceId(guest)} --state`
    return describe('Sys.Console on /', `\`${command} disabled\` and, once HA shows that, \`${command} started\``)
  }
  // The feature `start-missed` needs the same privilege.
  if (hasPrivilegesOnGuest('start-missed', guest.vmid, permissions)) return undefined
  return describe(
    `VM.PowerMgmt on /vms/${guest.vmid}`,
    `\`${guest.type === 'qemu' ? 'qm' : 'pct'} ${order} ${guest.vmid}\``,
  )
}
