import { armTimer, clearTimers, type Outlet, readOutlet } from '../../../world/index.ts'
import {
  type AddressedOutlet,
  BAD_ARGUMENT,
  ENTRY_NOT_FOUND,
  errorReply,
  METHOD_NOT_SUPPORTED,
  type Reply,
  type RequestContext,
} from '../reply.ts'

/**
 * Handles requests for countdown timers, which run in simulated time. Each outlet can store one rule, and a rule that
 * has fired remains until it is deleted.
 */
export function handleCountdownRequest(
  context: RequestContext,
  method: string,
  params: Record<string, unknown>,
  child: AddressedOutlet,
): Reply {
  if (child === 'none') return BAD_ARGUMENT
  if (child === 'unknown') return ENTRY_NOT_FOUND
  switch (method) {
    case 'get_rules':
      return { rule_list: countdownRules(context, child), err_code: 0 }
    case 'delete_all_rules':
      clearTimers(child)
      return { err_code: 0 }
    case 'add_rule':
      return addCountdownRule(context, params, child)
    default:
      return METHOD_NOT_SUPPORTED
  }
}

function countdownRules({ world }: RequestContext, outlet: Outlet): Reply[] {
  const { timer } = readOutlet(world, outlet)
  if (timer === undefined) return []
  const remain = timer.fired ? 0 : Math.ceil(timer.remainingMs / 1000)
  const enable = timer.fired ? 0 : 1
  return [{ id: timer.id, name: timer.name, enable, delay: timer.delaySeconds, act: timer.on ? 1 : 0, remain }]
}

function addCountdownRule({ world }: RequestContext, params: Record<string, unknown>, outlet: Outlet): Reply {
  const { enable, delay, act, name } = params
  const isValid =
    enable === 1 &&
    (act === 0 || act === 1) &&
    typeof name === 'string' &&
    typeof delay === 'number' &&
    Number.isInteger(delay) &&
    delay > 0 &&
    delay < 86_400
  if (!isValid) return BAD_ARGUMENT
  const armed = armTimer(world, outlet, delay * 1000, act === 1, name)
  if (armed.ok) return { id: armed.id, err_code: 0 }
  return errorReply(-10, 'table is full')
}
