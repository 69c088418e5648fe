import { describe, expect, test } from 'vitest'
import type { AlertUpdate, Incident, TimelineEntry } from '../../alert-catalog/types.ts'
import { computeFingerprint } from '../fingerprint.ts'
import { applyAlertUpdate } from './apply-update.ts'
import { isStoredIncident, newIncident } from './incident.ts'

const NOW = 1_000_000
const labels = { alertname: 'HostDown', host: 'pve1' }
const update = (more: Partial<AlertUpdate> = {}): AlertUpdate => ({
  kind: 'alert',
  source: 'own',
  status: 'firing',
  fingerprint: computeFingerprint(labels),
  labels,
  annotations: { summary: 'pve1 is down' },
  severity: 'critical',
  startsMs: 500_000,
  ...more,
})
const incident = (more: Partial<Incident> = {}): Incident => ({
  ...newIncident(update(), 'firing', 500_000),
  id: 7,
  told: true,
  ...more,
})
const over = (more: Partial<Incident> = {}) => incident({ status: 'resolved', endsMs: 600_000, ...more })

type Known = {
  readonly firing?: Incident
  readonly last?: Incident
  readonly story?: readonly TimelineEntry[]
  readonly wasNotified?: boolean
}

/** Summarizes the result of an update: the incident ID or `new`, its status, its events and its timeline entries. */
function taken(what: AlertUpdate, { firing, last = firing, story = [], wasNotified = false }: Known = {}) {
  return applyAlertUpdate(what, { firing, last, loadTimeline: () => story, wasNotified: () => wasNotified }, NOW).map(
    (step) => ({
      of: isStoredIncident(step.incident) ? step.incident.id : 'new',
      status: step.incident.status,
      startsMs: step.incident.startsMs,
      endsMs: step.incident.endsMs,
      events: step.events,
      lines: step.lines.map(({ kind, sentence }) => `${kind}: ${sentence}`),
      incident: step.incident,
    }),
  )
}

describe('an alert that fires', () => {
  test('an alert that fires for the first time opens an incident', () => {
    const [step, ...others] = taken(update())
    expect(others).toEqual([])
    expect(step).toMatchObject({ of: 'new', status: 'firing', startsMs: 500_000, events: ['firing'] })
    expect(step?.lines).toEqual(['fired: pve1 is down'])
    expect(step?.incident).toMatchObject({ told: false, updatedMs: NOW, labels })
  })

  test('a repeated firing update refreshes the existing incident', () => {
    const again = update({ annotations: { summary: 'pve1 is still down' }, link: 'https://example.org/' })
    const [step] = taken(again, { firing: incident() })
    expect(step).toMatchObject({ of: 7, events: [], lines: [], startsMs: 500_000 })
    expect(step?.incident).toMatchObject({ annotations: { summary: 'pve1 is still down' }, updatedMs: NOW })
    expect(step?.incident.link).toBe('https://example.org/')
  })

  test('a firing update with an earlier start time belongs to the existing incident', () => {
    expect(taken(update({ startsMs: 400_000 }), { firing: incident() })).toMatchObject([{ of: 7, startsMs: 500_000 }])
  })

  test('an alert whose severity rises is sent again and needs a new acknowledgement', () => {
    const acknowledged = { by: 'anna', atMs: 1, comment: '' }
    const firing = incident({ severity: 'warning', acknowledged })
    const [step] = taken(update(), { firing })
    expect(step).toMatchObject({ of: 7, events: ['escalated'] })
    expect(step?.lines).toEqual([
      'escalated: The severity changed from warning to critical. It was acknowledged at a lower severity and must be acknowledged again.',
    ])
    expect(step?.incident.acknowledged).toBeUndefined()
    expect(step?.incident.severity).toBe('critical')
  })

  test('an alert whose severity falls only edits its messages', () => {
    const [step] = taken(update({ severity: 'info' }), { firing: incident() })
    expect(step).toMatchObject({ events: ['update'], lines: ['changed: The severity changed from critical to info.'] })
  })

  test('an alert that starts again closes the incident whose resolution was lost, and opens a new one', () => {
    const source = 'alertmanager'
    const [old, fresh] = taken(update({ source, startsMs: 700_000 }), { firing: incident({ source }) })
    expect(old).toMatchObject({ of: 7, status: 'resolved', endsMs: 700_000, events: ['resolved'] })
    expect(old?.lines[0]).toContain('never reported the previous occurrence as resolved')
    expect(fresh).toMatchObject({ of: 'new', status: 'firing', startsMs: 700_000, events: ['firing'] })
  })

  test.each(['own', 'deadman', 'generic', 'proxmox'] as const)(
    'a firing update from %s with a different start time counts as a repeat',
    (source) => {
      const steps = taken(update({ source, startsMs: 700_000 }), { firing: incident({ source }) })
      expect(steps).toMatchObject([{ of: 7, status: 'firing', startsMs: 500_000, events: [] }])
    },
  )

  test('an alert that fires after its resolution opens a new incident', () => {
    expect(taken(update({ startsMs: 700_000 }), { last: over() })).toMatchObject([{ of: 'new', startsMs: 700_000 }])
  })

  test('an alert that fires again with its old start time is sent, and starts after the previous end', () => {
    expect(taken(update(), { last: over() })).toMatchObject([{ of: 'new', startsMs: 600_001, events: ['firing'] }])
  })

  test('an incident becomes built-in when the watchdog reports the same alert', () => {
    const [step] = taken(update(), { firing: incident({ source: 'alertmanager' }) })
    expect(step?.incident.source).toBe('own')
  })
})

