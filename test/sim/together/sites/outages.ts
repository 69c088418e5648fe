import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { Site } from '../site.ts'
import { hasDeadApplication } from './applications.ts'

/** A time for which a host, a guest or an application was down. It has no end if it lasts when the owner gets up. */
export type Outage = { readonly subject: string; readonly fromMs: number; readonly toMs?: number }

/** Records what is down and when, whoever has taken it down. */
export class OutageLog {
  readonly #site: Site
  readonly #ended: Outage[] = []
  readonly #downSinceMs = new Map<string, number>()

  constructor(site: Site) {
    this.#site = site
  }

  inspect(): void {
    const { nowMs } = this.#site.time
    const down = listDown(this.#site)
    for (const subject of down) {
      if (!this.#downSinceMs.has(subject)) this.#downSinceMs.set(subject, nowMs)
    }
    for (const [subject, fromMs] of this.#downSinceMs) {
      if (down.includes(subject)) continue
      this.#ended.push({ subject, fromMs, toMs: nowMs })
      this.#downSinceMs.delete(subject)
    }
  }

  list(): Outage[] {
    return [...this.#ended, ...[...this.#downSinceMs].map(([subject, fromMs]) => ({ subject, fromMs }))]
  }
}

function listDown({ cluster, network }: Site): string[] {
  const hosts = cluster.nodes.filter(
    ({ host, address }) => host.state !== 'up' || host.isNetworkDown || network.lostAddresses.has(address),
  )
  const guests = cluster.guests.filter((guest) => !isGuestServing(cluster, guest))
  const withoutApplication = cluster.guests.filter(
    (guest) => guest.applications.length > 0 && (guests.includes(guest) || hasDeadApplication(guest)),
  )
  return [
    ...[...hosts, ...guests].map(({ name }) => name),
    ...withoutApplication.map(({ name }) => `the application of ${name}`),
  ]
}
