import { describe, expect, test } from 'vitest'
import { AlertHarness } from '../../../../test/support/engine/alert-harness.ts'
import { alertUpdate, HOUR, MINUTE } from '../../../../test/support/engine/alert-samples.ts'
import { DEAD_HOST_INHIBITIONS } from '../../../core/alerts/routing/muting.ts'

const SILENCE = { matchers: ['host=pve1'], forMs: 2 * HOUR, by: 'anna', comment: 'a new disk' }
const on = (host: string) => ({ labels: { host } })

describe('a silence', () => {
  test('a silence mutes new alerts, and those still firing are sent when it ends', async () => {
    const bench = await new AlertHarness().start()
    expect(bench.path.createSilence(SILENCE)).toMatchObject({ ok: true, code: 'silenced', id: 1 })
    await bench.submitAlerts(
      alertUpdate('HostDown', on('pve1')),
      alertUpdate('Disk', on('pve1')),
      alertUpdate('Disk', on('pve2')),
    )
    await bench.submitAlerts(alertUpdate('HostDown', { ...on('pve1'), status: 'resolved' }))
    await bench.advance(HOUR)
    expect(bench.channel('chat').alerts.map(({ labels }) => labels.host)).toEqual(['pve2'])
    expect(bench.incident('HostDown')).toMatchObject({ status: 'resolved', told: false })
    await bench.advance(HOUR + MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing Disk', 'firing Disk'])
    expect(bench.channel('chat').alerts.at(-1)?.labels.host).toBe('pve1')
    expect(bench.timeline('Disk')).toContain('fired: Disk fires')
    await bench.stop()
  })

  test('a silence mutes alerts that already fire, which are sent again when it ends', async () => {
    const bench = await new AlertHarness({ policy: { remindEveryMs: 30 * MINUTE } }).start()
    await bench.submitAlerts(alertUpdate('HostDown', { ...on('pve1'), startsMs: bench.wallMs }))
    const { id = 0 } = bench.path.createSilence(SILENCE)
    await bench.advance(HOUR)
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    expect(bench.incident('HostDown').muted).toMatchObject({ by: 'silence', id })
    expect(bench.path.endSilence(id, 'anna')).toMatchObject({ ok: true, code: 'silence-ended' })
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing HostDown', 'reminder HostDown'])
    expect(bench.incident('HostDown').muted).toBeUndefined()
    expect(bench.path.endSilence(id, 'anna')).toMatchObject({ ok: false, code: 'unknown-silence' })
    await bench.stop()
  })

  test('a new silence says which firing alerts it matches', async () => {
    const bench = await new AlertHarness().start()
    expect(bench.path.createSilence(SILENCE).sentence).toContain('This matches no alert that is firing now.')
    await bench.submitAlerts(alertUpdate('HostDown', on('pve1')), alertUpdate('Disk', on('pve2')))
    expect(bench.path.createSilence(SILENCE).sentence).toContain('This silences 1 firing alert: HostDown fires.')
    await bench.stop()
  })

  test('a silence that starts during the group wait suppresses the alert', async () => {
    const bench = await new AlertHarness({ policy: { groupWaitMs: 30_000 } }).start()
    await bench.submitAlerts(alertUpdate('HostDown', on('pve1')))
    bench.path.createSilence(SILENCE)
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual([])
    await bench.advance(2 * HOUR)
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    await bench.stop()
  })

  test('a silence suppresses even an emergency, including its resolution', async () => {
    const bench = await new AlertHarness().start()
    bench.path.createSilence({ ...SILENCE, matchers: ['severity=emergency'] })
    await bench.submitAlerts(alertUpdate('OutletNotOn', { severity: 'emergency' }))
    await bench.submitAlerts(alertUpdate('OutletNotOn', { severity: 'emergency', status: 'resolved' }))
    await bench.advance(3 * HOUR)
    expect(bench.channel('chat').received).toEqual([])
    await bench.stop()
  })

  test('a silence survives a restart, and its muted alerts are sent if it expired in the meantime', async () => {
    const bench = await new AlertHarness().start()
    bench.path.createSilence(SILENCE)
    await bench.submitAlerts(alertUpdate('HostDown', on('pve1')))
    await bench.stop()
    await bench.advance(3 * HOUR)
    const next = await new AlertHarness({ store: bench.store, clock: bench.clock }).start()
    await next.advance(MINUTE)
    expect(next.channel('chat').received).toEqual(['firing HostDown'])
    await next.stop()
  })

  test.each([
    [{ matchers: [] }, 'invalid-matcher'],
    [{ matchers: ['host'] }, 'invalid-matcher'],
    [{ forMs: 0 }, 'invalid-time'],
    [{ forMs: Number.NaN }, 'invalid-time'],
    [{ forMs: 4e10 }, 'invalid-time'],
  ])('an invalid silence is refused: %j', async (more, code) => {
    const bench = await new AlertHarness().start()
    expect(bench.path.createSilence({ ...SILENCE, ...more })).toMatchObject({ ok: false, code })
    expect(bench.path.silences()).toEqual([])
    await bench.stop()
  })

  test('a silence with too many matchers is refused', async () => {
    const bench = await new AlertHarness().start()
    const matchers = Array.from({ length: 51 }, () => 'host=a')
    expect(bench.path.createSilence({ ...SILENCE, matchers })).toMatchObject({ ok: false, code: 'invalid-matcher' })
    await bench.stop()
  })

  test('a silence is listed until it ends', async () => {
    const bench = await new AlertHarness().start()
    bench.path.createSilence(SILENCE)
    expect(bench.path.silences()).toMatchObject([{ id: 1, by: 'anna', endsMs: bench.wallMs + 2 * HOUR }])
    await bench.advance(2 * HOUR + 1)
    expect(bench.path.silences()).toEqual([])
    await bench.stop()
  })
})

describe('a dead host', () => {
  const policy = {
    groupWaitMs: 30_000,
    inhibitions: [
      { source: ['alertname=HostDown'], target: ['alertname!=HostDown'], equal: ['host'] },
      { source: ['alertname=GuestDown'], target: ['alertname=ServiceDown'], equal: ['guest'] },
    ],
  }
  const guest = alertUpdate('GuestDown', { labels: { host: 'pve1', guest: '100' } })
  const service = alertUpdate('ServiceDown', { labels: { guest: '100' } })

  test('a dead host inhibits and counts the alerts of its guests and their services', async () => {
    const bench = await new AlertHarness({ policy }).start()
    await bench.submitAlerts(alertUpdate('HostDown', on('pve1')), guest, service)
    await bench.advance(MINUTE)
    expect(bench.channel('chat').alerts).toMatchObject([{ labels: { alertname: 'HostDown' }, folded: 2 }])
    expect(bench.incident('ServiceDown').muted).toMatchObject({ by: 'inhibition', id: bench.incident('HostDown').id })
    expect(bench.timeline('GuestDown')).toContain('muted: It is inhibited by another alert: HostDown fires.')
    await bench.stop()
  })

  test('a dead host also inhibits guest alerts that are still in their group wait', async () => {
    const bench = await new AlertHarness({ policy }).start()
    await bench.submitAlerts(guest)
    await bench.advance(10_000)
    await bench.submitAlerts(alertUpdate('HostDown', on('pve1')))
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    await bench.stop()
  })

  test('inhibited alerts that still fire are sent when the host recovers', async () => {
    const bench = await new AlertHarness({ policy }).start()
    await bench.submitAlerts(alertUpdate('HostDown', on('pve1')), guest, alertUpdate('Disk', on('pve1')))
    await bench.advance(MINUTE)
    await bench.submitAlerts(alertUpdate('Disk', { ...on('pve1'), status: 'resolved' }))
    await bench.submitAlerts(alertUpdate('HostDown', { ...on('pve1'), status: 'resolved' }))
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing HostDown', 'firing GuestDown', 'resolved HostDown'])
    await bench.stop()
  })

  test('an alert that is inhibited after it was sent gets no reminder, but its resolution is sent', async () => {
    const bench = await new AlertHarness({ policy: { ...policy, remindEveryMs: HOUR } }).start()
    await bench.submitAlerts({ ...guest, startsMs: bench.wallMs })
    await bench.advance(MINUTE)
    await bench.submitAlerts(alertUpdate('HostDown', { ...on('pve1'), startsMs: bench.wallMs }))
    await bench.advance(100 * MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing GuestDown', 'firing HostDown', 'reminder HostDown'])
    await bench.submitAlerts({ ...guest, status: 'resolved' })
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received.at(-1)).toBe('resolved GuestDown')
    await bench.stop()
  })

  test('a dead host inhibits neither an emergency nor another host', async () => {
    const bench = await new AlertHarness({ policy }).start()
    await bench.submitAlerts(
      alertUpdate('HostDown', on('pve1')),
      alertUpdate('OutletNotOn', { ...on('pve1'), severity: 'emergency' }),
      alertUpdate('Disk', on('pve2')),
    )
    await bench.advance(MINUTE)
    expect([...bench.channel('chat').received].sort()).toEqual(['firing Disk', 'firing HostDown', 'firing OutletNotOn'])
    await bench.stop()
  })

  test('two alerts never inhibit each other', async () => {
    const circle = [
      { source: ['alertname=A'], target: ['alertname=B'], equal: [] },
      { source: ['alertname=B'], target: ['alertname=A'], equal: [] },
    ]
    const bench = await new AlertHarness({ policy: { inhibitions: circle } }).start()
    await bench.submitAlerts(alertUpdate('A'), alertUpdate('B'))
    await bench.advance(HOUR)
    expect(bench.channel('chat').received).toEqual(['firing A'])
    await bench.stop()
  })

  test('inhibition by a dead host survives a restart', async () => {
    const bench = await new AlertHarness({ policy }).start()
    await bench.submitAlerts(alertUpdate('HostDown', on('pve1')))
    await bench.stop()
    const next = await new AlertHarness({ policy, store: bench.store, clock: bench.clock }).start()
    await next.submitAlerts(guest)
    await next.advance(MINUTE)
    expect(next.channel('chat').received).toEqual(['firing HostDown'])
    await next.stop()
  })
})

describe('quiet hours', () => {
  // The test clock starts at 22:30 UTC.
  const hours = { fromMinute: 22 * 60, toMinute: 7 * 60 }
  const morning = 8 * HOUR + 40 * MINUTE
  const warning = { severity: 'warning' as const }

  test('quiet hours hold non-critical alerts and send them in one digest in the morning', async () => {
    const bench = await new AlertHarness({ policy: { quietHours: hours, groupBy: [] } }).start()
    await bench.submitAlerts(alertUpdate('Disk', { ...warning, startsMs: bench.wallMs }), alertUpdate('HostDown'))
    await bench.advance(HOUR)
    await bench.submitAlerts(alertUpdate('Backup', warning), alertUpdate('Disk', { ...warning, status: 'resolved' }))
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    await bench.advance(morning - HOUR)
    const digest = bench.channel('chat').acceptedMessages.at(-1)
    expect(digest).toMatchObject({ kind: 'digest', alerts: [{ event: 'resolved' }, { event: 'firing' }] })
    expect(digest?.late).toBeUndefined()
    expect(bench.channel('chat').acceptedMessages).toHaveLength(2)
    await bench.stop()
  })

  test('quiet hours do not hold an alert that becomes critical, or send it as firing after it is resolved', async () => {
    const bench = await new AlertHarness({ policy: { quietHours: hours } }).start()
    await bench.submitAlerts(alertUpdate('Disk', warning))
    await bench.advance(HOUR)
    await bench.submitAlerts(alertUpdate('Disk', { severity: 'critical' }))
    await bench.submitAlerts(alertUpdate('Disk', { severity: 'critical', status: 'resolved' }))
    expect(bench.channel('chat').received).toEqual(['escalated Disk', 'resolved Disk'])
    await bench.advance(morning)
    expect(bench.channel('chat').received).toEqual(['escalated Disk', 'resolved Disk'])
    await bench.stop()
  })

  test('quiet hours also delay reminders', async () => {
    const policy = { quietHours: hours, remindEveryMs: 2 * HOUR }
    const bench = await new AlertHarness({ policy }).start()
    await bench.submitAlerts(alertUpdate('Disk', { ...warning, startsMs: bench.wallMs }))
    await bench.advance(morning)
    expect(bench.channel('chat').received).toEqual(['firing Disk'])
    await bench.stop()
  })

  test('alerts keep waiting if a daylight saving change extends the quiet hours', async () => {
    let shift = 0
    const minuteOfDay = (wallMs: number) => (Math.floor(wallMs / MINUTE) + shift) % 1_440
    const bench = await new AlertHarness({ policy: { quietHours: hours }, minuteOfDay }).start()
    await bench.submitAlerts(alertUpdate('Disk', warning))
    shift = 1_440 - 60
    await bench.advance(morning)
    expect(bench.channel('chat').received).toEqual([])
    await bench.advance(HOUR)
    expect(bench.channel('chat').received).toEqual(['firing Disk'])
    await bench.stop()
  })
})

test.each([
  ['warning', ['firing Disk']],
  ['critical', ['firing Disk', 'reminder Disk']],
] as const)('a warning that is a %s alert when its inhibition ends is sent as %j', async (severity, expected) => {
  const bench = await new AlertHarness({ policy: { inhibitions: DEAD_HOST_INHIBITIONS } }).start()
  const common = { ...on('pve1'), startsMs: bench.wallMs }
  const disk = alertUpdate('Disk', { ...common, severity: 'warning' })
  const down = alertUpdate('ProxmoxHostDown', common)
  for (const update of [disk, down, { ...disk, severity }, { ...down, status: 'resolved' as const }]) {
    await bench.submitAlerts(update)
    await bench.advance(MINUTE)
  }
  expect(bench.channel('chat').received.filter((entry) => entry.endsWith('Disk'))).toEqual(expected)
  await bench.stop()
})
