import { buildStartAction } from '../../guests/start/starter.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/lrm.ts'
import type { ClusterActionByKind } from '../../state/features/cluster-actions.ts'
import type { HostFacts, PendingUpgrade } from '../../state/features/update-host.ts'
import type { ClusterStateForUpdate, GuestForUpdate } from '../../state/features/update-observation.ts'
import type { GuestMove, HostUpdate, UpdateActionPayload } from '../../state/features/updates.ts'
import { findTwoNodePeer, guestsOnNode, runningGuestsOnNode } from '../cluster-state.ts'
import type { InspectedHostContext } from '../host-context.ts'
import { DEFAULT_GUEST_SHUTDOWN_MS } from '../steps/drain.ts'

const COMMAND_DURATION_MS = 15_000
const GUEST_START_STOP_MS = 30_000
const UPGRADE_BASE_MS = 60_000
const UPGRADE_PER_PACKAGE_MS = 3_000
export const ESTIMATED_REBOOT_MS = 3 * 60_000
/** The assumed migration speed, which is that of Gigabit Ethernet. The time to copy local disks is not included. */
const MIGRATION_BYTES_PER_MS = 110_000

export function estimateMigrationMs(guest: GuestForUpdate | undefined): number {
  return COMMAND_DURATION_MS + Math.round((guest?.memoryBytes ?? 0) / MIGRATION_BYTES_PER_MS)
}

/** Simulates one host and its cluster, assuming that nothing blocks the update and every action succeeds. */
export class HostSimulator {
  facts: HostFacts
  #clusterState: ClusterStateForUpdate
  readonly #guests: Map<string, GuestForUpdate>
  /** Whether the guests have changed since the cached cluster state was built. */
  #guestsChanged = true
  readonly #node: string
  readonly #pendingUpgrade: PendingUpgrade

