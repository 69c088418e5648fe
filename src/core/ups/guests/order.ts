import { clause } from '../../phrase.ts'
import type { OutageEdit } from '../outage-edit.ts'
import type { SiteGuest } from '../site.ts'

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
 * nobody waits for it: neither is battery spent on a backup, nor does what is well stay down for it. Told once.
 */
export function noteHeldUp(edit: OutageEdit, key: string, why: string): void {
  const guest = edit.outage.guests[key]
  if (guest === undefined) return
  const isStop = guest.step === 'to-stop' || guest.step === 'stopping'
  const heldUp = isStop ? 'stop' : 'start'
  if (guest.heldUp === heldUp) return
  edit.setGuest(key, { ...guest, heldUp })
  const what = `${guest.name} (${guest.guest}) on ${guest.node} cannot be ${isStop ? 'shut down' : 'started'} now`
  edit.report('power-guest-held-up', `${what}: ${clause(why)}. The others go on without it, and it is asked again.`)
}

/** Why a locked guest is left alone; Proxmox refuses at once, whatever is forced (`check_lock`, PVE/AbstractConfig.pm). */
export function lockSentence({ lock, locked }: SiteGuest): string | undefined {
  return locked ? `it is locked${lock === undefined ? '' : ` (${lock})`}` : undefined
}
