import { getGuestSystem, isMonitorBlocked } from '../../../../src/lab/world/cluster/guest-system.ts'
import { isHaManaged } from '../../../../src/lab/world/cluster/guests.ts'
import type { Guest } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Chronicle } from './chronicle.ts'
import type { Report } from './findings.ts'
import { lengthOf } from './guest-history.ts'
import { hasResets, type SiteSpec } from './traits.ts'

const SILENT_MS = 5 * MINUTE_MS
/** The watchdog has pinged a VM that has worked for this long, and no longer gives it time to boot. */
const KNOWN_AFTER_MS = 10 * MINUTE_MS
/** This allows for one restart of the watchdog, after which the silence is measured afresh. */
const REPAIR_MS = 15 * MINUTE_MS
const MAX_RESETS_PER_OUTAGE = 2

/** Rules 1 and 4 for a VM whose QEMU process is frozen. */
export class FrozenProcessRules {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #report: Report
  /** Since when nothing has stood in the way of a VM's repair. */
  readonly #dueSinceMs = new Map<Guest, number>()
  readonly #resets: Guest[] = []

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, report: Report) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#report = report
  }

  inspect(): void {
    const { cluster, time } = this.#site
    if (this.#spec.subject === undefined) return
    for (const guest of cluster.guests) {
      const isDue = (this.#awaitsStop(guest) || this.#awaitsStart(guest)) && this.#isUndisturbed(guest)
      const sinceMs = this.#dueSinceMs.get(guest) ?? time.nowMs
      if (isDue) this.#dueSinceMs.set(guest, sinceMs)
      else this.#dueSinceMs.delete(guest)
      if (isDue && time.nowMs - sinceMs > REPAIR_MS)
        this.#report('frozen VM not repaired', guest.name, `${guest.name} has not been stopped and started`)
    }
  }

  change(change: string): void {
    const { world, cluster } = this.#site
    const [, vmid, action] = /\/qemu\/(\d+)\/status\/(stop|reset)/.exec(change) ?? []
    const guest = cluster.guests.find((each) => `${each.vmid}` === vmid)
    if (guest === undefined) return
    this.#resets.push(guest)
    // The power failure plan may force any guest to stop.
    const mayBePlan = !world.mainsOn || (this.#spec.upses !== undefined && !isMonitorBlocked(guest))
    const objection = action === 'stop' && !mayBePlan ? this.#findObjection(guest) : undefined
    if (objection !== undefined) this.#report('stopped wrongly', guest.name, `${guest.name} was stopped ${objection}`)
  }

  #findObjection(guest: Guest): string | undefined {
    const { cluster, time } = this.#site
    const { frozen, pendingDevices } = getGuestSystem(guest)
    if (!isMonitorBlocked(guest)) return 'although its QEMU process responded'
    if (isHaManaged(cluster, guest)) return 'although HA manages it'
    if (this.#chronicle.guests.isPressed(guest)) return undefined
    if (!hasResets(this.#spec)) return 'without its owner’s consent'
    if (time.nowMs - (frozen?.sinceMs ?? time.nowMs) < SILENT_MS) return 'before it had been silent for five minutes'
    if (this.#measureHaltMs(guest) > MINUTE_MS) return 'although it had been halted before its process froze'
    if (this.#chronicle.guests.hasOpenConsole(guest)) return 'while its console was open'
    return pendingDevices === undefined ? undefined : 'although it had pending changes'
  }

  #awaitsStop(guest: Guest): boolean {
    if (!hasResets(this.#spec) || !isMonitorBlocked(guest) || isHaManaged(this.#site.cluster, guest)) return false
    const { frozen, pendingDevices } = getGuestSystem(guest)
    const isKnown = (frozen?.sinceMs ?? 0) - guest.sinceMs >= KNOWN_AFTER_MS
    const hasResetsLeft = this.#resets.filter((each) => each === guest).length < MAX_RESETS_PER_OUTAGE
    return isKnown && hasResetsLeft && pendingDevices === undefined && this.#measureHaltMs(guest) === 0
  }

  /** Returns for how long a fault, such as an I/O error, had halted the VM when its process froze. */
  #measureHaltMs(guest: Guest): number {
    const before = this.#chronicle.guests.historyOf(guest).phases.at(-2)
    return before?.condition === 'frozen' ? lengthOf(before) : 0
  }

  #awaitsStart(guest: Guest): boolean {
    return this.#chronicle.guests.isInReset(guest) && !this.#chronicle.stoppedGuests.has(guest)
  }

  /** The manual holds a reset back for a task, a lock, and any trouble of the site or of another VM. */
  #isUndisturbed(guest: Guest): boolean {
    const { world, cluster, watchdog } = this.#site
    const chronicle = this.#chronicle
    const isOtherHung = cluster.guests.some(
      (other) => other !== guest && ['hung', 'frozen'].includes(chronicle.guests.phaseOf(other)?.condition ?? ''),
    )
    const hasTask = cluster.tasks.some(({ endMs, type }) => endMs === undefined && type !== 'qmstop')
    const isSiteUp = world.mainsOn && cluster.nodes.every(({ host }) => host.state === 'up')
    const isWatched = watchdog.daemon !== undefined && !chronicle.isHeld(guest.node)
    return isSiteUp && isWatched && !isOtherHung && !hasTask && guest.lock === undefined
  }
}