  constructor({ clusterState, facts, node }: InspectedHostContext, pendingUpgrade: PendingUpgrade) {
    this.#node = node.node
    this.#pendingUpgrade = pendingUpgrade
    this.facts = { ...facts, packagesBusy: false, servicesDown: [] }
    this.#guests = new Map(
      clusterState.guests.map((guest) => [
        guest.guest,
        guest.locked ? { ...guest, locked: false, lock: undefined } : guest,
      ]),
    )
    this.#clusterState = {
      ...clusterState,
      ha: {
        ...clusterState.ha,
        busy: undefined,
        disarmed: false,
        nodesHoldingWatchdog: clusterState.ha.inUse ? clusterState.ha.nodesHoldingWatchdog : [],
      },
      nodes: clusterState.nodes.map((clusterNode) => ({
        ...clusterNode,
        online: true,
        inMaintenance: false,
        isStartingGuests: false,
      })),
    }
  }

  get clusterState(): ClusterStateForUpdate {
    if (this.#guestsChanged) this.#clusterState = { ...this.#clusterState, guests: [...this.#guests.values()] }
    this.#guestsChanged = false
    return this.#clusterState
  }

  /** Removes the node's running guests that match `isBlocking`, as if an operator had already dealt with them. */
  remove(isBlocking: (guest: GuestForUpdate) => boolean): void {
    for (const { guest } of runningGuestsOnNode(this.clusterState, this.#node).filter(isBlocking))
      this.#guests.delete(guest)
    this.#guestsChanged = true
  }

  /** Returns the remaining guest actions of the current step, in the order in which the update would run them. */
  remainingGuestActions({ step, guests: moves }: HostUpdate): readonly UpdateActionPayload[] {
    const isLeaving = step === 'entering-maintenance' || step === 'draining'
    return (isLeaving ? moves : moves.toReversed()).flatMap((move): UpdateActionPayload[] => {
      const { guest, target } = move
      const found = this.#findGuest(guest)
      if (found === undefined || move.step !== (isLeaving ? 'leaving' : 'away')) return []
      const guestFields = { node: found.node, guest, timeoutMs: found.downMs ?? DEFAULT_GUEST_SHUTDOWN_MS }
      if (isLeaving) {
        if (move.handling === 'ha' || (step === 'entering-maintenance' && !found.ha)) return []
        return [
          target === undefined ? { do: 'stop-guest', ...guestFields } : { do: 'migrate-guest', ...guestFields, target },
        ]
      }
      if (step === 'starting-guests' && (found.ha || found.node !== this.#node)) return []
      if (found.node !== this.#node) return [{ do: 'migrate-guest', ...guestFields, target: this.#node }]
      return found.running ? [] : [buildStartAction(found.node, guest)]
    })
  }

  /** Simulates an action, and returns its duration in milliseconds. */
  executeAction(action: UpdateActionPayload, moves: readonly GuestMove[]): number {
    switch (action.do) {
      case 'maintenance':
        return this.#setMaintenance(action.enable, moves)
      case 'quiet-ha':
      case 'arm-ha':
        return this.#setHa(action)
      case 'migrate-guest':
        return this.#migrate(action.guest, action.target)
      case 'stop-guest':
      case 'start-guest':
        this.#setGuest(action.guest, { running: action.do === 'start-guest' })
        return GUEST_START_STOP_MS
      case 'upgrade': {
        const { packages, newKernel, rebootReasons } = this.#pendingUpgrade
        const { boot } = this.facts
        this.facts = {
          ...this.facts,
          boot: { ...boot, nextKernel: newKernel ?? boot.nextKernel },
          rebootReasons: [...this.facts.rebootReasons, ...rebootReasons],
          upgrade: { state: 'done' },
        }
        return UPGRADE_BASE_MS + packages.length * UPGRADE_PER_PACKAGE_MS
      }
      case 'reboot': {
        const { boot } = this.facts
        this.facts = {
          ...this.facts,
          bootId: 'next',
          boot: { ...boot, runningKernel: boot.nextKernel },
          rebootReasons: [],
        }
        const isHaReleased = findTwoNodePeer(this.clusterState, this.#node) !== undefined
        for (const { guest, onboot, ha, isStoppedInHa } of guestsOnNode(this.clusterState, this.#node)) {
          // Proxmox starts `onboot` guests at boot. In a two-node cluster, it also starts HA guests, because HA is
          // disarmed during the reboot.
          //
          // If the update shut down an HA guest, it must still ask HA to start that guest. The simulation leaves such a
          // guest stopped so that this step appears in the forecast.
          if (onboot && (!ha || (isStoppedInHa && isHaReleased))) this.#setGuest(guest, { running: true })
        }
        return ESTIMATED_REBOOT_MS
      }
      default:
        return COMMAND_DURATION_MS
    }
  }

  #setHa(action: ClusterActionByKind<'quiet-ha' | 'arm-ha'>): number {
    const isRelease = action.do === 'quiet-ha'
    const change = action.method === 'disarm' ? { disarmed: isRelease } : { services: isRelease ? [] : action.services }
    this.#clusterState = { ...this.clusterState, ha: { ...this.clusterState.ha, ...change, nodesHoldingWatchdog: [] } }
    return isRelease && action.method === 'ignore' ? LRM_IDLE_MS : 2 * COMMAND_DURATION_MS
  }

  #setMaintenance(inMaintenance: boolean, moves: readonly GuestMove[]): number {
    const nodes = this.clusterState.nodes.map((clusterNode) =>
      clusterNode.node === this.#node ? { ...clusterNode, inMaintenance } : clusterNode,
    )
    this.#clusterState = { ...this.clusterState, nodes }
    let durationMs = COMMAND_DURATION_MS
    for (const { guest, handling, target = this.#node } of moves) {
      if (handling === 'ha') durationMs += this.#migrate(guest, inMaintenance ? target : this.#node)
    }
    return durationMs
  }

  #migrate(guest: string, node: string): number {
    this.#setGuest(guest, { node, running: true })
    return estimateMigrationMs(this.#findGuest(guest))
  }

  #findGuest(id: string): GuestForUpdate | undefined {
    return this.#guests.get(id)
  }

  #setGuest(id: string, patch: Partial<GuestForUpdate>): void {
    const guest = this.#findGuest(id)
    if (guest !== undefined) this.#guests.set(id, { ...guest, ...patch })
    this.#guestsChanged = true
  }
}
