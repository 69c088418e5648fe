import { z } from 'zod'
import type { Registries } from '../registry.ts'
import { duration, entryName, networkAddress, secret } from '../values.ts'
import { matcherSchema } from './alerts.ts'
import { probeList } from './probes.ts'
import { section } from './section.ts'

const DAY_MS = 86_400_000
const MAX_ENTRIES = 256

/** Returns the schema of an external service that receives heartbeats and raises an alarm when they stop. */
export function heartbeatSchema(heartbeats: Registries['heartbeats']) {
  const variants = Object.values(heartbeats).map((declaration) => {
    for (const key of ['name', 'type', 'every']) {
      if (key in declaration.schema.shape) throw new TypeError(`heartbeat ${declaration.type} declares the key ${key}`)
    }
    return declaration.schema.safeExtend({
      name: entryName().describe('Name of the heartbeat, used in messages and metrics.'),
      type: z.literal(declaration.type).describe('The service that receives the heartbeat.'),
      every: duration(12_000, DAY_MS)
        .prefault('60s')
        .describe(
          'Time between two heartbeats. Services accept at most five per minute. For `uptime-kuma`, use the heartbeat interval of the monitor; three heartbeats are sent per interval, because Uptime Kuma has no grace period.',
        ),
    })
  })
  return z.discriminatedUnion('type', variants as never)
}

const expectedHeartbeatSchema = section({
  name: entryName().describe('Name of the sender, which must call /heartbeats/NAME.'),
  everyMs: duration(1000, 30 * DAY_MS)
    .optional()
    .describe(
      'Expected time between two heartbeats. If it is not set, the watchdog infers the interval from the heartbeats that it receives.',
    ),
  graceMs: duration(0, 30 * DAY_MS)
    .optional()
    .describe('How late a heartbeat may be. Default: twice the period, at least `90s`.'),
  alert: z
    .array(matcherSchema())
    .min(1)
    .optional()
    .describe(
      'Matchers for an alert received at /hooks/alertmanager that counts as the heartbeat, such as `[alertname=Watchdog]`. That alert is not forwarded.',
    ),
  token: secret('token').optional().describe('Bearer token of this sender. Default: the token of `hooks`.'),
})

/** Returns the schema of the dead man's switch, which monitors a watchdog at another site. */
export function deadmanSchema(probes: Registries['probes']) {
  return section({
    expect: z
      .array(expectedHeartbeatSchema)
      .max(MAX_ENTRIES)
      .prefault([])
      .describe(
        'Senders whose heartbeats are expected. An alert fires if one of them stops sending or reports that it is unhealthy.',
      ),
    probe: z
      .array(
        section({
          name: entryName().describe('The name used for this address in messages.'),
          address: networkAddress().describe('A public address of the monitored site.'),
          probes: probeList(probes, ['https']).describe('The probes that are used to check this address.'),
        }),
      )
      .max(MAX_ENTRIES)
      .prefault([])
      .describe('Addresses to probe from outside, so that you are notified even if the whole site is down.'),
  })
    .prefault({})
    .describe(
      'Makes this instance a dead man’s switch for a watchdog at another site. It needs only this section and a channel.',
    )
}
