import { armTimer, clearTimers, type Outlet, readOutlet, type Strip } from '../../world/index.ts'
import {
  DEVICE_MAC_ADDRESS,
  type DeviceProtocol,
  isObject,
  type Reply,
  type RequestContext,
  switchOutlet,
} from './reply.ts'

/*
 * This file implements the JSON protocol of Tapo devices, based on the recorded responses in python-kasa at a29d061
 * (tests/fixtures/smart).
 */

type TapoHardware = {
  readonly model: string
  readonly isStrip: boolean
  /** The most precise power-reading method that the model supports. */
  readonly meterMethod: 'get_emeter_data' | 'get_energy_usage' | 'get_current_power'
}

const UNKNOWN_METHOD_REPLY = { error_code: -1002 }
const MALFORMED_REQUEST_REPLY = { error_code: -1003 }
const BAD_PARAMETERS_REPLY = { error_code: -1008 }
const COUNTDOWN_CONFLICT_REPLY = { error_code: -1902 }
/**
 * The page size of `get_child_device_list`. Real power strips use larger pages, but a small size forces clients to
 * paginate.
 */
const CHILDREN_PER_PAGE = 4

const successReply = (result?: Reply): Reply => ({ result, error_code: 0 })
const objectOrEmpty = (value: unknown): Reply => (isObject(value) ? value : {})
const encodeBase64 = (text: string) => Buffer.from(text).toString('base64')
const childId = ({ strip, index }: Outlet) => strip.deviceId + String(index).padStart(2, '0')
const findChild = (strip: Strip, id: unknown) => strip.outlets.find((outlet) => childId(outlet) === id)

export function createSmartProtocol(hardware: TapoHardware): DeviceProtocol {
  return {
    handleRequest: (context, request) =>
      handleMethodCall(hardware, context, request, hardware.isStrip ? undefined : context.strip.outlets[0]),
    error: (request, code) =>
      request.method === 'control_child' ? successReply({ responseData: { error_code: code } }) : { error_code: code },
    summarize(strip, request) {
      const { device_id: id, requestData = request } = objectOrEmpty(request.params)
      const { method, params } = objectOrEmpty(requestData)
      const methods = String(method)
      const kind =
        methods === 'set_device_info' ? 'switching' : /^(?:add|remove)_countdown/.test(methods) ? 'timers' : 'other'
      return { kind, methods, child: findChild(strip, id)?.index, arguments: params }
    },
  }
}

/** Handles one method call. If `outlet` is undefined, the call addresses the strip itself. */
function handleMethodCall(
  hardware: TapoHardware,
  context: RequestContext,
  { method, params }: Reply,
  outlet: Outlet | undefined,
): Reply {
  if (typeof method !== 'string') return MALFORMED_REQUEST_REPLY
  const args = objectOrEmpty(params)
  if (method === 'get_device_info') return successReply(buildDeviceInfo(hardware, context, outlet))
  if (method === 'set_device_info') return setRelays(context, args.device_on, outlet)
  if (outlet === undefined) return handleStripRequest(hardware, context, method, args)
  if (!method.includes('countdown')) return handleMeterRequest(hardware, context, method, outlet)
  if (!context.strip.hasTimers) return UNKNOWN_METHOD_REPLY
  return isObject(params) ? handleCountdownRequest(context, method, params, outlet) : BAD_PARAMETERS_REPLY
}

function buildDeviceInfo(
  { model, isStrip }: TapoHardware,
  { strip, faults }: RequestContext,
  outlet: Outlet | undefined,
): Reply {
  const device = {
    device_id: strip.deviceId,
    type: 'SMART.TAPOPLUG',
    model,
    hw_ver: '1.0',
    fw_ver: '1.0.3 Build 240605 Rel.091502',
    mac: DEVICE_MAC_ADDRESS,
    nickname: encodeBase64(outlet?.alias ?? strip.name),
    device_on: outlet?.on,
    ...(outlet && faults.tapoInfo),
  }
  if (outlet === undefined || !isStrip) return device
  return {
    ...device,
    device_id: childId(outlet),
    original_device_id: strip.deviceId,
    category: 'plug.powerstrip.sub-plug',
    position: outlet.index + 1,
    slot_number: strip.outlets.length,
  }
}

function setRelays(context: RequestContext, on: unknown, outlet: Outlet | undefined): Reply {
  if (typeof on !== 'boolean') return BAD_PARAMETERS_REPLY
  if (outlet === undefined)
    context.reportViolation('relay-without-context', `every outlet was switched ${on ? 'on' : 'off'}`)
  for (const target of outlet === undefined ? context.strip.outlets : [outlet]) switchOutlet(context, target, on)
  return successReply()
}

function handleStripRequest(hardware: TapoHardware, context: RequestContext, method: string, args: Reply): Reply {
  if (method === 'control_child') {
    const child = findChild(context.strip, args.device_id)
    return child === undefined
      ? BAD_PARAMETERS_REPLY
      : successReply({ responseData: handleMethodCall(hardware, context, objectOrEmpty(args.requestData), child) })
  }
  if (method !== 'get_child_device_list') return UNKNOWN_METHOD_REPLY
  const start = Number(args.start_index ?? 0)
  // List the outlets in reverse order, as the Tapo P300 does.
  const page = context.strip.outlets.toReversed().slice(start, start + CHILDREN_PER_PAGE)
  return successReply({
    child_device_list: page.map((outlet) => buildDeviceInfo(hardware, context, outlet)),
    start_index: start,
    sum: context.strip.outlets.length,
  })
}

function handleMeterRequest(
  { meterMethod }: TapoHardware,
  { world, faults }: RequestContext,
  method: string,
  outlet: Outlet,
): Reply {
  if (faults.meterFormat === 'none') return UNKNOWN_METHOD_REPLY
  const { watts, totalWattHours } = readOutlet(world, outlet)
  const milliwatts = Math.round(watts * 1000)
  if (method === 'get_current_power') return successReply({ current_power: Math.floor(watts) })
  if (method === 'get_energy_usage') {
    return successReply({
      month_energy: Math.floor(totalWattHours),
      current_power: meterMethod === method ? milliwatts : undefined,
    })
  }
  return method === meterMethod ? successReply({ power_mw: milliwatts, voltage_mv: 120_000 }) : UNKNOWN_METHOD_REPLY
}

function handleCountdownRequest({ world }: RequestContext, method: string, args: Reply, outlet: Outlet): Reply {
  switch (method) {
    case 'get_countdown_rules': {
      const { timer } = readOutlet(world, outlet)
      const rule = timer && {
        id: 'C1',
        enable: !timer.fired,
        delay: timer.delaySeconds,
        remain: Math.ceil(timer.remainingMs / 1000),
        desired_states: { on: timer.on },
      }
      return successReply({ enable: rule?.enable ?? false, countdown_rule_max_count: 1, rule_list: rule ? [rule] : [] })
    }
    case 'remove_countdown_rules':
      if (args.remove_all !== true) return BAD_PARAMETERS_REPLY
      clearTimers(outlet)
      return successReply()
    case 'add_countdown_rule': {
      const { on } = objectOrEmpty(args.desired_states)
      const delay = Number.isInteger(args.delay) ? Number(args.delay) : 0
      if (args.enable !== true || typeof on !== 'boolean' || delay < 1 || delay > 86_400) return BAD_PARAMETERS_REPLY
      return armTimer(world, outlet, delay * 1000, on).ok ? successReply({ id: 'C1' }) : COUNTDOWN_CONFLICT_REPLY
    }
    default:
      return UNKNOWN_METHOD_REPLY
  }
}
