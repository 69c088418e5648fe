import { z } from 'zod'
import type { DeviceOutcome } from '../../../ports/power-device.ts'
import { type DeviceCall, failed, type SwitchCommand, sanitizeDeviceText } from '../verified-device.ts'
import type { ShellyClient } from './client.ts'

// The state of a relay. This file is based on shelly-api-docs.shelly.cloud (Gen 2: Switch, Authentication) and on
// aioshelly's recordings of a Plug S (firmware 1.14.0) and a Plus 1PM (1.1.0).

export type ShellyRelay = {
  readonly outlet: string
  readonly on: boolean
  readonly watts?: number
  readonly hasTimer: boolean
  /** The uptime of the whole device. */
  readonly uptimeMs?: number
  /**
   * The protection errors that the device reports, such as `overtemp`. Gen 1 errors are converted to their Gen 2 names.
   */
  readonly errors: readonly string[]
}

export type ShellyRelaySettings = {
  readonly name?: string
  /** The state that the relay takes after a power loss. The values differ between generations. */
  readonly initialState?: string
  readonly hasAutoOff: boolean
}

/** The settings that the user made in the Shelly app: the device name, and the relay settings keyed by outlet. */
export type ShellyConfig = { readonly device?: string; readonly relays: ReadonlyMap<string, ShellyRelaySettings> }

