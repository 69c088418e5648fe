import { readFileSync } from 'node:fs'
import { describe, expect, expectTypeOf, test } from 'vitest'
import { type BuiltInAlertName, CHECK_ALERT_NAMES } from '../../alert-catalog/names.ts'
import { buildRunbookLink } from '../../alert-catalog/table.ts'
import { ALL_CHECKS, isCheckAlert } from '../../checks/catalog.ts'
import { BUILT_IN_ALERTS, findAlertCondition, LASTING_ALERTS } from './catalog.ts'
import type { OwnAlert } from './declaration.ts'
import type { SITE_ALERTS } from './site-conditions.ts'
import { TRIGGERS } from './triggers.ts'
import type { POWER_ALERTS } from './ups-conditions.ts'

const runbook = readFileSync(new URL('../../../../docs/runbook.md', import.meta.url), 'utf8')
const names = Object.keys(BUILT_IN_ALERTS) as BuiltInAlertName[]

describe('the alert catalog', () => {
  test.each(names.filter((name) => !isCheckAlert(name)))(
    '%s has a description and a section in the runbook',
    (name) => {
      expect(name).toMatch(/^(?:Proxmox|Outlet|Power|Kasa|Ups|Update|Guest|Image|Watchdog)(?:[A-Z]+[a-z]+)+$/)
      expect(BUILT_IN_ALERTS[name]?.means).toMatch(/\.$/)
      const { pathname, hash } = new URL(buildRunbookLink(name), 'https://example.org')
      expect(pathname).toBe('/docs/runbook.md')
      const headings = [...runbook.matchAll(/^## (.+)$/gm)].map((match) => `#${match[1]?.toLowerCase()}`)
      expect(headings).toContain(hash)
    },
  )

  test('the alert of a check that is reported only once says so in its definition, which a new leader reads', () => {
    expect(findAlertCondition('PveGuestLeftDown')?.alert.isReportedOnce).toBe(true)
    expect(findAlertCondition('PveGuestDown')?.alert.isReportedOnce).toBeUndefined()
  })

  test('a declaration that lacks a part does not compile', () => {
    type Lasting = typeof POWER_ALERTS.UpsOnBattery
    type Raised = typeof SITE_ALERTS.WatchdogHttpUnavailable
    type Notice = Pick<
      typeof POWER_ALERTS.PowerFailure,
      'kind' | 'severity' | 'stake' | 'about' | 'means' | 'forMs' | 'keepFiringMs' | 'summary'
    >
    expectTypeOf<Lasting | Raised | (Notice & { events: ['update-ended'] })>().toExtend<OwnAlert>()
    expectTypeOf<Omit<Lasting, 'trigger'>>().not.toExtend<OwnAlert>()
    expectTypeOf<Omit<Lasting, 'describeResolution'>>().not.toExtend<OwnAlert>()
    expectTypeOf<Omit<typeof POWER_ALERTS.UpsLowBattery, 'stake'>>().not.toExtend<OwnAlert>()
    expectTypeOf<Omit<Raised, 'onEvent'>>().not.toExtend<OwnAlert>()
    expectTypeOf<Notice>().not.toExtend<OwnAlert>()
    expectTypeOf<Notice & { events: [] }>().not.toExtend<OwnAlert>()
  })

  test('every trigger watches something and is used', () => {
    const used = new Set(LASTING_ALERTS.flatMap((alert) => (alert.kind === 'condition' ? [alert.trigger] : [])))
    const watching = Object.entries(TRIGGERS).filter(([, trigger]) => Object.keys(trigger).length > 0)
    expect(used).toEqual(new Set(watching.map(([name]) => name)))
  })

  test('an alert that is reported on every occurrence is neither damped nor kept firing', () => {
    for (const name of names) {
      const alert = BUILT_IN_ALERTS[name]
      if (alert !== undefined && 'everyTime' in alert && alert.everyTime === true)
        expect([name, alert.keepFiringMs]).toEqual([name, 0])
    }
  })
})

test('the list of the checks’ alerts equals their declarations', () => {
  expect(CHECK_ALERT_NAMES).toEqual(ALL_CHECKS.flatMap(({ alerts }) => Object.keys(alerts)).sort())
})
