import { listActiveHolds } from '../../core/actions/holds.ts'
import type { Remedy } from '../../core/buttons/keys.ts'
import { toIdentity } from '../../core/buttons/offers.ts'
import { findUnnamedWarning, previewRemedy, type RemedyPreview, withholdRemedy } from '../../core/buttons/warnings.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { formatGuestName } from '../../core/format.ts'
import { isHalted } from '../../core/guests/activity.ts'
import { checkPrivilege } from '../../core/guests/applications/restart-evidence.ts'
import { checkPendingChanges } from '../../core/guests/frozen-process.ts'
import { measureHangMs } from '../../core/guests/hang-report.ts'
import type { OrderWarning } from '../../core/guests/order-warnings.ts'
import { findPauseWarning, type GuestRemedy } from '../../core/guests/remedies.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import { MINUTE_MS } from '../../core/time.ts'
import type { GuestRemedies, OrderGate } from '../../ports/guest-orders.ts'
import type { OrderResponse } from '../../ports/updates.ts'
import type { GuestMonitor } from './monitor.ts'
import { describeMissingPrivilege, type GuestOrderService } from './orders.ts'

const refuse = (code: string, sentence: string) => failure(code, `Nothing was done. ${sentence}`)
const REPLACED = refuse('replaced', 'The guest has been changed, replaced or removed since this message was sent.')

type CheckedRemedy = {
  readonly monitor: GuestMonitor
  readonly guest: GuestModel
  readonly warnings: readonly OrderWarning[]
}

/** Sends the page's orders for a phone. Whatever the page would warn of refuses them, unless their message has named it. */
export class GuestRemedyService implements GuestRemedies {
  readonly #orders: GuestOrderService
  readonly #getMonitor: (cluster: string) => GuestMonitor | undefined

  constructor(orders: GuestOrderService, getMonitor: (cluster: string) => GuestMonitor | undefined) {
    this.#orders = orders
    this.#getMonitor = getMonitor
  }

  preview(remedy: Remedy): RemedyPreview {
    const checked = this.#check(remedy)
    if (!checked.ok) return withholdRemedy(checked.code)
    return lacksPrivilege(remedy.order, checked) ? withholdRemedy('privilege') : previewRemedy(checked.warnings)
  }

  async run(remedy: Remedy, by: string, commit: OrderGate): Promise<OrderResponse> {
    const { order, target } = remedy
    await this.#getMonitor(target.cluster)?.deps.watch.refresh(['resources'])
    const checked = this.#check(remedy)
    if (!checked.ok) return checked
    // The order reads the guest again before it calls the gate, which then judges all warnings.
    const known = checked.warnings.filter(({ code }) => code !== 'unread')
    const refusal = refuseUnnamed(remedy, known)
    if (refusal !== undefined) return refusal
    const { monitor, guest } = checked
    const { watch, clock, signal } = monitor.deps
    // The model's copy of the configuration can be minutes old.
    const inspection = await watch.inspectGuest(guest.id, guest.node, Math.floor(clock.now().wallMs / 1000), signal)
    if (!inspection.ok) return refuse('last-look', inspection.sentence)
    const { config } = inspection.value
    if (toIdentity({ ...config, configuredName: config.name }) !== target.identity) return REPLACED
    const gate: OrderGate = () => {
      const last = this.#check(remedy)
      return last.ok ? (refuseUnnamed(remedy, last.warnings) ?? commit()) : last
    }
    if (order === 'restart') return monitor.restarts.runOrder(guest, by, gate)
    if (order === 'reset') return monitor.orderReset(guest, by, gate)
    return this.#orders.run(order, { ...target, by }, gate)
  }

  hasReadings({ order, target }: Remedy): boolean {
    const monitor = this.#getMonitor(target.cluster)
    const model = monitor?.deps.model()
    if (monitor === undefined || !model?.trusted) return false
    const guest = model.guests.find(({ id }) => id === target.guest)
    if (guest === undefined || order === 'restart') return true
    if (order !== 'reset') return this.#orders.findWarning(guest, model)?.code !== 'unread'
    // A VM is reset only after a minute without a sign of life.
    const watched = monitor.guestStates.getState(guest.id)
    return isHalted(watched) || measureHangMs(watched, monitor.deps.clock.now()) >= MINUTE_MS
  }

  #check({ order, target }: Remedy): Result<CheckedRemedy, CodedFailure> {
    const { cluster } = target
    const monitor = this.#getMonitor(cluster)
    if (monitor === undefined) return refuse('no-such-cluster', `Cluster ${cluster} is not being monitored.`)
    const { state, clock, toHoldTarget } = monitor.deps
    const model = monitor.deps.model()
    const guest = model.guests.find(({ id }) => id === target.guest)
    if (guest === undefined)
      return refuse(
        'no-such-target',
        `${findOnlyNode(state()) ?? `Cluster ${cluster}`} does not list ${target.guest} now.`,
      )
    if (guest.node !== target.node)
      return refuse('moved', `${formatGuestName(guest)} has moved to ${guest.node} since this message was sent.`)
    const [hold] = listActiveHolds(state(), 'guest-remedy', { cluster, ...toHoldTarget(guest, model) }, clock.now())
    if (hold !== undefined) return refuse(hold.code, hold.sentence)
    if (order === 'restart' && monitor.restarts.isAnswering(guest))
      return refuse('recovered', 'The guest’s applications are responding again.')
    return { ok: true, monitor, guest, warnings: this.#listWarnings(order, guest, monitor) }
  }

  #listWarnings(order: GuestRemedy, guest: GuestModel, monitor: GuestMonitor): readonly OrderWarning[] {
    if (order === 'reset') return [checkPendingChanges(monitor.guestStates.getState(guest.id)) ?? []].flat()
    if (order === 'restart') return monitor.restarts.listWarnings(guest)
    const warnings = [findPauseWarning(guest), this.#orders.findWarning(guest, monitor.deps.model())]
    return warnings.filter((warning) => warning !== undefined)
  }
}

function refuseUnnamed({ named }: Remedy, warnings: readonly OrderWarning[]): CodedFailure | undefined {
  const warning = findUnnamedWarning(warnings, named)
  if (warning === undefined) return undefined
  const advice = warning.code === 'unread' ? 'Press again in a minute.' : 'To go ahead anyway, use the watchdog’s page.'
  return refuse('warning', `${warning.sentence} ${advice}`)
}

/** This goes by the last reading. A press reads the privileges again. */
function lacksPrivilege(order: GuestRemedy, { monitor, guest }: CheckedRemedy): boolean {
  const { privileges } = monitor.deps.applications.facts()
  if (privileges === undefined) return false
  if (order === 'restart' || order === 'reset') return checkPrivilege(guest, { privileges }) !== undefined
  return describeMissingPrivilege(order, guest, privileges) !== undefined
}
