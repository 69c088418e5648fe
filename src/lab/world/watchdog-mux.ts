import type { NodeWatchdogFacts } from '../../core/node-watchdog/inspection.ts'
import { failure, type Result } from '../../core/result.ts'
import type { NodeCommand } from '../../ports/node-shell.ts'
import type { Action } from './actions.ts'
import type { Cluster, Node } from './cluster/types.ts'

const MUX_PID = 812

type LabHandle = { applyAction(action: Action): unknown }

/**
 * Simulates watchdog-mux and the softdog kernel module on a node, so that the lab can respond to the shell commands
 * that inspect and control them.
 */
export class WatchdogMux {
  readonly #lab: LabHandle
  readonly #cluster: Cluster
  readonly #node: Node
  #bootCount: number
  #isMasked = false
  #isRunning = true
  #isSoftdogLoaded = true

  constructor(lab: LabHandle, cluster: Cluster, node: Node) {
    this.#lab = lab
    this.#cluster = cluster
    this.#node = node
    this.#bootCount = node.bootCount
  }

  getFacts(): NodeWatchdogFacts {
    this.#resetAfterReboot()
    const isRunning = this.#isRunning
    const state = isRunning ? 'active' : 'inactive'
    const identity = this.#node.host.resetsAfterMs === undefined ? 'Software Watchdog' : 'iTCO_wdt'
    const device = { name: 'watchdog0', identity, timeoutS: 10, state, nowayout: false }
    return {
      root: true,
      // Simulated nodes never repair their own network.
      hasNetworkRescue: false,
      marker: isRunning && this.#hasClients(),
      deviceNode: this.#isSoftdogLoaded,
      holders: isRunning ? [{ device: '/dev/watchdog', pid: MUX_PID, command: 'watchdog-mux' }] : [],
      devices: this.#isSoftdogLoaded ? [device] : [],
      modules:
        this.#isSoftdogLoaded && identity !== 'iTCO_wdt'
          ? [{ name: 'softdog', parameters: { nowayout: '0', soft_margin: '60' } }]
          : [],
      units: {
        'watchdog-mux': {
          enabled: this.#isMasked ? 'masked' : 'static',
          activeState: state,
          pid: isRunning ? MUX_PID : 0,
        },
        'pve-ha-crm': { enabled: 'enabled', activeState: 'active', pid: MUX_PID + 1 },
        'pve-ha-lrm': { enabled: 'enabled', activeState: 'active', pid: MUX_PID + 2 },
      },
    }
  }

  runCommand(command: NodeCommand): Result {
    this.#resetAfterReboot()
    const { name } = this.#node
    const refuse = (reason: string) => failure('refused', `${name} refused: ${reason}.`)
    switch (command) {
      case 'mask-mux':
      case 'unmask-mux':
        this.#isMasked = command === 'mask-mux'
        break
      case 'stop-mux':
        if (this.#isRunning && this.#hasClients()) return refuse('clients are connected to watchdog-mux')
        this.#isRunning = false
        this.#node.host.resetsAfterMs = undefined
        break
      case 'start-mux':
        if (this.#isMasked && !this.#isRunning) return refuse('systemd could not start watchdog-mux')
        this.#isRunning = true
        this.#isSoftdogLoaded = true
        break
      case 'unload-softdog':
        if (this.#isRunning) return refuse('a process holds the watchdog device')
        this.#isSoftdogLoaded = false
        break
      case 'shut-down':
        this.#lab.applyAction({ kind: 'shutdown', host: name })
    }
    return { ok: true }
  }

  /**
   * Reports whether any process is connected to watchdog-mux. The local resource manager (LRM) is connected while it is
   * active or has lost its lock. The HA manager is connected on the master node while HA is armed.
   */
  #hasClients(): boolean {
    const { lrm, name } = this.#node
    const { master, armed } = this.#cluster.ha
    return lrm.state === 'active' || lrm.state === 'lost_agent_lock' || (master === name && armed === 'armed')
  }

  /**
   * Resets the simulated state if the node has rebooted since the last call. At boot, watchdog-mux starts and loads
   * softdog, unless the service is masked.
   */
  #resetAfterReboot(): void {
    if (this.#bootCount === this.#node.bootCount) return
    this.#bootCount = this.#node.bootCount
    this.#isRunning = !this.#isMasked
    this.#isSoftdogLoaded = this.#isRunning
  }
}
