import { describe, expect, it } from 'vitest'
import { ago, MINUTE, NOON, SECOND } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { onBattery, outageOf, UPS } from '../../../test/faces/ups-situation.ts'
import type { State } from '../../core/state/types.ts'
import type { UpsControl } from '../../ports/ups.ts'
import { formatLabels } from '../metric-text.ts'
import { collectUps, renderNutMetrics } from './collect-ups.ts'
import type { SampleRecorder } from './table.ts'

function samples(state: State): Record<string, number> {
  const found: Record<string, number> = {}
  const put: SampleRecorder = (name, labels, value) => {
    found[`${name.replace('proxmox_watchdog_', '')}${formatLabels(labels)}`] = value
  }
  collectUps(state, NOON, put)
  return found
}

const unresponsive = (state: State): State => {
  const { rack } = state.liveUps
  if (rack === undefined) return state
  const heard = rack.heard === undefined ? {} : { heard: { ...rack.heard, at: ago(5 * MINUTE) } }
  const reading = { ups: 'rack', at: ago(SECOND), hearing: 'unreachable', connection: 1, status: [] } as const
  return { ...state, liveUps: { rack: { ...rack, ...heard, reading, silentSince: ago(4 * MINUTE) } } }
}

describe('metrics of UPSes', () => {
  it('there are no UPS metrics if no UPS is configured', () => {
    expect(samples(healthySiteState())).toEqual({})
  })

  it('the UPS metrics show the power source and the battery budget', () => {
    expect(samples(onBattery(healthySiteState()))).toMatchObject({
      'ups_heard{ups="rack"}': 1,
      'ups_heard_age_seconds{ups="rack"}': 1,
      'ups_on_battery{ups="rack"}': 1,
      'ups_on_battery_seconds{ups="rack"}': 360,
      'ups_low_battery{ups="rack"}': 0,
      'ups_forced_shutdown{ups="rack"}': 0,
      'ups_login_refused{ups="rack"}': 0,
      'ups_budget_need_seconds{ups="rack"}': 270,
      'ups_budget_margin_seconds{ups="rack"}': 1200 - 270 - 120,
      power_plan_obstacles: 0,
    })
  })

  it('a stage that the plan has added to the configured ones has its metric', () => {
    const outage = outageOf({})
    const plan = { name: 'after-last', shedTags: [], hosts: [] }
    const stages = [...outage.stages, { name: plan.name, plan, begunAt: ago(SECOND) }]
    const state = { ...onBattery(healthySiteState()), powerOutages: { [outage.id]: { ...outage, stages } } }
    expect(samples(state)).toMatchObject({ 'power_failure_stage_begun{stage="after-last"}': 1 })
  })

  it('the UPS metrics show the progress of the plan', () => {
    const found = samples(onBattery(healthySiteState()))
    expect(found).toMatchObject({
      'power_failure{phase="on-battery"}': 1,
      'power_failure{phase="returning"}': 0,
      power_failure_seconds: 360,
      'power_failure_stage_begun{stage="secondaries"}': 1,
      'power_failure_stage_begun{stage="last"}': 0,
      'power_failure_host_step{host="pve2",cluster="home",step="shutting-down"}': 1,
      'power_failure_host_step{host="pve2",cluster="home",step="off"}': 0,
      'power_failure_host_step{host="pve1",cluster="home",step="running"}': 1,
      'power_failure_host_not_back{host="pve2",cluster="home"}': 0,
    })
    const late = outageOf({ step: 'starting', lateReported: true })
    const state = { ...onBattery(healthySiteState()), powerOutages: { late: { ...late, id: 'late' } } }
    expect(samples(state)).toMatchObject({ 'power_failure_host_not_back{host="pve2",cluster="home"}': 1 })
  })

  it('a UPS that stops responding stays on battery if it was on battery, and becomes unknown if it was on mains', () => {
    const state = onBattery(healthySiteState())
    expect(samples(unresponsive(state))).toMatchObject({ 'ups_heard{ups="rack"}': 0, 'ups_on_battery{ups="rack"}': 1 })
    const { rack } = state.upsUnits
    const onMains = {
      ...state,
      upsUnits: { rack: { ...(rack as NonNullable<typeof rack>), supply: 'mains' as const } },
    }
    const found = samples(unresponsive(onMains))
    expect(found['ups_on_battery{ups="rack"}']).toBeUndefined()
    expect(found['ups_heard{ups="rack"}']).toBe(0)
  })

  it('the UPS metrics exist before the first reading', () => {
    const { liveUps: _, upsUnits: __, powerOutages: ___, ...state } = onBattery(healthySiteState())
    const fresh = samples({ ...state, liveUps: {}, upsUnits: {}, powerOutages: {} })
    expect(fresh).toMatchObject({ 'ups_heard{ups="rack"}': 0, 'power_failure{phase="on-battery"}': 0 })
    expect(Object.keys(fresh).some((name) => name.startsWith('ups_heard_age'))).toBe(false)
  })
})

describe('the metrics of nut_exporter', () => {
  const variables: Record<string, string> = {
    'battery.charge': '70',
    'battery.charge.low': '20',
    'input.voltage': '230.4',
    'ups.load': '25',
    'ups.status': 'OB DISCHRG',
    'ups.beeper.status': 'enabled',
    'ups.productid': '0002',
    'device.model': 'Smart-UPS "1500"',
    'device.mfr': 'APC',
    'device.serial': '12345678',
    'battery.charge-low': '21',
    'strange name': '1',
  }
  const control = { variables: () => variables } as unknown as UpsControl
  const lines = (state: State) =>
    renderNutMetrics(state, NOON, control)
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))

  it('the nut_exporter metrics include each numeric variable, each flag and the device', () => {
    const found = lines(onBattery(healthySiteState()))
    expect(found).toContain('network_ups_tools_battery_charge{ups="rack"} 70')
    expect(found).toContain('network_ups_tools_input_voltage{ups="rack"} 230.4')
    expect(found).toContain('network_ups_tools_ups_status{ups="rack",flag="OB"} 1')
    expect(found).toContain('network_ups_tools_ups_status{ups="rack",flag="OL"} 0')
    expect(found).toContain('network_ups_tools_ups_status{ups="rack",flag="DISCHRG"} 1')
    expect(found.find((line) => line.includes('device_info'))).toContain(
      'model="Smart-UPS \\"1500\\"",mfr="APC",serial=""',
    )
  })

  it('the nut_exporter metrics contain no serial number and no duplicate sample', () => {
    const found = lines(onBattery(healthySiteState()))
    expect(found.join('\n')).not.toContain('12345678')
    expect(found.join('\n')).not.toMatch(/productid|strange|beeper/)
    const names = found.map((line) => line.replace(/ \S+$/, ''))
    expect(new Set(names).size).toBe(names.length)
  })

  it('the nut_exporter metrics omit a UPS that is not responding, and are empty without a UPS', () => {
    expect(renderNutMetrics(unresponsive(onBattery(healthySiteState())), NOON, control)).toBe('')
    expect(renderNutMetrics(healthySiteState(), NOON, control)).toBe('')
    expect(renderNutMetrics(onBattery(healthySiteState()), NOON, undefined)).toBe('')
    expect(UPS.units).toHaveLength(1)
  })
})
