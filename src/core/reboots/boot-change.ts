/** The boot ID and uptime of a node at one poll. */
export type BootObservation = {
  readonly bootId?: string
  readonly uptimeS: number
}

/** The tolerance for comparing uptimes, because uptime is reported in whole seconds and API requests take time. */
const UPTIME_TOLERANCE_S = 10
/**
 * How far the uptime may fall behind the elapsed time before a reboot is assumed. For example, the uptime of a
 * virtualized node falls behind while its VM is paused.
 */
const MAX_UPTIME_LAG_S = 60

/**
 * Reports whether a node has rebooted since the previous poll, `elapsedMs` ago. Boot IDs are compared if both are
 * known. Otherwise a reboot is assumed if:
 * - the uptime has decreased, or
 * - the uptime puts the boot between the two polls, and has grown much less than the elapsed time.
 */
export function hasRebootedSince(previous: BootObservation, current: BootObservation, elapsedMs: number): boolean {
  if (previous.bootId !== undefined && current.bootId !== undefined) return previous.bootId !== current.bootId
  if (current.uptimeS + UPTIME_TOLERANCE_S < previous.uptimeS) return true
  const elapsedS = elapsedMs / 1000
  return (
    current.uptimeS <= elapsedS + UPTIME_TOLERANCE_S && current.uptimeS + MAX_UPTIME_LAG_S < previous.uptimeS + elapsedS
  )
}
