import { haltGuest } from '../../../../src/lab/world/cluster/guest-shutdown.ts'
import { getGuestSystem, hangGuest, resetGuest } from '../../../../src/lab/world/cluster/guest-system.ts'
import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { Action, Guest } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { APPLICATION, hasDeadApplication } from './applications.ts'
import type { Chronicle } from './chronicle.ts'
import type { Episode } from './episodes.ts'
import { DNS_PORT } from './mini-pc.ts'

/** Injects the faults of one guest that nobody repairs as a part of their episode. */
export class GuestFaults {
  readonly #site: Site
  readonly #chronicle: Chronicle

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  /** Resolves when the episode is over, to whether it had an effect. Returns undefined if it is no such fault. */
  play([, kind, subject = '', minutes = 0]: Episode): Promise<boolean> | boolean | undefined {
    const { cluster } = this.#site
    const forMs = minutes * MINUTE_MS
    const guest = cluster.guests.find(({ name }) => name === subject)
    const isServing = guest !== undefined && this.#site.atThisMoment(() => isGuestServing(cluster, guest))
    switch (kind) {
      case 'application fails for good':
        return guest !== undefined && this.#breakApplication(guest)
      case 'application is away':
        return isServing && this.#takeApplicationAway(guest, forMs)
      case 'one application dies':
        return this.#act({ kind: 'application-die', guest: subject, port: APPLICATION.port, how: 502 })
      case 'dns dies':
        return this.#act({ kind: 'application-die', guest: subject, port: DNS_PORT, how: 'timeout' })
      case 'dns is away':
        return isServing && this.#takeApplicationAway(guest, forMs, DNS_PORT)
      case 'guest dies':
        return this.#act({ kind: 'guest-stop', guest: subject })
      case 'guest stays hung':
        return isServing && this.#act({ kind: 'guest-hang', guest: subject })
      case 'qemu hangs':
        return guest?.running === true && this.#hangQemu(guest)
      case 'guest freezes':
        return isServing && this.#act({ kind: 'guest-freeze', guest: subject })
      case 'guest reboots itself':
        return guest !== undefined && this.#rebootFromInside(guest)
      case 'guest loops':
        return isServing && this.#beginLoop(guest, forMs)
      case 'guest has no status':
        return guest !== undefined && this.#hideStatus(guest, forMs)
      default:
        return undefined
    }
  }

  #act(action: Action): boolean {
    return this.#chronicle.as('fault', () => this.#site.act(action))
  }

  #change(sentence: string, work: () => void): true {
    this.#chronicle.as('fault', () => this.#site.change(sentence, work))
    return true
  }

  #breakApplication({ name }: Guest, port?: number): boolean {
    return this.#act({ kind: 'application-die', guest: name, port, survivesRestart: true })
  }

  /** An application that has died meanwhile does not return. Without `onlyPort`, all of them go away. */
  async #takeApplicationAway(guest: Guest, forMs: number, onlyPort?: number): Promise<boolean> {
    if (hasDeadApplication(guest) || !this.#breakApplication(guest, onlyPort)) return false
    const away = guest.applications.filter(({ port }) => port === (onlyPort ?? port))
    await this.#site.sleep(forMs)
    for (const { port } of away.filter((each) => guest.applications.includes(each)))
      this.#act({ kind: 'application-revive', guest: guest.name, port })
    return true
  }

  #hangQemu(guest: Guest): boolean {
    if (guest.type !== 'qemu') return false
    return this.#change(`the QEMU process of ${guest.id} hangs`, () => {
      hangGuest(this.#site.world, guest)
      getGuestSystem(guest).haltReason = 'blocked'
    })
  }

  /** Proxmox has no task for it. A VM keeps its process and its uptime, and a container gets new ones. */
  #rebootFromInside(guest: Guest): boolean {
    const { world, cluster } = this.#site
    if (!this.#site.atThisMoment(() => isGuestServing(cluster, guest)) || guest.stopsAtMs !== undefined) return false
    return this.#change(`${guest.id} reboots from inside`, () => {
      if (guest.type === 'qemu') return resetGuest(world, cluster, guest)
      haltGuest(world, guest)
      guest.running = true
    })
  }

  /** The loop outlasts its episode, and no start or restart ends it. */
  #beginLoop(guest: Guest, everyMs: number): boolean {
    const reboot = () => {
      this.#rebootFromInside(guest)
      this.#site.time.after(everyMs, reboot)
    }
    this.#breakApplication(guest)
    reboot()
    return true
  }

  async #hideStatus(guest: Guest, forMs: number): Promise<boolean> {
    this.#change(`Proxmox hides the status of ${guest.id}`, () => Object.assign(guest, { hasNoStatus: true }))
    await this.#site.sleep(forMs)
    return this.#change(`Proxmox shows ${guest.id} again`, () => Object.assign(guest, { hasNoStatus: false }))
  }
}
