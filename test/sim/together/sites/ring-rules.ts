import type { ClusterNode, Guest } from '../../../../src/lab/world/index.ts'
import type { Arrival, Audience } from '../../problems/audience.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { isApplicationDown, mayBeStarting } from './applications.ts'
import { isRing, isUnresolved } from './arrivals.ts'
import type { Chronicle } from './chronicle.ts'
import type { Report } from './findings.ts'
import { CHANNELS, canSend } from './message-rules.ts'
import { LAG_MS } from './statement-rules.ts'
import { type SiteSpec, traitsOf } from './traits.ts'
import { word } from './wording.ts'

/** Only the time counts in which the mains are on and a message can leave. */
const DEADLINE_MS = 20 * MINUTE_MS
/** An application also has its six minutes, and the five in which its restart is announced. */
const APPLICATION_DEADLINE_MS = DEADLINE_MS + 11 * MINUTE_MS
const SILENCING_TAGS = ['no-alert', 'maintenance']

type Subject = ClusterNode | Guest
type Outage = { readonly sinceMs: number; waitedMs: number; isReported?: boolean }

/** Rule 9: the owner does not sleep through real harm. */
export class RingRules {
  /** Whether the watchdog still has time to ring for something that is down. */
  isRingDue = false
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #report: Report
  readonly #audience: Audience
  readonly #outages = new Map<Subject, Outage>()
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
    const { cluster, time } = this.#site
    this.isRingDue = false
    for (const subject of [...cluster.nodes, ...cluster.guests]) {
      const hasDeadCard = 'host' in subject && subject.host.isNetworkDown
      if ('vmid' in subject && this.#lacksApplication(subject)) this.#followOutage(subject, APPLICATION_DEADLINE_MS)
      else if (hasDeadCard || this.#chronicle.absenceOf(subject)) this.#followOutage(subject, DEADLINE_MS)
      else this.#outages.delete(subject)
    }
    this.#inspectedAtMs = time.nowMs
    for (const arrival of this.#audience.arrivals.slice(this.#readCount))
      if (arrival.how === 'post' && arrival.message.isSilent) this.#checkSilentPost(arrival)
    this.#readCount = this.#audience.arrivals.length
  }

  #lacksApplication(guest: Guest): boolean {
    return isApplicationDown(this.#spec, guest) && !this.#chronicle.acknowledged.has(guest.name)
  }

  #followOutage(subject: Subject, deadlineMs: number): void {
    const { world, time } = this.#site
    const outage = this.#outages.get(subject) ?? { sinceMs: time.nowMs, waitedMs: 0 }
    this.#outages.set(subject, outage)
    const isOwnersChoice = 'host' in subject ? this.#mayNodeBeDown(subject) : this.#mayGuestBeDown(subject)
    if (isOwnersChoice || this.#spec.ring === 'critical' || !world.mainsOn || !canSend(this.#site)) return

    outage.waitedMs += time.nowMs - this.#inspectedAtMs
    if ('vmid' in subject && this.#lacksApplication(subject) && mayBeStarting(subject, time.nowMs))
      outage.waitedMs = Math.min(outage.waitedMs, deadlineMs - LAG_MS)
    // If the problem that rang earlier is resolved, the watchdog needs a moment to ring for what is still down.
    if (this.#hasRung(outage)) outage.waitedMs = Math.min(outage.waitedMs, deadlineMs - LAG_MS)
    else if (outage.waitedMs <= deadlineMs) this.isRingDue = true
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

  #hasRung({ sinceMs }: Outage): boolean {
    return CHANNELS.every((channel) => {
      const arrivals = this.#audience.on(channel)
      return arrivals.filter(isRing).some((ring) => ring.atMs >= sinceMs || isUnresolved(ring, arrivals))
    })
  }

  #mayNodeBeDown(node: ClusterNode): boolean {
    const absence = this.#chronicle.absenceOf(node)
    if (absence?.by === 'owner' || this.#chronicle.isInMaintenance(node.name)) return true
    if (this.#spec.spare !== 'yes' || node !== this.#site.cluster.nodes.at(-1) || !this.#outages.has(node)) return false
    // Only a meter tells a spare that has failed from one that is off.
    return ['off', 'standby'].includes(node.host.state) || traitsOf(this.#spec).outlets !== 'metered'
  }

  #mayGuestBeDown(guest: Guest): boolean {
    const chronicle = this.#chronicle
    const node = this.#site.cluster.nodes.find(({ name }) => name === guest.node)
    if (chronicle.stoppedGuests.has(guest) || guest.tags.some((tag) => SILENCING_TAGS.includes(tag))) return true
    if (node === undefined || this.#mayNodeBeDown(node) || chronicle.findRunningCopy(guest)) return true
    if (chronicle.absenceOf(guest)?.by !== 'owner') return false
    // An owner who reboots a node expects its guests with "Start at boot" to come back.
    const hold = chronicle.findAutostartHold(guest)
    return !guest.onboot || hold === 'masked' || hold === 'stopped'
  }

  #checkSilentPost(post: Arrival): void {
    const { title } = post.message
    if (isRing(post)) this.#report('wrongly silent', 'site', `"${title}" is critical, but was posted silently`)
    if (!post.text.includes('Action required')) return
    for (const { name } of this.#outages.keys())
      if (word(name).test(post.text))
        this.#report(
          'wrongly silent',
          name,
          `"${title}" asks for action while ${name} is down, but was posted silently`,
        )
  }
}
