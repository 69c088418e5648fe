import type { Result } from '../../core/result.ts'
import type { ShellFailure } from '../../ports/node-shell.ts'
import type { NodeAccess, WritableShell, WritableUpdater } from '../../ports/write-access.ts'
import { readTimer, runTimerAction } from '../world/cluster/hardware-timer.ts'
import type { Action, ClusterNode } from '../world/index.ts'
import {
  isNodeReachable,
  KERNEL_PACKAGE,
  SECURITY_UPDATE_PACKAGE,
  SimulatedPackageSystem,
} from '../world/package-system.ts'
import { WatchdogMux } from '../world/watchdog-mux.ts'
import type { Lab } from './lab.ts'

type SimulatedNode = {
  readonly cluster: string
  readonly node: ClusterNode
  readonly packageSystem: SimulatedPackageSystem
  readonly mux: WatchdogMux
}

/**
 * Simulates the SSH commands that the watchdog runs on the lab's nodes, without a connection or a child process. Each
 * node starts with a new kernel and a security update pending.
 */
export class SimulatedNodes implements NodeAccess {
  readonly #lab: Lab
  readonly #nodes: readonly SimulatedNode[]
  #releaseCount = 0
  /** The Unix time at which the simulated time was 0. */
  epochMs = 0

  constructor(lab: Lab) {
    this.#lab = lab
    const labHandle = {
      get nowMs() {
        return lab.nowMs()
      },
      // The action is applied synchronously, so there is no need to await it. Errors can be ignored, because the lab
      // already logs a warning if it cannot update a socket.
      applyAction: (action: Action) => void lab.applyAction(action).catch(() => {}),
    }
    this.#nodes = lab.world.clusters.flatMap((cluster) =>
      cluster.nodes.map((node) => {
        const packageSystem = new SimulatedPackageSystem(labHandle, node)
        Object.assign(packageSystem, {
          runningKernel: node.runningKernel,
          installedKernel: node.runningKernel,
          packages: [],
        })
        packageSystem.servedStorages = cluster.storages
          .filter(({ serverHost }) => serverHost === node.host.name)
          .map(({ name }) => name)
        return { cluster: cluster.name, node, packageSystem, mux: new WatchdogMux(labHandle, cluster, node) }
      }),
    )
    this.publishUpdates()
    lab.onChange(() => this.#syncNodes())
  }

  /** Makes a new kernel and a new security update available on every node. */
  publishUpdates(): { readonly ok: boolean; readonly sentence: string } {
    this.#syncNodes()
    const busyNode = this.#nodes.find(({ packageSystem }) => packageSystem.activeUpgrade !== undefined)
    if (busyNode !== undefined) {
      return { ok: false, sentence: `${busyNode.node.name} is installing updates. Try again when it has finished.` }
    }
    this.#releaseCount += 1
    const kernel = `6.14.11-${4 + this.#releaseCount}`
    for (const { packageSystem } of this.#nodes) {
      const ssl = packageSystem.versions[SECURITY_UPDATE_PACKAGE]
      const installedSsl = packageSystem.packages.includes(SECURITY_UPDATE_PACKAGE) ? ssl?.from : ssl?.to
      packageSystem.versions = {
        [KERNEL_PACKAGE]: { from: packageSystem.installedKernel.replace(/-pve$/, ''), to: kernel },
        [SECURITY_UPDATE_PACKAGE]: { from: installedSsl ?? '3.5.1-1', to: `3.5.1-1+deb13u${this.#releaseCount}` },
      }
      packageSystem.availableKernel = `${kernel}-pve`
      packageSystem.packages = [KERNEL_PACKAGE, SECURITY_UPDATE_PACKAGE]
    }
    this.#syncNodes()
    return { ok: true, sentence: `kernel ${kernel}-pve and a security update are pending on every node` }
  }

  /** Leaves every node without pending updates. */
  withdrawUpdates(): void {
    for (const { packageSystem } of this.#nodes) packageSystem.packages = []
    this.#syncNodes()
  }

  updater(cluster: string): WritableUpdater {
    return {
      cluster,
      inspect: async (name, unit) =>
        this.#runOnNode(cluster, name, ({ packageSystem, node, mux }) => {
          const isMasked = mux.getFacts().units['watchdog-mux']?.enabled === 'masked'
          const result = packageSystem.inspect(unit)
          const timer = {
            ...readTimer(this.#lab.world, node, this.epochMs),
            ...(isMasked && { state: 'disarmed' as const }),
          }
          return result.ok ? { ok: true, facts: { ...result.facts, timer } } : result
        }),
      check: async (node, securityOnly) =>
        this.#runOnNode(cluster, node, ({ packageSystem }) => packageSystem.check(securityOnly)),
      runAction: async (name, action) =>
        this.#runOnNode(cluster, name, ({ packageSystem, node }) =>
          action.do.startsWith('timer-')
            ? runTimerAction(this.#lab.world, node, action)
            : packageSystem.runAction(action),
        ),
    }
  }

  shell(cluster: string): WritableShell {
    return {
      cluster,
      hasAccess: (node) => this.#findNode(cluster, node) !== undefined,
      inspect: async (node) => this.#runOnNode(cluster, node, ({ mux }) => ({ ok: true, facts: mux.getFacts() })),
      runCommand: async (node, act) => this.#runOnNode(cluster, node, ({ mux }) => mux.runCommand(act)),
    }
  }

  #findNode(cluster: string, name: string): SimulatedNode | undefined {
    return this.#nodes.find((entry) => entry.cluster === cluster && entry.node.name === name)
  }

  #runOnNode<Value>(
    cluster: string,
    name: string,
    command: (found: SimulatedNode) => Result<Value>,
  ): Result<Value, ShellFailure> {
    const shellFailure = (code: ShellFailure['code'], sentence: string): ShellFailure => {
      return { ok: false, code, sentence, mayHaveRun: false }
    }
    this.#lab.advanceToNow()
    const found = this.#findNode(cluster, name)
    if (found === undefined)
      return shellFailure('not-configured', `${name} is not a node of cluster ${cluster} in the lab.`)
    if (!isNodeReachable(found.node)) return shellFailure('unreachable', `${name} cannot be reached by SSH.`)
    const result = command(found)
    this.#syncNodes()
    return result.ok ? result : shellFailure('refused', result.sentence)
  }

  /**
   * Updates each node's simulated package system to match the state of its host. Then copies the pending updates and
   * kernel versions to the node, so that the emulated Proxmox API reports them.
   */
  #syncNodes(): void {
    for (const { node, packageSystem } of this.#nodes) {
      packageSystem.follow()
      node.updates = Object.entries(packageSystem.versions)
        .filter(([name]) => packageSystem.packages.includes(name))
        .map(([name, versions]) => ({ package: name, ...versions }))
      node.runningKernel = packageSystem.runningKernel
      node.newestKernel = packageSystem.installedKernel
    }
  }
}
