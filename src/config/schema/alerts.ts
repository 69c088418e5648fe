import { z } from 'zod'
import { ALERT_SEVERITIES } from '../../core/alert-catalog/types.ts'
import { parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { duration, entryName, timeOfDay, timeZone } from '../values.ts'
import { section } from './section.ts'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
const MAX_TIMER_MS = 20 * DAY_MS
const MAX = 1000

/** The schema of a label matcher such as `host=~"pve.*"`. */
export const matcher = () =>
  z.string().superRefine((text, context) => {
    const parsed = parseMatcher(text)
    if (!parsed.ok) context.addIssue({ code: 'custom', message: parsed.sentence })
  })

const matchers = () => z.array(matcher()).max(64)

const channelNames = () => z.array(z.string().min(1)).min(1, 'at least one channel is expected').max(64)

export const receiver = section({
  name: entryName().describe('Name of the receiver, by which routes refer to it.'),
  chain: z
    .array(
      z.union([
        z
          .string()
          .min(1)
          .transform((name) => [name]),
        channelNames(),
      ]),
    )
    .min(1, 'at least one channel is expected')
    .max(16)
    .describe(
      'Channels in the order in which they are tried: `[phone, mail]`. Those of an inner list get a message together: `[[chat, phone], mail]`.',
    ),
  escalateAfterMs: duration(1000, DAY_MS)
    .prefault('5m')
    .describe('A message that is not confirmed within this time also goes to the next step of the chain.'),
  criticalAllAtOnce: z.boolean().default(false).describe('Critical alerts go to every step of the chain at once.'),
  until: z
    .enum(['delivered', 'acknowledged'])
    .default('delivered')
    .describe('What confirms a message: the service accepting it, or a person running `alerts ack`.'),
})

export const route = section(
  {
    matchers: matchers()
      .prefault([])
      .describe(
        'As in Alertmanager: `cluster=home`, `alertname!=X`, `host=~"pve.*"`. All must hold; none: everything.',
      ),
    severities: z.array(z.enum(ALERT_SEVERITIES)).prefault([]).describe('Only alerts of these severities. Empty: all.'),
    receivers: z
      .array(z.string().min(1))
      .max(64)
      .describe('Who is notified. With an empty list the alert is only recorded.'),
    goOn: z.boolean().default(false).describe('Go on with the routes after this one.'),
  },
  { matchers: 'match', severities: 'severity', goOn: 'continue' },
)

const inhibition = section({
  source: matchers().min(1).describe('While an alert fires that matches this,'),
  target: matchers().min(1).describe('those that match this are inhibited by it,'),
  equal: z
    .array(
      z.string().regex(/^[a-zA-Z_]\w*(?:=[a-zA-Z_]\w*)?$/, 'a label, or LABEL_OF_SOURCE=LABEL_OF_TARGET, is expected'),
    )
    .min(1, 'at least one label is expected: without one, any such alert would inhibit everything')
    .describe('if one of these labels is equal on both: `host`, or `host=node` if the target calls it `node`.'),
})

const quietHours = section({
  fromMinute: timeOfDay().describe('When they begin, such as `"22:00"`.'),
  toMinute: timeOfDay().describe('When they end: then everything held back comes as one digest.'),
  timeZone: timeZone().optional().describe('Default: that of this machine.'),
})
  .optional()
  .describe('Hours in which only critical alerts are sent.')

export const alerts = section({
  sender: z
    .string()
    .min(1)
    .max(64)
    .optional()
    .describe('The sender named in messages. Default: the name of this machine.'),
  receivers: z
    .array(receiver)
    .max(MAX)
    .prefault([])
    .describe(
      'Who is notified, and in which order of channels. None: one receiver `everybody`, with every channel at once.',
    ),
  routes: z
    .array(route)
    .max(MAX)
    .prefault([])
    .describe('Which alert goes to whom. What no route takes goes to the first receiver.'),
  inhibit: z
    .array(inhibition)
    .max(MAX)
    .prefault([])
    .describe(
      'Alerts that are inhibited by others, besides those of a dead host’s guests and services, which always are.',
    ),
  groupWaitMs: duration(0, DAY_MS)
    .prefault('10s')
    .describe('How long an alert waits for others of its group, to come with them in one message.'),
  groupBy: z
    .array(z.string().regex(/^[a-zA-Z_]\w*$/, 'the name of a label is expected'))
    .max(16)
    .prefault(['cluster'])
    .describe('Alerts that agree in these labels make a group.'),
  remindEveryMs: duration(0, MAX_TIMER_MS)
    .prefault('4h')
    .describe('A firing alert that nobody has acknowledged is sent again after this time; `0s`: never.'),
  expireAfterMs: duration(MINUTE_MS, MAX_TIMER_MS)
    .prefault('3d')
    .describe('A message that could not be delivered within this time goes to the dead letters.'),
  quietHours,
  runbookUrl: z
    .url({ protocol: /^https?$/, error: 'an address with http or https is expected' })
    .optional()
    .describe('URL of your copy of the runbook; the watchdog’s own alerts link to it.'),
  disable: z
    .array(z.string().min(1))
    .max(MAX)
    .prefault([])
    .describe('Names of the watchdog’s own alerts that are never raised (docs/codes.md).'),
  drill: section({
    everyMs: duration(0, MAX_TIMER_MS)
      .prefault('24h')
      .describe('Time between two drills through every channel; `0s`: no automatic drills.'),
    atMinute: timeOfDay()
      .optional()
      .describe('The time of day, such as `"09:00"`; without it, `every` counts from the last drill.'),
  })
    .prefault({})
    .describe('A test message goes through every channel, so that a broken one is known before it is needed.'),
})
  .prefault({})
  .describe('How alerts find their way to people.')
