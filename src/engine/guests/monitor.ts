import { oldestMajorVersion } from '../../core/audit/access/features.ts'
import { hasPrivilegesOnGuest } from '../../core/audit/access/missing.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { wasResetInLastDay } from '../../core/guests/recover.ts'
import {
  classifyUnexplainedRestart,
  qemuEventsIn,
  RESET_EVIDENCE_WAIT_MS,
  recordGuestBoot,
  recordQemuEvent,
} from '../../core/guests/resets.ts'
import { dueAgentCalls } from '../../core/guests/signs.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { GuestParts } from './parts.ts'
import { GuestRecovery } from './recovery.ts'
import { GuestTracker } from './tracks.ts'

/** The maximum number of guest agents per node that are queried in one poll. */
const MAX_AGENT_CHECKS = 8
/** Permissions are reread at this interval, because privileges may be granted later. */
const PERMISSIONS_REFRESH_MS = 600_000

/**
 * Monitors the VMs of one cluster. Each poll makes one request per node that has a monitored VM, and queries a few
 * guest agents on that node.
 */
export class GuestMonitor {
  readonly parts: GuestParts
  readonly tracks: GuestTracker
  #recovery: GuestRecovery
  /**
   * The VMs in which an operator command found a watchdog device. They are tracked here because the polled cluster data
   * can take an hour to show a new device.
   */
  readonly #vmsWithWatchdog = new Set<string>()
  readonly #unreadableNodes = new Set<string>()
  #access: { readonly at: At; readonly mayRead: (vmid: number) => boolean } | undefined

  constructor(parts: GuestParts) {
    this.parts = parts
    this.tracks = new GuestTracker(parts)
    this.#recovery = new GuestRecovery(parts, this.tracks)
  }

  /** Polls the VMs until the monitor is stopped. */
  async run(): Promise<void> {
    const { clock, intervalMs, signal, log } = this.parts
    await clock.sleep(intervalMs, signal)
    while (!signal.aborted) {
      await this.poll().catch((error) => log('error', `Internal error while watching guests: ${error?.stack ?? error}`))
      await clock.sleep(intervalMs, signal)
    }
  }

  get isLeader(): boolean {
    return this.parts.gate?.refusal() === undefined
  }

  /**
   * Reloads the stored VM records, because another instance may have reset VMs, which counts against their daily
   * limits, or reported resets in the meantime.
   */
  roleChanged(): void {
    this.tracks.reload()
    this.#recovery = new GuestRecovery(this.parts, this.tracks)
  }

  async poll(): Promise<void> {
    if (!this.isLeader) return
    const model = this.parts.model()
    this.#pruneRemovedGuests(model)
    const watched = model.guests.filter((guest) => guest.running !== undefined && this.#isWatched(guest))
    if (watched.length > 0) await this.#readPermissions(model)
    const byNode = Map.groupBy(watched, ({ node }) => node)
    await Promise.all([...byNode].map(([node, guests]) => this.#pollNode(node, guests)))
    if (!this.parts.signal.aborted) await this.#recovery.step()
    this.tracks.save()
  }

  processJournalLines(node: string, lines: readonly string[]): void {
    const events = qemuEventsIn(lines)
    if (events.length === 0 || !this.isLeader) return
    const { guests } = this.parts.model()
    for (const event of events) {
      const id = `qemu/${event.vmid}`
      const guest = { id, name: '', ...guests.find((each) => each.id === id), node }
      this.tracks.update(guest, (track, now) => recordQemuEvent(track, event, now))
    }
    this.tracks.save()
  }

  recordWatchdogDevice(id: string, hasDevice: boolean): void {
    if (hasDevice) this.#vmsWithWatchdog.add(id)
    else this.#vmsWithWatchdog.delete(id)
  }

  #hasDevice({ id, watchdog }: GuestModel): boolean {
    return watchdog !== undefined || this.#vmsWithWatchdog.has(id)
  }

  #isWatched(guest: GuestModel): boolean {
    if (guest.type !== 'qemu' || guest.template) return false
    const isPaused = this.tracks.of(guest.id).record.run.paused === true
    return isPaused || this.#hasDevice(guest) || this.parts.recovery() !== undefined
  }

  #pruneRemovedGuests({ guests, trusted, sections, at }: ClusterModel): void {
    if (!trusted || sections.resources?.fresh !== true) return
    const listed = new Set(guests.map(({ id }) => id))
    for (const [id, track] of this.tracks.all) {
      if (listed.has(id) || wasResetInLastDay(track, at)) continue
      this.tracks.forget(id)
      this.recordWatchdogDevice(id, false)
    }
  }

