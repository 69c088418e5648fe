import { describe, expect, test } from 'vitest'
import { ago, ahead, HOUR, MINUTE } from '../../../../test/faces/clock.ts'
import { Rig } from '../../../../test/own-alerts/rig.ts'

describe('an outlet that must be turned on', () => {
  const turningOn = (rig: Rig) => ({ phase: 'all-on' as const, turningOnSince: rig.now, mustBeOnBy: ago(MINUTE) })

  test('an overdue ON gets one more minute before the emergency alert fires', () => {
    const rig = new Rig()
    const begun = rig.plan(turningOn(rig), [{ step: 'turning-on', offCommittedAt: ago(HOUR) }])
    expect(begun.words).toEqual(['ProxmoxPowerCycle firing'])
    expect(rig.wakeInMs).toBe(MINUTE)
    rig.pass(MINUTE)
    expect(rig.change().words).toEqual(['ProxmoxOutletNotOn firing'])
  })

  test('a stuck operation raises the emergency alert regardless of its deadline', () => {
    const rig = new Rig()
    const stuck = rig.plan({ phase: 'stuck', kind: 'on', mustBeOnBy: undefined }, [{ step: 'turning-on' }])
    expect(stuck.words).toEqual(['ProxmoxOutletNotOn firing'])
    expect(stuck.only.severity).toBe('emergency')
  })

  test('no emergency alert fires before the deadline, or for an outlet that was never turned off', () => {
    const rig = new Rig()
    rig.plan({ phase: 'all-on', turningOnSince: ago(HOUR), mustBeOnBy: ahead(MINUTE) }, [{ offCommittedAt: ago(HOUR) }])
    expect(rig.state.alerts['ProxmoxOutletNotOn/pve2']).toBeUndefined()
    rig.plan({ ...turningOn(rig), turningOnSince: ago(HOUR) }, [{ step: 'on' }])
    expect(rig.state.alerts['ProxmoxOutletNotOn/pve2']).toBeUndefined()
  })

  test('the alert for an outlet without an operation names the outlet, and resolves when it is seen on', () => {
    const rig = new Rig()
    const about = { host: 'pve9', device: 'strip', outlet: '3' }
    const { only } = rig.report('breadcrumb-orphaned', 'Outlet strip/3 of pve9 was turned off by the watchdog.', about)
    expect(only).toMatchObject({ status: 'firing', severity: 'emergency', labels: { device: 'strip', outlet: '3' } })
    rig.device({ readings: { '3': { state: 'on', at: rig.now } } })
    rig.pass(MINUTE)
    expect(rig.change().only.status).toBe('resolved')
  })
})
