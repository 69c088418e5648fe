import { KILL_MS, requestGuestStop, shutDownGuest } from '../../../../src/lab/world/cluster/guest-shutdown.ts'
import { getGuestSystem, isMonitorBlocked } from '../../../../src/lab/world/cluster/guest-system.ts'
import {
  canRunGuests,
  GUEST_START_MS,
  isHaManaged,
  requestGuestStart,
} from '../../../../src/lab/world/cluster/guests.ts'
import { scheduleClusterSteps } from '../../../../src/lab/world/cluster/schedule.ts'
import { addTask, finishTask } from '../../../../src/lab/world/cluster/tasks.ts'
import type { GuestSystem } from '../../../../src/lab/world/cluster/types.ts'
import { type Action, type ClusterNode, findGuest, type Guest } from '../../../../src/lab/world/index.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { backUp, bootInBackup, runsOnlyForBackup } from './backups.ts'
import { isProvider, LARGE_GUEST_MIB } from './build.ts'
import type { Chronicle } from './chronicle.ts'
import type { Episode } from './episodes.ts'

const PATIENCE_MS = 30 * MINUTE_MS
const SPARE_ADDRESSES = ['192.0.2.177', '192.0.2.178']

/** Does what the owner does to guests and to their start at boot. */
export class GuestOwner {
  readonly #site: Site
  readonly #chronicle: Chronicle

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  /** Resolves when the episode is over, to whether it had an effect. Returns undefined if it is not about guests. */
  play([, kind, subject = '', minutes = 0]: Episode): Promise<boolean> | boolean | undefined {
    const site = this.#site
    const forMs = minutes * MINUTE_MS
    const node = site.cluster.nodes.find(({ name }) => name === subject)
    const guest = site.cluster.guests.find(({ name }) => name === subject)
    switch (kind) {
      case 'guest shutdown':
      case 'guest poweroff':
        return guest !== undefined && site.atThisMoment(() => this.#stop(guest, kind === 'guest shutdown'))
      case 'guest restored':
        return guest !== undefined && site.atThisMoment(() => this.#restoreCopy(guest))
      case 'guest paused':
        return guest !== undefined && !this.#chronicle.absenceOf(guest) && this.#keepOff(guest, 'guest-pause')
      case 'guest stopped':
        return guest !== undefined && site.atThisMoment(() => this.#stopByAnyMeans(guest))
      case 'guest started':
        return guest !== undefined && this.#start(guest)
      case 'guest started at another address':
        return guest !== undefined && this.#startAtAnotherAddress(guest)
      case 'start sticks':
      case 'start crashes':
        return guest !== undefined && this.#startBadly(guest, forMs, kind === 'start crashes')
      case 'guest rebooted':
        return guest !== undefined && site.atThisMoment(() => this.#reboot(guest))
      case 'console opened':
        return guest !== undefined && this.#openConsole(guest, forMs) && site.sleep(forMs).then(() => true)
      case 'console left open':
      case 'console forgotten':
        return guest !== undefined && this.#openConsole(guest, Number.POSITIVE_INFINITY, forMs)
      case 'guest backup':
        return guest !== undefined && backUp(site, [guest], forMs)
      case 'backup job':
        return backUp(
          site,
          site.cluster.guests.filter((each) => each !== guest),
          forMs,
        )
      case 'application upgrade':
      case 'application maintenance':
        return this.#upgradeApplication(subject, kind === 'application upgrade' ? 'refuse' : 503, forMs)
      case 'application removed':
        return this.#act({ kind: 'application-remove', guest: subject })
      case 'start cancelled':
        return guest !== undefined && this.#cancelStart(guest, forMs)
      case 'memory given away':
        return site.atThisMoment(() => this.#giveMemoryAway())
      case 'guests masked':
        return this.#listProviders(subject).length === 0 && this.#act({ kind: 'startall-mask', host: subject })
      case 'bulk start stopped':
        return node !== undefined && this.#stopBulkStart(node, forMs)
      default:
        return undefined
    }
  }

  #act(action: Action): boolean {
    return this.#chronicle.as('owner', () => this.#site.act(action))
  }

  /** The owner does not keep off the guests that the site or the watchdog needs. */
  #listProviders(node: string): Guest[] {
    return this.#site.cluster.guests.filter((guest) => guest.node === node && isProvider(guest))
  }

  /** A shutdown from inside leaves no task, and HA starts such a guest again. */
  async #stop(guest: Guest, isThroughProxmox: boolean): Promise<boolean> {
    const { world, cluster } = this.#site
    if (this.#chronicle.absenceOf(guest) || guest.stopsAtMs !== undefined) return false
    const isQuorate = cluster.nodes.some((node) => node.name === guest.node && node.quorate)
    if (isThroughProxmox && (guest.lock !== undefined || guest.reboot !== undefined || !isQuorate)) return false

    this.#chronicle.noteStop(guest, isThroughProxmox)
    if (isThroughProxmox) requestGuestStop(world, cluster, guest, { action: 'shutdown', forMs: guest.shutdownMs })
    else shutDownGuest(world, cluster, guest)
    scheduleClusterSteps(world)
    await this.#site.sleep(guest.shutdownMs)
    return true
  }

  /** A guest that does not work ignores a shutdown. */
  async #stopByAnyMeans(guest: Guest): Promise<boolean> {
    const { world, cluster } = this.#site
    if (!this.#chronicle.absenceOf(guest)) return this.#stop(guest, true)
    if (!guest.running || guest.lock !== undefined || guest.reboot !== undefined) return false
    const forMs = isMonitorBlocked(guest) ? KILL_MS : 0
    this.#chronicle.noteStop(guest, true)
    this.#change(`${guest.id} is being stopped`, () =>
      requestGuestStop(world, cluster, guest, { action: 'stop', forMs }),
    )
    await this.#site.sleep(forMs)
    return true
  }

  /** The owner waits for a stop that is under way, and for a lock. Resolves once the guest runs, or cannot be started. */
  async #start(guest: Guest): Promise<boolean> {
    const site = this.#site
    const { world, cluster } = site
    const isLockedOut = () => guest.lock !== undefined && !guest.running
    await this.#watchFor(() => guest.stopsAtMs === undefined && !isLockedOut(), PATIENCE_MS)
    const node = cluster.nodes.find(({ name }) => name === guest.node)
    const isStopped = runsOnlyForBackup(guest) || (!guest.running && guest.startsAtMs === undefined)
    if (!canRunGuests(node) || !isStopped || isLockedOut()) return false
    this.#chronicle.stoppedGuests.delete(guest)
    this.#chronicle.guests.expectOwnersStart(guest)
    this.#change(`${guest.id} is starting`, () =>
      guest.running ? bootInBackup(site, guest) : requestGuestStart(world, cluster, node, guest, 'root@pam'),
    )
    await site.sleep(GUEST_START_MS)
    return site.atThisMoment(() => guest.running)
  }

