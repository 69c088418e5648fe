import { ForecastRun } from '../../src/core/plan/ups/forecast-run.ts'
import { NO_FEEDS } from '../../src/core/state/initial.ts'
import { WatchedCluster } from '../../src/engine/cluster/watched-cluster.ts'
import { runnerOn } from '../../src/engine/testing/runner.ts'
import { createMetrics } from '../../src/http/metrics/metrics.ts'
import { renderPve } from '../../src/http/pve/render.ts'
import { scopeOf } from '../../src/http/pve/target.ts'
import { clusterOf } from '../../src/http/views/cluster.ts'
import { currentClusters } from '../../src/http/views/cluster-models.ts'
import { NOON } from '../../test/faces/clock.ts'
import { largeViews } from '../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { PowerNight } from '../../test/sim/power/power-night.ts'
import type { BenchModule, BenchRow } from '../row.ts'
import { measureGrowth, memoizeBySize, type ScalingBenchmark } from './grown.ts'
import { UPDATE_PLAN } from './update-plan.ts'

const NODES = 5
/** The number of guests per host in the power failure benchmark. */
const GUESTS_PER_HOST = 10
const SETTLED_S = 300
/** The simulated time on battery, which ends before the first host is shut down. */
const ON_BATTERY_MS = 4 * 60_000

const viewsAt = memoizeBySize((guests) => largeViews(NODES, guests))

/** Creates a cluster from a fresh copy of the test data, so that no cached result is reused. */
const clusterAt = (guests: number) => new FakeCluster(structuredClone(viewsAt(guests)))

function daemonAt(guests: number): FakeDaemon {
  const daemon = new FakeDaemon()
  daemon.watched = [clusterAt(guests)]
  return daemon
}

const GUESTS = { of: 'guests', usual: 500 }
const PARTS: readonly ScalingBenchmark[] = [
  {
    ...GUESTS,
    name: 'evaluating the cluster and its alerts',
    prepare: (guests) => {
      const { policy } = new FakeDaemon().current
      const clock = { pace: 1, now: () => NOON, sleep: async () => {} }
      const parts = {
        clock,
        actions: runnerOn({ clock, watches: () => [] }),
        feed: () => {},
        feeds: () => NO_FEEDS,
        alerts: () => ({}),
        hostsOf: () => policy.hosts,
        ownAddresses: () => [],
        holdsGuests: () => false,
      }
      const watched = new WatchedCluster(
        { watch: clusterAt(guests), pollMs: 15_000, startMissed: true },
        parts,
        () => {},
      )
      return { run: () => watched.review([]), close: () => watched.close() }
    },
  },
  {
    ...GUESTS,
    name: 'the view of the cluster',
    prepare: (guests) => {
      const daemon = daemonAt(guests)
      return { run: () => JSON.stringify(currentClusters(daemon).map(({ model }) => clusterOf(model))) }
    },
  },
  {
    ...GUESTS,
    name: '/metrics',
    prepare: (guests) => {
      const metrics = createMetrics(daemonAt(guests))
      return { run: () => metrics.scrape(), close: () => metrics.close() }
    },
  },
  {
    ...GUESTS,
    name: '/pve',
    prepare: (guests) => {
      const daemon = daemonAt(guests)
      return {
        run: () => {
          const found = scopeOf(currentClusters(daemon), undefined)
          if (!found.ok) throw new Error(found.sentence)
          return renderPve(found.scope, { cluster: true, node: true })
        },
      }
    },
  },
  UPDATE_PLAN,
  {
    of: 'hosts, ten guests each',
    usual: 4,
    name: 'four minutes on battery, with a plan for them',
    prepare: (count, index) => {
      const site = powerSiteAt(count, index)
      const { ups } = site.state.policy
      if (ups === undefined) throw new Error('there is no UPS')
      const run = new ForecastRun(site.state, ups, site.now(), {})
      run.fail(undefined)
      return {
        run: () => {
          while (run.nowMs < ON_BATTERY_MS) run.step()
        },
      }
    },
  },
]

const powerSiteAt = memoizeBySize((count) => {
  const hosts = Array.from({ length: count }, (_, index) => ({ name: `pve${index}` }))
  const guests = hosts.flatMap(({ name: host }, at) =>
    Array.from({ length: GUESTS_PER_HOST }, (_, index) => ({
      id: `qemu/${1_000 + at * GUESTS_PER_HOST + index}`,
      host,
    })),
  )
  const stages = [{ name: 'all', afterMs: 300_000, shedTags: [], hosts: hosts.map(({ name }) => name) }]
  const site = new PowerNight({ world: { hosts, guests, batteryS: 36_000 }, ups: { stages } })
  site.run(SETTLED_S)
  return site
})

export const growingClusters: BenchModule = async () => {
  const rows: BenchRow[] = []
  for (const part of PARTS) rows.push(await measureGrowth(part))
  return rows
}
