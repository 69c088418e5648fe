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
  readonly meter: 'get_emeter_data' | 'get_energy_usage' | 'get_current_power'
}

const UNKNOWN_METHOD = { error_code: -1002 }
const MALFORMED_REQUEST = { error_code: -1003 }
const BAD_PARAMETERS = { error_code: -1008 }
const COUNTDOWN_CONFLICT = { error_code: -1902 }
/** This is smaller than the page size of real strips, so that clients have to paginate. */
const CHILDREN_PER_PAGE = 4

const successReply = (result?: Reply): Reply => ({ result, error_code: 0 })
const objectOrEmpty = (value: unknown): Reply => (isObject(value) ? value : {})
const base64 = (text: string) => Buffer.from(text).toString('base64')
const childId = ({ strip, index }: Outlet) => strip.deviceId + String(index).padStart(2, '0')
const findChild = (strip: Strip, id: unknown) => strip.outlets.find((outlet) => childId(outlet) === id)

export function smartDialect(hardware: TapoHardware): DeviceProtocol {
  return {
    answer: (bench, request) =>
      handleMethodCall(hardware, bench, request, hardware.isStrip ? undefined : bench.strip.outlets[0]),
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
  bench: RequestContext,
  { method, params }: Reply,
  outlet: Outlet | undefined,
): Reply {
  if (typeof method !== 'string') return MALFORMED_REQUEST
  const given = objectOrEmpty(params)
  if (method === 'get_device_info') return successReply(deviceInfo(hardware, bench, outlet))
  if (method === 'set_device_info') return setRelays(bench, given.device_on, outlet)
  if (outlet === undefined) return handleStripRequest(hardware, bench, method, given)
  if (!method.includes('countdown')) return handleMeterRequest(hardware, bench, method, outlet)
  if (!bench.strip.hasTimers) return UNKNOWN_METHOD
  return isObject(params) ? handleCountdownRequest(bench, method, params, outlet) : BAD_PARAMETERS
}

function deviceInfo(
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
    nickname: base64(outlet?.alias ?? strip.name),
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

function setRelays(bench: RequestContext, on: unknown, outlet: Outlet | undefined): Reply {
  if (typeof on !== 'boolean') return BAD_PARAMETERS
  if (outlet === undefined) bench.violate('relay-without-context', `every outlet was switched ${on ? 'on' : 'off'}`)
  for (const each of outlet === undefined ? bench.strip.outlets : [outlet]) switchOutlet(bench, each, on)
  return successReply()
}

function handleStripRequest(hardware: TapoHardware, bench: RequestContext, method: string, given: Reply): Reply {
  if (method === 'control_child') {
    const child = findChild(bench.strip, given.device_id)
    return child === undefined
      ? BAD_PARAMETERS
      : successReply({ responseData: handleMethodCall(hardware, bench, objectOrEmpty(given.requestData), child) })
  }
  if (method !== 'get_child_device_list') return UNKNOWN_METHOD
  const start = Number(given.start_index ?? 0)
  // List the outlets in reverse order, as the Tapo P300 does.
  const page = bench.strip.outlets.toReversed().slice(start, start + CHILDREN_PER_PAGE)
  return successReply({
    child_device_list: page.map((outlet) => deviceInfo(hardware, bench, outlet)),
    start_index: start,
    sum: bench.strip.outlets.length,
  })
}

function handleMeterRequest(
  { meter }: TapoHardware,
  { world, faults }: RequestContext,
  method: string,
  outlet: Outlet,
): Reply {
  if (faults.meter === 'none') return UNKNOWN_METHOD
  const { watts, totalWattHours } = readOutlet(world, outlet)
  const milliwatts = Math.round(watts * 1000)
  if (method === 'get_current_power') return successReply({ current_power: Math.floor(watts) })
  if (method === 'get_energy_usage') {
    return successReply({
      month_energy: Math.floor(totalWattHours),
      current_power: meter === method ? milliwatts : undefined,
    })
  }
  return method === meter ? successReply({ power_mw: milliwatts, voltage_mv: 120_000 }) : UNKNOWN_METHOD
}

function handleCountdownRequest({ world }: RequestContext, method: string, given: Reply, outlet: Outlet): Reply {
  switch (method) {
    case 'get_countdown_rules': {
      const { timer } = readOutlet(world, outlet)
      const rule = timer && {
        id: 'C1',
        enable: !timer.fired,
        delay: timer.delaySeconds,
        remain: Math.ceil(timer.remainMs / 1000),
        desired_states: { on: timer.on },
      }
      return successReply({ enable: rule?.enable ?? false, countdown_rule_max_count: 1, rule_list: rule ? [rule] : [] })
    }
    case 'remove_countdown_rules':
      if (given.remove_all !== true) return BAD_PARAMETERS
      clearTimers(outlet)
      return successReply()
    case 'add_countdown_rule': {
      const { on } = objectOrEmpty(given.desired_states)
      const delay = Number.isInteger(given.delay) ? Number(given.delay) : 0
      if (given.enable !== true || typeof on !== 'boolean' || delay < 1 || delay > 86_400) return BAD_PARAMETERS
      return armTimer(world, outlet, delay * 1000, on).ok ? successReply({ id: 'C1' }) : COUNTDOWN_CONFLICT
    }
    default:
      return UNKNOWN_METHOD
  }
}
