import { listActiveHolds } from '../../core/actions/holds.ts'
import type { Remedy } from '../../core/buttons/keys.ts'
import { toIdentity } from '../../core/buttons/offers.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { formatGuestName } from '../../core/format.ts'
import { findPauseWarning, type GuestRemedy } from '../../core/guests/remedies.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import type { GuestRemedies, OrderGate } from '../../ports/guest-orders.ts'
import type { OrderResponse } from '../../ports/updates.ts'
import type { GuestMonitor } from './monitor.ts'
import type { GuestOrderService } from './orders.ts'

const refuse = (code: string, sentence: string) => failure(code, `Nothing was done. ${sentence}`)
const REPLACED = refuse('replaced', 'The guest has been changed, replaced or removed since this message was sent.')

/** Sends the page's orders for a phone. A phone has no dialog, so whatever the page would warn of refuses them. */
export class GuestRemedyService implements GuestRemedies {
  readonly #orders: GuestOrderService
  readonly #getMonitor: (cluster: string) => GuestMonitor | undefined

  constructor(orders: GuestOrderService, getMonitor: (cluster: string) => GuestMonitor | undefined) {
    this.#orders = orders
    this.#getMonitor = getMonitor
  }

  mayOffer(remedy: Remedy): boolean {
    return this.#check(remedy).ok
  }

  async run(remedy: Remedy, by: string, commit: OrderGate): Promise<OrderResponse> {
    const { order, target } = remedy
    await this.#getMonitor(target.cluster)?.deps.watch.refresh(['resources'])
    const checked = this.#check(remedy)
    if (!checked.ok) return checked
    const { monitor, guest } = checked
    const { watch, clock, signal } = monitor.deps
    // The model's copy of the configuration can be minutes old.
    const inspection = await watch.inspectGuest(guest.id, guest.node, Math.floor(clock.now().wallMs / 1000), signal)
    if (!inspection.ok) return refuse('last-look', inspection.sentence)
    const { config } = inspection.value
    if (toIdentity({ ...config, configuredName: config.name }) !== target.identity) return REPLACED
    const gate: OrderGate = () => {
      const last = this.#check(remedy)
      return last.ok ? commit() : last
    }
    if (order === 'restart') return monitor.restarts.runOrder(guest, by, gate)
    if (order === 'reset') return monitor.orderReset(guest, by, gate)
    return this.#orders.run(order, { ...target, by }, gate)
  }

  #check({ order, target }: Remedy): Result<{ monitor: GuestMonitor; guest: GuestModel }, CodedFailure> {
    const { cluster } = target
    const monitor = this.#getMonitor(cluster)
    if (monitor === undefined) return refuse('no-such-cluster', `Cluster ${cluster} is not being monitored.`)
    const { state, clock, toHoldTarget } = monitor.deps
    const model = monitor.deps.model()
    const guest = model.guests.find(({ id }) => id === target.guest)
    if (guest === undefined) return refuse('no-such-target', `Cluster ${cluster} does not list ${target.guest} now.`)
    if (guest.node !== target.node)
      return refuse('moved', `${formatGuestName(guest)} has moved to ${guest.node} since this message was sent.`)
    const [hold] = listActiveHolds(state(), 'guest-remedy', { cluster, ...toHoldTarget(guest, model) }, clock.now())
    if (hold !== undefined) return refuse(hold.code, hold.sentence)
    if (order === 'restart' && monitor.restarts.isAnswering(guest))
      return refuse('recovered', 'The guest’s applications answer again.')
    const warning = this.#findWarning(order, guest, monitor)
    if (warning !== undefined) return refuse('warning', `${warning} To go ahead anyway, use the watchdog’s page.`)
    return { ok: true, monitor, guest }
  }

  #findWarning(order: GuestRemedy, guest: GuestModel, monitor: GuestMonitor): string | undefined {
    if (order === 'reset') return undefined
    if (order === 'restart') return monitor.restarts.listWarnings(guest)[0]
    return findPauseWarning(guest) ?? this.#orders.findWarning(guest, monitor.deps.model())
  }
}
