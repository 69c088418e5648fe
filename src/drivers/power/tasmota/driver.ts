import { z } from 'zod'
import { networkAddress, port, secret } from '../../../config/values.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { maxCommandDurationMs, timingSchemaFields } from '../timing.ts'

const schema = z.strictObject({
  address: networkAddress().describe('Host name or IP address of the device. A DHCP reservation is recommended.'),
  port: port().default(80).describe('The TCP port of the device’s web interface.'),
  username: z
    .string()
    .min(1)
    .default('admin')
    .describe('The user name. Only a custom build allows a name other than admin.'),
  password: secret().optional().describe('The `WebPassword` of the device, if one is set.'),
  ...timingSchemaFields(),
})

export type TasmotaSettings = z.output<typeof schema>

/** The valid outlets are Power1 to Power32. Power0 is excluded because it switches every relay at once. */
const OUTLET_NAMES = Array.from({ length: 32 }, (_, index) => String(index + 1))

/** The power driver for plugs and strips that run Tasmota. It uses HTTP commands and needs no MQTT broker. */
export const tasmotaDriver = {
  driver: 'tasmota',
  schema,
  getAddressing: () => ({ outlet: 'required', names: OUTLET_NAMES }),
  endpoint: ({ address, port }) => `${address}:${port}`,
  listServers: ({ address }) => [address],
  secretInClear: ({ address, password }) =>
    password && {
      to: address,
      how: 'over plain HTTP',
      remedy: 'Do not reuse this password anywhere else, and keep the device on an isolated network.',
    },
  slowestCommandMs: maxCommandDurationMs,
  create: async (name, settings) => (await import('./device.ts')).createTasmotaDevice(name, settings),
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<TasmotaSettings>
