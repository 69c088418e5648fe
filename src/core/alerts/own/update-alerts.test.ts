import { describe, expect, test } from 'vitest'
import { HOUR, MINUTE, SECOND } from '../../../../test/faces/clock.ts'
import { healthySiteState, hostNow, POLICY } from '../../../../test/faces/situation.ts'
import { Rig } from '../../../../test/own-alerts/rig.ts'
import type { HostPolicy } from '../../state/policy.ts'

const observed = (holds: boolean, sentence: string, subject = 'discord') =>
  ({ kind: 'observed', name: 'WatchdogDeadLetters', subject, holds, sentence }) as const

describe('observed alerts', () => {
  test('an observed alert fires once, is recorded in the history, and resolves with the reported text', () => {
    const rig = new Rig()
    const begun = rig.change(undefined, observed(true, '3 messages have expired.'))
    expect(begun.words).toEqual(['WatchdogDeadLetters firing'])
    expect(begun.events).toMatchObject([
      { code: 'trouble-observed', severity: 'warning', sentence: '3 messages have expired.' },
    ])
    const again = rig.change(undefined, observed(true, '4 messages have expired.'))
    expect([again.all, again.events]).toEqual([[], []])
    const ended = rig.change(undefined, observed(false, 'All were sent again.'))
    expect(ended.only).toMatchObject({ status: 'resolved', annotations: { description: 'All were sent again.' } })
    expect(ended.events).toMatchObject([{ code: 'trouble-over', severity: 'info' }])
    const more = rig.change(undefined, observed(false, 'Nothing.'))
    expect([more.all, more.events]).toEqual([[], []])
  })

  test.for([
    ['a disk', 'PveDiskFailing', 'home/pve2/sdb', 'pve2'],
    ['a pool', 'PveZfsPoolDegraded', 'home/pve2/rpool', 'pve2'],
    ['membership', 'PveNodeOffline', 'home/pve2', 'pve2'],
    ['a namesake in another cluster', 'PveNodeOffline', 'office/pve2', undefined],
    ['a whole cluster', 'PveMarginZero', 'home', undefined],
  ] as const)('the events of an alert about %s name the right host', ([, name, subject, host]) => {
    const rig = new Rig()
    const events = [true, false].flatMap((holds) => {
      const { events } = rig.change(undefined, { kind: 'observed', name, subject, holds, sentence: 'x' })
      rig.pass(HOUR)
      return [...events, ...rig.change().events]
    })
    expect(events.map((event) => [event.code, event.host])).toEqual([
      ['trouble-observed', host],
      ['trouble-over', host],
    ])
  })

  test('the alert about a hung VM does not repeat the event that has reported the hang', () => {
    const hang = {
      kind: 'observed',
      name: 'ProxmoxGuestHung',
      subject: 'home/qemu/100',
      holds: true,
      sentence: 'x',
    } as const
    const { words, events } = new Rig().change(undefined, hang)
    expect([words, events]).toEqual([[expect.stringMatching(/^ProxmoxGuestHung.* firing/)], []])
  })

  const stale = (rig: Rig, holds: boolean) =>
    rig.change(undefined, { kind: 'observed', name: 'PveViewStale', subject: 'home/pve2', holds, sentence: 'x' })

  test('an observed condition that flickers during a boot is neither reported nor recorded', () => {
    const rig = new Rig()
    for (let times = 0; times < 21; times += 1) {
      for (const holds of [true, false]) {
        const { all, events } = stale(rig, holds)
        expect([...all, ...events]).toEqual([])
        rig.pass(7 * SECOND)
      }
    }
    rig.pass(MINUTE)
    rig.change()
    expect(rig.state.alerts).toEqual({})
  })

  test('a constantly flickering condition is reported once its failures add up, and again when it ends', () => {
    const rig = new Rig()
    const words: string[] = []
    for (let minutes = 0; minutes < 20; minutes += 1) {
      words.push(...stale(rig, true).words)
      rig.pass(30 * SECOND)
      words.push(...rig.change().words, ...stale(rig, false).words)
      rig.pass(30 * SECOND)
    }
    expect(words).toEqual(['PveViewStale firing'])
    rig.pass(MINUTE)
    const over = rig.change()
    expect([over.words, over.events.map(({ code }) => code)]).toEqual([['PveViewStale resolved'], ['trouble-over']])
  })

  test('observed alerts are distinct by subject, and survive a restart unchanged', () => {
    const rig = new Rig()
    rig.change(undefined, observed(true, 'a', 'discord'))
    rig.change(undefined, observed(true, 'b', 'ntfy'))
    expect(rig.restart().words).toEqual([])
    rig.pass(HOUR)
    expect(rig.change().words).toEqual([])
    expect(rig.change(undefined, observed(true, 'a', 'discord')).all).toEqual([])
    expect(rig.change(undefined, observed(false, '', 'ntfy')).only.labels).toMatchObject({ channel: 'ntfy' })
    expect(rig.state.alerts['WatchdogDeadLetters/discord']?.state).toBe('firing')
  })

  test.each([
    [false, []],
    [true, ['WatchdogUplinkDown firing']],
  ])('an alert that was pending before a long stop waits for new observations (still true: %s)', (holds, words) => {
    const rig = new Rig()
    const uplink = (isDown: boolean) => ({ ...observed(isDown, 'x'), name: 'WatchdogUplinkDown' }) as const
    rig.change(undefined, uplink(true))
    expect(rig.restart(HOUR).words).toEqual([])
    rig.pass(10 * SECOND)
    expect(rig.change(undefined, uplink(holds)).words).toEqual([])
    rig.pass(20 * SECOND)
    expect(rig.change().words).toEqual(words)
  })

  test('a disabled observed alert is not recorded in the history', () => {
    const rig = new Rig()
    rig.reload({ disabledAlerts: ['WatchdogDeadLetters'] })
    const { all, events } = rig.change(undefined, observed(true, 'x'))
    expect([all, events]).toEqual([[], []])
  })

  test('a pending observed alert fires with its latest description', () => {
    const rig = new Rig()
    const failing = (sentence: string) => ({ ...observed(true, sentence), name: 'WatchdogUplinkDown' }) as const
    rig.change(undefined, failing('It answers 502.'))
    rig.pass(MINUTE)
    rig.change(undefined, failing('It answers 404.'))
    rig.pass(MINUTE)
    expect(rig.change().only.annotations.description).toBe('It answers 404.')
  })

  test.each(['ProxmoxHostDown', 'WatchdogLate', 'Nonsense', 'constructor'])(
    'an observed input cannot raise %s',
    (name) => {
      const rig = new Rig()
      const input = { ...observed(true, 'x'), name } as never
      expect(rig.change(undefined, input).all).toEqual([])
      expect(rig.state.alerts).toEqual({})
    },
  )
})

