import { z } from 'zod'
import { networkAddress, port, secret } from '../../config/values.ts'
import type { PowerDriver } from '../../ports/power-device.ts'
import { slowestCommandMs, timingKeys } from '../timing.ts'

const schema = z.strictObject({
  address: networkAddress().describe('Host name or IP address of the Shelly. A DHCP reservation is advisable.'),
  port: port().default(80).describe('TCP port of its web interface.'),
  username: z.string().min(1).default('admin').describe('Its user. Only Gen 1 devices can have another than admin.'),
  password: secret().optional().describe('Its password, if one is set.'),
  ...timingKeys(),
})

export type ShellySettings = z.output<typeof schema>

/** Shelly plugs and relays of every generation, by their local HTTP API. */
export const shellyDriver = {
  driver: 'shelly',
  schema,
  addressing: () => ({ outlet: 'required' }),
  endpoint: ({ address, port }) => `${address}:${port}`,
  slowestCommandMs,
  create: async (name, settings) => (await import('./device.ts')).createShelly(name, settings),
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<ShellySettings>
