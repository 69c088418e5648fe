import type { Event } from '../state/types.ts'

/**
 * How long Proxmox may keep skipping scheduled jobs after a node comes back. Proxmox starts the guests first and the
 * job scheduler afterwards.
 */
const SCHEDULER_START_DELAY_MS = 600_000
/**
 * The assumed maximum duration of a reboot. It is needed because a reboot can start and finish between two probe
 * rounds. In that case no event marks the end of the reboot.
 */
const MAX_REBOOT_MS = 1_800_000
const HOST_ONLINE_EVENT_CODES: ReadonlySet<string> = new Set([
  'host-up',
  'host-recovered',
  'power-node-spared',
  'power-node-back',
])

function describeWatchdogAction(event: Event): string | undefined {
  const { code, host, facts } = event
  if (code === 'cycle-begun') return `was power-cycling ${host}`
  if (code === 'switched-off') return `had switched ${host} off`
  if (code === 'host-shut-down') return `was leaving ${host} off after a clean shutdown`
  if (code === 'power-node-shutting-down') return `had shut ${host} down because of a power failure`
  if (code === 'update-progress' && (facts?.action === 'reboot' || facts?.action === 'timer-test'))
    return `was rebooting ${host} for an update`
  return undefined
}

/**
 * If the watchdog caused a host to be off at `atMs`, returns an explanation such as `the watchdog was power-cycling
 * pve1`. `events` must be sorted oldest first.
 */
export function explainDowntimeCausedByWatchdog(
  events: readonly Event[],
  host: string,
  atMs: number,
): string | undefined {
  const hostEvents = events.filter((event) => event.host === host && event.at.wallMs <= atMs)
  const startEvent = hostEvents.findLast(describeWatchdogAction)
  if (startEvent === undefined) return undefined
  const returnEvent = hostEvents
    .slice(hostEvents.indexOf(startEvent))
    .find(({ code }) => HOST_ONLINE_EVENT_CODES.has(code))
  const limitMs =
    startEvent.code === 'update-progress' ? startEvent.at.wallMs + MAX_REBOOT_MS : Number.POSITIVE_INFINITY
  const untilMs =
    returnEvent === undefined ? limitMs : Math.min(limitMs, returnEvent.at.wallMs + SCHEDULER_START_DELAY_MS)
  return atMs <= untilMs ? `the watchdog ${describeWatchdogAction(startEvent)}` : undefined
}
