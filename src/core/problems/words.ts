import { durationText, list } from '../phrase.ts'

const MINUTE_MS = 60_000
const MAX_NAMES = 5

/** Returns a sentence such as `Power-cycling it (1 of 5), back in about 12 min.` */
export function progressText(doing: string, what?: string, inMs?: number): string {
  if (what === undefined || inMs === undefined) return `${doing}.`
  return `${doing}${what === 'ends' ? '. This ends' : `, ${what}`} in about ${roughDuration(inMs)}.`
}

/** Formats a duration in whole minutes, and at least one. */
export function roughDuration(ms: number): string {
  return durationText(Math.max(1, Math.round(ms / MINUTE_MS)) * MINUTE_MS)
}

/** Joins names as `a, b and c`, or as `a, b, c, d and 3 more` if there are many. */
export function someNames(names: readonly string[]): string {
  if (names.length <= MAX_NAMES) return list(names)
  return `${names.slice(0, MAX_NAMES - 1).join(', ')} and ${names.length - MAX_NAMES + 1} more`
}

/** Returns a clause such as `pve1 is down` or `pve1 and pve2 are down`. */
export function namesAre(names: readonly string[], what: string): string {
  return `${someNames(names)} ${names.length === 1 ? 'is' : 'are'} ${what}`
}

/** Rewrites `web1 (qemu/100)` as `web1 (100)`, which is how Proxmox shows a guest. */
export function withShortGuestNames(text: string): string {
  return text.replace(/ \((?:qemu|lxc)\/(\d+)\)/g, ' ($1)')
}
