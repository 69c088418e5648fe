import type { Remedy } from '../core/buttons/keys.ts'
import type { RemedyPreview } from '../core/buttons/warnings.ts'
import type { Hold } from '../core/codes.ts'
import type { GuestOrder } from '../core/guests/orders.ts'
import type { OrderResponse } from './updates.ts'

/**
 * Identifies the guest to start or resume. `guest` is an ID such as `qemu/100`, and `cluster` is the configured cluster
 * name.
 */
export type GuestOrderRequest = { readonly cluster: string; readonly guest: string }

/**
 * `hold` is the reason why a command would be refused. `warning` is a reason to think twice, and refuses nothing.
 * `needsStop` is set if a reset would stop the VM and start it.
 */
export type GuestOrderPreview = { readonly hold?: Hold; readonly warning?: string; readonly needsStop?: true }

/** Handles operator commands to start a stopped guest, resume a frozen VM or reset a hung one. No method throws. */
export interface GuestOrders {
  /** Refreshes the guest's state and checks whether the operator command is allowed. */
  preview(order: GuestOrder, request: GuestOrderRequest): Promise<GuestOrderPreview>
  /** Executes the operator command unless there is a reason to refuse it, and resolves once the result is known. */
  run(order: GuestOrder, request: GuestOrderRequest & { readonly by: string }): Promise<OrderResponse>
  /** Runs the final check of a reset, and sends nothing. */
  previewReset(request: GuestOrderRequest): Promise<GuestOrderPreview>
  reset(request: GuestOrderRequest & { readonly by: string }): Promise<OrderResponse>
}

/** Called once an order has passed its checks, just before it is sent. It can still refuse the order. */
export type OrderGate = () => Hold | undefined

/** Handles the orders that come from the buttons of a message. */
export interface GuestRemedies {
  /** Decides from what is already known, without any request. */
  preview(remedy: Remedy): RemedyPreview
  /** Reports whether all has been read that `run` cannot read for itself. That takes a while after a start. */
  hasReadings(remedy: Remedy): boolean
  run(remedy: Remedy, by: string, commit: OrderGate): Promise<OrderResponse>
}
