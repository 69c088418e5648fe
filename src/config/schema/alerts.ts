import { z } from 'zod'
import { ALERT_SEVERITIES } from '../../core/alert-catalog/types.ts'
import { parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { DAY_MS, MINUTE_MS } from '../../core/time.ts'
import { duration, entryName, timeOfDay, timeZone } from '../values.ts'
import { section } from './section.ts'

const MAX_TIMER_MS = 20 * DAY_MS
const MAX_ENTRIES = 1000

/** The schema of a label matcher such as `host=~"pve.*"`. */
export const matcherSchema = () =>
  z.string().superRefine((text, context) => {
    const parsed = parseMatcher(text)
    if (!parsed.ok) context.addIssue({ code: 'custom', message: parsed.sentence })
  })

const matcherListSchema = () => z.array(matcherSchema()).max(64)

const channelNamesSchema = () => z.array(z.string().min(1)).min(1, 'expected at least one channel').max(64)

export const receiverSchema = section({
  name: entryName().describe('Name of the receiver. Routes refer to it by this name.'),
  chain: z
    .array(
      z.union([
        z
          .string()
          .min(1)
          .transform((name) => [name]),
        channelNamesSchema(),
      ]),
    )
    .min(1, 'expected at least one channel')
    .max(16)
    .describe(
      'Channels in the order in which they are tried: `[phone, mail]`. Channels in a nested list are notified together: `[[chat, phone], mail]`.',
    ),
  escalateAfterMs: duration(1000, DAY_MS)
    .prefault('5m')
    .describe('If a message is not confirmed within this time, it is also sent to the next channel in `chain`.'),
  criticalAllAtOnce: z
    .boolean()
    .default(false)
    .describe('Send critical alerts to all channels in `chain` at once instead of one after another.'),
  until: z
    .enum(['delivered', 'acknowledged'])
    .default('delivered')
    .describe(
      'Whether a message is considered confirmed when the notification service accepts it, or only when someone runs `alerts ack`.',
    ),
})

export const routeSchema = section(
  {
    matchers: matcherListSchema()
      .prefault([])
      .describe(
        'Label matchers as in Alertmanager, such as `cluster=home`, `alertname!=X` or `host=~"pve.*"`. All must match. An empty list matches every alert.',
      ),
    severities: z
      .array(z.enum(ALERT_SEVERITIES))
      .prefault([])
      .describe('Match only alerts of these severities. An empty list matches all.'),
    receivers: z
      .array(z.string().min(1))
      .max(64)
      .describe('The receivers to notify. If the list is empty, the alert is recorded but not sent.'),
    goOn: z.boolean().default(false).describe('Continue matching later routes after this route has matched.'),
  },
  { matchers: 'match', severities: 'severity', goOn: 'continue' },
)

const inhibitionSchema = section({
  source: matcherListSchema()
    .min(1)
    .describe('Matchers for the source alert. While it is firing, the target alerts are inhibited.'),
  target: matcherListSchema().min(1).describe('Matchers for the alerts that are inhibited.'),
  equal: z
    .array(z.string().regex(/^[a-zA-Z_]\w*(?:=[a-zA-Z_]\w*)?$/, 'expected a label name or SOURCE_LABEL=TARGET_LABEL'))
    .min(1, 'expected at least one label; otherwise any source alert would inhibit every target alert')
    .describe(
      'At least one of these labels must have the same value in both alerts. Write `host=node` to compare the source’s `host` label with the target’s `node` label.',
    ),
})

const quietHoursSchema = section({
  fromMinute: timeOfDay().describe('When quiet hours begin, such as `"22:00"`.'),
  toMinute: timeOfDay().describe('When quiet hours end. All deferred alerts are then sent as one digest.'),
  timeZone: timeZone().optional().describe('Time zone of the quiet hours. Default: this machine’s time zone.'),
})
  .optional()
  .describe('Hours during which only critical alerts are sent.')

export const alertsSchema = section({
  sender: z
    .string()
    .min(1)
    .max(64)
    .optional()
    .describe('The sender name shown in messages. Default: this machine’s hostname.'),
  receivers: z
    .array(receiverSchema)
    .max(MAX_ENTRIES)
    .prefault([])
    .describe('Named chains of channels. Default: one receiver, `everybody`, that notifies all channels at once.'),
  routes: z
    .array(routeSchema)
    .max(MAX_ENTRIES)
    .prefault([])
    .describe('Rules that send alerts to receivers. An alert that matches no route goes to the first receiver.'),
  inhibit: z
    .array(inhibitionSchema)
    .max(MAX_ENTRIES)
    .prefault([])
    .describe(
      'Rules that mute alerts while another alert is firing. A dead-host alert automatically inhibits alerts about that host’s guests and services. If the dead-host alert is silenced, it does not inhibit alerts named `Pve...`.',
    ),
  groupWaitMs: duration(0, DAY_MS)
    .prefault('10s')
    .describe('How long to wait for more alerts of the same group, so that they are sent in one message.'),
  groupBy: z
    .array(z.string().regex(/^[a-zA-Z_]\w*$/, 'expected a label name'))
    .max(16)
    .prefault(['cluster'])
    .describe('Alerts with the same values for these labels form a group.'),
  remindEveryMs: duration(0, MAX_TIMER_MS)
    .optional()
    .describe(
      'How long to wait before resending a firing alert that has not been acknowledged. `0s` disables reminders. Default: `4h`, but no reminders of standing notices such as pending updates. With `ring: when-needed`, the default reminders of a problem that has left nothing down come after one day, two more, four more, and then weekly.',
    ),
  expireAfterMs: duration(MINUTE_MS, MAX_TIMER_MS)
    .prefault('3d')
    .describe(
      'How long to keep retrying an undelivered message. After that, the message is listed by the `alerts dead` command.',
    ),
  ring: z
    .enum(['critical', 'when-needed'])
    .optional()
    .describe(
      'Which problems ring, that is, are sent as critical messages. With `critical`, every problem with a critical alert does. With `when-needed`, a problem rings only if it needs you, and is reported silently while it is being repaired. Default: `when-needed`.',
    ),
  quietHours: quietHoursSchema,
  runbookUrl: z
    .url({ protocol: /^https?$/, error: 'expected an http:// or https:// URL' })
    .optional()
    .describe('URL of your copy of the runbook; the watchdog’s own alerts link to it.'),
  disable: z
    .array(z.string().min(1))
    .max(MAX_ENTRIES)
    .prefault([])
    .describe('Names of built-in alerts to disable (docs/runbook.md).'),
  drill: section({
    everyMs: duration(0, MAX_TIMER_MS)
      .prefault('24h')
      .describe(
        'How often a silent test alert is sent through all channels. It is repeated hourly on those that fail. `0s` disables these automatic tests.',
      ),
    atMinute: timeOfDay()
      .optional()
      .describe(
        'The time of day for the test alert, such as `"09:00"`. If unset, each test runs one interval (`every`) after the previous one, and waits for the end of quiet hours if that interval is at least a day.',
      ),
  })
    .prefault({})
    .describe('Periodically sends a test message through every channel, so that broken channels are found early.'),
})
  .prefault({})
  .describe('Routing, grouping and delivery of alerts.')
