import { findApplicationFailure, findOwnFailure } from '../../../../src/lab/world/cluster/applications.ts'
import { GUEST_BOOT_MS, getGuestSystem, isMonitorBlocked } from '../../../../src/lab/world/cluster/guest-system.ts'
import type { Application } from '../../../../src/lab/world/cluster/types.ts'
import type { Guest } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { isBackupStorageUp } from './backups.ts'
import type { Chronicle } from './chronicle.ts'
import {
  type Condition,
  contains,
  type FurtherDeath,
  type GuestHistory,
  listConsoleTimes,
  type Period,
  type Phase,
  type Start,
} from './guest-history.ts'
import { isStartedBy } from './guest-rules.ts'

/** A guest stops or boots this soon after the request that causes it, and a press is carried out this soon. */
const ORDER_MS = MINUTE_MS

type Open<Each extends Period> = Omit<Each, 'toMs'> & { toMs: number }
type Entry = {
  readonly phases: Open<Phase>[]
  readonly starts: Start[]
  readonly mutes: Period[]
  readonly choices: Period[]
  readonly backups: Open<Period>[]
  readonly acknowledgements: Open<Period>[]
  readonly furtherDeaths: FurtherDeath[]
  readonly deadPorts: { readonly atMs: number; readonly ports: readonly number[] }[]
  dead: readonly Application[]
  /** When the guest's process was last seen to have started. */
  startedMs: number
  isOwnersStartExpected: boolean
  pressedAtMs: number
  /** Who has had the guest's frozen process stopped, until the guest runs again. */
  resetBy?: Start['by']
}

/** Records what each guest does, and what its owner and the watchdog do to it. It sees only the world. */
export class GuestLog {
  readonly #site: Site
  readonly #chronicle: Chronicle
  readonly #entries = new Map<Guest, Entry>()
  #updatedAtMs = 0

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  /** Attributes the guest's next start, and a stop before it, to the owner. */
  expectOwnersStart(guest: Guest): void {
    this.#entryOf(guest).isOwnersStartExpected = true
  }

  cancelOwnersStart(guest: Guest): void {
    this.#entryOf(guest).isOwnersStartExpected = false
  }

  notePress(guest: Guest): void {
    this.#entryOf(guest).pressedAtMs = this.#site.time.nowMs
  }

  noteMute(guest: Guest, forMs: number): void {
    const { nowMs } = this.#site.time
    this.#entryOf(guest).mutes.push({ fromMs: nowMs, toMs: nowMs + forMs })
  }

  noteChoice(guest: Guest, period: Period): void {
    this.#entryOf(guest).choices.push(period)
  }

  /** Follows a request of the watchdog. */
  change(change: string): void {
    const { cluster, time } = this.#site
    for (const guest of cluster.guests) {
      const entry = this.#entryOf(guest)
      const by = this.isPressed(guest) ? 'press' : 'watchdog'
      if (change.includes(`/${guest.vmid}/status/stop`) && isMonitorBlocked(guest)) entry.resetBy = by
      if (!change.includes(`/${guest.vmid}/status/re`) && !isStartedBy(change, guest)) continue
      entry.starts.push({ atMs: time.nowMs, by: entry.resetBy ?? by })
    }
  }

  update(): void {
    const { cluster, time } = this.#site
    for (const guest of cluster.guests) {
      const entry = this.#entryOf(guest)
      if (guest.running && !isMonitorBlocked(guest)) entry.resetBy = undefined
      this.#followCondition(guest, entry)
      this.#followStart(guest, entry)
      this.#followApplications(guest, entry)
      this.#extend(entry.backups, this.isInBackup(guest))
      this.#extend(entry.acknowledgements, this.#chronicle.acknowledged.has(guest.name))
    }
    this.#updatedAtMs = time.nowMs
  }

  /** Returns the guest's present condition, and the time at which that began. */
  phaseOf(guest: Guest): Phase | undefined {
    return this.#entryOf(guest).phases.at(-1)
  }

  /** Reports whether the watchdog is carrying out a remedy that the owner has just pressed. */
  isPressed(guest: Guest): boolean {
    return this.#site.time.nowMs - this.#entryOf(guest).pressedAtMs <= ORDER_MS
  }

  /** Reports whether the watchdog has asked for the stop of the guest's frozen process, and the guest has not run since. */
  isInReset(guest: Guest): boolean {
    return this.#entryOf(guest).resetBy !== undefined
  }

  /** Returns the end of the guest's last mute, which may lie ahead. */
  mutedUntilMs(guest: Guest): number {
    return this.#entryOf(guest).mutes.at(-1)?.toMs ?? Number.NEGATIVE_INFINITY
  }

  ownerStartedAtMs(guest: Guest): number {
    return this.#entryOf(guest).starts.findLast(({ by }) => by === 'owner')?.atMs ?? Number.NEGATIVE_INFINITY
  }

