import {
  clearTimers,
  type Outlet,
  type RelayDelivery,
  type Strip,
  sendRelayCommand,
  type World,
} from '../../world/index.ts'
import type { StripFaults } from './faults.ts'
import type { Query, ViolationCode } from './violations.ts'

/** The state that a request handler can access. `delivery` determines whether and when a command reaches the relay. */
export type RequestContext = {
  readonly world: World
  readonly strip: Strip
  readonly faults: StripFaults
  readonly delivery: RelayDelivery
  readonly violate: (code: ViolationCode, detail: string) => void
}

/**
 * The outlet that a request addresses. It is `none` if the request has no child ID, and `unknown` if no outlet has that
 * ID.
 */
export type AddressedOutlet = Outlet | 'none' | 'unknown'
export type Reply = Record<string, unknown>

export type RequestKind = 'switching' | 'timers' | 'other'

/** The JSON protocol of one family of devices. */
export type Dialect = {
  answer(bench: RequestContext, request: Reply): Reply
  error(request: Reply, code: number, words: string): Reply
  summarize(
    strip: Strip,
    request: Reply,
  ): Pick<Query, 'methods' | 'child' | 'arguments'> & { readonly kind: RequestKind }
}

export const MAC = '00-00-5E-00-53-01'

export const failed = (errCode: number, errMsg: string): Reply => ({ err_code: errCode, err_msg: errMsg })
export const NO_ENTRY = failed(-14, 'entry not exist')
export const NO_MODULE = failed(-1, 'module not support')
export const NO_MEMBER = failed(-2, 'member not support')
export const BAD_ARGUMENT = failed(-3, 'invalid argument')

export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export function parseObject(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return isObject(value) ? value : undefined
  } catch {
    return undefined
  }
}

export function switchOutlet({ world, faults, delivery }: RequestContext, outlet: Outlet, on: boolean): void {
  sendRelayCommand(world, outlet, on, faults.ackWithoutApplying ? { applies: false } : delivery)
  if (faults.offCancelsTimer && !on) clearTimers(outlet)
}
