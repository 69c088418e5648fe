import { LAB_API_TOKEN } from '../../../../src/lab/servers/pve/options.ts'
import { isMonitorBlocked } from '../../../../src/lab/world/cluster/guest-system.ts'
import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { Guest } from '../../../../src/lab/world/index.ts'
import type { Arrival, Audience } from '../../problems/audience.ts'
import type { Site } from '../site.ts'
import {
  APPLICATION,
  APPLICATION_ALERTS,
  hasDeadApplication,
  hasRingingApplication,
  listRingingApplications,
} from './applications.ts'
import type { Chronicle } from './chronicle.ts'
import type { Report } from './findings.ts'
import { LAG_MS } from './statement-rules.ts'
import type { SiteSpec } from './traits.ts'
import { word } from './wording.ts'

/** Rule 10. */
export class ApplicationRules {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #chronicle: Chronicle
  readonly #report: Report
  readonly #audience: Audience
  /** The guests whose application has died or has been removed in this night. */
  readonly #failed = new Set<Guest>()
  /** The guests that went down with a failed node, and whose application has not worked since, with that node. */
  readonly #awaited = new Map<Guest, string>()
  #readCount = 0

  constructor(site: Site, spec: SiteSpec, chronicle: Chronicle, report: Report, audience: Audience) {
    this.#site = site
    this.#spec = spec
    this.#chronicle = chronicle
    this.#report = report
    this.#audience = audience
  }

  inspect(): void {
    const { guests } = this.#site.cluster
    for (const guest of guests.filter((each) => this.#isJudged(each))) {
      const { name, reboot, applications } = guest
      if (reboot?.hasKilled && reboot.task.user === LAB_API_TOKEN.id)
        this.#report('killed for an application', name, `${name} was killed when its reboot timed out`)
      if (applications.length === 0 || hasDeadApplication(guest) || this.#hasHungEarly(guest)) this.#failed.add(guest)
      this.#followReturn(guest)
    }
    const { arrivals } = this.#audience
    for (const arrival of arrivals.slice(this.#readCount)) this.#checkAllClear(arrival)
    for (const { labels, summary } of arrivals.slice(this.#readCount).flatMap(({ message }) => message.alerts)) {
      if (!APPLICATION_ALERTS.test(labels.alertname ?? '')) continue
      const judged = guests.filter((guest) => this.#isJudged(guest))
      const { named = judged } = Object.groupBy(judged, ({ name }) => (word(name).test(summary) ? 'named' : 'other'))
      if (named[0] !== undefined && !named.some((guest) => this.#failed.has(guest)))
        this.#report('application blamed', named[0].name, `"${summary}", although no application had failed by itself`)
    }
    this.#readCount = arrivals.length
  }

  #followReturn(guest: Guest): void {
    const absence = this.#chronicle.absenceOf(guest)
    const isLostWithNode = absence?.isWithNode && absence.by === 'fault' && hasRingingApplication(this.#spec, guest)
    if (isLostWithNode && !this.#awaited.has(guest)) this.#awaited.set(guest, guest.node)
    else if (absence === undefined && !hasDeadApplication(guest)) this.#awaited.delete(guest)
  }

  #checkAllClear({ message: { status, title }, text }: Arrival): void {
    if (status !== 'resolved' || !/guests? (?:is|are) running/.test(text)) return
    for (const [guest, node] of this.#awaited) {
      const isDead = this.#chronicle.absenceOf(guest) === undefined && hasDeadApplication(guest)
      const isNamed = new RegExp(`${APPLICATION.port}\\)? in ${guest.name}`).test(text)
      if (isDead && word(node).test(title) && !isNamed)
        this.#report('untrue', guest.name, `"${title}" passes over the dead application of ${guest.name}`)
    }
  }

  /** The manual relies on the application of a VM that hangs before its agent has been asked. */
  #hasHungEarly(guest: Guest): boolean {
    const { condition, fromMs = 0 } = this.#chronicle.guests.phaseOf(guest) ?? {}
    return condition === 'hung' && !isMonitorBlocked(guest) && fromMs - guest.sinceMs < LAG_MS
  }

  #isJudged(guest: Guest): boolean {
    return guest.name === this.#spec.application?.guest || hasRingingApplication(this.#spec, guest)
  }

  change(change: string): void {
    const { world, cluster } = this.#site
    const [, vmid, action] = /\/(\d+)\/status\/(\w+)/.exec(change) ?? []
    const guest = cluster.guests.find((each) => `${each.vmid}` === vmid)
    if (guest === undefined || this.#chronicle.guests.isPressed(guest)) return
    const { name } = guest
    const mayRestart =
      this.#chronicle.choices.restartable.has(name) ||
      listRingingApplications(this.#spec).some((each) => each.guest === name && each.restart)
    if (action === 'reboot' && !mayRestart)
      this.#report('rebooted without consent', name, `${name} was rebooted, although its owner had not allowed that`)
    if (action === 'reboot' && !hasDeadApplication(guest))
      this.#report('rebooted while working', name, `${name} was rebooted, although it had no dead application`)
    // A hung VM may be reset, and the power failure plan may force any guest to stop.
    const isForced = action === 'reset' || (world.mainsOn && (action === 'stop' || change.includes('forceStop=1')))
    if (isForced && isGuestServing(cluster, guest) && hasDeadApplication(guest))
      this.#report(
        'killed for an application',
        name,
        `${name} was sent "${change}" while only its application was dead`,
      )
  }
}
