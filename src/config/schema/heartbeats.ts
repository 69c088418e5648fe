import { z } from 'zod'
import { DAY_MS } from '../../core/time.ts'
import type { Registries } from '../registry.ts'
import { duration, entryName, networkAddress, secret } from '../values.ts'
import { matcherSchema } from './alerts.ts'
import { probeListSchema } from './probes.ts'
import { section } from './section.ts'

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
          'Interval between heartbeats. Must be at least `12s`, because of the services’ rate limits. For `uptime-kuma`, use the monitor’s heartbeat interval; three heartbeats are sent per interval, because Uptime Kuma has no grace period.',
        ),
    })
  })
  return z.discriminatedUnion('type', variants as never)
}

const expectedHeartbeatSchema = section({
  name: entryName().describe('Name of the sender. It must send its heartbeats to /heartbeats/NAME.'),
  everyMs: duration(1000, 30 * DAY_MS)
    .optional()
    .describe(
      'Expected interval between heartbeats. If unset, the watchdog infers the interval from the heartbeats that it receives.',
    ),
  graceMs: duration(0, 30 * DAY_MS)
    .optional()
    .describe('Grace period for a late heartbeat. Default: twice the expected interval, but at least `90s`.'),
  alert: z
    .array(matcherSchema())
    .min(1)
    .optional()
    .describe(
      'Label matchers, such as `[alertname=Watchdog]`. A matching alert received at /hooks/alertmanager counts as the heartbeat and is not forwarded.',
    ),
  token: secret('token')
    .optional()
    .describe('The bearer token for this sender. Default: `hooks.token`. One of them is required.'),
})

/** Returns the schema of the dead man's switch, which monitors a watchdog at another site. */
export function deadmanSchema(probes: Registries['probes']) {
  return section({
    expect: z
      .array(expectedHeartbeatSchema)
      .max(MAX_ENTRIES)
      .prefault([])
      .describe(
        'The senders to expect heartbeats from. An alert fires if one of them stops sending or reports that it is unhealthy.',
      ),
    probe: z
      .array(
        section({
          name: entryName().describe('The name used for this address in messages.'),
          address: networkAddress().describe('A public hostname or IP address at the monitored location.'),
          probes: probeListSchema(probes, ['https']).describe('The probes to run against this address.'),
        }),
      )
      .max(MAX_ENTRIES)
      .prefault([])
      .describe(
        'Public addresses to probe at the monitored location, so that you are notified even if everything there is down.',
      ),
  })
    .prefault({})
    .describe(
      'Makes this instance a dead man’s switch for a watchdog at another location. Only this section and a notification channel are required.',
    )
}