describe('an alert that resolves', () => {
  const ended = (more: Partial<AlertUpdate> = {}) => update({ status: 'resolved', endsMs: 800_000, ...more })

  test('a resolution ends its incident', () => {
    const [step] = taken(ended({ annotations: { runbook: 'x' } }), { firing: incident() })
    expect(step).toMatchObject({ of: 7, status: 'resolved', endsMs: 800_000, events: ['resolved'] })
    expect(step?.lines).toEqual(['resolved: The alert resolved after 5 min.'])
    expect(step?.incident.annotations).toEqual({ summary: 'pve1 is down', runbook: 'x' })
  })

  test('a resolution without an end time takes effect now', () => {
    const { endsMs: _, ...rest } = ended()
    expect(taken(rest, { firing: incident() })).toMatchObject([{ endsMs: NOW }])
  })

  test('an incident never ends before it started', () => {
    const firing = incident({ startsMs: 900_000 })
    expect(taken(ended({ startsMs: 900_000 }), { firing })).toMatchObject([{ status: 'resolved', endsMs: 900_000 }])
  })

  test('a delayed resolution of an earlier incident does not end the current one', () => {
    const late = ended({ source: 'alertmanager', endsMs: 600_000 })
    expect(taken(late, { firing: incident({ source: 'alertmanager', startsMs: 700_000 }) })).toEqual([])
  })

  test('the resolution of a local alert applies even if the clock was set back', () => {
    expect(taken(ended({ endsMs: 600_000 }), { firing: incident({ startsMs: 700_000 }) })).toMatchObject([
      { of: 7, status: 'resolved', endsMs: 700_000, events: ['resolved'] },
    ])
  })

  test('a duplicate resolution is ignored', () => {
    expect(taken(ended(), { last: over() })).toEqual([])
    expect(taken(ended({ startsMs: 500_000, endsMs: 900_000 }), { last: over() })).toEqual([])
  })

  test('the resolution of an unknown alert sends both its start and its end', () => {
    const [step] = taken(ended())
    expect(step).toMatchObject({ of: 'new', status: 'resolved', endsMs: 800_000, events: ['firing', 'resolved'] })
    expect(step?.lines).toEqual(['fired: pve1 is down', 'resolved: The alert resolved after 5 min.'])
  })

  test('the resolution of a missed later incident sends both its start and its end', () => {
    expect(taken(ended({ startsMs: 700_000 }), { last: over() })).toMatchObject([
      { of: 'new', startsMs: 700_000, endsMs: 800_000, events: ['firing', 'resolved'] },
    ])
  })

  test('repeated resolutions without their own start time are ignored', () => {
    expect(taken(ended({ startsMs: 800_000 }), { last: over() })).toEqual([])
    expect(taken(ended({ startsMs: 800_000 }))).toMatchObject([{ events: ['firing', 'resolved'] }])
  })
})

describe('a notice', () => {
  const notice = update({ status: 'notice' })

  test('a notice is sent once', () => {
    const [step] = taken(notice)
    expect(step).toMatchObject({ of: 'new', status: 'notice', events: ['notice'], lines: ['fired: pve1 is down'] })
    const last = incident({ status: 'notice' })
    expect(taken(notice, { last })).toEqual([])
    expect(taken({ ...notice, startsMs: 600_000 }, { last })).toMatchObject([{ of: 'new' }])
    // A sender that missed the response retries after a newer notice.
    expect(taken({ ...notice, startsMs: 400_000 }, { last, wasNotified: true })).toEqual([])
    expect(taken({ ...notice, startsMs: 400_000 }, { last })).toMatchObject([{ of: 'new' }])
  })

  test('a notice does not affect a firing incident', () => {
    expect(taken(notice, { firing: incident() })).toMatchObject([{ of: 'new', status: 'notice' }])
  })
})

describe('a built-in alert that comes back from Alertmanager', () => {
  const back = update({ source: 'alertmanager' })

  test('an echo from Alertmanager opens no second incident, and is offered to receivers that lack it', () => {
    const [step, ...others] = taken(back, { firing: incident() })
    expect(others).toEqual([])
    expect(step).toMatchObject({
      of: 7,
      events: ['firing'],
      lines: ['filed: Alertmanager has received it and sent it back.'],
    })
    expect(step?.incident).toEqual(incident())
  })

  test('an echo from Alertmanager is noted in the timeline once', () => {
    const story = [
      { incident: 7, atMs: 1, kind: 'filed' as const, sentence: 'Alertmanager has received it and sent it back.' },
    ]
    expect(taken(back, { firing: incident(), story })).toMatchObject([{ lines: [] }])
  })

  test('a resolved echo from Alertmanager does not end a built-in alert', () => {
    const steps = taken({ ...back, status: 'resolved', endsMs: 800_000 }, { firing: incident() })
    expect(steps).toMatchObject([{ of: 7, status: 'firing', events: [] }])
  })

  test('a firing echo from Alertmanager is not reported after the alert has resolved', () => {
    expect(taken(back, { last: over() })).toMatchObject([{ status: 'resolved', events: [] }])
    const ended = { ...back, status: 'resolved' as const, endsMs: 600_000 }
    expect(taken(ended, { last: over() })).toMatchObject([{ events: ['resolved'] }])
  })
})
