import { LAB_API_TOKEN } from '../../../../src/lab/servers/pve/options.ts'
import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { Audience } from '../../problems/audience.ts'
import type { Site } from '../site.ts'
import { APPLICATION_ALERTS, hasDeadApplication } from './applications.ts'
import type { Report } from './findings.ts'
import type { SiteSpec } from './traits.ts'

/** Rule 10. */
export class ApplicationRules {
  readonly #site: Site
  readonly #spec: SiteSpec
  readonly #report: Report
  readonly #audience: Audience
  /** Whether the site's application has died or has been removed in this night. */
  #hasFailed = false
  #readCount = 0

  constructor(site: Site, spec: SiteSpec, report: Report, audience: Audience) {
    this.#site = site
    this.#spec = spec
    this.#report = report
    this.#audience = audience
  }

  inspect(): void {
    const guest = this.#site.cluster.guests.find(({ name }) => name === this.#spec.application?.guest)
    if (guest === undefined) return
    const { name, reboot, applications } = guest
    if (reboot?.hasKilled && reboot.task.user === LAB_API_TOKEN.id)
      this.#report('killed for an application', name, `${name} was killed when its reboot timed out`)
    this.#hasFailed ||= applications.length === 0 || hasDeadApplication(guest)
    const { arrivals } = this.#audience
    for (const { labels, summary } of arrivals.slice(this.#readCount).flatMap(({ message }) => message.alerts)) {
      if (!this.#hasFailed && APPLICATION_ALERTS.test(labels.alertname ?? ''))
        this.#report('application blamed', name, `"${summary}", although no application had failed by itself`)
    }
    this.#readCount = arrivals.length
  }

  change(change: string): void {
    const { world, cluster } = this.#site
    const [, vmid, action] = /\/(\d+)\/status\/(\w+)/.exec(change) ?? []
    const guest = cluster.guests.find((each) => `${each.vmid}` === vmid)
    if (guest === undefined) return
    const { name } = guest
    const { application } = this.#spec
    if (action === 'reboot' && !(application?.guest === name && application.restart))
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
