import { inspectMachine } from '../../../../src/app/configuration/machine-facts.ts'
import type { RunningDaemon } from '../../../../src/app/daemon.ts'
import { findConfigurationRisks } from '../../../../src/config/risks/risks.ts'
import { describeRisk } from '../../../../src/core/risk-catalog/risk.ts'
import { buildHostReport } from '../../../../src/http/views/hosts.ts'
import type { Action, ClusterNode, Guest } from '../../../../src/lab/world/index.ts'
import { BY } from '../episodes.ts'
import type { Phone } from '../guests/phone.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { APPLICATION_ALERTS } from './applications.ts'
import type { Cause, Chronicle } from './chronicle.ts'
import type { Episode } from './episodes.ts'
import { GuestOwner } from './guest-owner.ts'
import { PageChoices } from './page-choices.ts'
import { word } from './wording.ts'

/** The owner gives a drain this long before the reboot. */
const DRAIN_MS = 3 * MINUTE_MS
/** The owner asks for more time than the work takes. */
const SPARE_MS = 15 * MINUTE_MS
/** An owner who expects a post looks at the phone this often. */
const REACTION_MS = 30_000
const ACKNOWLEDGING_BUTTONS = ['Acknowledge', 'Cancel the restart']

/** Does what the owner does. An episode that is impossible at its moment does nothing. */
export class Owner {
  readonly #site: Site
  readonly #chronicle: Chronicle
  readonly #guests: GuestOwner
  readonly #page: PageChoices
  readonly #phone: Phone | undefined

  constructor(site: Site, chronicle: Chronicle, phone?: Phone) {
    this.#phone = phone
    this.#site = site
    this.#chronicle = chronicle
    this.#guests = new GuestOwner(site, chronicle)
    this.#page = new PageChoices(site, chronicle)
  }

  /** Reads `config check`, and "Not protected yet" in `status`. */
  readWarnings(): string[] {
    const risks = this.#listRisks()
    for (const { sentence } of risks) this.#site.note(`WARNING ${sentence}`)
    return risks.map(describeRisk)
  }

  /** Reports whether those warnings say that the site may stay off after a power failure. */
  isWarnedOfStayingOff(): boolean {
    return this.#listRisks().some(({ topic, severity }) => topic === 'return' && severity !== 'info')
  }

  #listRisks() {
    const { watchdog } = this.#site
    return watchdog.inProcess(() => [
      ...findConfigurationRisks(watchdog.configuration(), inspectMachine()),
      ...(watchdog.daemon?.risks() ?? []),
    ])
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

