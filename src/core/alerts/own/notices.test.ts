import { describe, expect, test } from 'vitest'
import { MINUTE, SECOND } from '../../../../test/faces/clock.ts'
import { operationOf, Rig, requestOf } from '../../../../test/own-alerts/rig.ts'

const host = { host: 'pve2', cluster: 'home' }
const about = { host: 'pve2', operation: 'plan-1' }

describe('each switching is reported once, with its reason', () => {
  test('a requested OFF is reported in the decision that commits it', () => {
    const rig = new Rig()
    rig.change((draft) => draft.put('requests', 'claim-1', requestOf(rig.now, {})))
    const off = { kind: 'off', purpose: 'operator', reason: 'new disks' } as const
    expect(rig.plan(off).alerts).toEqual([])
    const { only } = rig.plan(off, [{ offCommittedAt: rig.now }])
    expect(only).toMatchObject({ status: 'notice', severity: 'warning', startsMs: rig.now.wallMs })
    expect(only.labels).toEqual({
      alertname: 'ProxmoxSwitchedOff',
      severity: 'warning',
      ...host,
      source: 'proxmox-watchdog',
    })
    expect(only.annotations).toEqual({
      summary: 'pve2 is being switched off on request',
      description: 'Outlet strip/1 of pve2 is being turned off at the request of cli:root: new disks.',
      runbook_url: 'docs/runbook.md#proxmoxswitchedoff',
    })
    expect(rig.plan({ ...off, phase: 'holding' }, [{ offCommittedAt: rig.now, step: 'off' }]).alerts).toEqual([])
  })

  test("an OFF request that takes over a power cycle resolves the cycle's alert and sends a notice", () => {
    const rig = new Rig()
    rig.plan({}, [{ offCommittedAt: rig.now }])
    const taken = rig.plan({ kind: 'off', purpose: 'operator', reason: 'new disks' }, [{ offCommittedAt: rig.now }])
    expect(taken.words).toEqual(['ProxmoxSwitchedOff notice', 'ProxmoxPowerCycle resolved'])
  })

  test('the alert of a power cycle that is ended early states the reason', () => {
    const rig = new Rig()
    const aborted = { code: 'paused', sentence: 'Paused by root.' }
    rig.plan({ aborted, phase: 'all-on' }, [{ offCommittedAt: rig.now, step: 'turning-on' }])
    const { only } = rig.change((draft) => {
      draft.put('operations', 'plan-1', undefined)
      draft.report('switched-on', 'Outlet strip/1 of pve2 is verified on.', about)
    })
    expect(only.status).toBe('resolved')
    expect(only.annotations.description).toBe('Outlet strip/1 of pve2 is verified on. It was aborted: Paused by root.')
  })

  test('an ON gets a notice, but the end of a power cycle is reported only by its alert', () => {
    const rig = new Rig()
    rig.plan({ kind: 'on', reason: 'the disks are in' })
    const { only } = rig.report('switched-on', 'Outlet strip/1 of pve2 is verified on.', about)
    expect(only).toMatchObject({ status: 'notice', labels: { alertname: 'ProxmoxSwitchedOn', ...host } })
    expect(only.annotations.description).toContain('verified on. Reason: the disks are in.')
    rig.plan({ kind: 'cycle' })
    expect(rig.report('switched-on', 'Outlet strip/1 of pve2 is verified on.', about).words).toEqual([])
    expect(rig.report('cycle-done', 'Outlet strip/1 of pve2 is verified on.', about).words).toEqual([])
  })

  test('an outlet restored from a breadcrumb gets notices instead of a power cycle alert', () => {
    const rig = new Rig()
    const marked = operationOf(rig.now, { phase: 'all-on', request: { id: 'breadcrumb:plan-1', revision: 0 } }, [
      { offCommittedAt: rig.now, step: 'turning-on' },
    ])
    const honoured = rig.change((draft) => {
      draft.put('operations', 'plan-1', marked)
      draft.report('breadcrumb-honoured', 'Outlet strip/1 of pve2 was turned off by the watchdog.', {
        ...about,
        device: 'strip',
      })
    })
    expect(honoured.words).toEqual(['ProxmoxBreadcrumbHonoured notice'])
    expect(honoured.only.labels).toMatchObject(host)
    expect(rig.report('cycle-done', 'Outlet strip/1 of pve2 is verified on.', about).words).toEqual([
      'ProxmoxSwitchedOn notice',
    ])
  })

  test.each([
    ['cycle-cut-short', 'ProxmoxPowerCycleCutShort'],
    ['cycle-fallback', 'ProxmoxPowerCycleFallback'],
  ] as const)('the event %s is sent as a notice', (code, name) => {
    const rig = new Rig()
    const { only } = rig.report(code, 'Because.', about)
    expect(only).toMatchObject({ status: 'notice', labels: { alertname: name, ...host } })
    expect(only.annotations.description).toBe('Because.')
  })

  test('a notice about an outlet without a host is labelled with its device and outlet', () => {
    const rig = new Rig()
    const { only } = rig.plan({ kind: 'off', target: 'outlet:strip/3' }, [
      { ref: { device: 'strip', outlet: '3' }, offCommittedAt: rig.now },
    ])
    expect(only.labels).toMatchObject({ device: 'strip', outlet: '3' })
    expect(only.labels.host).toBeUndefined()
    expect(only.annotations.summary).toBe('outlet strip/3 is being switched off on request')
  })
})