/** The operations that differ between the Gen 1 and Gen 2 APIs. */
export interface GenerationApi {
  relays(client: ShellyClient, call: DeviceCall): Promise<DeviceOutcome<readonly ShellyRelay[]>>
  setup(client: ShellyClient, call: DeviceCall): Promise<DeviceOutcome<ShellyConfig>>
  set(client: ShellyClient, command: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<unknown>>
}

const wattsSchema = z.number().nonnegative().optional().catch(undefined)
const uptimeSchema = z
  .number()
  .positive()
  .transform((seconds) => seconds * 1000)
  .optional()
  .catch(undefined)
const nameSchema = z.object({ name: z.string().nullish().transform(sanitizeDeviceText) })

const optionalTextSchema = z.string().optional().catch(undefined)
const flagSchema = z.boolean().catch(false)

const gen1RelaySchema = z.object({
  ison: z.boolean(),
  has_timer: z.boolean().default(false),
  overpower: flagSchema,
  overtemperature: flagSchema,
})
const gen1StatusSchema = z
  .object({
    relays: z.array(gen1RelaySchema).default([]),
    overtemperature: flagSchema,
    uptime: uptimeSchema,
    meters: z.array(z.object({ power: wattsSchema, is_valid: z.boolean().optional(), total: wattsSchema })).catch([]),
  })
  .transform(({ relays, meters, overtemperature: isHot, uptime: uptimeMs }) =>
    relays.map(({ ison, has_timer, overpower, overtemperature }, index): ShellyRelay => {
      const meter = meters.length === relays.length ? meters[index] : undefined
      // A model without a power meter reports a constant power value and no energy total. If a constant 0 W were
      // treated as a real measurement, the host would appear to be shut down and the watchdog would not recover it.
      const hasMeter = meter?.total !== undefined && meter.is_valid !== false
      const errors = [...(isHot || overtemperature ? ['overtemp'] : []), ...(overpower ? ['overpower'] : [])]
      const watts = hasMeter ? meter.power : undefined
      return { outlet: String(index), on: ison, hasTimer: has_timer, errors, watts, uptimeMs }
    }),
  )
const gen1RelaySettingsSchema = nameSchema
  .extend({ default_state: optionalTextSchema, auto_off: z.number().catch(0) })
  .transform(({ name, default_state, auto_off }) => ({ name, initialState: default_state, hasAutoOff: auto_off > 0 }))
const gen1ConfigSchema = nameSchema
  .extend({ relays: z.array(gen1RelaySettingsSchema).default([]) })
  .transform(({ name, relays }) => {
    return { device: name, relays: new Map(relays.map((relay, index) => [String(index), relay])) }
  })

export const GEN_1_API: GenerationApi = {
  relays: (client, call) => client.request('/status', gen1StatusSchema, call),
  setup: (client, call) => client.request('/settings', gen1ConfigSchema, call),
  set: (client, { outlet, state, autoOnDelaySeconds }, call) => {
    const timer = autoOnDelaySeconds === undefined ? '' : `&timer=${autoOnDelaySeconds}`
    return client.request(`/relay/${outlet}?turn=${state}${timer}`, gen1RelaySchema, call)
  },
}

const rpcResponseSchema = z.union([
  z.object({ error: z.object({ code: z.number(), message: z.string().optional() }) }),
  z.object({ result: z.record(z.string(), z.unknown()) }),
])
type Components = Readonly<Record<string, unknown>>

async function callRpc(
  client: ShellyClient,
  method: string,
  call: DeviceCall,
  params?: object,
): Promise<DeviceOutcome<Components>> {
  const response = await client.request('/rpc', rpcResponseSchema, call, { id: 1, method, params })
  if (!response.ok) return response
  if ('result' in response.value) return { ok: true, value: response.value.result }
  const { code, message } = response.value.error
  return failed(
    'refused',
    `the device rejected ${method}: ${sanitizeDeviceText(message) ?? code}`,
    call.canSend !== undefined,
  )
}

/** Returns the `switch:N` components that match `schema`, as pairs of N and the parsed value. */
function parseSwitchComponents<T>(components: Components, schema: z.ZodType<T>): [string, T][] {
  return Object.entries(components).flatMap(([key, component]) => {
    const id = /^switch:(\d{1,3})$/.exec(key)?.[1]
    const value = id === undefined ? undefined : schema.safeParse(component).data
    return id === undefined || value === undefined ? [] : [[id, value]]
  })
}

const switchStatusSchema = z.object({
  output: z.boolean(),
  apower: wattsSchema,
  timer_duration: z.number().nullish(),
  errors: z.array(z.string()).catch([]),
  source: optionalTextSchema,
})
const switchSettingsSchema = nameSchema
  .extend({ initial_state: optionalTextSchema, auto_off: flagSchema })
  .transform(({ name, initial_state, auto_off }) => ({ name, initialState: initial_state, hasAutoOff: auto_off }))
const systemStatusSchema = z.object({ uptime: uptimeSchema })
const systemConfigSchema = z.object({ device: nameSchema })

export const GEN_2_API: GenerationApi = {
  async relays(client, call) {
    const status = await callRpc(client, 'Shelly.GetStatus', call)
    if (!status.ok) return status
    const uptimeMs = systemStatusSchema.safeParse(status.value.sys).data?.uptime
    const relays = parseSwitchComponents(status.value, switchStatusSchema).map(
      ([outlet, { output, apower, timer_duration, errors, source }]) => {
        // If the relay is off, treat `source` (the cause of its last state change) as a possible error too. The device
        // clears an `overtemp` error after cooling down, but `source` keeps that value.
        const causes = output || source === undefined ? errors : [...errors, source]
        return { outlet, on: output, errors: causes, watts: apower, hasTimer: (timer_duration ?? 0) > 0, uptimeMs }
      },
    )
    return { ok: true, value: relays }
  },
  async setup(client, call) {
    const config = await callRpc(client, 'Shelly.GetConfig', call)
    if (!config.ok) return config
    const relays = new Map(parseSwitchComponents(config.value, switchSettingsSchema))
    return { ok: true, value: { device: systemConfigSchema.safeParse(config.value.sys).data?.device.name, relays } }
  },
  set: (client, { outlet, state, autoOnDelaySeconds }, call) =>
    callRpc(client, 'Switch.Set', call, { id: Number(outlet), on: state === 'on', toggle_after: autoOnDelaySeconds }),
}