describe('the order of updates', () => {
  test('firing alerts are announced first, then notes, then resolutions', () => {
    const rig = new Rig()
    rig.plan({}, [{ offCommittedAt: rig.now }])
    const { all } = rig.change((draft) => {
      draft.put('operations', 'plan-1', undefined)
      draft.put('liveHosts', 'pve2', { ...hostNow('pve2', 'down', 3) })
      draft.report('cycle-done', 'It is on.', { host: 'pve2', operation: 'plan-1' })
      draft.report('cycle-cut-short', 'It is ended early.', { host: 'pve2' })
    })
    const words = all.map((each) => (each.kind === 'note' ? each.code : `${each.labels.alertname} ${each.status}`))
    expect(words).toEqual([
      'ProxmoxHostDown firing',
      'ProxmoxPowerCycleCutShort notice',
      'cycle-done',
      'cycle-cut-short',
      'ProxmoxPowerCycle resolved',
    ])
  })

  test('a reload or start evaluates all conditions', () => {
    const rig = new Rig()
    rig.reload({ disabledAlerts: ['OutletMappingSuspect', 'PowerDeviceIdentityMismatch'] })
    rig.record('pve2', { mappingSuspect: { at: rig.now, sentence: 'In doubt.' } })
    rig.device({ identityOk: false })
    expect(rig.state.alerts).toEqual({})
    expect(rig.reload({ disabledAlerts: [] }).words.sort()).toEqual([
      'OutletMappingSuspect firing',
      'PowerDeviceIdentityMismatch firing',
    ])
    const fresh = new Rig({ ...healthySiteState(), hosts: rig.state.hosts, alerts: {} })
    expect(fresh.restart().words).toEqual(['OutletMappingSuspect firing'])
  })
})