describe('manual switching', () => {
  const off = (rig: Rig, key: string) =>
    rig.change((draft) => draft.put('outlets', key, { key, manuallyOffSince: rig.now, lastState: 'off' }))

  test('a manually switched outlet is reported with its host', () => {
    const rig = new Rig()
    const { only } = off(rig, 'strip/1')
    expect(only.labels).toMatchObject({ alertname: 'OutletSwitchedByPerson', device: 'strip', outlet: '1', ...host })
    expect(only.annotations.summary).toBe('Outlet strip/1 has turned off')
    rig.pass(MINUTE)
    const on = rig.report('person-switched-on', 'Outlet strip/1 of pve2 is on again.', { device: 'strip', outlet: '1' })
    expect(on.only.annotations.summary).toBe('Outlet strip/1 is on again')
    expect(on.only.fingerprint).toBe(only.fingerprint)
  })

  test('a manually switched outlet that is not configured is not reported', () => {
    const rig = new Rig()
    expect(off(rig, 'strip/17').alerts).toEqual([])
    expect(off(rig, 'strip/3').words).toEqual(['OutletSwitchedByPerson notice'])
  })

  test('two outlets that are switched manually at once get two notices', () => {
    const rig = new Rig()
    const both = rig.change((draft) => {
      for (const key of ['strip/1', 'strip/2']) draft.put('outlets', key, { key, manuallyOffSince: rig.now })
    })
    expect(both.words).toEqual(['OutletSwitchedByPerson notice', 'OutletSwitchedByPerson notice'])
  })
})

describe('lateness', () => {
  test('lateness is reported at most every ten minutes, even across restarts, but an exit always is', () => {
    const rig = new Rig()
    const late = () => rig.report('watchdog-late', 'A round started 20000 ms late.').words
    expect(late()).toEqual(['WatchdogLate notice'])
    rig.pass(5 * MINUTE)
    expect(late()).toEqual([])
    expect(rig.report('watchdog-late-exit', 'Three rounds were lost.').words).toEqual(['WatchdogLate notice'])
    rig.restart()
    expect(late()).toEqual([])
    rig.pass(5 * MINUTE)
    expect(late()).toEqual(['WatchdogLate notice'])
  })

  test('two notices at the same instant stay distinct', () => {
    const rig = new Rig()
    rig.pass(0.4 * SECOND)
    const both = rig.change((draft) => {
      draft.report('watchdog-late', 'Late.')
      draft.report('watchdog-suspended', 'It stood still.')
    })
    const [first, second] = both.alerts
    expect(first?.fingerprint).toBe(second?.fingerprint)
    expect(second?.startsMs).toBe((first?.startsMs ?? 0) + 1)
  })

  test('lateness is not reported if its alert is disabled', () => {
    const rig = new Rig()
    rig.reload({ disabledAlerts: ['WatchdogLate'] })
    expect(rig.report('watchdog-late', 'Late.').words).toEqual([])
  })
})
