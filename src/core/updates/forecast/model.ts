import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import type { ActionOf } from '../../state/features/cluster-actions.ts'
import type { HostFacts, PendingUpgrade } from '../../state/features/update-host.ts'
import type { UpdateClusterState, UpdateGuest } from '../../state/features/update-observation.ts'
import type { GuestMove, HostUpdate, UpdateWork } from '../../state/features/updates.ts'
import type { InspectedHostContext } from '../host-context.ts'
import { guestsOn, otherNodeOfTwoNodeCluster, runningGuestsOnNode } from '../site.ts'
import { DEFAULT_GUEST_SHUTDOWN_MS } from '../steps/drain.ts'

const COMMAND_MS = 15_000
const GUEST_START_STOP_MS = 30_000
const UPGRADE_MS = 60_000
const UPGRADE_PER_PACKAGE_MS = 3_000
export const REBOOT_MS = 3 * 60_000
/** The assumed migration speed, which is that of Gigabit Ethernet. The time to copy local disks is not included. */
const MIGRATION_BYTES_PER_MS = 110_000
/** Matches the reboot reason for a new kernel. */
const NEW_KERNEL_PATTERN = /^kernel (\S+)/

export function estimateMigrationMs(guest: UpdateGuest | undefined): number {
  return COMMAND_MS + Math.round((guest?.memoryBytes ?? 0) / MIGRATION_BYTES_PER_MS)
}

/** Simulates one host and its cluster, assuming that nothing blocks the update and every action succeeds. */
export class HostModel {
  facts: HostFacts
  #site: UpdateClusterState
  readonly #guests: Map<string, UpdateGuest>
  /** Whether the guests have changed since the cached cluster state was built. */
  #isChanged = true
  readonly #node: string
  readonly #pending: PendingUpgrade

  constructor({ site, facts, node }: InspectedHostContext, pending: PendingUpgrade) {
    this.#node = node.node
    this.#pending = pending
    this.facts = { ...facts, packagesBusy: false, servicesDown: [] }
    this.#guests = new Map(
      site.guests.map((guest) => [guest.guest, guest.locked ? { ...guest, locked: false, lock: undefined } : guest]),
    )
    this.#site = {
      ...site,
      ha: { ...site.ha, busy: undefined, disarmed: false, holding: site.ha.inUse ? site.ha.holding : [] },
      nodes: site.nodes.map((each) => ({ ...each, online: true, inMaintenance: false, startsGuests: false })),
    }
  }

  get site(): UpdateClusterState {
    if (this.#isChanged) this.#site = { ...this.#site, guests: [...this.#guests.values()] }
    this.#isChanged = false
    return this.#site
  }

  /** Removes the guests that an operator would have to deal with first. */
  remove(isInTheWay: (guest: UpdateGuest) => boolean): void {
    for (const { guest } of runningGuestsOnNode(this.site, this.#node).filter(isInTheWay)) this.#guests.delete(guest)
    this.#isChanged = true
  }

  /** Returns the remaining guest actions of the current step, in the order in which the update would run them. */
  remainingGuestActions({ step, guests: moves }: HostUpdate): readonly UpdateWork[] {
    const isLeaving = step === 'entering-maintenance' || step === 'draining'
    return (isLeaving ? moves : moves.toReversed()).flatMap((move): UpdateWork[] => {
      const { guest, target } = move
      const found = this.#guest(guest)
      if (found === undefined || move.step !== (isLeaving ? 'leaving' : 'away')) return []
      const about = { node: found.node, guest, timeoutMs: found.downMs ?? DEFAULT_GUEST_SHUTDOWN_MS }
      if (isLeaving) {
        if (move.handling === 'ha' || (step === 'entering-maintenance' && !found.ha)) return []
        return [target === undefined ? { do: 'stop-guest', ...about } : { do: 'migrate-guest', ...about, target }]
      }
      if (step === 'starting-guests' && (found.ha || found.node !== this.#node)) return []
      if (found.node !== this.#node) return [{ do: 'migrate-guest', ...about, target: this.#node }]
      return found.running ? [] : [{ do: 'start-guest', node: found.node, guest }]
    })
  }

  /** Simulates an action, and returns its duration in milliseconds. */
  carryOut(work: UpdateWork, moves: readonly GuestMove[]): number {
    switch (work.do) {
      case 'maintenance':
        return this.#setMaintenance(work.enable, moves)
      case 'quiet-ha':
      case 'arm-ha':
        return this.#setHa(work)
      case 'migrate-guest':
        return this.#migrate(work.guest, work.target)
      case 'stop-guest':
      case 'start-guest':
        this.#setGuest(work.guest, { running: work.do === 'start-guest' })
        return GUEST_START_STOP_MS
      case 'upgrade': {
        const { packages, rebootReasons } = this.#pending
        const { boot } = this.facts
        const nextKernel =
          rebootReasons.flatMap((reason) => NEW_KERNEL_PATTERN.exec(reason)?.[1] ?? [])[0] ?? boot.nextKernel
        const reasons = [
          ...this.facts.rebootReasons,
          ...rebootReasons.filter((reason) => !NEW_KERNEL_PATTERN.test(reason)),
        ]
        this.facts = {
          ...this.facts,
          boot: { ...boot, nextKernel },
          rebootReasons: reasons,
          upgrade: { state: 'done' },
        }
        return UPGRADE_MS + packages.length * UPGRADE_PER_PACKAGE_MS
      }
      case 'reboot': {
        const { boot } = this.facts
        this.facts = {
          ...this.facts,
          bootId: 'next',
          boot: { ...boot, runningKernel: boot.nextKernel },
          rebootReasons: [],
        }
        const isHaReleased = otherNodeOfTwoNodeCluster(this.site, this.#node) !== undefined
        for (const { guest, onboot, ha, isStoppedInHa } of guestsOn(this.site, this.#node)) {
          // While HA is disarmed, the boot also starts HA guests. Those that the update has shut down still have to be
          // started through HA.
          if (onboot && (!ha || (isStoppedInHa && isHaReleased))) this.#setGuest(guest, { running: true })
        }
        return REBOOT_MS
      }
      default:
        return COMMAND_MS
    }
  }

  #setHa(work: ActionOf<'quiet-ha' | 'arm-ha'>): number {
    const isRelease = work.do === 'quiet-ha'
    const change = work.method === 'disarm' ? { disarmed: isRelease } : { services: isRelease ? [] : work.services }
    this.#site = { ...this.site, ha: { ...this.site.ha, ...change, holding: [] } }
    return isRelease && work.method === 'ignore' ? LRM_IDLE_MS : 2 * COMMAND_MS
  }

  #setMaintenance(inMaintenance: boolean, moves: readonly GuestMove[]): number {
    const nodes = this.site.nodes.map((each) => (each.node === this.#node ? { ...each, inMaintenance } : each))
    this.#site = { ...this.site, nodes }
    let tookMs = COMMAND_MS
    for (const { guest, handling, target = this.#node } of moves) {
      if (handling === 'ha') tookMs += this.#migrate(guest, inMaintenance ? target : this.#node)
    }
    return tookMs
  }

  #migrate(guest: string, node: string): number {
    this.#setGuest(guest, { node, running: true })
    return estimateMigrationMs(this.#guest(guest))
  }

  #guest(id: string): UpdateGuest | undefined {
    return this.#guests.get(id)
  }

  #setGuest(id: string, part: Partial<UpdateGuest>): void {
    const guest = this.#guest(id)
    if (guest !== undefined) this.#guests.set(id, { ...guest, ...part })
    this.#isChanged = true
  }
}
