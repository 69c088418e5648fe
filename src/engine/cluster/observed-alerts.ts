import { formatFinding } from '../../core/alert-catalog/text.ts'
import { findGravityChange, withoutBriefFaults } from '../../core/alert-catalog/worsening.ts'
import { FIRST_READINGS_MS } from '../../core/alerts/own/lifecycle.ts'
import { CHECK_ALERTS, isCheckAlert } from '../../core/checks/catalog.ts'
import type { OpenAlert, SourceKind } from '../../core/checks/frame/check.ts'
import type { AlertObservation, CoolingAlert } from '../../core/checks/frame/evaluate.ts'
import { withoutDurations, withoutFigures } from '../../core/format.ts'
import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../../core/time.ts'
import type { ClusterMonitorDeps } from './deps.ts'

type AlertConditionReporterDeps = Pick<ClusterMonitorDeps, 'alerts' | 'dispatch' | 'clock'>

/**
 * Forwards the alert conditions found by the health checks to the core, and suppresses duplicates. After a restart, the
 * core's stored alert records show which conditions were already reported.
 */
export class AlertConditionReporter {
  readonly #deps: AlertConditionReporterDeps
  readonly #startedAt: Instant
  /**
   * The alert conditions that were reported as active. Metrics and views need this copy, because the core stores no
   * record if the alert is disabled or this instance is a follower.
   */
  readonly #reported = new Map<string, AlertObservation & { readonly since: Instant }>()
  /** The words of each firing alert whose stored text is outdated, and since when they have been the same. */
  readonly #newTexts = new Map<string, { readonly words: string; readonly since: Instant }>()
  /** Since when each fault in the `extent` of an alert has been found. */
  readonly #faultTimes = new Map<string, ReadonlyMap<string, Instant>>()
  /** The conditions that must be reported again even if they have not changed. */
  #keysToResend = new Set<string>()

  constructor(deps: AlertConditionReporterDeps) {
    this.#deps = deps
    this.#startedAt = deps.clock.now()
  }

  /** Returns the alerts that were reported as active and have not been resolved yet. */
  open(): readonly OpenAlert[] {
    const open: OpenAlert[] = []
    const records = this.#deps.alerts()
    for (const { name, subject, state, since, raised } of Object.values(records)) {
      if (raised?.holds !== true || !isCheckAlert(name)) continue
      const { sentence, labels, facts } = raised
      open.push({ name, subject, since, firing: state === 'firing', sentence, labels, facts })
    }
    const now = this.#deps.clock.now()
    for (const [key, { name, subject, since, sentence, labels, facts }] of this.#reported) {
      if (records[key]?.raised?.holds === true) continue
      const firing = elapsedMs(since, now) >= (facts?.forMs ?? CHECK_ALERTS.get(name)?.forMs ?? 0)
      open.push({ name, subject, since, firing, sentence, labels, facts })
    }
    return open
  }

  /** Returns the flapping alerts whose problem has gone, each as the observation that would renew it. */
  listCoolingDown(): readonly CoolingAlert[] {
    // A new process would renew them all, only because it has not read anything yet.
    if (elapsedMs(this.#startedAt, this.#deps.clock.now()) < FIRST_READINGS_MS) return []
    return Object.values(this.#deps.alerts()).flatMap(({ name, subject, flapping, raised, overSince }) =>
      flapping === true && raised?.holds === false && isCheckAlert(name)
        ? [{ name, subject, holds: true, sentence: '', overSince }]
        : [],
    )
  }

  /** Reports the alert conditions that have changed. */
  reportFindings(findings: readonly AlertObservation[], open: readonly OpenAlert[]): void {
    const firing = new Set(open.filter((alert) => alert.firing).map(keyOf))
    for (const observation of findings) {
      const key = keyOf(observation)
      const finding = this.#followFaults(observation, firing.has(key))
      const previous = this.#reported.get(key)
      const mustResend = this.#keysToResend.delete(key)
      if (finding.holds) {
        const isUnchanged =
          previous !== undefined &&
          formatFinding(previous) === formatFinding(finding) &&
          previous.facts?.forMs === finding.facts?.forMs
        const stored = this.#deps.alerts()[key]?.raised
        const hasNewGravity = stored !== undefined && findGravityChange(stored.facts, finding.facts) !== undefined
        if (!isUnchanged) this.#reported.set(key, { ...finding, since: previous?.since ?? this.#deps.clock.now() })
        const isDue = firing.has(key) ? this.#followText(finding) : !isUnchanged
        if (previous !== undefined && !mustResend && !isDue && !hasNewGravity) continue
      } else {
        this.#reported.delete(key)
        if (this.#deps.alerts()[key] === undefined) continue
      }
      this.#newTexts.delete(key)
      this.#deps.dispatch({ kind: 'observed', ...finding })
    }
  }

  #followFaults(finding: AlertObservation, isFiring: boolean): AlertObservation {
    const key = keyOf(finding)
    const { facts } = finding
    const known = this.#faultTimes.get(key)
    this.#faultTimes.delete(key)
    if (!isFiring || typeof facts?.extent !== 'object') return finding
    const now = this.#deps.clock.now()
    const times = new Map(facts.extent.map((fault) => [fault, known?.get(fault) ?? now]))
    this.#faultTimes.set(key, times)
    const agesMs = new Map([...times].map(([fault, since]) => [fault, elapsedMs(since, now)]))
    return { ...finding, facts: withoutBriefFaults(this.#deps.alerts()[key]?.raised?.facts, facts, agesMs) }
  }

  /**
   * Returns true if a firing alert should get the finding's text. New words must last, because a gap in the data can
   * drop a detail. Each text costs a write, so new figures wait longer, and an age is no news.
   */
  #followText(finding: AlertObservation): boolean {
    const key = keyOf(finding)
    const [stored, found] = [formatFinding(this.#deps.alerts()[key]?.raised ?? finding), formatFinding(finding)]
    if (stored === found || withoutDurations(stored) === withoutDurations(found)) {
      this.#newTexts.delete(key)
      return false
    }
    const now = this.#deps.clock.now()
    const words = withoutFigures(found)
    const known = this.#newTexts.get(key)
    const since = known?.words === words ? known.since : now
    this.#newTexts.set(key, { words, since })
    return elapsedMs(since, now) >= (words === withoutFigures(stored) ? HOUR_MS : MINUTE_MS)
  }

  /** Resolves the alerts of clusters or Backup Servers that are no longer monitored. */
  resolveUnmonitored(kind: SourceKind, monitored: readonly string[]): void {
    for (const { name, subject } of this.open()) {
      const source = subject.split('/')[0] ?? ''
      if (!isCheckAlert(name) || CHECK_ALERTS.get(name)?.source !== kind || monitored.includes(source)) continue
      const sentence = `${kind === 'cluster' ? 'Cluster' : 'Backup Server'} ${source} is no longer monitored.`
      this.reportFindings([{ name, subject, holds: false, sentence }], [])
    }
  }

  /** Causes all alert conditions to be reported again, because a configuration reload may have enabled an alert. */
  markAllForResend(): void {
    this.#keysToResend = new Set(this.#reported.keys())
  }
}

function keyOf({ name, subject }: { readonly name: string; readonly subject: string }): string {
  return `${name}/${subject}`
}
