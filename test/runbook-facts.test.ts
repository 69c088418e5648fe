import { expect, test } from 'vitest'
import { describeAlerts, insertFacts } from '../scripts/runbook-facts.ts'

const FACTS = new Map([['HostDown', 'New.']])

test.each([
  ['are added to a new section', '## HostDown\n\nAdvice.\n', '## HostDown\n\n> New.\n\nAdvice.\n'],
  ['replace the former ones', '## HostDown\n\n> Old,\n> wrapped.\n\nAdvice.\n', '## HostDown\n\n> New.\n\nAdvice.\n'],
  ['do not swallow advice that touches the heading', '## HostDown\nAdvice.\n', '## HostDown\n\n> New.\n\nAdvice.\n'],
  ['leave a later quote alone', '## HostDown\n\n> Old.\n\n> Quote.\n', '## HostDown\n\n> New.\n\n> Quote.\n'],
  ['skip other headings', '## More alerts\n\n## HostDown\n', '## More alerts\n\n## HostDown\n\n> New.\n'],
])('the facts of an alert %s', (_situation, runbook, expected) => {
  expect(insertFacts(runbook, FACTS)).toBe(expected)
})

test.each([
  ['an alert without a section', '# Runbook\n', 'Add a section to docs/runbook.md for HostDown.'],
  ['a section without an alert', '## HostDown\n\n## HostUp\n', 'The section HostUp'],
  ['a repeated section', '## HostDown\n\n## HostDown\n', 'The section HostDown'],
])('the generator of the runbook refuses %s', (_situation, runbook, message) => {
  expect(() => insertFacts(runbook, FACTS)).toThrow(message)
})

test.each([
  ['UpsOverload', '**Critical (availability), waits 5 s.** A UPS is overloaded.'],
  ['ProxmoxSwitchedOff', '**Warning, sent once.** A host'],
  ['PveGuestRebooting', '**Warning, no reminders.** A guest'],
  ['PveZfsPoolDegraded', '**Critical (data, or availability if the pool has stopped).** A ZFS pool'],
  ['ProxmoxWatchdogDown', '**Warning, waits 5 min, only in Prometheus.**'],
])('the facts of %s read "%s"', (name, facts) => {
  expect(describeAlerts().get(name)).toContain(facts)
})
