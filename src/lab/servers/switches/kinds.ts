import type { LabOptions } from '../options.ts'
import { HomeAssistantServer } from './home-assistant.ts'
import { NutPduServer } from './nut-pdu.ts'
import { ShellyGen1Server, ShellyGen2Server } from './shelly.ts'
import { TasmotaServer } from './tasmota.ts'

export type StripKind = { readonly title: string; readonly options: Partial<LabOptions> }

/** The device types that the lab can emulate, keyed by the value of `--strip`. */
export const STRIP_KINDS: ReadonlyMap<string, StripKind> = new Map<string, StripKind>([
  ['kasa', { title: 'KLAP v2', options: {} }],
  ['tapo', { title: 'Tapo P316M, TPAP', options: { kasaModel: 'P316M', transport: 'tpap' } }],
  ['shelly', { title: 'Shelly Gen 2', options: { switchServer: ShellyGen2Server } }],
  ['shelly-gen1', { title: 'Shelly Gen 1', options: { switchServer: ShellyGen1Server } }],
  ['tasmota', { title: 'Tasmota', options: { switchServer: TasmotaServer } }],
  ['home-assistant', { title: 'behind Home Assistant', options: { switchServer: HomeAssistantServer } }],
  ['nut', { title: 'a PDU behind upsd', options: { switchServer: NutPduServer } }],
])
