import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { ahead, HOUR, MINUTE, SECOND } from '../../../../test/faces/clock.ts'
import { hostNow } from '../../../../test/faces/situation.ts'
import { type Announced, Rig } from '../../../../test/own-alerts/rig.ts'
import { computeFingerprint } from '../fingerprint.ts'
import { BUILT_IN_ALERTS } from './catalog.ts'

const isolated = (rig: Rig) => rig.round({ round: 200, isolatedSince: rig.now, referencesAnswer: false })
const sees = (rig: Rig) => rig.round({ round: 201, isolatedSince: undefined, referencesAnswer: true })
const row = (rig: Rig) => rig.state.alerts['WatchdogSelfIsolated/']
const verdict = (rig: Rig, is: 'up' | 'down' | 'unknown') =>
  rig.host('pve2', { verdict: is, failures: is === 'up' ? 0 : 3 })

describe('an alert', () => {
  test('an alert whose condition ends while it is pending is not reported and leaves no record', () => {
    const rig = new Rig()
    isolated(rig)
    expect(row(rig)).toMatchObject({ state: 'pending', since: rig.now })
    rig.pass(59 * SECOND)
    expect(sees(rig).words).toEqual([])
    expect(rig.state.alerts).toEqual({})
  })

  test('a pending alert neither fires nor is dropped while its condition is unknown', () => {
    const rig = new Rig()
    isolated(rig)
    rig.pass(2 * MINUTE)
    expect(rig.round({ isolatedSince: undefined, referencesAnswer: undefined }).words).toEqual([])
    expect(row(rig)?.state).toBe('pending')
    expect(isolated(rig).words).toEqual(['WatchdogSelfIsolated firing'])
  })

  test('an alert keeps firing for a while after its condition ends, and through a relapse in that time', () => {
    const rig = new Rig()
    verdict(rig, 'down')
    verdict(rig, 'up')
    rig.pass(59 * SECOND)
    expect(verdict(rig, 'down').words).toEqual([])
    verdict(rig, 'up')
    rig.pass(59 * SECOND)
    expect(rig.change().words).toEqual([])
    rig.pass(SECOND)
    expect(rig.change().words).toEqual(['ProxmoxHostDown resolved'])
  })

  test('an alert does not resolve while its condition is unknown', () => {
    const rig = new Rig()
    verdict(rig, 'down')
    verdict(rig, 'up')
    verdict(rig, 'unknown')
    rig.pass(HOUR)
    expect(rig.change().words).toEqual([])
    expect(verdict(rig, 'up').words).toEqual(['ProxmoxHostDown resolved'])
  })

  test('an alert survives a restart in every state', () => {
    const rig = new Rig()
    isolated(rig)
    rig.pass(30 * SECOND)
    expect(rig.restart().words).toEqual([])
    // The new process has no observations yet, but the half minute from the old one counts.
    rig.pass(29 * SECOND)
    expect(isolated(rig).words).toEqual(['WatchdogSelfIsolated firing'])
    expect(rig.restart().words).toEqual([])
    rig.pass(HOUR)
    expect(isolated(rig).words).toEqual([])
    sees(rig)
    expect(rig.restart(MINUTE).words).toEqual([])
    expect(sees(rig).words).toEqual(['WatchdogSelfIsolated resolved'])
  })

  test('an alert stays pending no longer than its delay after a reboot with the clock set back', () => {
    const rig = new Rig()
    isolated(rig)
    rig.now = { ...rig.now, wallMs: 0 }
    rig.restart(0, 'boot-2')
    expect(isolated(rig).words).toEqual([])
    rig.pass(MINUTE)
    const { only } = isolated(rig)
    expect(only).toMatchObject({ status: 'firing', startsMs: MINUTE })
    sees(rig)
    rig.pass(MINUTE)
    expect(rig.change().only.endsMs).toBe(MINUTE)
  })

  test('an alert never ends before it started, whatever the clock shows', () => {
    const rig = new Rig()
    const { startsMs } = verdict(rig, 'down').only
    rig.now = { ...rig.now, wallMs: 0 }
    verdict(rig, 'up')
    rig.pass(MINUTE)
    expect(rig.change().only.endsMs).toBe(startsMs)
  })

  test('an alert that fires twice within one clock tick gets two distinct start times', () => {
    const rig = new Rig()
    const lockout = { at: rig.now, sentence: 'It did not help.' }
    const first = rig.record('pve2', { lockout }).only
    rig.record('pve2', { lockout: undefined })
    const second = rig.record('pve2', { lockout }).only
    expect(second.fingerprint).toBe(first.fingerprint)
    expect(second.startsMs).toBe(first.startsMs + 1)
  })

  test('an alert resolves with the labels that it fired with, even if its host has changed cluster', () => {
    const rig = new Rig()
    const fired = verdict(rig, 'down').only
    expect(fired.fingerprint).toBe(computeFingerprint(fired.labels))
    rig.reload({ hosts: rig.state.policy.hosts.map((host) => ({ ...host, cluster: 'garage' })) })
    verdict(rig, 'up')
    rig.pass(MINUTE)
    expect(rig.change().only).toMatchObject({
      status: 'resolved',
      labels: fired.labels,
      fingerprint: fired.fingerprint,
    })
  })

  test('an alert resolves when its host or device is removed from the configuration', () => {
    const rig = new Rig()
    verdict(rig, 'down')
    rig.device({ identityOk: false })
    const without = { hosts: rig.state.policy.hosts.filter(({ name }) => name !== 'pve2'), devices: [] }
    const words = rig.reload(without).alerts.map(({ annotations }) => annotations.description)
    expect(words).toEqual(['pve2 is no longer configured.', 'strip is no longer configured.'])
  })

  test('a disabled alert is not reported, and a firing alert resolves when it is disabled', () => {
    const rig = new Rig()
    verdict(rig, 'down')
    const { only } = rig.reload({ disabledAlerts: ['ProxmoxHostDown', 'WatchdogDrillFailed'] })
    expect(only).toMatchObject({ status: 'resolved', annotations: { description: 'This alert has been disabled.' } })
    const failed = { kind: 'observed', name: 'WatchdogDrillFailed', subject: '', holds: true, sentence: 'x' } as const
    expect(rig.change(undefined, failed).alerts).toEqual([])
    expect(verdict(rig, 'down').words).toEqual([])
    expect(rig.reload({ disabledAlerts: [] }).words).toEqual(['ProxmoxHostDown firing'])
  })

  test('an outlet that is still off after it tripped is reported again once its alert is enabled', () => {
    const rig = new Rig()
    const outlet = { key: 'strip/1', lastState: 'off', manuallyOffSince: rig.now, tripped: 'it overheated' } as const
    expect(rig.change((draft) => draft.put('outlets', outlet.key, outlet)).words).toEqual(['OutletTripped firing'])
    expect(rig.reload({ disabledAlerts: ['OutletTripped'] }).words).toEqual(['OutletTripped resolved'])
    expect(rig.reload({ disabledAlerts: [] }).words).toEqual(['OutletTripped firing'])
  })

  test('an alert record from another version is left unchanged', () => {
    const rig = new Rig()
    const strange = { key: 'Strange/x', name: 'Strange', subject: 'x', state: 'firing', since: rig.now } as const
    rig.change((draft) => draft.put('alerts', strange.key, strange))
    rig.pass(HOUR)
    expect(rig.restart().words).toEqual([])
    expect(rig.state.alerts[strange.key]).toBe(strange)
  })
})