  /** Resolves when the episode is over, to whether it had an effect. */
  async play(episode: Episode): Promise<boolean> {
    const guestEpisode = this.#guests.play(episode) ?? this.#page.play(episode)
    if (guestEpisode !== undefined) return guestEpisode
    const [, kind, host = '', minutes = 0] = episode
    const site = this.#site
    const forMs = minutes * MINUTE_MS
    const node = site.cluster.nodes.find(({ name }) => name === host)
    const guest = site.cluster.guests.find(({ name }) => name === host)
    switch (kind) {
      case 'shutdown':
      case 'reboot':
        return this.#act('owner', { kind, host })
      case 'sleep':
        return node?.host.state === 'up' && this.#act('owner', { kind: 'hold-power-button', host })
      case 'switch off':
        return node !== undefined && this.#switchOff(node)
      case 'button':
        if (site.cluster.nodes.some((each) => this.#isOffAgainstWill(each)))
          this.#chronicle.repairs.push('the owner started a node that had stayed off')
        return this.#pressButtons()
      case 'firmware':
        return node?.host.state === 'up' && (await this.#maintain(host, forMs + SPARE_MS)) && this.#repair(node, forMs)
      case 'firmware setup':
      case 'firmware update':
      case 'fsck':
        return node !== undefined && this.#repair(node, forMs)
      case 'maintenance':
        return (await this.#maintain(host, forMs)) && this.#wait(forMs)
      case 'drain':
        return this.#drain(host, forMs, false)
      case 'drain and bad boot':
        return this.#drain(host, DRAIN_MS + MINUTE_MS / 2, true)
      case 'backup': {
        const guest = site.cluster.guests.find((each) => each.node === host && each.running)?.name
        return guest !== undefined && this.#act('owner', { kind: 'backup-start', guest, forMs }) && this.#wait(forMs)
      }
      case 'acknowledge':
        return this.#acknowledge(host)
      case 'acknowledge pressed':
      case 'remedy pressed':
        return guest !== undefined && this.#press(guest, kind === 'remedy pressed', forMs)
      case 'guest muted':
        return guest !== undefined && this.#mute(guest, forMs)
      case 'pause':
        return this.#pause(forMs)
      case 'resume':
        return this.#resume()
      case 'update':
        return this.#ask('updates run', (daemon) => daemon.updates()?.order({ order: 'run', by: BY }))
      case 'reload':
        return this.#ask('reload', (daemon) => daemon.reload())
      case 'restart':
        return site.watchdog.isRunning && site.watchdog.terminate().then(() => true)
      case 'stop watchdog':
        return this.#stopWatchdogs(forMs)
      default:
        throw new Error(`The owner does not know how to play "${kind}".`)
    }
  }

  /** Starts every node that is off or has failed. Returns whether there was one. */
  getUp(): boolean {
    void this.#resume()
    for (const { name, state, remainingBootFailures, isNetworkDown } of this.#site.world.hosts) {
      const hasFailed = state === 'hung' || state === 'wedged' || (state === 'up' && isNetworkDown)
      if (!hasFailed || remainingBootFailures > 0) continue
      this.#chronicle.resetInMorning.add(name)
      this.#act('owner', { kind: 'hold-power-button', host: name })
    }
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

  #acknowledge(name: string): Promise<boolean> {
    const guest = this.#site.cluster.guests.find((each) => each.name === name)
    this.#chronicle.acknowledged.add(name)
    return this.#ask(`alerts ack for ${name}`, async ({ alerting }) => {
      const alert = alerting
        .list({ status: 'firing', limit: 100 })
        .find(({ labels }) => labels.guest === guest?.id && APPLICATION_ALERTS.test(labels.alertname ?? ''))
      return alert === undefined ? { ok: false } : alerting.acknowledge(alert.id, BY, 'upgrade')
    })
  }

  /** Looks at the phone until a post about the guest has such a button, and presses it. */
  async #press(guest: Guest, isRemedy: boolean, forMs: number): Promise<boolean> {
    const site = this.#site
    const isWanted = ({ label }: { label: string }) => ACKNOWLEDGING_BUTTONS.includes(label) !== isRemedy
    const findButton = () =>
      this.#phone?.requests
        .findLast(({ message, buttons }) => word(guest.name).test(message.title) && buttons?.some(isWanted))
        ?.buttons?.find(isWanted)
    const endMs = site.time.nowMs + forMs
    while (findButton() === undefined && site.time.nowMs < endMs) await site.sleep(REACTION_MS)
    const button = findButton()
    if (button === undefined) return false
    site.note(`PERSON presses "${button.label}"`)
    if (isRemedy) this.#chronicle.guests.notePress(guest)
    else this.#chronicle.acknowledged.add(guest.name)
    this.#phone?.send(button.key)
    return true
  }

  /** Creates the silence that "Mute" on the guest's screen does. */
  async #mute(guest: Guest, forMs: number): Promise<boolean> {
    const matchers = [`cluster=${this.#site.cluster.name}`, `guest=~"${guest.id}|${guest.vmid}"`]
    return this.#ask(`mute ${guest.name}`, async ({ alerting }) => {
      const result = alerting.createSilence({ by: BY, matchers, forMs, comment: 'Muted' })
      if (result.ok) this.#chronicle.guests.noteMute(guest, forMs)
      return result
    })
  }

  async #stopWatchdogs(forMs: number): Promise<boolean> {
    const running = this.#site.watchdogs.filter(({ isRunning }) => isRunning)
    await Promise.all(running.map((watchdog) => watchdog.terminate(forMs)))
    return running.length > 0 && this.#wait(forMs)
  }

  async #maintain(host: string, forMs: number): Promise<boolean> {
    const untilMs = this.#site.time.nowMs + forMs
    const order = { order: 'maintenance', host, forMs, reason: 'repair', by: BY } as const
    const isAccepted = await this.#ask(`maintenance ${host}`, (daemon) => daemon.order(order))
    if (isAccepted) this.#chronicle.maintenanceUntilMs.set(host, untilMs)
    return isAccepted
  }

  async #drain(host: string, forMs: number, doesBootHang: boolean): Promise<boolean> {
    const chronicle = this.#chronicle
    const drain = { host, reason: 'repair' }
    if (!(await this.#ask(`drain ${host}`, (daemon) => daemon.updates()?.startDrain(drain, BY)))) return false
    chronicle.maintenanceUntilMs.set(host, Number.POSITIVE_INFINITY)
    await this.#site.sleep(DRAIN_MS)
    if (doesBootHang) {
      this.#act('fault', { kind: 'break-boot', host, bootCount: 1 })
    }
    this.#act('owner', { kind: 'reboot', host })
    await this.#site.sleep(forMs - DRAIN_MS)
    const end = { order: 'maintenance-end', host, by: BY } as const
    if (await this.#ask(`maintenance ${host} --end`, (daemon) => daemon.order(end)))
      chronicle.maintenanceUntilMs.delete(host)
    return true
  }

  async #pause(forMs: number): Promise<boolean> {
    const untilMs = this.#site.time.nowMs + forMs
    const order = { order: 'pause', target: '*', forMs, reason: 'repair', by: BY } as const
    if (!(await this.#ask('pause', (daemon) => daemon.order(order)))) return false
    this.#chronicle.pausedUntilMs = untilMs
    return this.#wait(forMs)
  }

  /** The manual asks for this after a damaged database. It also ends a pause. */
  async #resume(): Promise<boolean> {
    const chronicle = this.#chronicle
    const resume = (daemon: RunningDaemon) => {
      chronicle.isResumeDue = false
      chronicle.pausedUntilMs = 0
      return daemon.order({ order: 'resume', target: '*', by: BY })
    }
    if (!chronicle.isResumeDue || !this.#site.watchdog.isRunning) return false
    if (this.#site.cluster.nodes.some((node) => (chronicle.absenceOf(node)?.by ?? 'owner') !== 'owner'))
      chronicle.repairs.push('the owner had to run `resume` after a damaged database')
    return this.#ask('resume', resume)
  }

  async #switchOff({ name, host }: ClusterNode): Promise<boolean> {
    if (this.#act('owner', { kind: 'shutdown', host: name }))
      await this.#site.sleep(host.guestShutdownMs + host.shutdownDurationMs + 10_000)
    for (const { strip, index } of host.supplies) {
      // An outlet that a power cycle has already turned off shows no trace of the owner's wish.
      if (strip.outlets[index]?.on !== true) continue
      const isOff = this.#act('owner', { kind: 'person-switches', strip: strip.name, outlet: index, on: false })
      if (isOff) this.#chronicle.switchedOff.add(name)
    }
    return this.#chronicle.switchedOff.has(name)
  }

  #isOffAgainstWill(node: ClusterNode): boolean {
    return node.host.state === 'standby' && this.#chronicle.absenceOf(node)?.by !== 'owner'
  }

  async #wait(forMs: number): Promise<boolean> {
    await this.#site.sleep(forMs)
    return true
  }

  /** Reboots a node into something that draws power and responds to nothing. Later boots take their usual time. */
  async #repair({ host }: ClusterNode, forMs: number): Promise<boolean> {
    const { bootMs, kernelBootMs, shutdownDurationMs } = host
    if (!this.#act('owner', { kind: 'reboot', host: host.name })) return false
    Object.assign(host, { bootMs: forMs, kernelBootMs: forMs - 20_000 })
    await this.#site.sleep(host.guestShutdownMs + shutdownDurationMs + 1)
    this.#site.atThisMoment(() => {})
    const { epoch } = host
    while (host.epoch === epoch && host.state === 'booting') await this.#site.sleep(1_000)
    Object.assign(host, { bootMs, kernelBootMs })
    return true
  }
}
