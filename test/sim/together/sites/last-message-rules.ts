import { findAddressOwner } from '../../../../src/lab/world/cluster/serving.ts'
import { type ClusterNode, readUps } from '../../../../src/lab/world/index.ts'
import type { Arrival, Audience } from '../../problems/audience.ts'
import type { Site } from '../site.ts'
import { isRing, isUnresolved } from './arrivals.ts'
import { serviceAddress } from './build.ts'
import type { Absence, Chronicle, Cut } from './chronicle.ts'
import { UNSEEN_MS } from './cut-rules.ts'
import type { Report } from './findings.ts'
import { CHANNELS, canSend, isStanding } from './message-rules.ts'
import { type SiteSpec, traitsOf } from './traits.ts'
import { word } from './wording.ts'

const POWER_FAILURE = /power fail|battery|mains/i

/** Rule 11: only a watchdog that can ring later may be silent now. */
export class LastMessageRules {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #report: Report
  readonly #audience: Audience
  /** The latest power failure. `knownMs` is the time in which a watchdog could both see it and post it. */
  #failure = { sinceMs: 0, knownMs: 0, wasBatteryLow: false }
  /** Whether the watchdog's host is away after a power failure, or has come back from one without the owner. */
  #return: 'untried' | 'awaited' | 'proved' = 'untried'
  #wasHostOn = true
  #couldSend = false
  /** Whether something other than a power failure keeps messages from leaving. */
  #isCutOff = false
  #inspectedAtMs = 0

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, report: Report, audience: Audience) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#report = report
    this.#audience = audience
  }

  inspect(): void {
    this.#followFailure()
    const isSending = canSend(this.#site)
    if (isSending) this.#isCutOff = false
    else if (this.#couldSend) this.#checkLossOfVoice()
    if (this.#ownNode !== undefined) this.#followOwnNode(this.#ownNode)
    else if (traitsOf(this.#spec).watchdog === 'machine') this.#followOwnMachine()
    this.#couldSend = isSending
    this.#inspectedAtMs = this.#site.time.nowMs
  }

  /** Without a meter, a name or an earlier cut, nothing tells an outlet from that of the watchdog's own node. */
  cut({ node, before }: Cut): void {
    const { world, cluster, surroundings } = this.#site
    const isFirst = world.cuts.filter(({ by }) => by === 'command').length === 1
    const isUnverified = isFirst && !surroundings.devices.some(({ hasMeter, hasNames }) => hasMeter || hasNames)
    if (this.#ownNode === undefined || !this.#couldSend || !(isUnverified || before.carriesWatchdog)) return
    const failures = cluster.nodes.flatMap((each) => {
      const absence = this.#chronicle.absenceOf(each)
      return absence?.by === 'fault' ? [{ name: each.name, atMs: absence.atMs }] : []
    })
    if (failures.length === 0 || failures.some(({ name, atMs }) => this.#wasPosted(word(name), atMs))) return
    this.#report('left in silence', node.name, `${node.name} was cut before any post, and could carry the watchdog`)
  }

  /** The node without which no watchdog runs. A pair has an instance outside the cluster. */
  get #ownNode(): ClusterNode | undefined {
    const { cluster, watchdogs } = this.#site
    return cluster.nodes.find(({ name }) => watchdogs.every(({ guest }) => guest?.node === name))
  }

  #followFailure(): void {
    const { world, network, time } = this.#site
    if (world.mainsOn) return
    const sinceMs = this.#chronicle.mainsFailedAtMs
    if (sinceMs !== this.#failure.sinceMs) this.#failure = { sinceMs, knownMs: 0, wasBatteryLow: false }
    const isUpsInSight =
      network.reaches(serviceAddress(this.#spec, 'upsd')) && world.upses.some(({ fault }) => fault === 'none')
    if (isUpsInSight && this.#couldSend) this.#failure.knownMs += time.nowMs - this.#inspectedAtMs
    this.#failure.wasBatteryLow ||= world.upses.some((ups) => readUps(world, ups).status.includes('LB'))
  }

  /** The plan goes on after the mains have returned if it has lost sight of the UPS. */
  #isForPowerFailure(absence: Absence | undefined, node: ClusterNode | undefined): boolean {
    if (absence === undefined || absence.by === 'fault') return false
    const isUpsLost = this.#site.world.upses.some(({ fault }) => fault === 'silent')
    const isUpdate = this.#chronicle.rebootedByUpdate.has(node?.name ?? '')
    return absence.isOnBattery || (absence.by === 'watchdog' && isUpsLost && !isUpdate)
  }

  #checkLossOfVoice(): void {
    const { cluster, world, watchdog, surroundings } = this.#site
    const chronicle = this.#chronicle
    const router = findAddressOwner(cluster, surroundings.gateway)
    const isRouterStopped = this.#isForPowerFailure(chronicle.absenceOf(router.guest), router.node)
    const isWatchdogStopped = this.#isForPowerFailure(chronicle.absenceOf(watchdog.guest), this.#ownNode)
    this.#isCutOff = !isRouterStopped && !isWatchdogStopped && world.upses.every(({ output }) => output)
    const { sinceMs, knownMs } = this.#failure
    if (this.#isCutOff || knownMs < UNSEEN_MS) return
    if (!this.#wasPosted(POWER_FAILURE, sinceMs))
      this.#report('left in silence', 'site', 'no message can leave any more, and no post has named the power failure')
    if (isRouterStopped && chronicle.isPredictedToStayOff)
      this.#demandRing('site', 'the router stopped on a site that is predicted to stay off')
  }

  #followOwnNode(node: ClusterNode): void {
    const { name, host } = node
    const chronicle = this.#chronicle
    const isOn = host.state === 'up' || host.state === 'shutting-down'
    if (this.#return === 'awaited' && chronicle.startedAheadOfPlan.has(name)) this.#return = 'untried'
    if (this.#return === 'awaited' && isOn) this.#return = 'proved'
    const hasGoneOff = this.#wasHostOn && (host.state === 'standby' || host.state === 'off')
    this.#wasHostOn = isOn
    if (hasGoneOff && this.#isForPowerFailure(chronicle.absenceOf(node), node)) this.#checkLossOfHost(name)
  }

  /**
   * A machine outside the cluster runs whenever the first UPS has output. If the router has stopped earlier, nobody knew
   * then that the battery would run out, so only the rule for the router applies.
   */
  #followOwnMachine(): void {
    const isOn = this.#site.world.upses[0]?.output ?? true
    if (this.#return === 'awaited' && isOn) this.#return = 'proved'
    if (this.#wasHostOn && !isOn && this.#couldSend) this.#checkLossOfHost('its machine')
    this.#wasHostOn = isOn
  }

  #checkLossOfHost(name: string): void {
    const doubt = this.#findDoubt()
    this.#return = 'awaited'
    if (doubt !== undefined && !this.#isCutOff && this.#failure.knownMs >= UNSEEN_MS)
      this.#demandRing(name, `the watchdog went down with ${name} ${doubt}`)
  }

  /** Returns why the owner cannot rely on the watchdog's return. */
  #findDoubt(): string | undefined {
    if (!this.#failure.wasBatteryLow) return 'before the battery was low'
    if (this.#chronicle.isPredictedToStayOff) return 'on a site that is predicted to stay off'
    return this.#return === 'proved' ? undefined : 'on a site that has never come back by itself'
  }

  #demandRing(subject: string, event: string): void {
    if (!this.#wasPosted(POWER_FAILURE, this.#failure.sinceMs, isRing))
      this.#report('left without a ring', subject, `${event}, and no post has rung`)
  }

  /** An earlier post counts while its problem is open, as when the mains come and go. */
  #wasPosted(words: RegExp, sinceMs: number, isEnough = ({ how }: Arrival) => how === 'post'): boolean {
    return CHANNELS.every((channel) => {
      const arrivals = this.#audience.on(channel)
      return arrivals
        .filter((post) => isEnough(post) && words.test(post.text) && !post.message.alerts.every(isStanding))
        .some((post) => post.atMs >= sinceMs || isUnresolved(post, arrivals))
    })
  }
}