describe('flapping', () => {
  const away = (rig: Rig) => verdict(rig, 'down')
  const back = (rig: Rig): Announced => {
    verdict(rig, 'up')
    rig.pass(MINUTE)
    return rig.change()
  }

  test('an alert that flaps three times in an hour then keeps firing until it has been quiet for ten minutes', () => {
    const rig = new Rig()
    for (let time = 0; time < 3; time += 1) {
      expect(away(rig).only.annotations.description).not.toContain('has flapped')
      expect(back(rig).words).toEqual(['ProxmoxHostDown resolved'])
    }
    expect(away(rig).only.annotations.description).toContain(
      'It has flapped 3 times within an hour, so its all-clear waits until it has been stable for 10 min.',
    )
    expect(back(rig).words).toEqual([])
    rig.pass(8 * MINUTE)
    expect(away(rig).words).toEqual([])
    back(rig)
    rig.restart()
    rig.change((draft) => draft.put('liveHosts', 'pve2', hostNow('pve2', 'unknown')))
    verdict(rig, 'up')
    rig.pass(10 * MINUTE)
    expect(rig.change().words).toEqual(['ProxmoxHostDown resolved'])
  })

  test('the flapping history of an alert is dropped after an hour', () => {
    const rig = new Rig()
    away(rig)
    back(rig)
    expect(rig.state.alerts['ProxmoxHostDown/pve2']?.state).toBe('quiet')
    rig.pass(HOUR)
    rig.change()
    expect(rig.state.alerts).toEqual({})
  })

  test('a flapping alert resolves at once when its host is taken out of service on purpose', () => {
    const rig = new Rig()
    for (let time = 0; time < 3; time += 1) {
      away(rig)
      back(rig)
    }
    away(rig)
    const maintenance = rig.change((draft) => {
      draft.put('requests', 'claim-1', {
        id: 'claim-1',
        revision: 1,
        target: 'pve2',
        purpose: 'maintenance',
        by: 'cli:root',
        reason: 'new disks',
        goal: 'hands-off',
        blocks: ['recovery'],
        until: { at: ahead(HOUR) },
        madeAt: rig.now,
      })
    })
    expect(maintenance.words).toEqual(['ProxmoxHostDown resolved'])
  })

  test.each([
    ['maintenance', 'hands-off', 'pve2 is now in maintenance.'],
    ['update', 'hands-off', 'pve2 is now being updated.'],
    ['operator', 'off', 'pve2 is now switched off on request.'],
  ] as const)(
    'the alert of a host that is taken over for %s says so when it resolves',
    (purpose, goal, description) => {
      const rig = new Rig()
      away(rig)
      const request = { id: 'claim-1', revision: 1, target: 'pve2', by: 'cli:root', reason: 'new disks', blocks: [] }
      const { only } = rig.change((draft) => {
        draft.put('requests', 'claim-1', { ...request, purpose, goal, until: { at: ahead(HOUR) }, madeAt: rig.now })
      })
      expect(only).toMatchObject({ status: 'resolved', annotations: { description } })
    },
  )
})

