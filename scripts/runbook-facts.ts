// The runbook is written by hand, apart from the block quote that opens the section of each alert.
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { parseDuration } from '../src/config/values.ts'
import type { AlertDefinition } from '../src/core/alert-catalog/built-in-types.ts'
import { BUILT_IN_ALERTS } from '../src/core/alerts/own/catalog.ts'
import { CHECK_ALERTS } from '../src/core/checks/catalog.ts'
import { formatDurationText } from '../src/core/format.ts'

const RUNBOOK_PATH = 'docs/runbook.md'
/** The rules that are written by hand. Some of them have no built-in counterpart. */
const RULE_PATHS = ['deploy/prometheus/rules.yml', 'deploy/prometheus/rules-power.yml']

/** Matches the heading of an alert, which is one word, and the block quote below it if there is one. */
const HEADING_AND_FACTS = /^## (\w+)\n+(?:>.*\n)*\n*/gm

type Rule = { readonly alert?: string; readonly for?: string; readonly labels: { readonly severity: string } }

const readFile = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8')

/** Returns the runbook with the current facts of every alert, keyed by its path. */
export function generateRunbook(): Readonly<Record<string, string>> {
  return { [RUNBOOK_PATH]: insertFacts(readFile(RUNBOOK_PATH), describeAlerts()) }
}

/**
 * Writes the facts of each alert below its heading, in place of the former ones. Throws unless the sections and the alerts
 * match one to one.
 */
export function insertFacts(runbook: string, factsByAlert: ReadonlyMap<string, string>): string {
  const remaining = new Map(factsByAlert)
  const updated = runbook.replaceAll(HEADING_AND_FACTS, (_match, name: string) => {
    const facts = remaining.get(name)
    if (facts === undefined) throw new Error(`The section ${name} in ${RUNBOOK_PATH} is repeated, or names no alert.`)
    remaining.delete(name)
    return `## ${name}\n\n> ${facts}\n\n`
  })
  if (remaining.size > 0) throw new Error(`Add a section to ${RUNBOOK_PATH} for ${[...remaining.keys()].join(', ')}.`)
  return `${updated.trimEnd()}\n`
}

/** Returns the facts of each alert as one line of Markdown. A built-in alert takes precedence over the rule of its name. */
export function describeAlerts(): Map<string, string> {
  const groups: { rules: Rule[] }[] = RULE_PATHS.flatMap((path) => parse(readFile(path)).groups)
  const facts = new Map<string, string>()
  for (const rule of groups.flatMap(({ rules }) => rules)) {
    if (rule.alert !== undefined) facts.set(rule.alert, describeRule(rule))
  }
  for (const [name, alert] of Object.entries(BUILT_IN_ALERTS)) facts.set(name, describeBuiltInAlert(name, alert))
  return facts
}

function describeRule({ labels, for: wait = '0s' }: Rule): string {
  return formatHeadline([labels.severity, describeWait(parseDuration(wait) ?? 0), 'only in Prometheus'])
}

function describeBuiltInAlert(name: string, alert: AlertDefinition): string {
  const { isReportedOnce } = CHECK_ALERTS.get(name) ?? alert
  const headline = formatHeadline([
    describeGravity(alert),
    alert.kind === 'notice' ? 'sent once' : describeWait(alert.forMs),
    isReportedOnce ? 'no reminders' : undefined,
  ])
  return `${headline} ${alert.means}`
}

function describeGravity(alert: AlertDefinition): string {
  if (alert.severity !== 'critical') return alert.severity
  const exception = alert.disruptiveIf === undefined ? '' : `, or availability if ${alert.disruptiveIf}`
  return `critical (${alert.stake}${exception})`
}

const describeWait = (forMs: number) => (forMs === 0 ? undefined : `waits ${formatDurationText(forMs)}`)

function formatHeadline(parts: readonly (string | undefined)[]): string {
  const text = parts.filter((part) => part !== undefined).join(', ')
  return `**${text.charAt(0).toUpperCase()}${text.slice(1)}.**`
}
