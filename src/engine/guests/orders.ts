import { holdsOn } from '../../core/actions/holds.ts'
import type { HoldTarget } from '../../core/actions/holds-rules.ts'
import { hasPrivilegesOnGuest } from '../../core/audit/access/missing.ts'
import { guestTitle } from '../../core/cluster/guest-duty.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { Hold } from '../../core/codes.ts'
import { type GuestOrder, guestOrderRefusal } from '../../core/guests/orders.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { Actions } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { GuestOrderRequest, GuestOrders } from '../../ports/guest-orders.ts'
import type { OrderAnswer } from '../../ports/updates.ts'

export type GuestOrderParts = {
  readonly clock: Pick<Clock, 'now'>
  readonly state: () => State
  readonly feed: (input: Input) => void
  readonly watches: () => readonly Pick<ClusterWatch, 'cluster' | 'pollMs' | 'views' | 'refresh' | 'permissions'>[]
  readonly perform: Actions['perform']
  readonly targetOf: (guest: GuestModel, model: ClusterModel) => HoldTarget
}

type Checked = { readonly hold: Hold } | { readonly hold?: undefined; guest: GuestModel; target: HoldTarget }

/** The page waits three minutes for a response, so the result must be reported before then. */
const LIMIT_MS = 150_000

export class GuestOrderService implements GuestOrders {
  readonly #parts: GuestOrderParts
  readonly #busyGuests = new Set<string>()

  constructor(parts: GuestOrderParts) {
    this.#parts = parts
  }

  async refusal(order: GuestOrder, request: GuestOrderRequest): Promise<Hold | undefined> {
    return (await this.#check(order, request)).hold
  }

  async run(order: GuestOrder, request: GuestOrderRequest & { readonly by: string }): Promise<OrderAnswer> {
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
  ): Promise<OrderAnswer> {
    const { feed, perform } = this.#parts
    const { id, node, vmid } = guest
    const [name, done] = [`${guestTitle(guest)} on ${node}`, order === 'start' ? 'started' : 'resumed']
    feed({ kind: 'noted', code: 'guest-order', sentence: `${by} asked to ${order} ${name}.` })
    const work =
      order === 'start' ? ({ do: 'start-guest', guest: id, node } as const) : ({ do: 'resume-vm', node, vmid } as const)
    const result = await perform({ purpose: 'guest-order', cluster, work, target, limitMs: LIMIT_MS })
    if (result.outcome === 'done') return { ok: true, code: done, sentence: `${name} has been ${done}.` }
    const what =
      result.outcome === 'unclear' ? `It is not known whether ${name} was ${done}` : `${name} could not be ${done}`
    const sentence = `${what}. ${result.sentence}`
    feed({ kind: 'noted', code: 'guest-order-failed', sentence })
    return { ok: false, code: result.outcome === 'unclear' ? 'unclear' : result.code, sentence }
  }

  async #check(order: GuestOrder, { cluster, guest: id }: GuestOrderRequest): Promise<Checked> {
    const { clock, state, watches, targetOf } = this.#parts
    const watch = watches().find((each) => each.cluster === cluster)
    if (watch === undefined)
      return { hold: { code: 'no-such-cluster', sentence: `No Proxmox cluster named ${cluster} is configured.` } }
    const [permissions] = await Promise.all([watch.permissions(), watch.refresh(['resources', 'tasks', 'storage'])])
    const model = buildClusterModel(watch.views(), clock.now(), watch.pollMs)
    const guest = model.guests.find((each) => each.id === id)
    if (guest === undefined)
      return { hold: { code: 'no-such-target', sentence: `Cluster ${cluster} has no guest ${id}.` } }
    const target = { cluster, ...targetOf(guest, model) }
    const hold = holdsOn(state(), 'guest-order', target, clock.now())[0] ?? guestOrderRefusal(order, guest, model)
    if (hold !== undefined) return { hold }
    // Starting and resuming both need the same privilege as starting a guest that failed to start at boot.
    if (!permissions.ok || hasPrivilegesOnGuest('start-missed', guest.vmid, permissions.value)) return { guest, target }
    const command = `${guest.type === 'qemu' ? 'qm' : 'pct'} ${order} ${guest.vmid}`
    const sentence = `The watchdog’s API token lacks the privilege VM.PowerMgmt on /vms/${guest.vmid}. Grant it, or run \`${command}\` on ${guest.node}.`
    return { hold: { code: 'token-lacks', sentence } }
  }
}