  /** Reading files in guests is optional, so it is not attempted without the privilege. */
  async #readPermissions({ nodes, at }: ClusterModel): Promise<void> {
    if (this.#access !== undefined && elapsedMs(this.#access.at, at) < PERMISSIONS_REFRESH_MS) return
    const read = await this.parts.watch.permissions(this.parts.signal)
    const major = oldestMajorVersion(nodes.map(({ version }) => version))
    if (read.ok) this.#access = { at, mayRead: (vmid) => hasPrivilegesOnGuest('guest-resets', vmid, read.value, major) }
  }

  async #pollNode(node: string, guests: readonly GuestModel[]): Promise<void> {
    const { clock, intervalMs, signal, recovery } = this.parts
    const sampled = await this.#sample(node, guests)
    const began = clock.now()
    const visitable = sampled
      .map((guest) => ({ guest, track: this.tracks.of(guest.id) }))
      .filter(({ guest, track }) => guest.agent === true || track.signs.restart !== undefined)
    // The agents are queried one at a time, because pvedaemon has only three workers.
    for (const { guest } of dueAgentCalls(visitable, recovery() !== undefined, MAX_AGENT_CHECKS, began)) {
      if (signal.aborted || elapsedMs(began, clock.now()) > intervalMs) return
      await this.#checkGuest(guest)
    }
  }

  /** Returns the guests that are still on the node. */
  async #sample(node: string, guests: readonly GuestModel[]): Promise<readonly GuestModel[]> {
    const outcome = await this.parts.vms.samples(node)
    if (!outcome.ok) {
      const isNews = !this.#unreadableNodes.has(node) && outcome.code !== 'aborted'
      if (isNews) this.parts.log('warn', `Cannot monitor the VMs on ${node} for hangs and resets: ${outcome.sentence}`)
      this.#unreadableNodes.add(node)
      return []
    }
    this.#unreadableNodes.delete(node)
    const samples = new Map(outcome.value.map((sample) => [sample.vmid, sample]))
    for (const guest of guests) {
      const sample = samples.get(guest.vmid)
      if (sample !== undefined) this.tracks.applySample(guest, sample)
    }
    return guests.filter(({ vmid }) => samples.has(vmid))
  }

  async #checkGuest(guest: GuestModel): Promise<void> {
    this.tracks.update(guest, ({ record, signs }, now) => ({ record, signs: { ...signs, visitedAt: now } }))
    if (guest.agent === true) {
      const answered = await this.#recovery.checkLiveness(guest)
      if (answered !== false && this.#hasDevice(guest)) await this.#readBoot(guest)
    }
    await this.#classifyRestart(guest)
  }

  async #readBoot(guest: GuestModel): Promise<void> {
    if (this.#access?.mayRead(guest.vmid) !== true) return
    const { vms } = this.parts
    const { signs, record } = this.tracks.of(guest.id)
    const boot = await vms.boot(guest, signs.boot)
    if (!boot.ok) return
    // Read the VM's status again, because a snapshot rollback may have restored an earlier boot, including the flag
    // which says that the watchdog caused that boot.
    if (boot.value.timer?.causedBoot === true && boot.value.id !== record.run.bootId) {
      const sample = await vms.sample(guest)
      if (!sample.ok) return
      this.tracks.applySample(guest, sample.value)
    }
    this.tracks.update(guest, (track, now) => recordGuestBoot(track, boot.value, now))
  }

  async #classifyRestart(guest: GuestModel): Promise<void> {
    const { clock, vms, watch, signal } = this.parts
    const { restart } = this.tracks.of(guest.id).signs
    if (restart === undefined || elapsedMs(restart.at, clock.now()) < RESET_EVIDENCE_WAIT_MS) return
    const settings = await vms.settings(guest)
    const look = await watch.lookAtGuest(
      guest.id,
      guest.node,
      Math.floor((restart.from.wallMs - RESET_EVIDENCE_WAIT_MS) / 1000),
      signal,
    )
    const tasks = look.ok ? look.value.tasks : undefined
    if (!settings.ok || tasks === undefined) return
    const device = settings.value.isWindows ? undefined : settings.value.current
    this.tracks.update(guest, (track, now) => classifyUnexplainedRestart(track, device, tasks, now))
  }
}
