import { z } from 'zod'
import { secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { maxCommandDurationMs, timingSchemaFields } from '../timing.ts'

const schema = z.strictObject({
  url: z
    .string()
    .refine(
      (text) => /^https?:\/\/[^\s@?#]+$/.test(text) && URL.canParse(text),
      'expected a URL such as http://192.168.1.20:8123',
    )
    .describe('The URL of Home Assistant. Home Assistant must not run on a host whose power it controls.'),
  token: secret('token').describe('A long-lived access token.'),
  entity: z
    .string()
    .regex(/^(?:switch|light)\.[a-z0-9_]{1,248}$/, 'expected a single switch or light entity, such as switch.pve1')
    .describe(
      'The plug’s entity ID in Home Assistant, either a switch or a light. Each entity is a separate power device.',
    ),
  powerSensor: z
    .string()
    .regex(/^sensor\.[a-z0-9_]{1,248}$/, 'expected a single sensor entity, such as sensor.pve1_power')
    .optional()
    .describe('The sensor entity that measures the power draw of the plug, in W, kW or mW.'),
  pinDevice: z
    .boolean()
    .default(true)
    .describe(
      'Remember which device the entity belongs to, so that the watchdog notices if the entity ID is reassigned. Requires an administrator token.',
    ),
  tls: tlsSchema().optional(),
  ...timingSchemaFields('10s', '15s'),
})

export type HomeAssistantSettings = z.output<typeof schema>

/** The power driver for one Home Assistant switch entity, using the REST API. */
export const homeAssistantDriver = {
  driver: 'home-assistant',
  schema,
  getAddressing: ({ url }) => ({ outlet: 'none', hub: URL.parse(String(url))?.hostname.replace(/^\[|\]$/g, '') }),
  endpoint: ({ url, entity }) => `${url} ${entity}`,
  listServers: ({ url }) => [url],
  secretInClear: ({ url }) =>
    url.startsWith('http:')
      ? {
          to: new URL(url).hostname,
          how: 'over plain HTTP',
          remedy: 'Use an https URL, or run Home Assistant on localhost.',
        }
      : undefined,
  slowestCommandMs: maxCommandDurationMs,
  create: async (name, settings) => (await import('./device.ts')).createHomeAssistantDevice(name, settings),
  async setup() {
    const { setup } = await import('./setup.ts')
    return { ...setup, hubSchema: schema.omit({ entity: true, powerSensor: true }) }
  },
} satisfies PowerDriver<HomeAssistantSettings>
