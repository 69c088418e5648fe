import { readGuestConfig } from '../../../src/clients/proxmox/reading/guest-config.ts'
import { readMigrationConstraints, readVolumes } from '../../../src/clients/proxmox/reading/migration-constraints.ts'
import { readReplication } from '../../../src/clients/proxmox/reading/replication.ts'
import { readResources } from '../../../src/clients/proxmox/reading/resources.ts'
import { readStorage } from '../../../src/clients/proxmox/reading/storage.ts'
import { runReading } from '../../../src/core/checks/frame/reading.ts'
import { cephLayoutReading } from '../../../src/core/checks/storage/ceph-layout.ts'
import { parseCephStatus } from '../../../src/core/cluster/ceph-status.ts'
import { buildClusterModel } from '../../../src/core/cluster/model.ts'
import type { ClusterModel } from '../../../src/core/cluster/model-types.ts'
import { extractFailureReason } from '../../../src/core/cluster/task-log.ts'
import type { GuestConfig, NodeView } from '../../../src/core/cluster/types.ts'
import { mapDependencies } from '../../../src/core/dependencies/detect.ts'
import { compileHaRules, getNodeLimits } from '../../../src/core/placement/ha-rules.ts'
import { failure } from '../../../src/core/result.ts'
import type { ActionResult, ClusterAction } from '../../../src/core/state/features/cluster-actions.ts'
import type { ServiceIdentity } from '../../../src/core/state/features/dependencies.ts'
import type { HostObservation, MigrationConstraints } from '../../../src/core/state/features/update-observation.ts'
import type { ClusterStateSources } from '../../../src/core/updates/cluster-state.ts'
import { ResultWithCallback } from '../../../src/lab/servers/pve/api-call.ts'
import { NO_PVE_FAULTS } from '../../../src/lab/servers/pve/faults.ts'
import { PveHttpError } from '../../../src/lab/servers/pve/http-error.ts'
import { NodeWallClock } from '../../../src/lab/servers/pve/node-wall-clock.ts'
import { ALL_PRIVILEGES, DEFAULT_PVE_DELAYS } from '../../../src/lab/servers/pve/options.ts'
import { findRoute, type Route } from '../../../src/lab/servers/pve/routes.ts'
import { stepCluster } from '../../../src/lab/world/cluster/step.ts'
import type { Cluster, ClusterNode, Guest } from '../../../src/lab/world/index.ts'
import { isNodeReachable } from '../../../src/lab/world/package-system.ts'
import { readNode } from '../cluster/world-views.ts'
import { SECOND, WALL_START } from '../setup.ts'
import type { Simulation } from '../simulation.ts'
import { OWN_ADDRESS } from './site.ts'

export const DONE: ActionResult = { outcome: 'done', code: 'done', sentence: 'It is done.' }
export const failed = (sentence: string): ActionResult => ({ outcome: 'failed', code: 'failed', sentence })

const USER = 'watchdog@pve'

const CALL = {
  wallClock: new NodeWallClock(WALL_START, 0, 1),
  caller: { user: USER, tokenId: undefined, grants: { '/': ALL_PRIVILEGES } },
  delays: DEFAULT_PVE_DELAYS,
  faults: NO_PVE_FAULTS,
}
const routes = new Map<string, Route>()

/** The lab's Proxmox API and the client's readers, without HTTP between them. */
export class ProxmoxSide {
  readonly #sim: Simulation
  readonly cluster: Cluster
  readonly #configs: Record<string, GuestConfig> = {}
  /** Health checks of Ceph, beyond its flags. */
  cephChecks: readonly string[] = []
  /** The services that the watchdog uses, and the subnets that it is in. */
  services: readonly ServiceIdentity[] = []
  subnets: readonly string[] = []
  /** Nodes at which the watchdog has no endpoint. */
  unasked: readonly string[] = []
  /** Nodes that do not respond to requests for their storages. */
  storageHangsOn: readonly string[] = []

