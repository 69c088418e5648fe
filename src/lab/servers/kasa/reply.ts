import {
  clearTimers,
  type Outlet,
  type RelayCommandOptions,
  type Strip,
  sendRelayCommand,
  type World,
} from '../../world/index.ts'
import type { StripFaults } from './faults.ts'
import type { LoggedQuery, ViolationCode } from './violations.ts'

/**
 * The state that a request handler can access. `commandOptions` determines whether and when a command reaches the
 * relay.
 */
export type RequestContext = {
  readonly world: World
  readonly strip: Strip
  readonly faults: StripFaults
  readonly commandOptions: RelayCommandOptions
  readonly reportViolation: (code: ViolationCode, detail: string) => void
}

/**
 * The outlet that a request addresses. It is `none` if the request has no child ID, and `unknown` if no outlet has that
 * ID.
 */
export type AddressedOutlet = Outlet | 'none' | 'unknown'
export type Reply = Record<string, unknown>

export type RequestKind = 'switching' | 'timers' | 'other'

/** The JSON protocol of one family of devices. */
export type DeviceProtocol = {
  handleRequest(context: RequestContext, request: Reply): Reply
  error(request: Reply, code: number, message: string): Reply
  summarize(
    strip: Strip,
    request: Reply,
  ): Pick<LoggedQuery, 'methods' | 'child' | 'arguments'> & { readonly kind: RequestKind }
}

export const DEVICE_MAC_ADDRESS = '00-00-5E-00-53-01'

export const errorReply = (errCode: number, errMsg: string): Reply => ({ err_code: errCode, err_msg: errMsg })
export const ENTRY_NOT_FOUND = errorReply(-14, 'entry not exist')
export const MODULE_NOT_SUPPORTED = errorReply(-1, 'module not support')
export const METHOD_NOT_SUPPORTED = errorReply(-2, 'member not support')
export const BAD_ARGUMENT = errorReply(-3, 'invalid argument')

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

export function switchOutlet({ world, faults, commandOptions }: RequestContext, outlet: Outlet, on: boolean): void {
  sendRelayCommand(world, outlet, on, faults.ackWithoutApplying ? { applies: false } : commandOptions)
  if (faults.cancelsTimerOnPowerOff && !on) clearTimers(outlet)
}
