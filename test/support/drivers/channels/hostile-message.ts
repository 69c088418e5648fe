import * as fc from 'fast-check'
import { oneLine, severityLabel, titleContainsSummary } from '../../../../src/drivers/channels/format.ts'
import type { Message, MessageAlert } from '../../../../src/ports/notifier.ts'

const MALICIOUS_STRINGS = [
  '<b>bold</b><script>alert(1)</script>',
  '*bold* _it_ [link](javascript:alert(1)) `code` ```',
  '@everyone <!channel> <@123>',
  'X\r\nBcc: victim@example.org\r\n\r\nbody',
  '=?UTF-8?B?aGlkZGVu?=',
  '"quotes" \\ and \\n \u0000 \u0007 \u001b[31m',
  '\u202egnp.exe \u2066x\u2069 \u2028 \u2029 \u200b',
  '🔥👨‍👩‍👧‍👦🇩🇪 ü ß 漢字 \ud800 \udc00',
  '$(reboot) `reboot` ; rm -rf / %s %00',
  '&amp;&lt;',
]

/** Generates arbitrary label text of up to a few thousand characters. */
const arbitraryText = fc.oneof(
  fc.string({ maxLength: 60 }),
  fc.string({ unit: 'binary', maxLength: 60 }),
  fc.constantFrom(...MALICIOUS_STRINGS),
  fc
    .tuple(fc.constantFrom(...MALICIOUS_STRINGS, '"', '\\', '漢', '🔥', 'x '), fc.integer({ min: 1, max: 1500 }))
    .map(([word, times]) => {
      return word.repeat(Math.min(times, Math.ceil(3000 / word.length)))
    }),
)

const arbitraryUrl = fc.oneof(
  fc.constantFrom(
    'https://example.org/runbook#a',
    'javascript:alert(1)',
    'intent://x',
    'not a link',
    'http://[::1]/"\\',
  ),
  fc.webUrl({ size: 'large', withQueryParameters: true }),
  arbitraryText,
)

/** Generates timestamps, including invalid ones, because they come from other machines' clocks. */
const arbitraryTimestamp = fc.oneof(
  fc.integer({ min: 1_700_000_000_000, max: 1_900_000_000_000 }),
  fc.constantFrom(0, -1, 9e15),
)
const arbitrarySeverity = fc.constantFrom('info', 'warning', 'critical', 'emergency')
const arbitraryStatus = fc.constantFrom('firing', 'resolved', 'notice')

const arbitraryAlert: fc.Arbitrary<MessageAlert> = fc.record(
  {
    incident: fc.nat(),
    fingerprint: fc.constant('a1b2c3d4e5f60718'),
    event: fc.constantFrom('firing', 'escalated', 'reminder', 'resolved', 'notice'),
    status: arbitraryStatus,
    severity: arbitrarySeverity,
    summary: arbitraryText,
    description: arbitraryText,
    labels: fc.dictionary(fc.string({ minLength: 1, maxLength: 10 }), arbitraryText, { maxKeys: 4 }),
    annotations: fc.dictionary(fc.string({ minLength: 1, maxLength: 10 }), arbitraryText, { maxKeys: 2 }),
    startsMs: arbitraryTimestamp,
    endsMs: arbitraryTimestamp,
    runbookUrl: arbitraryUrl,
    link: arbitraryUrl,
    acknowledgedBy: arbitraryText,
    timeline: fc.array(fc.record({ atMs: arbitraryTimestamp, sentence: arbitraryText }), { maxLength: 4 }),
    folded: fc.nat({ max: 500 }),
  },
  {
    requiredKeys: [
      'incident',
      'fingerprint',
      'event',
      'status',
      'severity',
      'summary',
      'description',
      'labels',
      'annotations',
      'startsMs',
      'timeline',
      'folded',
    ],
  },
)

/** Generates worst-case messages with many alerts and arbitrary label text. */
export const hostileMessage: fc.Arbitrary<Message> = fc.record(
  {
    key: fc.stringMatching(/^[A-Za-z0-9-]{1,80}$/),
    thread: fc.stringMatching(/^[A-Za-z0-9-]{1,80}$/),
    kind: fc.constantFrom('alerts', 'digest', 'drill', 'test'),
    status: arbitraryStatus,
    severity: arbitrarySeverity,
    title: arbitraryText,
    alerts: fc.oneof(
      fc.array(arbitraryAlert, { maxLength: 3 }),
      fc.array(arbitraryAlert, { minLength: 20, maxLength: 60, size: 'max' }),
    ),
    late: arbitraryText,
    createdMs: fc.constant(1_772_331_060_000),
    sender: arbitraryText,
    timeZone: fc.constantFrom('Europe/Berlin', 'UTC', 'Nowhere/Land'),
  },
  { requiredKeys: ['key', 'thread', 'kind', 'status', 'severity', 'title', 'alerts', 'createdMs', 'sender'] },
)

/** Returns the indexes of the alerts whose summaries are missing from `texts` or appear out of order. */
export function missingAlertIndexes(texts: readonly string[], message: Message): readonly number[] {
  if (titleContainsSummary(message)) return []
  const combinedText = texts.join('\n')
  let offset = 0
  return message.alerts.flatMap(({ status, severity, summary }, index) => {
    const headline = oneLine(`${severityLabel({ status, severity })} ${summary}`)
    const position = combinedText.indexOf(
      headline
        .slice(0, 35)
        .toWellFormed()
        .replace(/\ufffd$/, '')
        .trimEnd(),
      offset,
    )
    if (position < 0) return [index]
    offset = position + 1
    return []
  })
}
