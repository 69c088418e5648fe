import { describe, expect, it } from 'vitest'
import { computeFingerprint } from '../../core/alerts/fingerprint.ts'
import { fromAlertmanager } from './alertmanager.ts'
import { TRUNCATION_ANNOTATION } from './conversion.ts'

const NOW = Date.UTC(2025, 2, 1, 12)

/** Builds a payload in the format of Alertmanager 0.25. */
function payload(...alerts: unknown[]) {
  return {
    receiver: 'watchdog',
    status: 'firing',
    alerts,
    groupLabels: { alertname: 'NodeDown' },
    commonLabels: { alertname: 'NodeDown' },
    commonAnnotations: {},
    externalURL: 'http://am:9093',
    version: '4',
    groupKey: '{}:{alertname="NodeDown"}',
    truncatedAlerts: 0,
  }
}

const alert = (over: object = {}) => ({
  status: 'firing',
  labels: { alertname: 'NodeDown', host: 'pve2', severity: 'critical' },
  annotations: { summary: 'pve2 is down' },
  startsAt: '2025-03-01T11:55:00.123456789Z',
  endsAt: '0001-01-01T00:00:00Z',
  generatorURL: 'http://prometheus:9090/graph?g0.expr=up',
  fingerprint: '00c0ffee00c0ffee',
  ...over,
})

const one = (over: object = {}) => {
  const { incoming } = fromAlertmanager(payload(alert(over)), NOW)
  const [update] = incoming
  if (update?.kind !== 'alert') throw new Error('no alert came of it')
  return update
}

