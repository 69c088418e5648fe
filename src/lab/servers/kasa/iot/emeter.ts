import { readOutlet } from '../../../world/index.ts'
import {
  type AddressedOutlet,
  ENTRY_NOT_FOUND,
  METHOD_NOT_SUPPORTED,
  type Reply,
  type RequestContext,
} from '../reply.ts'

const MAINS_VOLTS = 120

/**
 * Returns the meter reading of one outlet. Newer firmware reports integers, such as `power_mw` in milliwatts. Older
 * firmware reports floats, such as `power` in watts.
 */
export function handleMeterRequest(
  context: RequestContext,
  method: string,
  _params: Record<string, unknown>,
  requestedOutlet: AddressedOutlet,
): Reply {
  if (method !== 'get_realtime') return METHOD_NOT_SUPPORTED
  // If the request does not specify an outlet, use the first outlet. A recorded response shows that a real HS300 does
  // the same.
  const child = requestedOutlet === 'none' ? (context.strip.outlets[0] ?? 'unknown') : requestedOutlet
  if (child === 'unknown') return ENTRY_NOT_FOUND
  const { watts, totalWattHours } = readOutlet(context.world, child)
  if (context.faults.meterFormat === 'floats') {
    const power = Math.round(watts * 1e6) / 1e6
    return { voltage: MAINS_VOLTS, current: power / MAINS_VOLTS, power, total: totalWattHours / 1000, err_code: 0 }
  }
  return {
    slot_id: child.index,
    voltage_mv: MAINS_VOLTS * 1000,
    current_ma: Math.round((watts / MAINS_VOLTS) * 1000),
    power_mw: Math.round(watts * 1000),
    total_wh: Math.floor(totalWattHours),
    err_code: 0,
  }
}
