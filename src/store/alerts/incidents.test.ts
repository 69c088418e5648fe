import { beforeEach, describe, expect, test } from 'vitest'
import { openInMemoryAlertStore, sampleIncident, transactOrThrow } from '../../../test/support/store/alerts/samples.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import type { AlertRows, WithoutId } from '../../ports/alert-store.ts'
import type { SqliteAlertStore } from './alert-store.ts'

let alerts: SqliteAlertStore
beforeEach(() => {
  alerts = openInMemoryAlertStore().alerts
})
const rows = <T>(work: (all: AlertRows) => T): T => transactOrThrow(alerts, work)
const insert = (...some: WithoutId<Incident>[]) => rows((all) => some.map((one) => all.insertIncident(one)))
const ids = (some: readonly Incident[]) => some.map(({ id }) => id)

const FULL: WithoutId<Incident> = {
  fingerprint: 'f',
  source: 'own',
  status: 'firing',
  severity: 'emergency',
  labels: JSON.parse('{"alertname":"OutletStuck","host":"pve1","__proto__":"x","a\\"b":"c\\u0000"}'),
  annotations: { summary: '🦫' },
  text: {
    finding: [{ guestTitle: 'web (100)' }, ' is down.'],
    sharedFinding: 'It is down.',
    details: 'No probe is answered.',
    remarks: 'It is locked.',
    advice: [{ order: 'start', text: 'Start it', lead: 'Press', onPage: 'Start it here' }, '.'],
    keepsAdvice: true,
  },
  link: 'https://example.test',
  extra: { more: [1, { a: null }] },
  startsMs: 1.5,
  endsMs: 2.5,
  updatedMs: 3,
  acknowledged: { by: 'anna', atMs: 4, comment: '' },
  muted: { by: 'inhibition', id: 9, sinceMs: 5 },
  told: true,
  remindAtMs: 6,
}

describe('an incident', () => {
  test('an incident is read back unchanged, with and without its optional fields', () => {
    const [full, bare] = insert(FULL, sampleIncident('bare'))
    expect([full, bare]).toEqual([
      { ...FULL, id: 1 },
      { ...sampleIncident('bare'), id: 2 },
    ])
    expect(rows((all) => all.incidents([1, 2]))).toEqual([full, bare])
    expect(Object.keys(rows((all) => all.incidents([2]))[0] ?? {})).not.toContain('endsMs')
  })

  test('updating an incident removes the fields that are omitted', () => {
    const [full] = insert(FULL)
    const { id = 0 } = full ?? {}
    rows((all) => all.updateIncident({ ...sampleIncident('f'), id, status: 'resolved', endsMs: 7 }))
    expect(rows((all) => all.incidents([id]))).toEqual([{ ...sampleIncident('f'), id, status: 'resolved', endsMs: 7 }])
  })

  test('updating a missing incident does not create it', () => {
    rows((all) => all.updateIncident({ ...sampleIncident('f'), id: 5 }))
    expect(rows((all) => all.incidents([5]))).toEqual([])
  })
})

describe('fingerprints', () => {
  test('at most one incident per fingerprint is firing', () => {
    insert(sampleIncident('f'))
    expect(alerts.transact((all) => all.insertIncident(sampleIncident('f')))).toMatchObject({
      ok: false,
      code: 'invalid',
    })
    rows((all) => {
      const firing = all.findFiringIncident('f') as Incident
      all.updateIncident({ ...firing, status: 'resolved' })
      expect(all.findFiringIncident('f')).toBeUndefined()
      all.insertIncident(sampleIncident('f'))
    })
    expect(rows((all) => all.findFiringIncident('f'))?.id).toBe(2)
    expect(alerts.transact((all) => all.updateIncident({ ...sampleIncident('f'), id: 1 }))).toMatchObject({ ok: false })
  })

  test('the last incident of a fingerprint is the newest, whatever its status', () => {
    insert(
      sampleIncident('f', { status: 'resolved' }),
      sampleIncident('f'),
      sampleIncident('g'),
      sampleIncident('f', { status: 'notice' }),
    )
    expect(rows((all) => all.findLatestIncident('f'))?.id).toBe(4)
    expect(rows((all) => all.findFiringIncident('f'))?.id).toBe(2)
    expect(rows((all) => all.findLatestIncident('unknown'))).toBeUndefined()
  })
})