  /** A backup that has lost its storage, or a lock without a task, explains nothing. */
  isInBackup({ lock, node }: Guest): boolean {
    if (lock !== 'backup' || !isBackupStorageUp(this.#site)) return false
    return this.#site.cluster.tasks.some((task) => task.type === 'vzdump' && task.node === node && !task.endMs)
  }

  hasOpenConsole(guest: Guest): boolean {
    return this.#listConsoleTasks(guest).some(({ endMs }) => endMs === undefined)
  }

  /** Reports whether a guest that has failed at `failedMs` is now behind a console. */
  isBehindConsole(guest: Guest, failedMs: number): boolean {
    const times = guest.running ? listConsoleTimes(this.#listConsoles(guest), failedMs) : []
    return times.some((each) => contains(each, this.#site.time.nowMs))
  }

  historyOf(guest: Guest): GuestHistory {
    const { phases, starts, furtherDeaths, deadPorts, mutes, choices, backups, acknowledgements } = this.#entryOf(guest)
    const consoles = this.#listConsoles(guest)
    const { name, vmid } = guest
    const isUnderHa = this.#site.cluster.ha.services.some((service) => service.guest === guest.id)
    return {
      name,
      vmid,
      isUnderHa,
      deadPorts,
      phases,
      starts,
      furtherDeaths,
      mutes,
      choices,
      backups,
      acknowledgements,
      consoles,
    }
  }

  #listConsoles(guest: Guest): Period[] {
    const { nowMs } = this.#site.time
    return this.#listConsoleTasks(guest).map(({ startMs, endMs = nowMs }) => ({ fromMs: startMs, toMs: endMs }))
  }

  #listConsoleTasks({ vmid }: Guest) {
    return this.#site.cluster.tasks.filter(({ type, id }) => type === 'vncproxy' && id === `${vmid}`)
  }

  #entryOf(guest: Guest): Entry {
    const entry = this.#entries.get(guest) ?? {
      ...{ phases: [], starts: [], mutes: [], choices: [], backups: [], acknowledgements: [] },
      ...{ furtherDeaths: [], dead: [], deadPorts: [] },
      startedMs: guest.sinceMs,
      isOwnersStartExpected: false,
      pressedAtMs: Number.NEGATIVE_INFINITY,
    }
    this.#entries.set(guest, entry)
    return entry
  }

  #extend(periods: Open<Period>[], holds: boolean): void {
    if (!holds) return
    const { nowMs } = this.#site.time
    const last = periods.at(-1)
    if (last?.toMs === this.#updatedAtMs) last.toMs = nowMs
    else periods.push({ fromMs: nowMs, toMs: nowMs })
  }

  #followCondition(guest: Guest, entry: Entry): void {
    const { nowMs } = this.#site.time
    const condition = this.#findCondition(guest)
    const last = entry.phases.at(-1)
    if (last !== undefined) last.toMs = nowMs
    if (last?.condition === condition) return
    entry.phases.push({ condition, by: this.#findCause(guest, condition, entry), fromMs: nowMs, toMs: nowMs })
    if (condition === 'works' && last !== undefined) this.#chronicle.acknowledged.delete(guest.name)
  }

  #followApplications(guest: Guest, entry: Entry): void {
    const dead = guest.applications.filter((each) => findOwnFailure(guest, each) !== undefined)
    if (entry.dead.length > 0 && dead.length > entry.dead.length) {
      const endsNameServer =
        dead.length === guest.applications.length && dead.some(({ protocol }) => protocol === 'dns')
      entry.furtherDeaths.push({ atMs: this.#site.time.nowMs, endsNameServer })
    }
    const ports = dead.map(({ port }) => port)
    if (`${ports}` !== `${entry.dead.map(({ port }) => port)}`)
      entry.deadPorts.push({ atMs: this.#site.time.nowMs, ports })
    entry.dead = dead
  }

  #followStart(guest: Guest, entry: Entry): void {
    const node = this.#site.cluster.nodes.find(({ name }) => name === guest.node)
    if (node?.host.state === 'shutting-down' && this.#chronicle.absenceOf(node)?.by === 'owner')
      entry.isOwnersStartExpected = guest.onboot
    if (guest.sinceMs === entry.startedMs || entry.phases.at(-1)?.condition === 'stopped') return
    entry.startedMs = guest.sinceMs
    if (entry.isOwnersStartExpected) entry.starts.push({ atMs: this.#site.time.nowMs, by: 'owner' })
    entry.isOwnersStartExpected = false
  }

  #findCondition(guest: Guest): Condition {
    const { world, cluster } = this.#site
    const node = cluster.nodes.find(({ name }) => name === guest.node)
    if (!guest.running || guest.stopsAtMs !== undefined || node?.host.state !== 'up') return 'stopped'
    const { haltReason, frozen, bootedMs } = getGuestSystem(guest)
    if (haltReason === 'paused' || haltReason === 'prelaunch') return 'stopped'
    if (haltReason !== undefined) return haltReason === 'blocked' ? 'hung' : 'frozen'
    if (frozen?.upMs !== undefined) return 'boots'
    if (frozen !== undefined) return frozen.sinceMs === guest.sinceMs ? 'stuck' : 'hung'
    const bootMs = Math.max(GUEST_BOOT_MS, ...guest.applications.map(({ startMs = 0 }) => startMs))
    if (world.nowMs < bootedMs + bootMs) return 'boots'
    const hasFailure = guest.applications.some((each) => findApplicationFailure(world, cluster, guest, each))
    return hasFailure ? 'application down' : 'works'
  }

  #findCause(guest: Guest, condition: Condition, entry: Entry): Phase['by'] {
    const { cluster, time } = this.#site
    const chronicle = this.#chronicle
    if (condition !== 'stopped' && condition !== 'boots') return 'fault'
    const node = cluster.nodes.find(({ name }) => name === guest.node)
    const isOrdered = entry.isOwnersStartExpected || chronicle.stoppedGuests.get(guest)?.isThroughProxmox
    if (isOrdered || chronicle.absenceOf(node)?.by === 'owner') return 'owner'
    if (entry.resetBy !== undefined) return 'watchdog'
    const isRequested = condition === 'boots' || guest.reboot !== undefined || guest.startsAtMs !== undefined
    const requestedAtMs = entry.starts.findLast(({ by }) => by !== 'owner')?.atMs ?? Number.NEGATIVE_INFINITY
    return isRequested && time.nowMs - requestedAtMs <= ORDER_MS ? 'watchdog' : 'fault'
  }
}
