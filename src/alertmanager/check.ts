import { criticalIsDelivered, inhibitsEverywhere } from './checks/critical.ts'
import { deadManInhibited, deadMansSwitch } from './checks/dead-man.ts'
import { receiversOfRoutes, receiversThemselves } from './checks/receivers.ts'
import { twoRelays } from './checks/relays.ts'
import { repeatEqualsGroup, rootRoute, timeIntervals, unreachedRoutes } from './checks/structure.ts'
import { addresses, redirectsFollowed, sendResolved, truncation } from './checks/webhooks.ts'
import type { Source } from './entry.ts'
import type { Finding } from './finding.ts'
import type { Labels } from './matcher-types.ts'
import { type Check, type CheckOptions, CRITICAL, deadManLabels, type Model, modelOf, waysOf } from './model.ts'
import { periodMs } from './routes.ts'

const CHECKS: readonly Check[] = [
  rootRoute,
  receiversOfRoutes,
  receiversThemselves,
  unreachedRoutes,
  timeIntervals,
  deadMansSwitch,
  deadManInhibited,
  criticalIsDelivered,
  inhibitsEverywhere,
  repeatEqualsGroup,
  twoRelays,
  sendResolved,
  truncation,
  addresses,
  redirectsFollowed,
]

export type PlacedFinding = Finding & { readonly line?: number; readonly column?: number }

/** A receiver that an alert is routed to, and how often the notification repeats while the alert keeps firing. */
export type Way = { readonly receiver: string; readonly tellsSomebody: boolean; readonly everyMs: number }

export type Report = {
  /** The findings, sorted by their position in the file. */
  readonly findings: readonly PlacedFinding[]
  readonly deadMan: readonly Way[]
  readonly critical: readonly Way[]
  readonly model: Model
}

/** Interprets a parsed alertmanager.yml as Alertmanager does and reports its pitfalls. It never throws. */
export function checkAlertmanager(source: Source, options: CheckOptions): Report {
  const findings: Finding[] = []
  const model = modelOf(source, options, findings)
  for (const check of CHECKS) findings.push(...check(model))
  return {
    findings: placed(findings, source),
    deadMan: ways(model, deadManLabels(options)),
    critical: ways(model, CRITICAL),
    model,
  }
}

/** Adds a line and column to each finding, removes duplicates and sorts the findings by position. */
export function placed(findings: readonly Finding[], source: Source): readonly PlacedFinding[] {
  const seen = new Set<string>()
  return findings
    .map((one): PlacedFinding => ({ ...one, ...source.position(one.path, one.at) }))
    .filter(({ line, column, code, sentence }) => {
      const key = `${line}:${column} ${code} ${sentence}`
      return !seen.has(key) && seen.add(key)
    })
    .sort((a, b) => (a.line ?? 0) - (b.line ?? 0) || (a.column ?? 0) - (b.column ?? 0))
}

function ways(model: Model, labels: Labels): readonly Way[] {
  const { all, notifying } = waysOf(model, labels)
  return all.map((route) => ({
    receiver: route.receiver,
    tellsSomebody: notifying.includes(route),
    everyMs: periodMs(route),
  }))
}
