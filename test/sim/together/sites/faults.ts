import {
  type Action,
  applyLabAction,
  type ClusterNode,
  findGuest,
  type Strip,
} from '../../../../src/lab/world/index.ts'
import { Writer } from '../../../../src/store/writer.ts'
import { seededRandom } from '../../../e2e/site/seeded-random.ts'
import type { FailingRequest, RequestKind } from '../failing-requests.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { NAS } from './build.ts'
import type { Chronicle } from './chronicle.ts'
import type { Episode } from './episodes.ts'
import { GuestFaults } from './guest-faults.ts'
import type { SiteSpec } from './traits.ts'

export const DEAD_BOARD_BOOTS = 99
/** The rescue service looks every 30 s, and acts after 20 s without an address, or 90 s with DHCP. */
const RESCUE_MS = 2 * MINUTE_MS
const PANIC_REBOOT_MS = 10_000
const SLOW_REPLY_MS = 2_500

/** Injects the faults of a story. A fault that is impossible at its moment does nothing. */
export class Faults {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #guests: GuestFaults

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#guests = new GuestFaults(site, chronicle)
  }

  /** Resolves when the episode is over, to whether it had an effect. Returns undefined if the episode is no fault. */
  play(episode: Episode): Promise<boolean> | boolean | undefined {
    const [, kind, subject = '', minutes = 0] = episode
    const site = this.#site
    const { network, world } = site
    const host = subject
    const forMs = minutes * MINUTE_MS
    const node = site.cluster.nodes.find(({ name }) => name === subject)
    switch (kind) {
      case 'hang':
      case 'wedge':
        return this.#act({ kind, host })
      case 'panic':
        return this.#panic(host)
      case 'pveproxy fails':
        return node !== undefined && this.#disturb(forMs, (isOn) => (node.host.isWebServiceBroken = isOn))
      case 'pvestatd dies':
        return this.#act({ kind: 'service-break', host, service: 'pvestatd' })
      case 'pvestatd killed':
        return this.#act({ kind: 'service-stop', host, service: 'pvestatd' })
      case 'card dies':
        return node?.host.state === 'up' && this.#act({ kind: 'hang-card', host })
      case 'address lost':
        return node?.host.state === 'up' && this.#loseAddress(node, forMs)
      case 'address changed':
        return node?.host.state === 'up' && this.#changeAddress(node, forMs)
      case 'partition':
        return this.#disturb(forMs, (isOn) => this.#act({ kind: isOn ? 'partition' : 'rejoin', host }))
      case 'board fails':
        return this.#act({ kind: 'break-boot', host, bootCount: DEAD_BOARD_BOOTS })
      case 'boot hangs':
        return this.#act({ kind: 'break-boot', host, bootCount: 1 })
      case 'guest crashes':
        return this.#failGuest({ kind: 'guest-stop', guest: subject }, forMs)
      case 'guest panics':
        return this.#failGuest({ kind: 'guest-freeze', guest: subject, state: 'guest-panicked' }, forMs)
      case 'guest killed':
        return this.#act({ kind: 'guest-oom', guest: subject })
      case 'guest hangs':
        return this.#hasAgent(subject) && this.#failGuest({ kind: 'guest-hang', guest: subject }, forMs)
      case 'guest sticks':
        return this.#hasAgent(subject) && this.#spoilComeback({ kind: 'guest-hang', guest: subject })
      case 'application breaks':
        return this.#spoilComeback({ kind: 'application-die', guest: subject, survivesRestart: true })
      case 'application dies':
        return this.#act({ kind: 'application-die', guest: subject, how: 502 })
      case 'nas dies':
        return this.#act({ kind: 'hang', host: NAS.name })
      case 'nas reboots':
        return this.#act({ kind: 'reboot', host: NAS.name })
      case 'nas is slow':
        return this.#act({ kind: 'set-boot-time', host: NAS.name, bootMs: forMs })
      case 'disk fails':
      case 'disk dies':
        return node !== undefined && this.#failDisk(node, kind === 'disk dies' ? forMs : undefined)
      case 'ceph fails':
        return site.cluster.cephFlags !== undefined && this.#act({ kind: 'ceph-error' })
      case 'blackout':
        return world.mainsOn && this.#blackOut(forMs)
      case 'brown-out':
        return node?.host.state === 'up' && this.#reset(host)
      case 'battery runs out':
        return world.mainsOn && this.#blackOut(forMs, () => world.upses.some(({ output }) => output))
      case 'flapping':
        return world.mainsOn && this.#flap(forMs)
      case 'upsd silent':
        return this.#disturb(forMs, (isOn) => {
          for (const ups of world.upses) ups.fault = isOn ? 'silent' : 'none'
        })
      case 'strip offline':
        return this.#disturb(forMs, (isOn) =>
          this.#actOnStrips(({ name }) => ({ kind: isOn ? 'strip-offline' : 'strip-online', strip: name })),
        )
      case 'strip restarts':
        return this.#actOnStrips(({ name }) => ({ kind: 'strip-reboot', strip: name, outlets: 'last' }))
      case 'strip replaced':
        return this.#actOnStrips(({ name }) => ({ kind: 'swap-identity', strip: name, deviceId: `other-${name}` }))
      case 'switch fails':
        return this.#disturb(forMs, (isOn) => {
          network.isSwitchDown = isOn
          network.switchChangedAtMs = this.#site.time.nowMs
        })
      case 'network fails':
        return !world.isWatchdogIsolated && this.#disturb(forMs, (isOn) => this.#setNetworkDown(isOn))
      case 'route fails':
        return this.#disturb(forMs, (isOn) =>
          network.hiddenFromFirstWatchdog[isOn ? 'add' : 'delete'](node?.address ?? ''),
        )
      case 'packet loss':
        return this.#disturb(forMs, (isOn) => (network.lossRate = isOn ? 1 / 3 : 0))
      case 'slow answers':
        return this.#disturb(forMs, (isOn) => (network.delayMs = isOn ? SLOW_REPLY_MS : 0))
      case 'requests fail':
      case 'requests time out':
        return this.#failRequests(
          { kind: subject as RequestKind, how: kind === 'requests fail' ? 'error' : 'timeout' },
          forMs,
        )
      case 'database is damaged':
        return site.watchdog.isRunning && this.#damageDatabase()
      case 'disk is full':
        return this.#fillDisk(forMs)
      case 'etcd fails':
        return this.#disturb(forMs, (isOn) => (site.etcd.isDown = isOn))
      default:
        return this.#guests.play(episode)
    }
  }

  #act(action: Action): boolean {
    return this.#chronicle.as('fault', () => this.#site.act(action))
  }

  #actOnStrips(toAction: (strip: Strip) => Action): boolean {
    return this.#site.world.strips.map((strip) => this.#act(toAction(strip))).includes(true)
  }

  /** Turns a fault on, and off again after `forMs` or as soon as `isOver` holds. */
  async #disturb(forMs: number, turn: (isOn: boolean) => unknown, isOver = () => false): Promise<boolean> {
    const site = this.#site
    const endMs = site.time.nowMs + forMs
    this.#chronicle.disturbanceCount += 1
    site.atThisMoment(() => turn(true))
    while (site.time.nowMs < endMs && !site.atThisMoment(isOver)) await site.sleep(5_000)
    site.atThisMoment(() => turn(false))
    this.#chronicle.disturbanceCount -= 1
    site.note('WORLD the fault is over')
    return true
  }

  /** This is no disturbance, because the promises about a guest hold throughout. */
  async #failRequests(request: FailingRequest, forMs: number): Promise<boolean> {
    const site = this.#site
    site.network.failingRequests.add(request)
    await site.sleep(forMs)
    site.network.failingRequests.delete(request)
    site.note('WORLD the requests work again')
    return true
  }

  /** The address also comes back with the next boot. */
  #loseAddress({ address, host }: ClusterNode, forMs: number): Promise<boolean> {
    const { lostAddresses } = this.#site.network
    return this.#disturb(
      this.#spec.rescue === 'installed' ? RESCUE_MS : forMs,
      (isOn) => lostAddresses[isOn ? 'add' : 'delete'](address),
      () => ['booting', 'standby', 'off'].includes(host.state),
    )
  }

  /** Neither a boot nor the network rescue brings back an address that the node is no longer configured with. */
  #changeAddress({ address }: ClusterNode, forMs: number): Promise<boolean> {
    const { lostAddresses } = this.#site.network
    return this.#disturb(forMs, (isOn) => lostAddresses[isOn ? 'add' : 'delete'](address))
  }

  /** A network card that has hung stays dead when the switch is back. */
  #setNetworkDown(isDown: boolean): void {
    const { world, cluster } = this.#site
    for (const host of world.hosts) {
      const node = cluster.nodes.find(({ name }) => name === host.name)
      host.isNetworkDown = isDown || node?.health.nextNicHangLogAtMs !== undefined
    }
    this.#act({ kind: isDown ? 'isolate-watcher' : 'rejoin-watcher' })
  }

  /** The mains return `forMs` after `isProlonged` has ceased to hold. */
  async #blackOut(forMs: number, isProlonged = () => false): Promise<boolean> {
    const turn = (kind: 'mains-off' | 'mains-on') => {
      this.#chronicle.mainsChangedAtMs = this.#site.time.nowMs
      if (kind === 'mains-off') this.#chronicle.mainsFailedAtMs = this.#site.time.nowMs
      this.#chronicle.as('power', () => this.#site.act({ kind }))
    }
    turn('mains-off')
    while (this.#site.atThisMoment(isProlonged)) await this.#site.sleep(5_000)
    await this.#site.sleep(forMs)
    turn('mains-on')
    return true
  }

  async #flap(forMs: number): Promise<boolean> {
    const { time } = this.#site
    const endMs = time.nowMs + forMs
    const random = seededRandom(time.nowMs)
    const drawMs = () => Math.min(5_000 + random() * 2 * MINUTE_MS, Math.max(0, endMs - time.nowMs))
    while (time.nowMs < endMs - 5_000) {
      await this.#blackOut(drawMs())
      await this.#site.sleep(drawMs())
    }
    return true
  }

  /** The judge treats the boot that follows like the one after a panic, because neither is announced. */
  #reset(host: string): boolean {
    this.#act({ kind: 'hold-power-button', host })
    this.#chronicle.panicked.add(host)
    return this.#act({ kind: 'press-power-button', host })
  }

  #damageDatabase(): boolean {
    this.#chronicle.wasDamagedInPowerFailure ||= this.#chronicle.isPowerFailure
    this.#chronicle.isResumeDue = true
    this.#chronicle.witnesses.forget()
    this.#chronicle.boots.forget()
    this.#site.watchdog.damageDatabase()
    return true
  }

  #fillDisk(forMs: number): Promise<boolean> {
    const site = this.#site
    const { watchdog, sockets } = site
    const checkWritable: Writer['checkWritable'] = sockets.replace(
      Writer.prototype,
      'checkWritable',
      function (this: Writer, context) {
        if (!watchdog.isDiskFull || sockets.current.home !== watchdog.home) return checkWritable.call(this, context)
        return { ok: false, code: 'full', sentence: `${context}: the disk is full.` }
      },
    )
    return this.#disturb(forMs, (isOn) => (watchdog.isDiskFull = isOn))
  }

  async #failGuest(action: Action & { guest: string }, forMs: number): Promise<boolean> {
    const site = this.#site
    const chronicle = this.#chronicle
    const guest = site.cluster.guests.find(({ name }) => name === action.guest)
    if (chronicle.absenceOf(guest) !== undefined || !this.#act(action)) return false
    const absence = chronicle.absenceOf(guest)
    await site.sleep(forMs)
    if (chronicle.absenceOf(guest) !== absence) return true
    chronicle.repairs.push('the owner restarted a guest that had failed')
    chronicle.guests.expectOwnersStart(guest)
    for (const kind of ['guest-stop', 'guest-start'] as const)
      chronicle.as('owner', () => site.act({ kind, guest: action.guest }))
    return true
  }

  /** For a VM that has never shown a sign of life, running is enough, so its hang would be no fault to judge. */
  #hasAgent(name: string): boolean {
    return findGuest(this.#site.world, name)?.guest.agent === true
  }

  /** Strikes a guest at the moment of its next start after a failure, so that it is never seen to work. */
  #spoilComeback(action: Action & { guest: string }): boolean {
    const site = this.#site
    const guest = findGuest(site.world, action.guest)?.guest
    let hasStruck = false
    site.onChange(() => {
      const absence = this.#chronicle.absenceOf(guest)
      if (hasStruck || absence === undefined || !guest?.running || guest.sinceMs <= absence.atMs) return
      if (absence.by === 'owner' || (absence.by === 'watchdog' && !absence.isOnBattery)) return
      hasStruck = true
      site.note(`WORLD ${applyLabAction(site.world, action).sentence}`)
    })
    return guest !== undefined
  }

  async #failDisk({ name, health }: ClusterNode, diesAfterMs: number | undefined): Promise<boolean> {
    const disk = health.disks.find(({ condition }) => condition === 'ok')
    if (disk === undefined || !this.#act({ kind: 'disk-fail', host: name, disk: disk.name })) return false
    if (diesAfterMs === undefined) return true
    await this.#site.sleep(diesAfterMs)
    health.disks.splice(health.disks.indexOf(disk), 1)
    // The list of disks is read rarely, so the night goes on until it has been read again.
    await this.#site.sleep(32 * MINUTE_MS)
    return true
  }

  #panic(host: string): boolean {
    const hasPanicked = this.#act({ kind: 'panic', host, rebootsAfterMs: PANIC_REBOOT_MS })
    if (hasPanicked) this.#chronicle.panicked.add(host)
    return hasPanicked
  }
}
