import { inspectMachine } from '../../../../src/app/configuration/machine-facts.ts'
import type { RunningDaemon } from '../../../../src/app/daemon.ts'
import { findConfigurationRisks } from '../../../../src/config/risks/risks.ts'
import { buildHostReport } from '../../../../src/http/views/hosts.ts'
import type { Action, ClusterNode } from '../../../../src/lab/world/index.ts'
import { BY } from '../episodes.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Cause, Chronicle } from './chronicle.ts'
import { describeEpisode, type Episode } from './story.ts'

export const DEAD_BOARD_BOOTS = 99
/** The owner asks for more time than the work takes. */
const SPARE_MS = 15 * MINUTE_MS

/** Does what the owner does, and injects the faults. An episode that is impossible at its moment does nothing. */
export class Owner {
  readonly #site: Site
  readonly #chronicle: Chronicle

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  /** Reads `config check`, and "Not protected yet" in `status`. */
  readWarnings(): string[] {
    const { watchdog } = this.#site
    const warnings = watchdog.inProcess(() => [
      ...findConfigurationRisks(watchdog.configuration(), inspectMachine()),
      ...(watchdog.daemon?.protectionGaps() ?? []),
    ])
    for (const { sentence } of warnings) this.#site.note(`WARNING ${sentence}`)
    return warnings.map(({ sentence }) => sentence)
  }

  /** Gives each node a timer that has passed its test, and looks at it with `node-watchdog hardware`. */
  async fitTimers(isFragile: boolean): Promise<void> {
    const site = this.#site
    await site.sleep(MINUTE_MS)
    for (const node of site.cluster.nodes) {
      node.timer = { state: 'active', proof: { atMs: 0, resetMs: 10_000 }, fault: isFragile ? 'no-driver' : undefined }
      node.host.resetsAfterMs = 10_000
      for (const watchdog of site.watchdogs)
        await site.ask('node-watchdog hardware', (daemon) => daemon.updates()?.timers.read(node.name), watchdog)
    }
  }

  /** Returns the nodes of which `status` says that they reset themselves. */
  listSelfResetting(): ClusterNode[] {
    const { cluster, watchdogs } = this.#site
    return cluster.nodes.filter(({ name }) =>
      watchdogs.some(({ daemon }) => daemon !== undefined && buildHostReport(daemon, name)?.host.selfReset),
    )
  }

  async play(episode: Episode): Promise<unknown> {
    const site = this.#site
    const [, kind, subject = '', minutes = 0] = episode
    const [host, guest, forMs] = [subject, subject, minutes * MINUTE_MS]
    const node = site.cluster.nodes.find(({ name }) => name === subject)
    site.note(`EPISODE ${describeEpisode(episode)}`)
    switch (kind) {
      case 'hang':
        return this.#act('fault', { kind: 'hang', host })
      case 'blackout':
        return site.world.mainsOn && this.#blackout(forMs)
      case 'board fails':
        return this.#act('fault', { kind: 'break-boot', host, bootCount: DEAD_BOARD_BOOTS })
      case 'boot hangs':
        this.#chronicle.hungBoots.add(host)
        return this.#act('fault', { kind: 'break-boot', host, bootCount: 1 })
      case 'guest crashes':
        return this.#guestFault({ kind: 'guest-stop', guest }, forMs)
      case 'guest panics':
        return this.#guestFault({ kind: 'guest-freeze', guest, state: 'guest-panicked' }, forMs)
      case 'disk fails':
      case 'disk dies':
        return node && this.#failDisk(node, kind === 'disk dies' ? forMs : undefined)
      case 'ceph fails':
        return site.cluster.cephFlags && this.#act('fault', { kind: 'ceph-error' })
      case 'database is damaged':
        if (site.watchdog.daemon === undefined) return
        this.#chronicle.damagedAtMs ??= site.time.nowMs
        return site.watchdog.damageDatabase()
      case 'shutdown':
        return this.#act('owner', { kind: 'shutdown', host })
      case 'button':
        return this.#pressButtons()
      case 'firmware':
        return node?.host.state === 'up' && (await this.#maintain(host, forMs + SPARE_MS)) && this.#repair(node, forMs)
      case 'fsck':
        return node && this.#repair(node, forMs)
      case 'maintenance':
        return this.#maintain(host, forMs)
      case 'drain and bad boot':
        return this.#drainAndBreakBoot(host)
      case 'pause':
        return this.#pause(forMs)
      case 'update':
        return this.#ask('updates run', (daemon) => daemon.updates()?.order({ order: 'run', by: BY }))
      case 'reload':
        return this.#ask('reload', (daemon) => daemon.reload())
      case 'restart':
        return site.watchdog.terminate()
    }
  }

  /** Starts every node that is off or hung. Returns whether there was one. */
  getUp(): boolean {
    for (const { name, state, remainingBootFailures } of this.#site.world.hosts) {
      if (state === 'hung' && remainingBootFailures === 0) this.#act('owner', { kind: 'hold-power-button', host: name })
    }
    for (const { name, state } of this.#site.world.hosts)
      if (state === 'standby') this.#chronicle.startedInMorning.add(name)
    return this.#pressButtons()
  }

  /** Returns whether a node was off. */
  #pressButtons(): boolean {
    const off = this.#site.world.hosts.filter(({ state }) => state === 'standby')
    for (const { name } of off) this.#act('owner', { kind: 'press-power-button', host: name })
    return off.length > 0
  }

  #act(cause: Cause, action: Action): boolean {
    return this.#chronicle.as(cause, () => this.#site.act(action))
  }

