import { z } from 'zod'
import type { Registries } from '../registry.ts'
import { duration, entryName, networkAddress, secret } from '../values.ts'
import { matcher } from './alerts.ts'
import { probeList } from './probes.ts'
import { section } from './section.ts'

const DAY_MS = 86_400_000
const MAX = 256

/** Returns the schema of an external service that receives heartbeats and raises an alarm when they stop. */
export function heartbeat(heartbeats: Registries['heartbeats']) {
  const variants = Object.values(heartbeats).map((declaration) => {
    for (const key of ['name', 'type', 'every']) {
      if (key in declaration.schema.shape) throw new TypeError(`heartbeat ${declaration.type} declares the key ${key}`)
    }
    return declaration.schema.safeExtend({
      name: entryName().describe('Name of the heartbeat, in messages and metrics.'),
      type: z.literal(declaration.type).describe('Which service it is.'),
      every: duration(12_000, DAY_MS)
        .prefault('60s')
        .describe(
          'Time between two heartbeats. Services take no more than five a minute. For `uptime-kuma`, give the heartbeat interval of its monitor: it is called three times per interval, since it tolerates no late call.',
        ),
    })
  })
  return z.discriminatedUnion('type', variants as never)
}

const expectation = section({
  name: entryName().describe('Name of the sender: it calls /heartbeats/NAME.'),
  everyMs: duration(1000, 30 * DAY_MS)
    .optional()
    .describe('The time between two heartbeats. Without it the true period is learned.'),
  graceMs: duration(0, 30 * DAY_MS)
    .optional()
    .describe('How late a heartbeat may be. Default: twice the period, at least 90 s.'),
  alert: z
    .array(matcher())
    .min(1)
    .optional()
    .describe(
      'An alert that comes in by /hooks/alertmanager and is a sign of life, such as `[alertname=Watchdog]`. Nobody is notified of it.',
    ),
  token: secret('token').optional().describe('Bearer token of this sender. Default: that of `hooks`.'),
})

/** Returns the schema of the dead man's switch, which monitors another site from outside. */
export function deadman(probes: Registries['probes']) {
  return section({
    expect: z
      .array(expectation)
      .max(MAX)
      .prefault([])
      .describe(
        'Senders whose heartbeats are expected. One that stops sending, or says that it is unhealthy, is reported through the channels.',
      ),
    probe: z
      .array(
        section({
          name: entryName().describe('Name of the address, in messages.'),
          address: networkAddress().describe('A public address of the site that is watched from outside.'),
          probes: probeList(probes, ['https']).describe('The probes of each round.'),
        }),
      )
      .max(MAX)
      .prefault([])
      .describe('Addresses that are watched from outside, so that a site that is down as a whole still pages.'),
  })
    .prefault({})
    .describe(
      'The dead man’s switch for another watchdog: on a machine elsewhere this section and a channel are enough.',
    )
}
