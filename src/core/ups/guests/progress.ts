import { clause } from '../../phrase.ts'
import { derived } from '../../state/derived.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { PowerSite, SiteGuest } from '../../state/features/ups-site.ts'
import type { State } from '../../state/types.ts'
import type { OutageEdit } from '../outage-edit.ts'

/** Its key in the guests of a power failure, such as `main/qemu/100`. */
export function guestKey({ cluster, guest }: Pick<GuestProgress, 'cluster' | 'guest'>): string {
  return `${cluster}/${guest}`
}

/** A cluster without quorum does not say what runs, so its report keeps what ran before. */
export function withLastRunning(site: PowerSite, { powerSites }: State): PowerSite {
  const before = powerSites[site.cluster]
  if (site.trusted || before === undefined) return site
  return { ...site, lastRunning: before.trusted ? before.guests.filter(({ running }) => running) : before.lastRunning }
}

type RunningGuest = { readonly cluster: string; readonly guest: SiteGuest }

export function runningOn(state: State, host: string): readonly RunningGuest[] {
  return runningIn(state.powerSites).get(host) ?? []
}

/** By the host that carries them. */
const runningIn = derived((sites: State['powerSites']): ReadonlyMap<string, readonly RunningGuest[]> => {
  const found = new Map<string, RunningGuest[]>()
  for (const { cluster, nodes, guests } of Object.values(sites)) {
    const onNode = Map.groupBy(
      guests.filter(({ running }) => running === true),
      ({ node }) => node,
    )
    for (const { host, node } of nodes) {
      if (host === undefined) continue
      const here = (onNode.get(node) ?? []).map((guest) => ({ cluster, guest }))
      found.set(host, [...(found.get(host) ?? []), ...here])
    }
  }
  return found
})

/**
 * Guests in the groups in which they are shut down, first group first: as Proxmox does, those without an order go
 * first, then the highest order. Started they are the other way round.
 */
export function guestOrders<G extends { readonly order?: number }>(guests: readonly G[]): readonly (readonly G[])[] {
  const groups = new Map<number, G[]>()
  for (const guest of guests) {
    const order = guest.order ?? Number.POSITIVE_INFINITY
    const group = groups.get(order)
    if (group === undefined) groups.set(order, [guest])
    else group.push(guest)
  }
  return [...groups.entries()].sort(([a], [b]) => (a === b ? 0 : b > a ? 1 : -1)).map(([, group]) => group)
}

/**
 * A guest that cannot be shut down, or started, now: it is locked, or its task has failed at once. It is asked again, but
 * nobody waits for it: neither is battery spent on a backup, nor does what is healthy stay down for it. Reported once.
 */
export function noteHeldUp(edit: OutageEdit, key: string, why: string): void {
  const guest = edit.outage.guests[key]
  if (guest === undefined) return
  const isStop = guest.step === 'to-stop' || guest.step === 'stopping'
  const heldUp = isStop ? 'stop' : 'start'
  if (guest.heldUp === heldUp) return
  edit.setGuest(key, { ...guest, heldUp })
  const what = `${guest.name} (${guest.guest}) on ${guest.node} cannot be ${isStop ? 'shut down' : 'started'} now`
  edit.report(
    'power-guest-held-up',
    `${what}: ${clause(why)}. The watchdog retries, and continues with the other guests.`,
  )
}

/** Why a locked guest is left alone; Proxmox refuses at once, whatever is forced (`check_lock`, PVE/AbstractConfig.pm). */
export function lockSentence({ lock, locked }: SiteGuest): string | undefined {
  return locked ? `it is locked${lock === undefined ? '' : ` (${lock})`}` : undefined
}
