import { CLUSTER_ALERTS } from '../../core/alert-catalog/cluster-table.ts'
import type { AlertObservation, OpenAlert } from '../../core/cluster/conditions/judge.ts'
import type { ClusterMonitorParts } from './parts.ts'

/**
 * Reports each change of a cluster alert to the core exactly once. Earlier reports are read from the core's alert rows,
 * which survive a restart.
 */
export class ObservedAlerts {
  readonly #parts: Pick<ClusterMonitorParts, 'alerts' | 'feed'>
  /**
   * The message of each alert condition that was reported as active. It is kept here because the core stores nothing
   * for a disabled alert.
   */
  #reported = new Map<string, string>()

  constructor(parts: Pick<ClusterMonitorParts, 'alerts' | 'feed'>) {
    this.#parts = parts
  }

  /** Returns the alerts that were reported as active and have not been resolved yet. */
  open(): readonly OpenAlert[] {
    const open: OpenAlert[] = []
    for (const { name, subject, state, raised } of Object.values(this.#parts.alerts())) {
      if (raised?.holds === true && Object.hasOwn(CLUSTER_ALERTS, name))
        open.push({ name, subject, firing: state === 'firing' })
    }
    return open
  }

  /** Reports the alert conditions that have changed. `findings` must cover all clusters. */
  reportFindings(findings: readonly AlertObservation[], open: readonly OpenAlert[]): void {
    const firing = new Set(open.filter((alert) => alert.firing).map(keyOf))
    const known = new Set(open.map(keyOf))
    const before = this.#reported
    this.#reported = new Map([...before].filter(([key]) => known.has(key)))
    for (const finding of findings) {
      const { holds, sentence } = finding
      const key = keyOf(finding)
      if (!holds) {
        this.#reported.delete(key)
        firing.delete(key)
        before.delete(key)
        this.#parts.feed({ kind: 'observed', ...finding })
        continue
      }
      const said = before.get(key)
      this.#reported.set(key, sentence)
      // The text of a firing alert is final. Only a pending alert can still change its text.
      if (said === sentence || (said !== undefined && firing.has(key))) continue
      this.#parts.feed({ kind: 'observed', ...finding })
    }
  }

  /** Resolves the alerts of clusters that are no longer monitored. */
  resolveUnmonitored(clusters: readonly string[]): void {
    for (const { name, subject } of this.open()) {
      const cluster = subject.split('/')[0] ?? ''
      if (clusters.includes(cluster)) continue
      const sentence = `Cluster ${cluster} is no longer monitored.`
      this.#parts.feed({ kind: 'observed', name: name as keyof typeof CLUSTER_ALERTS, subject, holds: false, sentence })
    }
  }

  /** Causes all alert conditions to be reported again, because a configuration reload may have enabled an alert. */
  forget(): void {
    this.#reported.clear()
  }
}

function keyOf({ name, subject }: { readonly name: string; readonly subject: string }): string {
  return `${name}/${subject}`
}
