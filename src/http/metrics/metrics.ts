import type { Daemon } from '../../ports/daemon.ts'
import { clustersNow } from '../views/cluster-models.ts'
import { collectAlerts } from './collect-alerts.ts'
import { collectCluster } from './collect-cluster.ts'
import { collectHosts } from './collect-hosts.ts'
import { collectNodeSigns } from './collect-node-signs.ts'
import { collectPower } from './collect-power.ts'
import { collectProbes } from './collect-probes.ts'
import { collectUps } from './collect-ups.ts'
import { collectWatchdog } from './collect-watchdog.ts'
import { EventCounters } from './event-counters.ts'
import { Families } from './families.ts'
import { nutText } from './nut-text.ts'
import { spared } from './spared.ts'

export type Metrics = {
  readonly contentType: string
  /** The text of one scrape. */
  scrape(): Promise<string>
  close(): void
}

export function createMetrics(daemon: Daemon): Metrics {
  const told = new EventCounters(daemon)
  const text = spared(
    () => textOf(daemon, told),
    () => daemon.now().monoMs,
  )
  return {
    contentType: 'text/plain; version=0.0.4; charset=utf-8',
    scrape: async () => text(),
    close: () => told.close(),
  }
}

/** Everything is read anew from one state, so a host that is gone leaves no series behind. */
function textOf(daemon: Daemon, told: EventCounters): string {
  const families = new Families()
  const { put } = families
  const state = daemon.state()
  const now = daemon.now()
  collectHosts(state, put)
  collectProbes(state, daemon.probeStats(), put)
  collectPower(state, now, put)
  if (daemon.alerting !== undefined) collectAlerts(daemon.alerting.status(), now, put)
  collectNodeSigns(state, put)
  collectUps(state, now, put)
  collectWatchdog(daemon, put)
  told.collect(state, put)
  for (const seen of clustersNow(daemon)) collectCluster(seen, state, put)
  return `${families}${nutText(state, now, daemon.upsControl?.())}`
}
