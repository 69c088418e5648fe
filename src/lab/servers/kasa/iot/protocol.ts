import {
  type AddressedOutlet,
  type DeviceProtocol,
  isObject,
  MODULE_NOT_SUPPORTED,
  type Reply,
  type RequestContext,
  type RequestKind,
} from '../reply.ts'
import { findAddressedOutlet } from './child.ts'
import { handleCountdownRequest } from './count-down.ts'
import { handleMeterRequest } from './emeter.ts'
import { handleSystemRequest } from './system.ts'

/** The JSON protocol of the HS300, based on the requests and responses of real devices. */
export const iotProtocol: DeviceProtocol = {
  handleRequest,
  error: buildErrorReply,
  summarize(strip, request) {
    const { context, ...modules } = request
    const methods = Object.entries(modules).flatMap(([module, params]) =>
      Object.keys(isObject(params) ? params : {}).map((method) => `${module}.${method}`),
    )
    const child = findAddressedOutlet({ strip, reportViolation: () => {} }, context)
    const index = typeof child === 'object' ? child.index : undefined
    return { kind: classifyRequest(request), methods: methods.join(','), child: index, arguments: modules }
  },
}

function handleRequest(requestContext: RequestContext, request: Record<string, unknown>): Reply {
  const child = findAddressedOutlet(requestContext, request.context)
  const reply: Reply = {}
  for (const [module, methods] of Object.entries(request)) {
    if (module === 'context') continue
    reply[module] = isObject(methods)
      ? handleModuleRequest(requestContext, module, methods, child)
      : MODULE_NOT_SUPPORTED
  }
  return reply
}

function handleModuleRequest(
  requestContext: RequestContext,
  module: string,
  methods: Record<string, unknown>,
  child: AddressedOutlet,
): Reply {
  if (module === 'emeter' && requestContext.faults.meterFormat === 'none') return MODULE_NOT_SUPPORTED
  if (module === 'count_down' && !requestContext.strip.hasTimers) return MODULE_NOT_SUPPORTED
  const handler = { system: handleSystemRequest, emeter: handleMeterRequest, count_down: handleCountdownRequest }[
    module
  ]
  if (handler === undefined) return MODULE_NOT_SUPPORTED
  const reply: Reply = {}
  for (const [method, params] of Object.entries(methods)) {
    reply[method] = handler(requestContext, method, isObject(params) ? params : {}, child)
  }
  return reply
}

function classifyRequest(request: Record<string, unknown>): RequestKind {
  if (isObject(request.system) && 'set_relay_state' in request.system) return 'switching'
  if (isObject(request.count_down) && !('get_rules' in request.count_down)) return 'timers'
  return 'other'
}

function buildErrorReply(request: Record<string, unknown>, errCode: number, errMsg: string): Reply {
  const modules = Object.keys(request).filter((module) => module !== 'context')
  return Object.fromEntries(modules.map((module) => [module, { err_code: errCode, err_msg: errMsg }]))
}
