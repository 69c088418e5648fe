import type { Daemon } from '../../ports/daemon.ts'
import { formatLabels, MetricText } from '../metric-text.ts'
import { listCheckResultsBySource } from '../views/checks.ts'
import { checkCurrentClusters } from '../views/cluster-models.ts'
import { collectAlerts } from './collect-alerts.ts'
import { collectChecks } from './collect-checks.ts'
import { collectCluster, collectGuestResets, collectNodeAlerts } from './collect-cluster.ts'
import { collectHosts, collectPower, collectProbes } from './collect-hosts.ts'
import { collectImages } from './collect-images.ts'
import { collectPatching, collectUpdates } from './collect-updates.ts'
import { collectUps, renderNutMetrics } from './collect-ups.ts'
import { collectWatchdog, EventCounters } from './collect-watchdog.ts'
import { cacheSlowRender } from './render-cache.ts'
import { METRICS, type Metric } from './table.ts'

export type Metrics = {
  readonly contentType: string
  /** Returns the text of one scrape. */
  scrape(): Promise<string>
  close(): void
}

export function createMetrics(daemon: Daemon): Metrics {
  const counters = new EventCounters(daemon)
  return {
    contentType: 'text/plain; version=0.0.4; charset=utf-8',
    scrape: cacheSlowRender(
      () => renderAllMetrics(daemon, counters),
      () => daemon.now().monoMs,
    ),
    close: () => counters.close(),
  }
}

/**
 * Renders all metrics from the current state. If a host is removed, its series disappear from the next scrape. The long
 * steps run in separate turns of the event loop, so that a scrape does not delay a round.
 */
async function renderAllMetrics(daemon: Daemon, counters: EventCounters): Promise<string> {
  const families = new MetricFamilies()
  const { put } = families
  const state = daemon.state()
  const now = daemon.now()
  collectHosts(state, put)
  collectProbes(state, daemon.probeStats(), put)
  collectPower(state, now, put)
  if (daemon.alerting !== undefined) collectAlerts(daemon.alerting.status(), now, put)
  collectGuestResets(daemon.guestWatchdogs?.()?.resets() ?? [], put)
  collectNodeAlerts(state, put)
  collectUps(state, now, put)
  collectUpdates(state, put)
  collectPatching(daemon.patchRuns?.() ?? [], put)
  collectWatchdog(daemon, put)
  collectImages(daemon.images?.(), put)
  counters.collect(state, put)
  const clusters = await checkCurrentClusters(daemon)
  for (const cluster of clusters) collectCluster(cluster, state, put)
  for (const source of listCheckResultsBySource(daemon, clusters)) await collectChecks(source, put)
  return `${families}${renderNutMetrics(state, now, daemon.upsControl?.())}`
}

/**
 * Collects the samples of one scrape directly as text. A client library's metric registry would create and look up an
 * object for every series at every scrape, and a large site has many thousands of series.
 */
class MetricFamilies {
  readonly #samples = new Map<string, MetricText>()
  /** Caches the most recent label text, because consecutive samples often share their labels. */
  #lastLabels: { readonly labels: object; readonly text: string } | undefined

  readonly put = (name: string, labels: Readonly<Record<string, string>>, value: number): void => {
    let samples = this.#samples.get(name)
    if (samples === undefined) {
      samples = new MetricText()
      this.#samples.set(name, samples)
    }
    if (this.#lastLabels?.labels !== labels) this.#lastLabels = { labels, text: formatLabels(labels) }
    samples.sample(name, this.#lastLabels.text, value)
  }

  /**
   * Renders the metric families in the order in which they are defined. Families without samples are included, so that
   * users can see which metrics exist.
   */
  toString(): string {
    const text = new MetricText()
    for (const [name, { type, help }] of Object.entries<Metric>(METRICS)) {
      text.startFamily(name, type, help)
      const samples = this.#samples.get(name)
      if (samples !== undefined) text.append(samples)
    }
    return text.toString()
  }
}
