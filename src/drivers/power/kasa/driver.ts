import { isIP } from 'node:net'
import { z } from 'zod'
import { duration, INVALID_ADDRESS_PREFIX, port, secret } from '../../../config/values.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { callBudgetMs } from './budget.ts'

const HOST_NAME_PATTERN = /^[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?$/

/** The driver-specific settings of a `kasa` power device. Outlet labels and limits are not part of this schema. */
export const schema = z
  .strictObject({
    address: z
      .string()
      .refine((text) => isIP(text) !== 0 || HOST_NAME_PATTERN.test(text), `${INVALID_ADDRESS_PREFIX}, without a port`)
      .describe('Host name or IP address of the strip or plug. A fixed address (a DHCP reservation) is recommended.'),
    port: port().default(80).describe('The TCP port for the encrypted HTTP-based protocols (KLAP, TPAP and AES).'),
    legacyPort: port()
      .default(9999)
      .describe(
        'The TCP port for the legacy XOR protocol. It is open on old firmware, or if "Third-Party Compatibility" is enabled.',
      ),
    username: z
      .union([z.string().min(1), secret()])
      .optional()
      .describe(
        'The email address of the TP-Link account that the device is linked to, preferably with its exact capitalization. Can be specified as a secret.',
      ),
    password: secret()
      .optional()
      .describe(
        'The password of the TP-Link account. Omit the username and password if the device was never linked to an account.',
      ),
    timeout: duration(100).default(5000).describe('The timeout for each response from the device.'),
    transport: z
      .enum(['auto', 'klap', 'tpap', 'aes', 'legacy'])
      .default('auto')
      .describe(
        'The protocol to use. auto tries KLAP, TPAP, AES and legacy in turn, and repeats the detection if the device changes protocol.',
      ),
  })
  .refine((settings) => (settings.username === undefined) === (settings.password === undefined), {
    error: 'username and password must be set together',
    path: ['password'],
  })

export type KasaSettings = z.output<typeof schema>

/** Extra time added to the call timeout. It covers event loop delays and lets an aborted call finish. */
const TIMEOUT_MARGIN_MS = 1000

/**
 * The power driver for TP-Link Kasa and Tapo strips and plugs. It supports KLAP, TPAP, AES and the legacy XOR protocol.
 */
export const kasaDriver = {
  driver: 'kasa',
  schema,
  getAddressing: () => ({ outlet: 'required' }),
  endpoint: ({ address }) => address,
  listServers: ({ address }) => [address],
  slowestCommandMs: (settings) => callBudgetMs(settings) + TIMEOUT_MARGIN_MS,
  async create(name, settings) {
    const { KasaDevice } = await import('./device.ts')
    return new KasaDevice(name, settings)
  },
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<KasaSettings>
