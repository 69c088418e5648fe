import {
  type AddressedOutlet,
  type Dialect,
  isObject,
  NO_MODULE,
  type Reply,
  type RequestContext,
  type RequestKind,
} from '../reply.ts'
import { childOf } from './child.ts'
import { answerCountDown } from './count-down.ts'
import { answerMeter } from './emeter.ts'
import { answerSystem } from './system.ts'

/** The JSON protocol of the HS300, based on the requests and responses of real devices. */
export const iotDialect: Dialect = {
  answer: answerRequest,
  error: errorFor,
  summarize(strip, request) {
    const { context, ...modules } = request
    const methods = Object.entries(modules).flatMap(([module, given]) =>
      Object.keys(isObject(given) ? given : {}).map((method) => `${module}.${method}`),
    )
    const child = childOf({ strip, violate: () => {} }, context)
    const index = typeof child === 'object' ? child.index : undefined
    return { kind: kindOf(request), methods: methods.join(','), child: index, arguments: modules }
  },
}

function answerRequest(bench: RequestContext, request: Record<string, unknown>): Reply {
  const child = childOf(bench, request.context)
  const reply: Reply = {}
  for (const [module, methods] of Object.entries(request)) {
    if (module === 'context') continue
    reply[module] = isObject(methods) ? answerModule(bench, module, methods, child) : NO_MODULE
  }
  return reply
}

function answerModule(
  bench: RequestContext,
  module: string,
  methods: Record<string, unknown>,
  child: AddressedOutlet,
): Reply {
  if (module === 'emeter' && bench.faults.meter === 'none') return NO_MODULE
  if (module === 'count_down' && !bench.strip.hasTimers) return NO_MODULE
  const answer = { system: answerSystem, emeter: answerMeter, count_down: answerCountDown }[module]
  if (answer === undefined) return NO_MODULE
  const reply: Reply = {}
  for (const [method, given] of Object.entries(methods)) {
    reply[method] = answer(bench, method, isObject(given) ? given : {}, child)
  }
  return reply
}

function kindOf(request: Record<string, unknown>): RequestKind {
  if (isObject(request.system) && 'set_relay_state' in request.system) return 'switching'
  if (isObject(request.count_down) && !('get_rules' in request.count_down)) return 'timers'
  return 'other'
}

function errorFor(request: Record<string, unknown>, errCode: number, errMsg: string): Reply {
  const modules = Object.keys(request).filter((module) => module !== 'context')
  return Object.fromEntries(modules.map((module) => [module, { err_code: errCode, err_msg: errMsg }]))
}