  constructor(sim: Simulation) {
    this.#sim = sim
    this.cluster = sim.world.clusters[0] as Cluster
    for (const { id, node, addresses } of this.cluster.guests) {
      const config = readGuestConfig(this.#call(this.node(node), 'GET', `/nodes/${node}/${id}/config`)) as GuestConfig
      this.#configs[id] = { ...config, addresses }
    }
  }

  node(name: string): ClusterNode {
    return this.cluster.nodes.find((node) => node.name === name) as ClusterNode
  }

  model(): ClusterModel {
    const at = this.#sim.now()
    const read = <T>(value: T | undefined) => (value === undefined ? undefined : { at, value })
    const views: Record<string, NodeView> = {}
    for (const node of this.cluster.nodes.filter(
      (each) => isNodeReachable(each) && !this.unasked.includes(each.name),
    )) {
      const get = (path: string) => (node.quorate ? this.#call(node, 'GET', path) : undefined)
      const ceph = this.cluster.cephFlags && parseCephStatus(get('/cluster/ceph/status'))
      const isListed = Object.values(views).some(({ resources }) => resources !== undefined)
      views[node.name] = {
        ...readNode(this.#sim.world, this.cluster, node, at),
        resources: isListed ? undefined : read(readResources(get('/cluster/resources'))),
        guests: isListed ? undefined : read(this.#configs),
        replication: read(readReplication(get(`/nodes/${node.name}/replication`))),
        ceph: read(ceph && { ...ceph, checks: [...ceph.checks, ...this.cephChecks] }),
      }
    }
    return buildClusterModel({ cluster: this.cluster.name, views, unreached: {}, authId: USER }, at)
  }

  dependencies(model: ClusterModel): ClusterStateSources['dependencies'] {
    const storages = new Map(this.cluster.storages.map(({ name, serverHost }) => [name, { server: serverHost }]))
    return mapDependencies(
      { services: [{ kind: 'watchdog', name: '', addresses: [OWN_ADDRESS] }, ...this.services], subnets: this.subnets },
      {
        hosts: this.cluster.nodes.map(({ name, address }) => ({ name, address, cluster: 'main' })),
        clusters: [{ name: 'main', model, settings: { storages } }],
      },
    )
  }

  cephFacts(model: ClusterModel): ClusterStateSources['cephFacts'] {
    if (model.ceph === undefined) return {}
    const node = this.node(model.ceph.node)
    const steps = runReading(cephLayoutReading, { node: '', now: model.at, clusters: [model] })
    let step = steps.next()
    while (!step.done) {
      step = steps.next({ ok: true, value: this.#call(node, 'GET', step.value.path.replace('{node}', node.name)) })
    }
    return step.value.ok && typeof step.value.value === 'object' ? { ceph: step.value.value } : {}
  }

  /** Other nodes forward the call, so a node needs no endpoint for it. */
  storagesByNode(): ClusterStateSources['storagesByNode'] {
    const nodes = this.cluster.nodes.filter((node) => isNodeReachable(node) && !this.storageHangsOn.includes(node.name))
    return Object.fromEntries(
      nodes.map((node) => [node.name, readStorage(this.#call(node, 'GET', `/nodes/${node.name}/storage`))]),
    )
  }

  migrationConstraints({ id, type, vmid, node, snapshots }: Guest): HostObservation['migrationConstraints'][string] {
    const get = (path: string) => this.#call(this.node(node), 'GET', path)
    try {
      const [config, precheck] = [get(`/nodes/${node}/${id}/config`), get(`/nodes/${node}/${id}/migrate`)]
      const mobility = readMigrationConstraints(config, precheck) as MigrationConstraints
      const volumes = readVolumes(type, [config], type === 'lxc' ? snapshots.map(() => config) : [], precheck)
      const limits = getNodeLimits(
        compileHaRules({ rules: get('/cluster/ha/rules') }).get(`${type === 'lxc' ? 'ct' : 'vm'}:${vmid}`),
      )
      return { ok: true, value: { ...mobility, volumes, ...limits } }
    } catch (error) {
      return failure('rejected', messageOf(error))
    }
  }

  /** Calls `end` once the action's task, if it has one, is over. */
  act(action: ClusterAction, end: (result: ActionResult) => void): void {
    const { cluster } = this
    const node =
      'node' in action && action.do !== 'wake'
        ? this.node(action.node)
        : cluster.nodes.find((each) => isNodeReachable(each) && each.quorate)
    const serial = cluster.taskCount + 1
    try {
      for (const request of requestsOf(action)) {
        const answer = this.#call(node, ...request)
        if (answer instanceof ResultWithCallback) answer.run()
      }
    } catch (error) {
      return this.#sim.at(this.#sim.nowMs + SECOND, () => end(failed(messageOf(error))))
    }
    const task = 'guest' in action ? cluster.tasks.find((each) => each.serial === serial) : undefined
    stepCluster(this.#sim.world, cluster)
    const endMs = (task?.endsAtMs ?? this.#sim.nowMs) + ('method' in action ? 30 : 1) * SECOND
    this.#sim.at(endMs, () =>
      end(
        task === undefined || task.status === 'OK'
          ? DONE
          : failed(`${task.status}: ${extractFailureReason(task.lines, '')}.`),
      ),
    )
  }

  #call(node: ClusterNode | undefined, verb: string, path: string, given: Record<string, string> = {}): unknown {
    if (node === undefined || !isNodeReachable(node)) throw new PveHttpError(595, 'No route to host')
    const route = routes.get(verb + path) ?? (findRoute(verb, path) as Route)
    routes.set(verb + path, route)
    const { cluster } = this
    const parameters = { ...given, ...route.pathParameters }
    return route.handler({ ...CALL, world: this.#sim.world, cluster, node, version: cluster.version, parameters })
  }
}

function messageOf(error: unknown): string {
  if (error instanceof PveHttpError) return error.message
  throw error
}

type Request = [string, string, Record<string, string>?]

function requestsOf(action: ClusterAction): Request[] {
  if (!('method' in action) || action.method === 'disarm') return [requestOf(action)]
  return action.services.map(({ sid, request }) => [
    'PUT',
    `/cluster/ha/resources/${sid}`,
    { state: action.do === 'quiet-ha' ? 'ignored' : request },
  ])
}

function requestOf(action: ClusterAction): Request {
  switch (action.do) {
    case 'migrate-guest': {
      const how = action.guest.startsWith('lxc') ? 'restart' : 'online'
      const parameters = { target: action.target, [how]: '1', 'with-local-disks': '1' }
      return ['POST', `/nodes/${action.node}/${action.guest}/migrate`, parameters]
    }
    case 'stop-guest':
      return ['POST', `/nodes/${action.node}/${action.guest}/status/shutdown`]
    case 'start-guest':
      return ['POST', `/nodes/${action.node}/${action.guest}/status/start`]
    case 'ceph-flags':
      return ['PUT', `/cluster/ceph/flags/${action.flags[0]}`, { value: action.set ? '1' : '0' }]
    case 'quiet-ha':
      return ['POST', '/cluster/ha/status/disarm-ha', { 'resource-mode': 'ignore' }]
    case 'arm-ha':
      return ['POST', '/cluster/ha/status/arm-ha']
    case 'shutdown-node':
      return ['POST', `/nodes/${action.node}/status`, { command: 'shutdown' }]
    case 'wake':
      return ['POST', `/nodes/${action.node}/wakeonlan`]
    case 'replicate':
      return ['POST', `/nodes/${action.node}/replication/${action.job}/schedule_now`]
    default:
      throw new Error(`An update must not send ${action.do}.`)
  }
}
