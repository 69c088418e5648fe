import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { CHECK_ALERTS } from '../../src/core/checks/catalog.ts'
import { SILENCING_TAGS_PATTERN } from '../../src/core/cluster/guest-state.ts'
import { METRICS } from '../../src/http/metrics/table.ts'
import { testRulesWithPromtool } from './promtool-rules.ts'

const path = (relative: string) => new URL(relative, import.meta.url).pathname
const RULES = path('../../deploy/prometheus/rules-proxmox.yml')
const RULE_TESTS = path('../../deploy/prometheus/rules-proxmox.test.yml')
const RUNBOOK = path('../../docs/runbook.md')
const EXPORTER = path('../fixtures/pve/exporter-metrics.txt')

type Rule = { alert: string; expr: string; labels: { severity: string }; annotations: Record<string, string> }
const groups: { rules: Rule[] }[] = parse(readFileSync(RULES, 'utf8')).groups
const rules = groups.flatMap((group) => group.rules)

describe('alert rules about clusters', () => {
  it('the cluster rules match the watchdog’s own alerts and their severities', () => {
    const own = [...CHECK_ALERTS]
    const reported = Object.fromEntries(rules.map(({ alert, labels }) => [alert, labels.severity]))
    expect(reported).toEqual(Object.fromEntries(own.map(([name, { severity }]) => [name, severity])))
  })

  it('the cluster rules use only metrics that exist', () => {
    const exported = readFileSync(EXPORTER, 'utf8')
    for (const { expr } of rules) {
      for (const name of expr.match(/proxmox_watchdog_\w+|node_reboot_required/g) ?? []) {
        expect(Object.keys(METRICS)).toContain(name)
      }
      for (const name of expr.match(/\bpve_\w+/g) ?? []) expect(exported).toContain(`# TYPE ${name} `)
    }
  })

  it('the cluster rules are silenced by the same tags as the watchdog’s own alerts', () => {
    const down = rules.find(({ alert }) => alert === 'PveGuestDown')?.expr ?? ''
    expect(down).toContain('tags!~"(.*;)?(no-alert|maintenance)(;.*)?"')
    expect(SILENCING_TAGS_PATTERN.source).toBe('^(?:.*;)?(?:no-alert|maintenance)(?:;.*)?$')
  })
})

describe('the runbook', () => {
  const anchors = [...readFileSync(RUNBOOK, 'utf8').matchAll(/^## (\w+)$/gm)].map(([, name]) => name?.toLowerCase())

  it.each([...CHECK_ALERTS.keys()])('the runbook has a section for %s', (name) => {
    expect(anchors).toContain(name.toLowerCase())
  })

  it('the cluster rules link to the runbook', () => {
    for (const { alert, annotations } of rules) {
      expect(annotations.runbook_url).toBe(`docs/runbook.md#${alert.toLowerCase()}`)
    }
  })
})

testRulesWithPromtool('rules about clusters', RULES, RULE_TESTS)
