import { expect } from 'vitest'
import { ResultWithExtraFields } from '../../../../src/lab/servers/pve/api-call.ts'
import { NO_PVE_FAULTS } from '../../../../src/lab/servers/pve/faults.ts'
import { NodeWallClock } from '../../../../src/lab/servers/pve/node-wall-clock.ts'
import { ALL_PRIVILEGES, DEFAULT_PVE_DELAYS } from '../../../../src/lab/servers/pve/options.ts'
import { findRoute } from '../../../../src/lab/servers/pve/routes.ts'
import type { GuestSpec } from '../../../../src/lab/world/cluster/spec.ts'
import { stepCluster } from '../../../../src/lab/world/cluster/step.ts'
import {
  type Action,
  advanceTo,
  applyLabAction,
  createWorld,
  homeLabWithCluster,
} from '../../../../src/lab/world/index.ts'

const MOUNTED_DIRECTORY = {
  name: 'films',
  path: '/mnt/films',
  isMountpoint: true,
  serverHost: 'nas',
  alsoMountedAt: '/srv/films',
}

/** Builds a cluster with the given guests on pve2, numbered from 100. pve1 answers the cluster-wide requests. */
export function siteWith(...specs: Partial<GuestSpec>[]) {
  const home = homeLabWithCluster()
  const guests = specs.map((spec, index) => ({ vmid: 100 + index, name: `vm${index}`, node: 'pve2', ...spec }))
  const storages = [...home.clusters![0]!.storages!, MOUNTED_DIRECTORY]
  const world = createWorld({
    ...home,
    clusters: [{ ...home.clusters![0]!, guests, storages, replications: [], backupJobs: [] }],
  })
  const cluster = world.clusters[0]!
  const caller = { user: 'anna@pve', tokenId: 'script', grants: { '/': ALL_PRIVILEGES } }
  const context = {
    world,
    cluster,
    caller,
    version: cluster.version,
    delays: DEFAULT_PVE_DELAYS,
    faults: NO_PVE_FAULTS,
  }
  const call = (method: string, path: string, form = {}) => {
    const isLocal = !path.startsWith('/')
    const route = findRoute(method, isLocal ? `/nodes/pve2/${path}` : path)!
    const parameters = { ...form, ...route.pathParameters }
    const node = cluster.nodes[isLocal ? 1 : 0]!
    const result = route.handler({ ...context, node, parameters, wallClock: new NodeWallClock(0, 0, 1) })
    stepCluster(world, cluster)
    return result instanceof ResultWithExtraFields ? result.data : result
  }
  const pass = (seconds: number) => advanceTo(world, world.nowMs + seconds * 1000)
  const act = (action: Action) => expect(applyLabAction(world, action)).toMatchObject({ ok: true })
  const waitForBoot = () => {
    while (!cluster.nodes[1]!.running) pass(1)
  }
  pass(60)
  return {
    ...{ world, cluster, caller, call, pass, act, waitForBoot },
    crash() {
      act({ kind: 'hold-power-button', host: 'pve2' })
      act({ kind: 'press-power-button', host: 'pve2' })
      waitForBoot()
    },
    running: () => cluster.guests.filter(({ running }) => running).map(({ vmid }) => vmid),
    tasks: () => (call('GET', 'tasks', { since: '0' }) as object[]).toReversed(),
    log: (upid: string) => (call('GET', `tasks/${upid}/log`) as { t: string }[]).map(({ t }) => t),
  }
}
