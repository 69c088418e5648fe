import type { ClusterModel, GuestModel } from './model-types.ts'
import type { Replication } from './types.ts'

/** Matched against the tags joined by `;`, as they are in the metrics: the same pattern serves in rules. */
export const SILENCED = /^(?:.*;)?(?:no-alert|maintenance)(?:;.*)?$/

export function isSilenced({ tags }: Pick<GuestModel, 'tags'>): boolean {
  return SILENCED.test(tags.join(';'))
}

/** HA starts and stops it, and nobody else may. */
export function isManagedByHa({ ha, row }: GuestModel): boolean {
  return ha !== undefined
    ? ha.state !== 'ignored' && ha.requestState !== 'ignored'
    : row.haState !== undefined && row.haState !== 'ignored'
}

/** Whether it is meant to run: HA's order counts where HA manages it, else onboot. Undefined where that is not known. */
export function shouldRun(guest: GuestModel): boolean | undefined {
  if (guest.template) return false
  if (!isManagedByHa(guest)) return guest.onboot
  if (guest.ha === undefined) return guest.row.haState === 'started' ? true : undefined
  const { requestState, state } = guest.ha
  return requestState === undefined ? state === 'started' : requestState === 'started'
}

/** Why nobody expects a replication job to run now. Undefined where it should. `inHands`: nodes that somebody works on. */
export function whyNotReplicated(
  { id, idle, source, target }: Replication,
  { nodes }: Pick<ClusterModel, 'nodes'>,
  inHands: readonly string[] = [],
): string | undefined {
  const busy = [source, target].find((node) => inHands.includes(node))
  if (busy !== undefined) return `${busy} is in maintenance or was switched off on purpose.`
  if (idle !== undefined) return `Replication job ${id} is ${idle}.`
  const away = nodes.find(({ name, inMaintenance }) => inMaintenance && (name === target || name === source))
  return away === undefined ? undefined : `${away.name} is in maintenance.`
}

/** `web1 (qemu/100)`. */
export function guestName({ id, name }: Pick<GuestModel, 'id' | 'name'>): string {
  return name === '' || name === id ? id : `${name} (${id})`
}
