import { isGuestServing } from '../../../../src/lab/world/cluster/serving.ts'
import type { ClusterNode, Guest } from '../../../../src/lab/world/index.ts'
import type { Site } from '../site.ts'
import { hasDeadApplication } from './applications.ts'
import type { Chronicle } from './chronicle.ts'

/** A time for which a host, a guest or an application was down. It has no end if it lasts when the owner gets up. */
export type Outage = { readonly subject: string; readonly fromMs: number; readonly toMs?: number }

/** Records what is down and when. It leaves out what the owner keeps off, because starting that would be no gain. */
export class OutageLog {
  readonly #site: Site
  readonly #chronicle: Chronicle
  readonly #ended: Outage[] = []
  readonly #downSinceMs = new Map<string, number>()

  constructor(site: Site, chronicle: Chronicle) {
    this.#site = site
    this.#chronicle = chronicle
  }

  inspect(): void {
    const { nowMs } = this.#site.time
    const down = listDown(this.#site, this.#chronicle)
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

function isShutDown(chronicle: Chronicle, node: ClusterNode | undefined): boolean {
  const { by, isShutdown } = chronicle.absenceOf(node) ?? {}
  return by === 'owner' && isShutdown === true
}

/** A guest with "Start at boot" that the owner has only stopped by rebooting its node is expected back. */
function isKeptOff({ cluster }: Site, chronicle: Chronicle, guest: Guest): boolean {
  if (chronicle.absenceOf(guest)?.by !== 'owner') return false
  if (!guest.onboot || chronicle.stoppedGuests.has(guest)) return true
  const hold = chronicle.findAutostartHold(guest)
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  return hold === 'masked' || hold === 'stopped' || isShutDown(chronicle, node)
}

function listDown(site: Site, chronicle: Chronicle): string[] {
  const { cluster, network } = site
  const wantedHosts = cluster.nodes.filter((node) => !isShutDown(chronicle, node))
  const wantedGuests = cluster.guests.filter((guest) => !isKeptOff(site, chronicle, guest))
  const hosts = wantedHosts.filter(
    ({ host, address }) => host.state !== 'up' || host.isNetworkDown || network.lostAddresses.has(address),
  )
  const guests = wantedGuests.filter((guest) => !isGuestServing(cluster, guest))
  const withoutApplication = wantedGuests.filter(
    (guest) => guest.applications.length > 0 && (guests.includes(guest) || hasDeadApplication(guest)),
  )
  return [
    ...[...hosts, ...guests].map(({ name }) => name),
    ...withoutApplication.map(({ name }) => `the application of ${name}`),
  ]
}
