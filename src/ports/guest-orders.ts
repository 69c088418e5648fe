import type { Hold } from '../core/codes.ts'
import type { GuestOrder } from '../core/guests/orders.ts'
import type { OrderResponse } from './updates.ts'

/** `guest` is an ID such as `qemu/100`, and `cluster` is the name of its cluster in the configuration. */
export type GuestOrderRequest = { readonly cluster: string; readonly guest: string }

/** Starts a guest that should be running, or resumes a frozen VM, at an operator's request. No method throws. */
export interface GuestOrders {
  /**
   * Refreshes the guest's state and returns the reason why the operator command would currently be refused, or
   * undefined if it would be accepted.
   */
  findHold(order: GuestOrder, request: GuestOrderRequest): Promise<Hold | undefined>
  /** Executes the operator command unless there is a reason to refuse it, and resolves once the result is known. */
  run(order: GuestOrder, request: GuestOrderRequest & { readonly by: string }): Promise<OrderResponse>
}