describe('notes', () => {
  const note = { code: 'refused', sentence: 'It is not power-cycled now.' } as const

  test('timeline notes are created only for hosts that have an alert', () => {
    const rig = new Rig()
    expect(rig.report('refused', note.sentence, { host: 'pve2' }).notes).toEqual([])
    rig.host('pve2', { verdict: 'down', failures: 3 })
    expect(rig.report('refused', note.sentence, { host: 'pve2' }).notes).toEqual([
      { kind: 'note', host: 'pve2', ...note, atMs: rig.now.wallMs },
    ])
    expect(rig.report('refused', note.sentence, { host: 'pve3' }).notes).toEqual([])
    expect(rig.report('watchdog-stopping', 'Asked to stop.').notes).toEqual([])
    rig.host('pve2', { verdict: 'up' })
    rig.pass(MINUTE)
    rig.change()
    expect(rig.report('refused', note.sentence, { host: 'pve2' }).notes).toEqual([])
  })

  test('timeline notes are created while the alert is still pending', () => {
    const rig = new Rig()
    rig.host('pve2', { verdict: 'unknown', unknownRounds: 3 })
    expect(rig.report('refused', note.sentence, { host: 'pve2' }).notes).toHaveLength(1)
  })

  test('timeline notes are created for devices, and for outlets through their device', () => {
    const rig = new Rig()
    rig.device({ identityOk: false })
    expect(rig.report('identity-accepted', 'Accepted.', { device: 'strip' }).notes).toMatchObject([{ device: 'strip' }])
    rig.device({ identityOk: true })
    rig.plan({ target: 'outlet:strip/3' }, [{ offCommittedAt: rig.now }])
    expect(rig.report('outlets-off', 'It is off.', { host: 'outlet:strip/3' }).notes).toMatchObject([
      { device: 'strip' },
    ])
  })

  test('timeline notes do not repeat the alert itself', () => {
    const rig = new Rig()
    const both = rig.change((draft) => {
      draft.put('liveHosts', 'pve2', hostNow('pve2', 'down', 3))
      draft.report('host-down', 'pve2 is down.', { host: 'pve2' })
    })
    expect(both.notes).toEqual([])
  })
})

describe('a site of many hosts', () => {
  /** Work is measured by counting reads of host state, because timing is unreliable on a busy machine. */
  function siteOf(count: number) {
    let reads = 0
    const template = POLICY.hosts[0] as HostPolicy
    const hosts = Array.from({ length: count }, (_, index) =>
      Object.defineProperty({ ...template, name: `host-${index}` }, 'levels', {
        enumerable: true,
        get: () => {
          reads += 1
          return template.levels
        },
      }),
    )
    const rig = new Rig({ ...healthySiteState(), policy: { ...POLICY, hosts }, liveHosts: {} })
    const all = (verdict: 'up' | 'down') =>
      rig.change((draft) => {
        for (const { name } of hosts) draft.put('liveHosts', name, hostNow(name, verdict, verdict === 'up' ? 0 : 3))
      })
    return { rig, all, reads: () => reads }
  }

  test('a large site with only healthy hosts causes no host reads and no changes', () => {
    const { rig, all, reads } = siteOf(1_000)
    const before = rig.state
    expect(all('up').all).toEqual([])
    expect(reads()).toBe(0)
    expect(rig.state.alerts).toBe(before.alerts)
  })

  test('a large site with only dead hosts raises one alert per host, at linear cost', () => {
    const costs = [500, 1_000].map((count) => {
      const { rig, all, reads } = siteOf(count)
      expect(all('down').alerts).toHaveLength(count)
      const before = reads()
      const { alerts } = rig.state
      expect(all('down').all).toEqual([])
      expect(rig.change().all).toEqual([])
      expect(rig.state.alerts).toBe(alerts)
      return reads() - before
    })
    expect(costs[1]).toBeLessThanOrEqual(2.1 * (costs[0] as number))
  })
})
