import type { ClusterNode, Guest } from '../../../../src/lab/world/index.ts'
import type { Arrival, Audience } from '../../problems/audience.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { hasRingingApplication, isApplicationDown } from './applications.ts'
import { isRing, isUnresolved } from './arrivals.ts'
import { isProvider } from './build.ts'
import type { Chronicle } from './chronicle.ts'
import type { Report } from './findings.ts'
import { APPLICATION_DEADLINE_MS, CONSOLE_DEADLINE_MS, OWNERS_START_MS, SLOW_START_MS } from './guest-deadlines.ts'
import { CHANNELS, canSend, isWaived } from './message-rules.ts'
import { IN_FLIGHT_MS } from './promises/record.ts'
import { LAG_MS } from './statement-rules.ts'
import { type SiteSpec, traitsOf } from './traits.ts'
import { countsGuests, word } from './wording.ts'

/** Only the time counts in which the mains are on and a message can leave. */
const DEADLINE_MS = 20 * MINUTE_MS
const SILENCING_TAGS = ['no-alert', 'maintenance']

type Subject = ClusterNode | Guest
type Outage = {
  readonly sinceMs: number
  waitedMs: number
  /** The deadline does not end just after a console is closed, or in an application's first start after its node's. */
  graceEndsMs: number
  isReported?: boolean
}

/** Once an excuse has ended, or the problem that rang earlier is resolved, the watchdog needs a moment to ring. */
function leaveTimeToRing(outage: Outage, deadlineMs: number): void {
  outage.waitedMs = Math.min(outage.waitedMs, deadlineMs - LAG_MS)
}

