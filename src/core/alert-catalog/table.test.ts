import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { BUILT_IN_ALERTS, isCheckAlert } from '../checks/catalog.ts'
import { type BuiltInAlertName, buildRunbookLink } from './table.ts'

const runbook = readFileSync(new URL('../../../docs/runbook.md', import.meta.url), 'utf8')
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

  test('an alert that is reported on every occurrence is neither damped nor kept firing', () => {
    for (const name of names) {
      const alert = BUILT_IN_ALERTS[name]
      if (alert !== undefined && 'everyTime' in alert && alert.everyTime === true)
        expect([name, alert.keepFiringMs]).toEqual([name, 0])
    }
  })
})
