import { z } from 'zod'
import type { Outcome } from '../../ports/power-device.ts'
import { type Call, deviceText, failed, type SwitchCommand } from '../verified-device.ts'
import type { ShellyClient } from './client.ts'

// Sources: shelly-api-docs.shelly.cloud (Gen 2: Switch, Authentication), and the answers that aioshelly has recorded of a
// Plug S (firmware 1.14.0) and a Plus 1PM (1.1.0).

export type Relay = {
  readonly outlet: string
  readonly on: boolean
  readonly watts?: number
  readonly hasTimer: boolean
}

/** As set in the app: of the device, and of its relays by outlet. */
export type Names = { readonly device?: string; readonly relays: ReadonlyMap<string, string | undefined> }

/** What differs between the two APIs. */
export interface Generation {
  relays(client: ShellyClient, call: Call): Promise<Outcome<readonly Relay[]>>
  names(client: ShellyClient, call: Call): Promise<Outcome<Names>>
  set(client: ShellyClient, command: SwitchCommand, call: Call): Promise<Outcome<unknown>>
}

const watts = z.number().nonnegative().optional().catch(undefined)
const named = z.object({ name: z.string().nullish().transform(deviceText) })

const relay = z.object({ ison: z.boolean(), has_timer: z.boolean().default(false) })
const gen1Relays = z
  .object({
    relays: z.array(relay).default([]),
    meters: z.array(z.object({ power: watts, is_valid: z.boolean().optional(), total: watts })).catch([]),
  })
  .transform(({ relays, meters }) =>
    relays.map(({ ison, has_timer }, index): Relay => {
      const meter = meters.length === relays.length ? meters[index] : undefined
      // A model without a meter reports a constant and no energy total. Taken for a reading, 0 W would block recovery.
      const measures = meter?.total !== undefined && meter.is_valid !== false
      return { outlet: String(index), on: ison, hasTimer: has_timer, watts: measures ? meter.power : undefined }
    }),
  )
const gen1Names = named.extend({ relays: z.array(named).default([]) }).transform(({ name, relays }) => {
  return { device: name, relays: new Map(relays.map((each, index) => [String(index), each.name])) }
})

export const GEN_1: Generation = {
  relays: (client, call) => client.ask('/status', gen1Relays, call),
  names: (client, call) => client.ask('/settings', gen1Names, call),
  set: (client, { outlet, state, onAfterSeconds }, call) => {
    const timer = onAfterSeconds === undefined ? '' : `&timer=${onAfterSeconds}`
    return client.ask(`/relay/${outlet}?turn=${state}${timer}`, relay, call)
  },
}

const frame = z.union([
  z.object({ error: z.object({ code: z.number(), message: z.string().optional() }) }),
  z.object({ result: z.record(z.string(), z.unknown()) }),
])
type Components = Readonly<Record<string, unknown>>

async function rpc(client: ShellyClient, method: string, call: Call, params?: object): Promise<Outcome<Components>> {
  const answer = await client.ask('/rpc', frame, call, { id: 1, method, params })
  if (!answer.ok) return answer
  if ('result' in answer.value) return { ok: true, value: answer.value.result }
  const { code, message } = answer.value.error
  return failed('refused', `it refuses ${method}: ${deviceText(message) ?? code}`, call.mayLeave !== undefined)
}

/** The components `switch:N` that have this shape, by N. */
function switches<T>(components: Components, shape: z.ZodType<T>): [string, T][] {
  return Object.entries(components).flatMap(([key, component]) => {
    const id = /^switch:(\d{1,3})$/.exec(key)?.[1]
    const value = id === undefined ? undefined : shape.safeParse(component).data
    return id === undefined || value === undefined ? [] : [[id, value]]
  })
}

const switchStatus = z.object({ output: z.boolean(), apower: watts, timer_duration: z.number().nullish() })
const system = z.object({ device: named })

export const GEN_2: Generation = {
  async relays(client, call) {
    const status = await rpc(client, 'Shelly.GetStatus', call)
    if (!status.ok) return status
    const relays = switches(status.value, switchStatus).map(([outlet, { output, apower, timer_duration }]) => {
      return { outlet, on: output, watts: apower, hasTimer: (timer_duration ?? 0) > 0 }
    })
    return { ok: true, value: relays }
  },
  async names(client, call) {
    const config = await rpc(client, 'Shelly.GetConfig', call)
    if (!config.ok) return config
    const relays = new Map(switches(config.value, named).map(([outlet, { name }]) => [outlet, name]))
    return { ok: true, value: { device: system.safeParse(config.value.sys).data?.device.name, relays } }
  },
  set: (client, { outlet, state, onAfterSeconds }, call) =>
    rpc(client, 'Switch.Set', call, { id: Number(outlet), on: state === 'on', toggle_after: onAfterSeconds }),
}
