import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { alertingWithProblems, delivery, incident, LEGS } from '../../../test/faces/alert-situation.ts'
import { ago, HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { atEveryWidth } from '../../../test/faces/screens.ts'
import {
  toAlertingSummary,
  toAlertReport,
  toAlertResponse,
  toDeliveryResponse,
  toSilenceResponse,
} from '../../http/views/alerts.ts'
import type { IncidentDetail } from '../../ports/alerting.ts'
import type { Canvas } from '../text/canvas.ts'
import { createPainter, sanitizeForTerminal } from '../text/paint.ts'
import {
  alertsTable,
  deadLettersTable,
  deliveriesTable,
  drillResultsTable,
  renderAlert,
  silencesTable,
} from './alerts.ts'
import { alertSummaryLine } from './status.ts'

beforeAll(() => {
  vi.stubEnv('TZ', 'UTC')
})
afterAll(() => {
  vi.unstubAllEnvs()
})

const paint = createPainter(false)
const golden = (name: string) => new URL(`../../../test/golden/cli/${name}.txt`, import.meta.url).pathname
const alerting = alertingWithProblems()
const report = (id: number) => (on: Canvas) =>
  renderAlert(toAlertReport(alerting.getIncident(id) as IncidentDetail, NOON), on)
const canvas = { paint, columns: 0 }
const lines = (all: readonly string[]) => all.join('\n')

describe('rendering of alerts', () => {
  it.each([
    [
      'alerts-list',
      (on: Canvas) =>
        lines(
          alertsTable(
            alerting.list({ limit: 9 }).map((each) => toAlertResponse(each, NOON)),
            on,
          ),
        ),
    ],
    ['alerts-show', report(11)],
    ['alerts-show-inhibited', report(12)],
    ['alerts-show-acknowledged', report(9)],
    ['alerts-show-resolved', report(8)],
    ['alerts-show-notice', report(7)],
    [
      'alerts-silences',
      (on: Canvas) =>
        lines(
          silencesTable(
            alerting.silences().map((each) => toSilenceResponse(each, NOON)),
            on,
          ),
        ),
    ],
    [
      'alerts-dead',
      (on: Canvas) =>
        lines(
          deadLettersTable(
            alerting.deliveries({ states: ['dead'], limit: 9 }).map((each) => toDeliveryResponse(each, NOON)),
            on,
          ),
        ),
    ],
    [
      'alerts-drill',
      (on: Canvas) =>
        lines(
          drillResultsTable(
            LEGS.map((leg) => ({ ...leg })),
            on,
          ),
        ),
    ],
  ])('the screen %s matches its golden file', async (name, text) => {
    await expect(atEveryWidth(text)).toMatchFileSnapshot(golden(name))
  })

  it('the messages table shows the outcome of each message', () => {
    const view = (over: Parameters<typeof delivery>[1]) => toDeliveryResponse(delivery(1, over), NOON)
    const table = deliveriesTable(
      [
        view({ digest: true, plain: true, deliveredMs: ago(MINUTE).wallMs }),
        view({ state: 'merged', deliveredMs: undefined }),
        view({ state: 'dead', deliveredMs: undefined, lastError: { code: 'rejected', sentence: 'it answered 400' } }),
      ],
      canvas,
    )
    expect(table[1]).toContain('within 4 min; in the digest; as plain text')
    expect(table[2]).toMatch(/merged +5 min +1$/)
    expect(table[3]).toContain('rejected: it answered 400')
  })

  it('escape sequences in labels, annotations and channels are neutralized', () => {
    const evil = '\u001b[2J\u0007x\r\ny\u202e\u2028z'
    const hostile = incident(1, {
      labels: { alertname: evil, [`na${evil}me`]: evil },
      annotations: { summary: evil, description: evil, [evil]: evil },
      link: `http://x/${evil}`,
      extra: { [evil]: evil },
      acknowledged: { by: evil, atMs: ago(HOUR).wallMs, comment: evil },
    })
    const sent = delivery(1, {
      channel: evil,
      receiver: evil,
      state: 'queued',
      lastError: { code: evil, sentence: evil },
    })
    const shown = {
      incident: hostile,
      timeline: [{ incident: 1, atMs: NOON.wallMs, kind: 'fired' as const, sentence: evil }],
      deliveries: [sent],
      inhibitedCount: 0,
    }
    const silence = { id: 1, matchers: [evil], startsMs: 0, endsMs: NOON.wallMs, by: evil, comment: evil }
    const texts = [
      ...alertsTable([toAlertResponse(hostile, NOON)], canvas),
      ...renderAlert(toAlertReport(shown, NOON), { paint, columns: 60 }).split('\n'),
      ...deadLettersTable([toDeliveryResponse(sent, NOON)], canvas),
      ...silencesTable([toSilenceResponse(silence, NOON)], canvas),
      ...drillResultsTable([{ channel: evil, ok: false, sentence: evil }], canvas),
    ]
    for (const text of texts) expect(text).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u)
    expect(texts.join('\n')).toContain('\\u001b[2J\\u0007x y\\u202e z')
  })

  it('long texts do not make an alert table unreadable', () => {
    const long = incident(1, { labels: { alertname: 'x'.repeat(9000) }, annotations: { summary: 'y😀'.repeat(5000) } })
    for (const line of alertsTable([toAlertResponse(long, NOON)], canvas)) expect([...line].length).toBeLessThan(250)
  })

  it('the alert summary says how many alerts are ignored', () => {
    const summary = toAlertingSummary({ ...alerting.status(), channels: [], firing: { critical: 2 }, ignored: 1 }, NOON)
    expect(alertSummaryLine(summary, paint)).toContain('Alerts: 2 critical (1 ignored)')
  })

  it('the alert summary names an unreachable server, and calls a channel failing only if no server responds', () => {
    const status = alerting.status()
    const servers = [{ name: 'a:9093' }, { name: 'b:9093', unreachableSinceMs: NOON.wallMs - 5 * MINUTE }]
    const briefs = [{}, { failingSinceMs: NOON.wallMs - HOUR }].map((own) => {
      const { failingSinceMs: _, ...channel } = { failingSinceMs: 0, ...status.channels[0], channel: 'am', servers }
      return alertSummaryLine(
        toAlertingSummary({ ...status, channels: [{ ...channel, ...own } as never] }, NOON),
        paint,
      )
    })
    expect(briefs[0]).toContain('server b:9093 of channel am has been unreachable for 5 min')
    expect(briefs[1]).toContain('channel am has been failing for 1 h')
    expect(briefs[1]).not.toContain('b:9093')
  })

  it('the alerts table is coloured if colour is enabled', () => {
    const [, line = ''] = alertsTable([toAlertResponse(incident(1), NOON)], { paint: createPainter(true), columns: 0 })
    expect(sanitizeForTerminal(line)).toContain('\u001b[31mcritical\u001b[0m')
  })
})
