import { describe, expect, test } from 'vitest'
import type { AlertEventKind, Incident, TimelineKind } from '../../alert-catalog/types.ts'
import { buildThreadId, composeAlertMessage, type NotifiedIncident } from './compose.ts'

const incident = (id: number, more: Partial<Incident> = {}): Incident => ({
  id,
  fingerprint: `f${id}`,
  source: 'own',
  status: 'firing',
  severity: 'warning',
  labels: { alertname: 'HostDown' },
  annotations: { summary: `pve${id} is down` },
  startsMs: 1_000,
  updatedMs: 1_000,
  told: false,
  ...more,
})
const line = (kind: TimelineKind, sentence: string, atMs = 5) => ({ incident: 1, atMs, kind, sentence })
const shown = (of: Incident, event: AlertEventKind = 'firing'): NotifiedIncident => {
  return { incident: of, event, timeline: [], inhibitedCount: 0 }
}
const delivery = { id: 12, createdMs: 1_700_000_000_000, digest: false }
const message = (...alerts: NotifiedIncident[]) =>
  composeAlertMessage(delivery, alerts, { thread: 't', delayNotice: undefined }, { sender: 'watchdog' })

describe('message composition', () => {
  test('a message links each alert to its page, and an alert that could not be stored to the overview', () => {
    const speaker = { sender: 'watchdog', pageUrl: 'https://example.org/dog' }
    const { alerts } = composeAlertMessage(
      delivery,
      [shown(incident(7)), shown(incident(0))],
      { thread: 't', delayNotice: undefined },
      speaker,
    )
    expect(alerts.map(({ pageUrl }) => pageUrl)).toEqual([
      'https://example.org/dog/#/alerts/7',
      'https://example.org/dog/',
    ])
  })

  test('a message with one alert uses its summary as the title', () => {
    const { alerts, ...rest } = message(shown(incident(1)))
    expect(rest).toEqual({
      key: 'd-12-loyw3v28',
      thread: 't',
      kind: 'alerts',
      status: 'firing',
      severity: 'warning',
      title: 'pve1 is down',
      createdMs: 1_700_000_000_000,
      sender: 'watchdog',
    })
    expect(alerts).toEqual([
      {
        incident: 1,
        fingerprint: 'f1',
        event: 'firing',
        status: 'firing',
        severity: 'warning',
        summary: 'pve1 is down',
        description: '',
        labels: { alertname: 'HostDown' },
        annotations: { summary: 'pve1 is down' },
        startsMs: 1_000,
        timeline: [],
        folded: 0,
      },
    ])
  })

  test('a message links to the configured runbook only for built-in alerts', () => {
    const links = (runbook: string) => {
      const alert = shown(incident(1, { annotations: { runbook_url: runbook } }))
      const speaker = { sender: 'watchdog', runbookUrl: 'https://docs.example/runbook' }
      return composeAlertMessage(delivery, [alert], { thread: 't', delayNotice: undefined }, speaker).alerts[0]
        ?.runbookUrl
    }
    expect(links('docs/runbook.md#proxmoxhostdown')).toBe('https://docs.example/runbook#proxmoxhostdown')
    expect(links('https://example.org/run')).toBe('https://example.org/run')
  })

  test('a message shows the current state, not the state when it was queued', () => {
    const over = incident(1, { status: 'resolved', endsMs: 2_000 })
    expect(message(shown(over, 'firing'))).toMatchObject({
      status: 'resolved',
      alerts: [{ event: 'resolved', startsMs: 1_000, endsMs: 2_000 }],
    })
  })

  test('the title of a message with several alerts counts them and names the first ones', () => {
    expect(message(shown(incident(1)), shown(incident(2))).title).toBe('2 alerts: pve1 is down and pve2 is down')
    const over = incident(3, { status: 'resolved', severity: 'critical', endsMs: 2_000 })
    const mixed = message(shown(incident(1)), shown(incident(2)), shown(over), shown(incident(4)))
    expect(mixed.title).toBe('4 alerts (1 resolved): pve1 is down, pve2 is down and 2 more')
    // Only the firing alerts determine the status and severity.
    expect(mixed).toMatchObject({ status: 'firing', severity: 'warning' })
    expect(message(shown(over))).toMatchObject({ status: 'resolved', severity: 'critical' })
    expect(message(shown(incident(1, { status: 'notice' }), 'notice'))).toMatchObject({ status: 'notice' })
  })

  test('a message shows the latest timeline entries that matter to the reader', () => {
    const timeline = [
      line('fired', 'pve1 is down'),
      line('sent', 'Delivered by chat.'),
      line('note', 'one'),
      line('escalated', 'two'),
      line('changed', 'three'),
      line('failed', 'No.'),
      line('note', 'four'),
      line('acknowledged', 'five'),
      line('note', 'six', 9),
    ]
    const [alert] = message({ ...shown(incident(1)), timeline, inhibitedCount: 3 }).alerts
    expect(alert?.timeline.map(({ sentence }) => sentence)).toEqual(['two', 'three', 'four', 'five', 'six'])
    expect(alert?.timeline.at(-1)).toEqual({ atMs: 9, sentence: 'six' })
    expect(alert?.folded).toBe(3)
  })

  test('a message includes the optional details of an alert', () => {
    const of = incident(1, {
      annotations: { description: 'It is not responding.', runbook_url: 'https://example.org/run' },
      link: 'https://example.org/',
      acknowledged: { by: 'anna', atMs: 1, comment: '' },
    })
    expect(message(shown(of)).alerts[0]).toMatchObject({
      summary: 'HostDown',
      description: 'It is not responding.',
      runbookUrl: 'https://example.org/run',
      link: 'https://example.org/',
      acknowledgedBy: 'anna',
    })
  })

  test('a message can be a digest, be marked as late, and have a time zone', () => {
    const delayNotice = 'Delivered 3 h late: it was full.'
    expect(
      composeAlertMessage(
        { ...delivery, digest: true },
        [shown(incident(1))],
        { thread: 't', delayNotice },
        { sender: 'w', timeZone: 'Europe/Berlin' },
      ),
    ).toMatchObject({ kind: 'digest', late: delayNotice, timeZone: 'Europe/Berlin' })
  })

  test('the key and thread of a message contain only letters, digits and dashes', () => {
    const odd = incident(1, { fingerprint: 'a/b c:', startsMs: -5.5 })
    expect(buildThreadId(odd)).toMatch(/^[0-9a-zA-Z-]+$/)
    expect(buildThreadId(incident(1))).toBe(buildThreadId({ ...incident(9), fingerprint: 'f1' }))
    expect(buildThreadId(incident(1))).not.toBe(buildThreadId(incident(1, { startsMs: 2_000 })))
    expect(message(shown(incident(1))).key).toMatch(/^[0-9a-zA-Z-]+$/)
  })
})