describe('incident queries', () => {
  test('firing incidents are listed page by page', () => {
    insert(sampleIncident('a'), sampleIncident('b', { status: 'resolved' }), sampleIncident('c'), sampleIncident('d'))
    expect(ids(rows((all) => all.firingIncidents(0, 2)))).toEqual([1, 3])
    expect(ids(rows((all) => all.firingIncidents(3, 2)))).toEqual([4])
    expect(ids(rows((all) => all.firingIncidents(0, 0)))).toEqual([])
    expect(ids(rows((all) => all.firingIncidents(0, -1)))).toEqual([])
    expect(ids(rows((all) => all.firingIncidents(0, Number.POSITIVE_INFINITY)))).toEqual([1, 3, 4])
  })

  test('own incidents are found by host, device or either', () => {
    const about = (fingerprint: string, labels: Record<string, string>, more: Partial<Incident> = {}) =>
      sampleIncident(fingerprint, { source: 'own', labels: { alertname: fingerprint, ...labels }, ...more })
    insert(
      about('a', { host: 'pve1' }),
      about('b', { host: 'pve2', device: 'strip' }),
      about('c', { device: 'strip', host: 'pve1' }),
      about('d', { host: 'pve1' }, { source: 'alertmanager' }),
      about('e', { host: 'pve1' }, { status: 'resolved' }),
    )
    const found = (of: { host?: string; device?: string }) => ids(rows((all) => all.findWatchdogIncidents(of)))
    expect(found({ host: 'pve1' })).toEqual([1, 3])
    expect(found({ device: 'strip' })).toEqual([2, 3])
    expect(found({ host: 'pve1', device: 'strip' })).toEqual([1, 2, 3])
    expect(found({ host: 'pve9' })).toEqual([])
    expect(found({})).toEqual([])
    rows((all) => all.updateIncident({ ...about('a', { host: 'pve3' }), id: 1 }))
    expect(found({ host: 'pve3' })).toEqual([1])
  })

  test('muted firing incidents are listed, and inhibited ones are counted', () => {
    const by = (kind: 'silence' | 'inhibition', id: number) => ({ muted: { by: kind, id, sinceMs: 1 } })
    insert(
      sampleIncident('host'),
      sampleIncident('a', by('inhibition', 1)),
      sampleIncident('b', by('silence', 1)),
      sampleIncident('c', { ...by('inhibition', 1), status: 'resolved' }),
      sampleIncident('d', by('inhibition', 1)),
    )
    expect(ids(rows((all) => all.listMutedIncidents(0, 10)))).toEqual([2, 3, 5])
    expect(ids(rows((all) => all.listMutedIncidents(2, 1)))).toEqual([3])
    expect(rows((all) => [all.countInhibitedBy(1), all.countInhibitedBy(2)])).toEqual([2, 0])
  })

  test('reminders are due for firing, notified, unacknowledged and unmuted incidents, oldest first', () => {
    const due = { told: true, remindAtMs: 100 }
    insert(
      sampleIncident('a', { ...due, remindAtMs: 90 }),
      sampleIncident('b', due),
      sampleIncident('c', { ...due, told: false }),
      sampleIncident('d', { ...due, status: 'resolved' }),
      sampleIncident('e', { ...due, acknowledged: { by: 'x', atMs: 1, comment: '' } }),
      sampleIncident('f', { ...due, muted: { by: 'silence', id: 1, sinceMs: 1 } }),
      sampleIncident('g', { ...due, remindAtMs: 101 }),
      sampleIncident('h', { told: true }),
      sampleIncident('i', { ...due, remindAtMs: 80 }),
    )
    expect(ids(rows((all) => all.listIncidentsDueForReminder(100, 10)))).toEqual([9, 1, 2])
    expect(ids(rows((all) => all.listIncidentsDueForReminder(100, 1)))).toEqual([9])
    expect(ids(rows((all) => all.listIncidentsDueForReminder(79, 10)))).toEqual([])
  })

  test('incidents are listed newest first, by status and by page', () => {
    insert(
      sampleIncident('a'),
      sampleIncident('b', { status: 'resolved' }),
      sampleIncident('c'),
      sampleIncident('d', { status: 'notice' }),
    )
    const listed = (query: Parameters<typeof alerts.listIncidents>[0]) => ids(alerts.listIncidents(query))
    expect(listed({ limit: 10 })).toEqual([4, 3, 2, 1])
    expect(listed({ limit: 2, beforeId: 4 })).toEqual([3, 2])
    expect(listed({ status: 'firing', limit: 10 })).toEqual([3, 1])
    expect(listed({ status: 'firing', limit: 10, beforeId: 3 })).toEqual([1])
    expect(listed({ status: 'notice', limit: 0 })).toEqual([])
  })
})

