import type { Event } from '../state/types.ts'

/** Proxmox starts its scheduler after the guests, so jobs are still skipped for a while after a node responds again. */
const SCHEDULER_START_MS = 600_000
/**
 * The maximum time that a reboot is assumed to take. A reboot can start and finish between two probe rounds, in which
 * case no event marks its end.
 */
const MAX_REBOOT_MS = 1_800_000
const RETURN_CODES: ReadonlySet<string> = new Set(['host-up', 'host-recovered', 'power-node-back'])

function ownActionOf({ code, sentence, host }: Event): string | undefined {
  if (code === 'cycle-begun') return `was power-cycling ${host}`
  if (code === 'switched-off') return `had switched ${host} off`
  if (code === 'power-node-shutting-down') return `had shut ${host} down because of a power failure`
  if (code === 'update-progress' && sentence.includes(`: reboot ${host}`)) return `was rebooting ${host} for an update`
  return undefined
}

/**
 * If the watchdog caused a host to be off at `atMs`, returns an explanation such as `the watchdog was power-cycling
 * pve1`. `events` must be sorted oldest first.
 */
export function ownOutageAt(events: readonly Event[], host: string, atMs: number): string | undefined {
  const own = events.filter((event) => event.host === host && event.at.wallMs <= atMs)
  const begin = own.findLast(ownActionOf)
  if (begin === undefined) return undefined
  const back = own.slice(own.indexOf(begin)).find(({ code }) => RETURN_CODES.has(code))
  const limitMs = begin.code === 'update-progress' ? begin.at.wallMs + MAX_REBOOT_MS : Number.POSITIVE_INFINITY
  const untilMs = back === undefined ? limitMs : Math.min(limitMs, back.at.wallMs + SCHEDULER_START_MS)
  return atMs <= untilMs ? `the watchdog ${ownActionOf(begin)}` : undefined
}
