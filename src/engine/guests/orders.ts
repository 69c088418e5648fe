import type { HoldTarget } from '../../core/actions/hold-rules.ts'
import { listActiveHolds } from '../../core/actions/holds.ts'
import { hasPrivilegesOnGuest } from '../../core/audit/access/privileges.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { Hold } from '../../core/codes.ts'
import { formatGuestName } from '../../core/format.ts'
import { checkGuestOrder, type GuestOrder } from '../../core/guests/orders.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { Actions } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { GuestOrderRequest, GuestOrders } from '../../ports/guest-orders.ts'
import type { OrderResponse } from '../../ports/updates.ts'

export type GuestOrderDeps = {
  readonly clock: Pick<Clock, 'now'>
  readonly state: () => State
  readonly dispatch: (input: Input) => void
  readonly watches: () => readonly Pick<ClusterWatch, 'cluster' | 'pollMs' | 'views' | 'refresh' | 'permissions'>[]
  readonly perform: Actions['perform']
  readonly toHoldTarget: (guest: GuestModel, model: ClusterModel) => HoldTarget
}

type OrderCheckResult = { readonly hold: Hold } | { readonly hold?: undefined; guest: GuestModel; target: HoldTarget }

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

  async findHold(order: GuestOrder, request: GuestOrderRequest): Promise<Hold | undefined> {
    return (await this.#check(order, request)).hold
  }

  async run(order: GuestOrder, request: GuestOrderRequest & { readonly by: string }): Promise<OrderResponse> {
    const key = `${request.cluster}/${request.guest}`
    if (this.#busyGuests.has(key))
      return { ok: false, code: 'in-progress', sentence: 'This guest is already being started or resumed.' }
    this.#busyGuests.add(key)
    try {
      const checked = await this.#check(order, request)
      if (checked.hold !== undefined) return { ok: false, code: checked.hold.code, sentence: checked.hold.sentence }
      return await this.#send(order, request, checked.guest, checked.target)
    } finally {
      this.#busyGuests.delete(key)
    }
  }

  async #send(
    order: GuestOrder,
    { cluster, by }: GuestOrderRequest & { readonly by: string },
    guest: GuestModel,
    target: HoldTarget,
  ): Promise<OrderResponse> {
    const { dispatch, perform } = this.#deps
    const { id, node, vmid } = guest
    const [name, pastTense] = [`${formatGuestName(guest)} on ${node}`, order === 'start' ? 'started' : 'resumed']
    const facts = { guest: `${cluster}/${id}` }
    dispatch({ kind: 'noted', code: 'guest-order', sentence: `${by} asked to ${order} ${name}.`, facts })
    const request =
      order === 'start' ? ({ do: 'start-guest', guest: id, node } as const) : ({ do: 'resume-vm', node, vmid } as const)
    const result = await perform({ purpose: 'guest-order', cluster, request, target, limitMs: ORDER_TIMEOUT_MS })
    if (result.outcome === 'done') return { ok: true, code: pastTense, sentence: `${name} has been ${pastTense}.` }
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
      return { hold: { code: 'no-such-target', sentence: `Cluster ${cluster} has no guest ${id}.` } }
    const target = { cluster, ...toHoldTarget(guest, model) }
    const hold = listActiveHolds(state(), 'guest-order', target, clock.now())[0] ?? checkGuestOrder(order, guest, model)
    if (hold !== undefined) return { hold }
    // Starting or resuming a guest requires VM.PowerMgmt. Reuse the check for the `start-missed` feature, which needs
    // the same privilege.
    if (!permissions.ok || hasPrivilegesOnGuest('start-missed', guest.vmid, permissions.value)) return { guest, target }
    const command = `${guest.type === 'qemu' ? 'qm' : 'pct'} ${order} ${guest.vmid}`
    const sentence = `The watchdog’s API token lacks the privilege VM.PowerMgmt on /vms/${guest.vmid}. Grant it, or run \`${command}\` on ${guest.node}.`
    return { hold: { code: 'token-lacks', sentence } }
  }
}
