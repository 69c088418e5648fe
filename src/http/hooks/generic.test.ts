import { describe, expect, it } from 'vitest'
import type { AlertUpdate } from '../../core/alert-catalog/types.ts'
import { computeFingerprint } from '../../core/alerts/fingerprint.ts'
import { fromGeneric } from './generic.ts'

const NOW = Date.UTC(2025, 2, 1, 12)
const converted = (payload: object) => fromGeneric(payload, NOW).incoming[0] as AlertUpdate

describe('an alert of a script', () => {
  it('a generic alert needs only a title', () => {
    expect(converted({ title: 'Disk full' })).toEqual({
      kind: 'alert',
      source: 'generic',
      status: 'notice',
      fingerprint: computeFingerprint({ alertname: 'Disk full' }),
      labels: { alertname: 'Disk full' },
      annotations: { summary: 'Disk full' },
      severity: 'warning',
      startsMs: NOW,
    })
  })

  it('a generic alert can set every field', () => {
    const update = converted({
      status: 'resolved',
      title: 'Disk full',
      labels: { alertname: 'DiskFull', host: 'nas' },
      severity: 'page',
      summary: 'The disk is full',
      description: 'Again.',
      annotations: { ticket: '17' },
      runbookUrl: 'https://wiki/disk',
      link: 'http://nas/',
      startsAt: '2025-03-01T11:00:00+01:00',
      endsAt: '2025-03-01T11:30:00Z',
    })
    expect(update).toMatchObject({
      status: 'resolved',
      labels: { alertname: 'DiskFull', host: 'nas' },
      annotations: {
        summary: 'The disk is full',
        description: 'Again.',
        ticket: '17',
        runbook_url: 'https://wiki/disk',
      },
      severity: 'critical',
      link: 'http://nas/',
      startsMs: Date.UTC(2025, 2, 1, 10),
      endsMs: Date.UTC(2025, 2, 1, 11, 30),
    })
  })

  it('a generic alert is resolved by the same title and labels, regardless of its severity', () => {
    const fired = converted({ title: 'X', labels: { host: 'a' }, severity: 'critical', status: 'firing' })
    const resolved = converted({ labels: { host: 'a' }, title: 'X', status: 'resolved' })
    expect(resolved).toMatchObject({ fingerprint: fired.fingerprint, endsMs: NOW })
    expect(fired.endsMs).toBeUndefined()
  })

  it('a long generic alert is truncated instead of rejected', () => {
    expect(converted({ title: 'X', description: 'y'.repeat(20_000) }).annotations.watchdog_cut).toBeDefined()
  })

  it.each([[null], [[]], [{}], [{ title: '' }], [{ labels: { alertname: '' } }]])(
    'the generic alert %j has no name and is rejected with a reason',
    (payload) => {
      const { incoming, reasons } = fromGeneric(payload, NOW)
      expect(incoming).toEqual([])
      expect(reasons.join()).not.toBe('')
    },
  )

  it.each([
    [{ title: 'X', sumary: 'y' }, 'sumary', { annotations: { sumary: 'y' } }],
    [{ title: 'X', status: 'on' }, 'status', { status: 'notice', annotations: { status: 'on' } }],
    [{ title: 'X', status: 'FIRING' }, 'status', { status: 'firing' }],
    [{ title: 'X', severity: 'purple' }, 'severity', { severity: 'warning', annotations: { severity: 'purple' } }],
    [{ title: 'X', severity: 3 }, 'severity', { severity: 'warning', annotations: { severity: '3' } }],
    [{ title: 'X', labels: { host: 5, ha: true } }, 'labels.host', { labels: { host: '5', ha: 'true' } }],
    [{ title: 'X', labels: 'host=a' }, 'labels', { annotations: { labels: 'host=a' } }],
    [{ title: 'X', link: 'javascript:alert(1)' }, 'link', { annotations: { link: 'javascript:alert(1)' } }],
    [{ title: 'X', startsAt: 'yesterday' }, 'startsAt', { startsMs: NOW }],
    [{ title: 'X', startsAt: NOW / 1000 - 60 }, 'startsAt', { startsMs: NOW - 60_000 }],
    [{ title: 'X', startsAt: '2025-13-45T00:00:00Z' }, 'startsAt', { startsMs: NOW }],
    [{ title: 'X', status: 'firing', endsAt: '2025-03-01T11:30:00Z' }, 'endsAt', { status: 'firing' }],
    [{ message: 'Disk full\non nas' }, 'title', { labels: { alertname: 'Disk full' } }],
    [{ Title: 'X', Severity: 'CRITICAL' }, 'Title', { labels: { alertname: 'X' }, severity: 'critical' }],
    [{ title: 'Backup', status: 'OK' }, 'status', { status: 'notice', annotations: { status: 'OK' } }],
    [{ alertname: 'DiskFull', host: 'nas' }, 'alertname', { labels: { alertname: 'DiskFull', host: 'nas' } }],
    [{ title: 'x'.repeat(300) }, 'title', { labels: { alertname: `${'x'.repeat(254)}…` } }],
  ])('the generic alert %j is accepted, and its invalid field is reported', (payload, field, expected) => {
    const { incoming, reasons } = fromGeneric(payload, NOW)
    expect(incoming).toMatchObject([expected])
    expect(reasons.join()).toContain(field)
  })

  it('an invalid generic alert in a list does not block the others', () => {
    const { incoming, rejected, reasons, rejectedAlerts } = fromGeneric([{ title: 'A' }, 5, { title: 'B' }], NOW)
    expect(incoming.map((each) => each.kind === 'alert' && each.labels.alertname)).toEqual(['A', 'B'])
    expect([rejected, rejectedAlerts, reasons.length]).toEqual([1, [5], 1])
  })

  it('the generic hook accepts the format of Alertmanager', () => {
    const alerts = [{ status: 'firing', labels: { alertname: 'X', severity: 'critical' } }]
    expect(converted({ version: '4', alerts })).toMatchObject({ status: 'firing', severity: 'critical' })
  })

  it('a generic alert is resolved by the same labels even if they are numbers', () => {
    const fired = converted({ title: 'X', labels: { percent: 98 }, status: 'firing' })
    expect(converted({ title: 'X', labels: { percent: '98' }, status: 'resolved' }).fingerprint).toBe(fired.fingerprint)
  })
})