describe('the timeline', () => {
  const line = (of: number, sentence: string) => ({ incident: of, atMs: 1.5, kind: 'note', sentence }) as const

  test('the timeline returns the newest entries of one incident, oldest first', () => {
    rows((all) => {
      all.addTimelineEntries([line(1, 'a'), line(2, 'other'), { ...line(1, 'b'), kind: 'sent' }])
      all.addTimelineEntries([line(1, 'c')])
      all.addTimelineEntries([])
    })
    expect(rows((all) => all.timeline(1, 10))).toEqual([line(1, 'a'), { ...line(1, 'b'), kind: 'sent' }, line(1, 'c')])
    expect(rows((all) => all.timeline(1, 2)).map(({ sentence }) => sentence)).toEqual(['b', 'c'])
    expect(rows((all) => all.timeline(3, 2))).toEqual([])
  })

  test('the timeline of a long incident is bounded without affecting others', () => {
    rows((all) => {
      all.addTimelineEntries([line(2, 'mine')])
      for (let part = 0; part < 3; part += 1) {
        all.addTimelineEntries(Array.from({ length: 500 }, (_, index) => line(1, `${part * 500 + index}`)))
      }
    })
    const kept = rows((all) => all.timeline(1, 10_000)).map(({ sentence }) => sentence)
    expect([kept.length, kept[0], kept.at(-1)]).toEqual([1_000, '500', '1499'])
    expect(rows((all) => all.timeline(2, 10))).toHaveLength(1)
  })
})

describe('silences', () => {
  const silence = (endsMs: number, startsMs = 0) =>
    ({ matchers: ['host="pve1"', 'severity=~"a|b"'], startsMs, endsMs, by: 'anna', comment: 'backup' }) as const

  test('active and future silences are listed, but not ended ones', () => {
    const made = rows((all) => [100, 200, 300].map((endsMs) => all.insertSilence(silence(endsMs, 90))))
    expect(made[0]).toEqual({ ...silence(100, 90), id: 1 })
    expect(rows((all) => all.silences(50))).toEqual(made)
    expect(rows((all) => all.silences(99.5)).map(({ id }) => id)).toEqual([1, 2, 3])
    expect(rows((all) => all.silences(100)).map(({ id }) => id)).toEqual([2, 3])
    rows((all) => all.updateSilence({ ...silence(150), id: 3, comment: 'ended early' }))
    expect(rows((all) => all.silences(150)).map(({ id }) => id)).toEqual([2])
    expect(rows((all) => all.silences(120))[1]).toEqual({ ...silence(150), id: 3, comment: 'ended early' })
  })
})
