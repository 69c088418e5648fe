import type { HostFacts, PendingUpgrade } from '../host.ts'
import type { FullScene } from '../scene.ts'
import type { UpdateGuest, UpdateSite } from '../site.ts'
import type { GuestMove, UpdateWork } from '../types.ts'

const ORDER_MS = 15_000
const GUEST_MS = 30_000
const UPGRADE_MS = 60_000
const PACKAGE_MS = 3_000
const REBOOT_MS = 3 * 60_000
/** Gigabit Ethernet. Local disks come on top, and are not counted. */
const BYTES_PER_MS = 110_000
/** How a check names a new kernel among its reasons to reboot. */
const NEW_KERNEL = /^kernel (\S+)/

/** One host and its cluster, as they would be if everything that objects had passed and every action worked. */
export class HostModel {
  site: UpdateSite
  facts: HostFacts
  readonly #node: string
  readonly #pending: PendingUpgrade

  constructor({ site, facts, node }: FullScene, pending: PendingUpgrade) {
    this.#node = node.node
    this.#pending = pending
    this.facts = { ...facts, packagesBusy: false, servicesDown: [] }
    this.site = {
      ...site,
      ha: { ...site.ha, busy: undefined },
      nodes: site.nodes.map((each) => ({ ...each, online: true, inMaintenance: false, startsGuests: false })),
      guests: site.guests.map((guest) => ({ ...guest, locked: false, lock: undefined })),
    }
  }

  /** Guests that a person has to deal with first. */
  remove(isInTheWay: (guest: UpdateGuest) => boolean): void {
    const guests = this.site.guests.filter((guest) => guest.node !== this.#node || !isInTheWay(guest))
    this.site = { ...this.site, guests }
  }

  /** Answers how long it takes. */
  carryOut(work: UpdateWork, moves: readonly GuestMove[]): number {
    switch (work.do) {
      case 'maintenance':
        return this.#setMaintenance(work.enable, moves)
      case 'migrate-guest':
        return this.#migrate(work.guest, work.target)
      case 'stop-guest':
      case 'start-guest':
        this.#setGuest(work.guest, { running: work.do === 'start-guest' })
        return GUEST_MS
      case 'upgrade': {
        const { packages, rebootReasons } = this.#pending
        const { boot } = this.facts
        const nextKernel = rebootReasons.flatMap((reason) => NEW_KERNEL.exec(reason)?.[1] ?? [])[0] ?? boot.nextKernel
        const reasons = [...this.facts.rebootReasons, ...rebootReasons.filter((reason) => !NEW_KERNEL.test(reason))]
        this.facts = {
          ...this.facts,
          boot: { ...boot, nextKernel },
          rebootReasons: reasons,
          upgrade: { state: 'done' },
        }
        return UPGRADE_MS + packages.length * PACKAGE_MS
      }
      case 'reboot': {
        const { boot } = this.facts
        this.facts = {
          ...this.facts,
          bootId: 'next',
          boot: { ...boot, runningKernel: boot.nextKernel },
          rebootReasons: [],
        }
        for (const { guest, way } of moves) {
          const { onboot, ha } = this.#guest(guest) ?? {}
          if (way === 'shut-down' && onboot && !ha) this.#setGuest(guest, { running: true })
        }
        return REBOOT_MS
      }
      default:
        return ORDER_MS
    }
  }

  #setMaintenance(inMaintenance: boolean, moves: readonly GuestMove[]): number {
    const nodes = this.site.nodes.map((each) => (each.node === this.#node ? { ...each, inMaintenance } : each))
    this.site = { ...this.site, nodes }
    let tookMs = ORDER_MS
    for (const { guest, way, target = this.#node } of moves) {
      if (way === 'ha') tookMs += this.#migrate(guest, inMaintenance ? target : this.#node)
    }
    return tookMs
  }

  #migrate(guest: string, node: string): number {
    this.#setGuest(guest, { node, running: true })
    return ORDER_MS + Math.round((this.#guest(guest)?.memoryBytes ?? 0) / BYTES_PER_MS)
  }

  #guest(id: string): UpdateGuest | undefined {
    return this.site.guests.find(({ guest }) => guest === id)
  }

  #setGuest(id: string, part: Partial<UpdateGuest>): void {
    const guests = this.site.guests.map((guest) => (guest.guest === id ? { ...guest, ...part } : guest))
    this.site = { ...this.site, guests }
  }
}