  async #startAtAnotherAddress(guest: Guest): Promise<boolean> {
    if (!(await this.#watchFor(() => !guest.running, 2 * MINUTE_MS))) return this.#start(guest)
    const addresses = SPARE_ADDRESSES.filter((address) => !guest.addresses.includes(address)).slice(0, 1)
    return this.#act({ kind: 'guest-addresses', guest: guest.name, addresses }) && this.#start(guest)
  }

  /** The guest shows no sign of life for `forMs`. Then it crashes, or its owner gets it through its boot. */
  async #startBadly(guest: Guest, forMs: number, doesCrash: boolean): Promise<boolean> {
    const site = this.#site
    let stall: GuestSystem['frozen']
    const hasBooted = () => guest.running && !runsOnlyForBackup(guest)
    let isArmed = !hasBooted()
    site.onChange(() => {
      if (!isArmed || !hasBooted()) return
      isArmed = false
      stall = { sinceMs: guest.sinceMs }
      getGuestSystem(guest).frozen = stall
    })
    const isStarted = await this.#start(guest)
    isArmed = false
    if (!isStarted) return false
    await site.sleep(forMs)
    if (!site.atThisMoment(() => guest.running && getGuestSystem(guest).frozen === stall)) return true
    if (doesCrash) return this.#chronicle.as('fault', () => site.act({ kind: 'guest-stop', guest: guest.name }))
    this.#chronicle.repairs.push('the owner helped a guest through its boot')
    const boot = { frozen: undefined, bootedMs: site.time.nowMs }
    this.#change(`${guest.id} goes on booting`, () => Object.assign(getGuestSystem(guest), boot))
    return true
  }

