import { parseMatcher } from './matchers.ts'

// "Mute" on a guest's screen creates an ordinary silence. This file writes its matcher, and recognizes it again.

/** The alerts of a Backup Server name a guest by its number alone. */
export function buildMuteMatcher({ id, vmid }: { readonly id: string; readonly vmid: number }): string {
  return `guest=~"${id}|${vmid}"`
}

/** `guest` is an ID such as `lxc/105`. */
type MutedGuest = { readonly cluster: string; readonly guest: string; readonly vmid: number }

/** Returns the guest that a silence mutes, or undefined for any other silence. */
export function findMutedGuest(texts: readonly string[]): MutedGuest | undefined {
  const [cluster, guest] = texts.map(parseMatcher).map((parsed) => (parsed.ok ? parsed.matcher : undefined))
  if (texts.length !== 2 || cluster?.label !== 'cluster' || cluster.op !== '=') return undefined
  if (guest?.label !== 'guest' || guest.op !== '=~') return undefined
  const [, id, vmid] = /^((?:qemu|lxc)\/(\d+))\|\2$/.exec(guest.value) ?? []
  return id === undefined ? undefined : { cluster: cluster.value, guest: id, vmid: Number(vmid) }
}