/** Rule 9, which for guests is promise 1: the owner does not sleep through real harm. */
export class RingRules {
  /** Whether the watchdog still has time to ring for something that is down. */
  isRingDue = false
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #report: Report
  readonly #audience: Audience
  readonly #outages = new Map<Subject, Outage>()
  /** An application is also down while its guest is, so a boot does not begin its outage again. */
  readonly #applicationOutages = new Map<Subject, Outage>()
  #inspectedAtMs = 0
  #readCount = 0

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, report: Report, audience: Audience) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#report = report
    this.#audience = audience
  }

  inspect(): void {
    const { cluster, network, time } = this.#site
    this.isRingDue = false
    for (const node of cluster.nodes) {
      const isOutOfReach = node.host.isNetworkDown || network.lostAddresses.has(node.address)
      const isDown = isOutOfReach || this.#chronicle.absenceOf(node) !== undefined
      const outage = this.#track(this.#outages, node, isDown)
      if (outage && !this.#mayNodeBeDown(node) && this.#countTime(outage)) this.#awaitRing(node, outage, DEADLINE_MS)
    }
    for (const guest of cluster.guests) this.#inspectGuest(guest)
    this.#inspectedAtMs = time.nowMs
    for (const arrival of this.#audience.arrivals.slice(this.#readCount))
      if (arrival.how === 'post' && arrival.message.isSilent) this.#checkSilentPost(arrival)
    this.#readCount = this.#audience.arrivals.length
  }

  #inspectGuest(guest: Guest): void {
    const absence = this.#chronicle.absenceOf(guest)
    const outage = this.#track(this.#outages, guest, absence !== undefined)
    if (outage) this.#followGuest(guest, outage, DEADLINE_MS)

    const isAway = absence !== undefined && hasRingingApplication(this.#spec, guest)
    const applicationOutage = this.#track(
      this.#applicationOutages,
      guest,
      isAway || isApplicationDown(this.#spec, this.#chronicle.choices, guest),
    )
    if (applicationOutage === undefined) return
    if (absence?.isWithNode || absence?.isOnBattery)
      applicationOutage.graceEndsMs = this.#site.time.nowMs + SLOW_START_MS + LAG_MS
    this.#followGuest(guest, applicationOutage, APPLICATION_DEADLINE_MS)
  }

  /** Begins, continues or ends the outage of a subject. */
  #track(outages: Map<Subject, Outage>, subject: Subject, isDown: boolean): Outage | undefined {
    if (!isDown) return void outages.delete(subject)
    const outage = outages.get(subject) ?? { sinceMs: this.#site.time.nowMs, waitedMs: 0, graceEndsMs: 0 }
    outages.set(subject, outage)
    return outage
  }

  /** Adds the time since the last inspection if a ring could have left in it. Returns whether one could. */
  #countTime(outage: Outage): boolean {
    const { world, time } = this.#site
    if (this.#spec.ring === 'critical' || !world.mainsOn || !canSend(this.#site)) return false
    outage.waitedMs += time.nowMs - this.#inspectedAtMs
    return true
  }

  #followGuest(guest: Guest, outage: Outage, usualDeadlineMs: number): void {
    const { nowMs } = this.#site.time
    const { guests } = this.#chronicle
    const isAtConsole = guests.isBehindConsole(guest, outage.sinceMs)
    const deadlineMs = isAtConsole ? CONSOLE_DEADLINE_MS : usualDeadlineMs
    // The manual lets the wait for an application begin again after a backup, so that time does not count.
    if (guests.isInBackup(guest)) return leaveTimeToRing(outage, deadlineMs)
    if (this.#mayGuestBeDown(guest) || !this.#countTime(outage)) return
    if (isWaived(this.#chronicle, guest, nowMs)) return leaveTimeToRing(outage, deadlineMs)

    const startEndsMs = guests.ownerStartedAtMs(guest) + OWNERS_START_MS[isAtConsole ? 'at the console' : 'usual']
    if (nowMs < startEndsMs) leaveTimeToRing(outage, deadlineMs)
    if (isAtConsole) outage.graceEndsMs = Math.max(outage.graceEndsMs, nowMs + IN_FLIGHT_MS)
    this.#awaitRing(guest, outage, deadlineMs, !isAtConsole && nowMs < outage.graceEndsMs)
  }

  #awaitRing(subject: Subject, outage: Outage, deadlineMs: number, isInGrace = false): void {
    if (this.#hasRung(subject, outage)) leaveTimeToRing(outage, deadlineMs)
    else if (outage.waitedMs <= deadlineMs || isInGrace) this.isRingDue = true
    else if (!outage.isReported) this.#reportSilence(subject, outage)
  }

  /** A guest that is down with its node is a finding about that node. */
  #reportSilence(subject: Subject, outage: Outage): void {
    outage.isReported = true
    const node = this.#site.cluster.nodes.find(
      (each) => 'vmid' in subject && each.name === subject.node && this.#outages.has(each),
    )
    this.#report(
      'not rung',
      (node ?? subject).name,
      `${subject.name} has been down for ${Math.floor(outage.waitedMs / MINUTE_MS)} minutes, and no post has rung`,
    )
  }

  #hasRung(subject: Subject, { sinceMs }: Outage): boolean {
    // A ring about the outlet, or any other earlier one, does not say that its node has now failed and is left alone.
    const isLeftAlone =
      this.#chronicle.contradictedOutlets.has(subject.name) && this.#chronicle.absenceOf(subject)?.by === 'fault'
    return CHANNELS.every((channel) => {
      const arrivals = this.#audience.on(channel)
      const rings = arrivals.filter((arrival) => isRing(arrival) && !this.#isAboutOthers(arrival, subject))
      return rings.some((ring) => ring.atMs >= sinceMs || (!isLeftAlone && isUnresolved(ring, arrivals)))
    })
  }

  /** A ring about a node, a storage, the power or a guest that others need may have named the cause. */
  #isAboutOthers({ message, text }: Arrival, subject: Subject): boolean {
    if ('host' in subject || word(subject.name).test(text) || countsGuests(text)) return false
    return this.#site.cluster.guests.some((guest) => !isProvider(guest) && word(guest.name).test(message.title))
  }

  #mayNodeBeDown(node: ClusterNode): boolean {
    const absence = this.#chronicle.absenceOf(node)
    const isMeantToBeOff = absence?.by === 'owner' && !this.#chronicle.boots.isInFirmware(node)
    if (isMeantToBeOff || this.#chronicle.isInMaintenance(node.name)) return true
    if (this.#chronicle.choices.isHushed(node.name)) return true
    if (this.#spec.spare !== 'yes' || node !== this.#site.cluster.nodes.at(-1) || !this.#outages.has(node)) return false
    // Only a meter tells a spare that has failed from one that is off.
    return ['off', 'standby'].includes(node.host.state) || traitsOf(this.#spec).outlets !== 'metered'
  }

  #mayGuestBeDown(guest: Guest): boolean {
    const chronicle = this.#chronicle
    const node = this.#site.cluster.nodes.find(({ name }) => name === guest.node)
    if (chronicle.stoppedGuests.get(guest)?.isThroughProxmox || guest.tags.some((tag) => SILENCING_TAGS.includes(tag)))
      return true
    if (node === undefined || this.#mayNodeBeDown(node) || chronicle.findRunningCopy(guest)) return true
    const absence = chronicle.absenceOf(guest)
    if (absence?.by !== 'owner') return false
    // A `poweroff` from inside looks like a crash, and takes down the application that the owner has let ring.
    const isPoweredOff = chronicle.stoppedGuests.has(guest) && !absence.isWithNode && !absence.isStopUnseen
    if (isPoweredOff && hasRingingApplication(this.#spec, guest) && node.host.state === 'up') return false
    // An owner who reboots a node expects its guests with "Start at boot" to come back.
    const hold = chronicle.findAutostartHold(guest)
    return !guest.onboot || hold === 'masked' || hold === 'stopped'
  }

  #checkSilentPost(post: Arrival): void {
    const { title } = post.message
    if (isRing(post)) this.#report('wrongly silent', 'site', `"${title}" is critical, but was posted silently`)
    if (!post.text.includes('Action required')) return
    for (const { name } of [...this.#outages.keys(), ...this.#applicationOutages.keys()])
      if (word(name).test(post.text))
        this.#report(
          'wrongly silent',
          name,
          `"${title}" asks for action while ${name} is down, but was posted silently`,
        )
  }
}