describe('a payload of Alertmanager', () => {
  it('an Alertmanager alert keeps its fingerprint and times', () => {
    expect(fromAlertmanager(payload(alert()), NOW)).toEqual({
      incoming: [
        {
          kind: 'alert',
          source: 'alertmanager',
          status: 'firing',
          fingerprint: '00c0ffee00c0ffee',
          labels: { alertname: 'NodeDown', host: 'pve2', severity: 'critical' },
          annotations: { summary: 'pve2 is down' },
          severity: 'critical',
          startsMs: Date.UTC(2025, 2, 1, 11, 55, 0, 123),
          link: 'http://prometheus:9090/graph?g0.expr=up',
        },
      ],
      rejected: 0,
      reasons: [],
    })
  })

  it('an Alertmanager alert has an end time only if it is resolved', () => {
    expect(one({ endsAt: '2025-03-01T13:00:00Z' }).endsMs).toBeUndefined()
    expect(one({ status: 'resolved', endsAt: '2025-03-01T13:00:00+01:00' }).endsMs).toBe(NOW)
    expect(one({ status: 'resolved' }).endsMs).toBe(NOW)
    expect(one({ startsAt: '0001-01-01T00:00:00Z' }).startsMs).toBe(NOW)
    expect(one({ startsAt: undefined }).startsMs).toBe(NOW)
  })

  it.each([
    ['info', 'info'],
    ['none', 'info'],
    ['warning', 'warning'],
    ['page', 'critical'],
    ['error', 'critical'],
    ['Fatal', 'critical'],
    ['emergency', 'emergency'],
    ['purple', 'warning'],
    ['constructor', 'warning'],
    ['', 'warning'],
  ])('the Alertmanager severity %s maps to %s', (severity, meant) => {
    expect(one({ labels: { alertname: 'X', severity } })).toMatchObject({ severity: meant, labels: { severity } })
  })

  it('an Alertmanager alert without a severity is a warning', () => {
    expect(one({ labels: { alertname: 'X' } }).severity).toBe('warning')
  })

  it('an Alertmanager alert without a usable fingerprint gets a computed one', () => {
    const labels = { alertname: 'X', host: 'pve1' }
    for (const fingerprint of [undefined, '', 'ABCDEF0123456789', '0123', 'zzzzzzzzzzzzzzzz', 5, null]) {
      expect(one({ labels, fingerprint }).fingerprint).toBe(computeFingerprint(labels))
    }
  })

  it('an Alertmanager alert with a drill ID is treated as a drill', () => {
    expect(one({ labels: { alertname: 'WatchdogDrill', drill_id: '17' } }).source).toBe('drill')
  })

  it('an Alertmanager alert without a name gets a default name', () => {
    const update = one({ labels: { job: 'x' }, fingerprint: undefined })
    expect(update.labels).toEqual({ job: 'x', alertname: 'unnamed' })
    expect(update.fingerprint).toBe(computeFingerprint({ job: 'x' }))
  })

  it('unknown fields of an Alertmanager payload are kept', () => {
    const incoming = fromAlertmanager(
      { ...payload(alert({ routeLabels: { team: 'a' } })), notification_reason: 'first' },
      NOW,
    ).incoming[0]
    expect(incoming).toMatchObject({ extra: { notification_reason: 'first', routeLabels: { team: 'a' } } })
    expect(one({ generatorURL: 'javascript:alert(1)' })).toMatchObject({
      extra: { generatorURL: 'javascript:alert(1)' },
    })
    expect(one({ generatorURL: 'javascript:alert(1)' }).link).toBeUndefined()
    expect(one({ generatorURL: '' }).extra).toBeUndefined()
    const huge = one({ further: 'x'.repeat(100_000) })
    expect(JSON.stringify(huge).length).toBeLessThan(2000)
    expect(huge.extra).toMatchObject({
      [TRUNCATION_ANNOTATION]: expect.stringMatching(/^1 fields \(100,014 .* 16,384 characters$/),
    })
  })

  it('a valid Alertmanager alert is accepted alongside invalid ones', () => {
    const bad = [null, [], 'x', {}, alert({ labels: {} }), alert({ labels: [] }), alert({ labels: 'alertname=X' })]
    const { incoming, rejected, reasons, rejectedAlerts } = fromAlertmanager(payload(...bad, alert()), NOW)
    expect(incoming).toHaveLength(1)
    expect(rejected).toBe(bad.length)
    expect(rejectedAlerts).toEqual(bad)
    expect(reasons).toEqual([
      'alerts.0: expected an object',
      'alerts.1: expected an object',
      'alerts.2: expected an object',
      'alerts.3.labels: expected at least one label',
      'alerts.4.labels: expected at least one label',
    ])
    for (const [index, alone] of bad.entries()) {
      expect(fromAlertmanager(payload(alone), NOW), String(index)).toMatchObject({ incoming: [], rejected: 1 })
    }
  })

  it('an Alertmanager alert with invalid fields is accepted, and the fields are reported', () => {
    const reason = (over: object) => {
      const { incoming, rejected, reasons } = fromAlertmanager(payload(alert(over)), NOW)
      expect([incoming.length, rejected]).toEqual([1, 0])
      return reasons[0]
    }
    expect(reason({ startsAt: 'yesterday' })).toMatch(/^alerts\.0\.startsAt: expected a time such as/)
    expect(reason({ endsAt: [] })).toMatch(/^alerts\.0\.endsAt: expected a time such as/)
    expect(reason({ status: 'maybe' })).toBe('alerts.0.status: expected firing or resolved')
    expect(reason({ annotations: 'x' })).toBe('alerts.0.annotations: expected an object with string values')
    expect(reason({ status: 'Resolved', startsAt: 1_740_830_400, labels: { a: 1 } })).toBeUndefined()
    expect(one({ status: 'RESOLVED', labels: { alertname: 'X', percent: 98 } })).toMatchObject({
      status: 'resolved',
      labels: { percent: '98' },
    })
  })

  it.each([
    ['a text', 'x', 'expected an object'],
    ['null', null, 'expected an object'],
    ['a list', [], 'expected an object'],
    ['no alerts', {}, 'alerts: expected a list'],
    ['alerts that are none', { alerts: {} }, 'alerts: expected a list'],
    ['an empty list', { alerts: [] }, 'alerts: the list is empty'],
  ])('an Alertmanager payload is rejected if it is %s', (_, value, reason) => {
    expect(fromAlertmanager(value, NOW)).toEqual({ incoming: [], rejected: 1, reasons: [reason] })
  })

  it('a payload truncated by max_alerts raises the same notice each time', () => {
    const cut = () => fromAlertmanager({ ...payload(alert()), truncatedAlerts: 12 }, NOW + 5000).incoming[1]
    expect(cut()).toMatchObject({
      status: 'notice',
      severity: 'warning',
      startsMs: Date.UTC(2025, 2, 1, 11, 55, 0, 123),
      labels: { alertname: 'AlertmanagerTruncated', receiver: 'watchdog' },
      annotations: { summary: expect.stringContaining('12 alerts') },
    })
    expect(fromAlertmanager({ ...payload(), truncatedAlerts: 1 }, NOW).incoming).toHaveLength(1)
  })

  it('long labels are truncated with a note, without merging two alerts', () => {
    const long = (end: string) => ({ alertname: 'X', path: 'x'.repeat(5000) + end })
    const update = one({ labels: long('a'), fingerprint: undefined, annotations: { description: 'y'.repeat(9000) } })
    expect(update.labels.path).toHaveLength(1024)
    expect(update.labels.path?.endsWith('…')).toBe(true)
    expect(update.annotations).toMatchObject({
      description: expect.stringMatching(/^y+…$/),
      [TRUNCATION_ANNOTATION]:
        'labels truncated: 1 (the limit is 1,024 characters); annotations truncated: 1 (the limit is 8,192 characters)',
    })
    expect(update.fingerprint).not.toBe(one({ labels: long('b'), fingerprint: undefined }).fingerprint)
    const many = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`l${index}`, 'x']))
    const cut = one({ labels: { ...many, alertname: 'X', host: 'pve1' } })
    expect(Object.keys(cut.labels)).toHaveLength(64)
    expect(cut.labels).toMatchObject({ alertname: 'X', host: 'pve1' })
    expect(cut.annotations[TRUNCATION_ANNOTATION]).toBe('labels dropped: 38 (the limit is 64)')
  })

  it('truncating a label never splits a character', () => {
    const { labels } = one({ labels: { alertname: 'X', a: `${'x'.repeat(1022)}😀😀` } })
    expect(labels.a).toBe(`${'x'.repeat(1022)}…`)
  })

  it('labels named like properties of Object.prototype are handled correctly', () => {
    const labels = JSON.parse('{"__proto__":"x","constructor":"y","alertname":"X"}')
    const update = one({ labels, fingerprint: undefined })
    expect(Object.entries(update.labels)).toContainEqual(['__proto__', 'x'])
    expect(update.fingerprint).toBe(computeFingerprint(labels))
    const many = Object.fromEntries(Array.from({ length: 63 }, (_, index) => [`l${index}`, 'x']))
    const cut = one({ labels: JSON.parse(JSON.stringify(many).replace('{', '{"__proto__":"x","alertname":"X",')) })
    expect(Object.keys(cut.labels)).toHaveLength(64)
  })
})
