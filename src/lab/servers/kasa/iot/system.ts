import { type OutletView, readOutlets } from '../../../world/index.ts'
import {
  type AddressedOutlet,
  BAD_ARGUMENT,
  ENTRY_NOT_FOUND,
  METHOD_NOT_SUPPORTED,
  type Reply,
  type RequestContext,
  switchOutlet,
} from '../reply.ts'
import { shortChildId } from './child.ts'

export function handleSystemRequest(
  context: RequestContext,
  method: string,
  params: Record<string, unknown>,
  child: AddressedOutlet,
): Reply {
  if (method === 'get_sysinfo') return buildSysinfo(context)
  if (method === 'set_relay_state') return setRelayState(context, params.state, child)
  return METHOD_NOT_SUPPORTED
}

function buildSysinfo({ world, strip, faults }: Pick<RequestContext, 'world' | 'strip' | 'faults'>): Reply {
  const children = readOutlets(world, strip).map((view) =>
    describeChild(view, faults.usesTwoDigitChildIds, strip.deviceId),
  )
  return {
    sw_ver: '1.1.2 Build 241220 Rel.171333',
    hw_ver: '2.0',
    model: 'HS300(US)',
    deviceId: strip.deviceId,
    oemId: '5C9E6254BEBAED63B2B6102966D24C17',
    hwId: '34C41AA028022D0CCEA5E678E8547C54',
    rssi: -52,
    latitude_i: 0,
    longitude_i: 0,
    alias: `TP-LINK_Power Strip_${strip.name}`,
    status: 'new',
    mic_type: 'IOT.SMARTPLUGSWITCH',
    feature: faults.meterFormat === 'none' ? 'TIM' : 'TIM:ENE',
    mac: '00:00:5E:00:53:01',
    updating: 0,
    led_off: 0,
    children,
    child_num: strip.outlets.length,
    lnk_on: 1,
    obd_src: 'tplink',
    err_code: 0,
  }
}

function describeChild(view: OutletView, twoDigits: boolean, deviceId: string): Reply {
  return {
    id: (twoDigits ? '' : deviceId) + shortChildId(view.outlet),
    state: view.on ? 1 : 0,
    alias: view.alias,
    on_time: Math.floor(view.onDurationMs / 1000),
    next_action: { type: -1 },
  }
}

function setRelayState(context: RequestContext, state: unknown, child: AddressedOutlet): Reply {
  const { strip, reportViolation } = context
  if (state !== 0 && state !== 1) return BAD_ARGUMENT
  if (child === 'unknown') return ENTRY_NOT_FOUND
  if (child === 'none')
    reportViolation('relay-without-context', `every outlet was switched ${state === 1 ? 'on' : 'off'}`)
  const outlets = child === 'none' ? strip.outlets : [child]
  for (const outlet of outlets) switchOutlet(context, outlet, state === 1)
  return { err_code: 0 }
}
