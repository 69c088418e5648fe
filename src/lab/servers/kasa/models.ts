import { iotProtocol } from './iot/protocol.ts'
import type { DeviceProtocol } from './reply.ts'
import { createSmartProtocol } from './smart-protocol.ts'

export type Model = {
  /** The model name and device type, as they appear in discovery responses. */
  readonly label: string
  readonly type: string
  readonly dialect: DeviceProtocol
}

/**
 * The emulated device models. A power strip exposes every outlet of the simulated strip, while a single plug exposes
 * only the first outlet.
 */
export const MODELS = {
  HS300: { label: 'HS300(US)', type: 'IOT.SMARTPLUGSWITCH', dialect: iotProtocol },
  P316M: {
    label: 'P316M(US)',
    type: 'SMART.TAPOPLUG',
    dialect: createSmartProtocol({ model: 'P316M', isStrip: true, meterMethod: 'get_emeter_data' }),
  },
  P304M: {
    label: 'P304M(UK)',
    type: 'SMART.TAPOPLUG',
    dialect: createSmartProtocol({ model: 'P304M', isStrip: true, meterMethod: 'get_current_power' }),
  },
  P110: {
    label: 'P110(UK)',
    type: 'SMART.TAPOPLUG',
    dialect: createSmartProtocol({ model: 'P110', isStrip: false, meterMethod: 'get_energy_usage' }),
  },
} satisfies Record<string, Model>

export type KasaModel = keyof typeof MODELS
