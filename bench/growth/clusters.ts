import { ForecastRun } from '../../src/core/plan/ups/forecast-run.ts'
import { EMPTY_CLUSTER_FEEDS } from '../../src/core/state/initial.ts'
import { WatchedCluster } from '../../src/engine/cluster/watched-cluster.ts'
import { createMetrics } from '../../src/http/metrics/metrics.ts'
import { renderPve } from '../../src/http/pve/render.ts'
import { resolveScrapeTarget } from '../../src/http/pve/target.ts'
import { toClusterView } from '../../src/http/views/cluster.ts'
import { currentClusters } from '../../src/http/views/cluster-models.ts'
import { NOON } from '../../test/faces/clock.ts'
import { largeViews } from '../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { PowerNight } from '../../test/sim/power/power-night.ts'

import type { BenchModule, BenchRow } from '../row.ts'
import { measureGrowth, memoizeBySize, type ScalingBenchmark } from './measure.ts'
import { UPDATE_PLAN_BENCHMARK } from './update-plan.ts'

const NODES = 5
/** The number of guests per host in the power failure benchmark. */
const GUESTS_PER_HOST = 10
const WARM_UP_SECONDS = 300
/** The simulated time on battery. It is short enough that no host is shut down. */
const ON_BATTERY_MS = 4 * 60_000

const cachedNodeViews = memoizeBySize((guests) => largeViews(NODES, guests))

/** Creates a cluster from a fresh copy of the test data, so that no cached result is reused. */
const createFakeCluster = (guests: number) => new FakeCluster(structuredClone(cachedNodeViews(guests)))

function createFakeDaemon(guests: number): FakeDaemon {
  const daemon = new FakeDaemon()
  daemon.watched = [createFakeCluster(guests)]
  return daemon
}

const GUEST_SCALE = { itemName: 'guests', typicalCount: 500 }
const BENCHMARKS: readonly ScalingBenchmark[] = [
  {
    ...GUEST_SCALE,
    name: 'evaluating the cluster and its alerts',
    prepare: (guests) => {
      const state = new FakeDaemon().current
      const { policy } = state
      const clock = { pace: 1, now: () => NOON, sleep: async () => {} }
      const deps = {
        clock,
        state: () => state,
        dispatch: () => {},
        feeds: () => EMPTY_CLUSTER_FEEDS,
        alerts: () => ({}),
        listClusterHosts: () => policy.hosts,
        ownAddresses: () => [],
        toHoldTarget: () => ({}),
      }
      const cluster = new WatchedCluster(
        { watch: createFakeCluster(guests), pollMs: 15_000, isLeader: true },
        deps,
        () => {},
      )
      return { run: () => [...cluster.evaluateChecks({}, [])], close: () => cluster.close() }
    },
  },
  {
    ...GUEST_SCALE,
    name: 'the view of the cluster',
    prepare: (guests) => {
      const daemon = createFakeDaemon(guests)
      return { run: () => JSON.stringify(currentClusters(daemon).map(({ model }) => toClusterView(model))) }
    },
  },
  {
    ...GUEST_SCALE,
    name: '/metrics',
    prepare: (guests) => {
      const metrics = createMetrics(createFakeDaemon(guests))
      return { run: () => metrics.scrape(), close: () => metrics.close() }
    },
  },
  {
    ...GUEST_SCALE,
    name: '/pve',
    prepare: (guests) => {
      const daemon = createFakeDaemon(guests)
      return {
        run: () => {
          const found = resolveScrapeTarget(currentClusters(daemon), undefined)
          if (!found.ok) throw new Error(found.sentence)
          return renderPve(found.scope, { cluster: true, node: true })
        },
      }
    },
  },
  UPDATE_PLAN_BENCHMARK,
  {
    itemName: 'hosts, ten guests each',
    typicalCount: 4,
    name: 'four minutes on battery, with a plan for them',
    prepare: (count, index) => {
      const site = cachedUpsFixture(count, index)
      const { ups } = site.state.policy
      if (ups === undefined) throw new Error('there is no UPS')
      const run = new ForecastRun(site.state, ups, site.now(), {})
      run.simulateMainsFailure(undefined)
      return {
        run: () => {
          while (run.nowMs < ON_BATTERY_MS) run.step()
        },
      }
    },
  },
]

const cachedUpsFixture = memoizeBySize((count) => {
  const hosts = Array.from({ length: count }, (_, index) => ({ name: `pve${index}` }))
  const guests = hosts.flatMap(({ name: host }, hostIndex) =>
    Array.from({ length: GUESTS_PER_HOST }, (_, index) => ({
      id: `qemu/${1_000 + hostIndex * GUESTS_PER_HOST + index}`,
      host,
    })),
  )
  const stages = [{ name: 'all', afterMs: 300_000, shedTags: [], hosts: hosts.map(({ name }) => name) }]
  const site = new PowerNight({ world: { hosts, guests, batteryS: 36_000 }, ups: { stages } })
  site.run(WARM_UP_SECONDS)
  return site
})

export const benchClusterScaling: BenchModule = async () => {
  const rows: BenchRow[] = []
  for (const benchmark of BENCHMARKS) rows.push(await measureGrowth(benchmark))
  return rows
}