  /** The reboot of a VM that does not work fails. */
  async #reboot(guest: Guest): Promise<boolean> {
    const { guests } = this.#chronicle
    if (!guest.running || guest.reboot !== undefined) return false
    guests.expectOwnersStart(guest)
    const isAsked = this.#act({ kind: 'guest-reboot', guest: guest.name })
    await this.#watchFor(() => guest.reboot === undefined && guest.startsAtMs === undefined, 2 * MINUTE_MS)
    guests.cancelOwnersStart(guest)
    return isAsked
  }

  /** A console is a task, which also ends when its guest stops. */
  #openConsole(guest: Guest, forMs: number, agoMs = 0): boolean {
    const site = this.#site
    const { world, cluster } = site
    if (!site.atThisMoment(() => guest.running)) return false
    const { node, vmid, sinceMs } = guest
    this.#change(`the console of ${guest.id} is open`, () => {
      const task = addTask(world, cluster, { node, type: 'vncproxy', id: `${vmid}`, forMs })
      Object.assign(task, { startMs: task.startMs - agoMs, uptimeMs: (task.uptimeMs ?? 0) - agoMs })
      site.onChange(() => {
        if (task.endMs === undefined && guest.sinceMs !== sinceMs) finishTask(world, cluster, task, 'OK')
      })
    })
    return true
  }

  #change(sentence: string, work: () => void): void {
    this.#chronicle.as('owner', () => this.#site.change(sentence, work))
  }

  /**
   * The owner does not wait for a guest whose node has failed. Its copy keeps the fixed address if it has one, and
   * otherwise the MAC address and the UUID.
   */
  #restoreCopy(guest: Guest): boolean {
    const { nodes } = this.#site.cluster
    const to = nodes.find((each) => each.name !== guest.node && canRunGuests(each) && each.quorate)?.name
    if (to === undefined || this.#chronicle.absenceOf(guest)?.by !== 'fault') return false
    const copy = { vmid: guest.vmid + 100, name: 'standin', unique: guest.addresses.length > 0 }
    return this.#act({ kind: 'guest-restore', guest: guest.name, to, ...copy })
  }

  /** Neither action would keep an HA guest off. */
  #keepOff(guest: Guest, kind: 'guest-pause' | 'guest-cancel-start'): boolean {
    const isDone = !isHaManaged(this.#site.cluster, guest) && this.#act({ kind, guest: guest.name })
    if (isDone) this.#chronicle.noteStop(guest, true)
    return isDone
  }

  async #upgradeApplication(guest: string, how: 'refuse' | 503, forMs: number): Promise<boolean> {
    if (!this.#act({ kind: 'application-die', guest, how, survivesRestart: true })) return false
    await this.#site.sleep(forMs)
    return this.#act({ kind: 'application-revive', guest })
  }

  async #cancelStart(guest: Guest, forMs: number): Promise<boolean> {
    const isStarting = () =>
      guest.startsAtMs !== undefined && guest.startsAtMs <= this.#site.time.nowMs + GUEST_START_MS
    return (await this.#watchFor(isStarting, forMs)) && this.#keepOff(guest, 'guest-cancel-start')
  }

  async #stopBulkStart(node: ClusterNode, forMs: number): Promise<boolean> {
    const hasOnlyWorkloadsLeft = () =>
      node.autostartTask !== undefined &&
      this.#site.cluster.bulkStartTurns.has(node.autostartTask) &&
      this.#listProviders(node.name).every(({ running }) => running)
    return (await this.#watchFor(hasOnlyWorkloadsLeft, forMs)) && this.#act({ kind: 'startall-stop', host: node.name })
  }

  async #giveMemoryAway(): Promise<boolean> {
    const site = this.#site
    const [giver, taker] = ['postgres', 'minecraft'].map((name) => findGuest(site.world, name)?.guest)
    if (giver === undefined || !(await this.#stop(giver, true))) return false
    if (!(await this.#watchFor(() => !giver.running, MINUTE_MS)) || this.#chronicle.absenceOf(taker)) return false
    return this.#act({ kind: 'guest-memory', guest: 'minecraft', usedMiB: LARGE_GUEST_MIB.busy })
  }

  /** Resolves to whether the condition came to hold within `forMs`. */
  async #watchFor(holds: () => boolean, forMs: number): Promise<boolean> {
    const site = this.#site
    const endMs = site.time.nowMs + forMs
    while (site.time.nowMs < endMs) {
      if (site.atThisMoment(holds)) return true
      await site.sleep(2_000)
    }
    return false
  }
}
