import { formatGuestName } from '../format.ts'
import type { Event } from '../state/types.ts'

/**
 * Returns a test for whether an event is about a guest. An event without that fact, such as one about several guests,
 * counts if it names the guest. A bare ID such as `qemu/100` names it only if `isIdUnique` is true, because different
 * clusters can use the same ID.
 */
export function createGuestEventFilter(
  cluster: string,
  { id, vmid, name }: { readonly id: string; readonly vmid: number; readonly name: string },
  isIdUnique: boolean,
): (event: Event) => boolean {
  const idPattern = new RegExp(`\\b(?:qemu/|lxc/|vm:|ct:)${vmid}\\b`)
  const titles = [formatGuestName({ id, name }), `${name} (${vmid})`]
  return ({ facts, sentence }) =>
    facts?.guest === undefined
      ? titles.some((title) => sentence.includes(title)) || (isIdUnique && idPattern.test(sentence))
      : facts.guest === `${cluster}/${id}`
}