  /** Tries each running instance, because only the leader takes orders. Returns whether one accepted. */
  async #ask(what: string, order: (daemon: RunningDaemon) => Promise<{ ok: boolean }> | undefined): Promise<boolean> {
    for (const watchdog of this.#site.watchdogs) {
      if (watchdog.daemon !== undefined && (await this.#site.ask(what, order, watchdog))?.ok) return true
    }
    return false
  }

  async #maintain(host: string, forMs: number): Promise<boolean> {
    const untilMs = this.#site.time.nowMs + forMs
    const order = { order: 'maintenance', host, forMs, reason: 'repair', by: BY } as const
    const isAccepted = await this.#ask(`maintenance ${host}`, (daemon) => daemon.order(order))
    if (isAccepted) this.#chronicle.maintenanceUntilMs.set(host, untilMs)
    return isAccepted
  }

  async #drainAndBreakBoot(host: string): Promise<void> {
    const drain = { host, reason: 'repair' }
    if (!(await this.#ask(`drain ${host}`, (daemon) => daemon.updates()?.startDrain(drain, BY)))) return
    this.#chronicle.maintenanceUntilMs.set(host, Number.POSITIVE_INFINITY)
    await this.#site.sleep(3 * MINUTE_MS)
    this.#act('fault', { kind: 'break-boot', host, bootCount: 1 })
    this.#act('owner', { kind: 'reboot', host })
    await this.#site.sleep(MINUTE_MS / 2)
    const end = { order: 'maintenance-end', host, by: BY } as const
    if (await this.#ask(`maintenance ${host} --end`, (daemon) => daemon.order(end)))
      this.#chronicle.maintenanceUntilMs.delete(host)
  }

  async #pause(forMs: number): Promise<void> {
    const untilMs = this.#site.time.nowMs + forMs
    const order = { order: 'pause', target: '*', forMs, reason: 'repair', by: BY } as const
    if (await this.#ask('pause', (daemon) => daemon.order(order))) this.#chronicle.pausedUntilMs = untilMs
    await this.#site.sleep(forMs)
  }

  /** Reboots a node into something that draws power and responds to nothing. Later boots take their usual time. */
  async #repair({ host }: ClusterNode, forMs: number): Promise<void> {
    const { bootMs, kernelBootMs, shutdownDurationMs } = host
    if (!this.#act('owner', { kind: 'reboot', host: host.name })) return
    Object.assign(host, { bootMs: forMs, kernelBootMs: forMs - 20_000 })
    await this.#site.sleep(shutdownDurationMs + 1)
    this.#site.atThisMoment(() => {})
    const { epoch } = host
    while (host.epoch === epoch && host.state === 'booting') await this.#site.sleep(1_000)
    Object.assign(host, { bootMs, kernelBootMs })
  }

  async #blackout(forMs: number): Promise<void> {
    const turn = (kind: 'mains-off' | 'mains-on') => {
      this.#chronicle.mainsChangedAtMs = this.#site.time.nowMs
      this.#act('power', { kind })
    }
    turn('mains-off')
    await this.#site.sleep(forMs)
    turn('mains-on')
  }

  async #guestFault(action: Action & { guest: string }, forMs: number): Promise<void> {
    const guest = this.#site.cluster.guests.find(({ name }) => name === action.guest)
    if (this.#chronicle.absenceOf(guest) !== undefined || !this.#act('fault', action)) return
    const absence = this.#chronicle.absenceOf(guest)
    await this.#site.sleep(forMs)
    if (this.#chronicle.absenceOf(guest) !== absence) return
    for (const kind of ['guest-stop', 'guest-start'] as const) this.#act('owner', { kind, guest: action.guest })
  }

  async #failDisk({ name, health }: ClusterNode, diesAfterMs: number | undefined): Promise<void> {
    const disk = health.disks.find(({ condition }) => condition === 'ok')
    if (disk === undefined || !this.#act('fault', { kind: 'disk-fail', host: name, disk: disk.name })) return
    if (diesAfterMs === undefined) return
    await this.#site.sleep(diesAfterMs)
    health.disks.splice(health.disks.indexOf(disk), 1)
    // The list of disks is read rarely, so the night goes on until it has been read again.
    await this.#site.sleep(32 * MINUTE_MS)
  }
}