type Step = 'down' | 'up' | 'unknown' | 'restart' | 'wake'
const steps = fc.array(
  fc.tuple(
    fc.constantFrom<Step>('down', 'up', 'unknown', 'restart', 'wake', 'down', 'up'),
    fc.integer({ min: 0, max: 15 * MINUTE }),
  ),
  { maxLength: 40 },
)

test('for any sequence of events, an alert alternates between firing and resolved, never resolves early, and ends up correct', async () => {
  const { keepFiringMs } = BUILT_IN_ALERTS.ProxmoxHostDown
  await fc.assert(
    fc.property(steps, (story) => {
      const rig = new Rig()
      const statuses: string[] = []
      let upSinceMs: number | undefined
      const hear = (announced: Announced) => {
        for (const { status, labels } of announced.alerts) {
          if (labels.alertname !== 'ProxmoxHostDown') continue
          expect(status).toBe(statuses.at(-1) === 'firing' ? 'resolved' : 'firing')
          statuses.push(status)
          if (status === 'resolved')
            expect(rig.now.monoMs - (upSinceMs ?? Number.NaN)).toBeGreaterThanOrEqual(keepFiringMs)
        }
      }
      const be = (is: 'up' | 'down' | 'unknown') =>
        rig.change((draft) => {
          const rounds = { failures: 3, unknownRounds: 0, wedgedRounds: 0 }
          const seen = { host: 'pve2', latest: {}, verdict: is, verdictSince: rig.now, refusals: [], ...rounds }
          draft.put('liveHosts', 'pve2', seen)
        })
      for (const [what, ms] of story) {
        if (what === 'down') upSinceMs = undefined
        if (what === 'up') upSinceMs ??= rig.now.monoMs
        if (what === 'restart') hear(rig.restart())
        else hear(what === 'wake' ? rig.change() : be(what))
        rig.pass(ms)
      }
      hear(be('down'))
      expect(statuses.at(-1)).toBe('firing')
      upSinceMs = rig.now.monoMs
      hear(be('up'))
      rig.pass(10 * MINUTE)
      hear(rig.change())
      expect(statuses.at(-1)).toBe('resolved')
    }),
    { numRuns: 300 },
  )
})
