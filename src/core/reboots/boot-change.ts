/** The boot ID and uptime of a node at one poll. */
export type BootObservation = {
  readonly bootId?: string
  readonly uptimeS: number
}

/** The tolerance for comparing uptimes, because uptime is reported in whole seconds and API requests take time. */
const UPTIME_TOLERANCE_S = 10
/**
 * A node's uptime can grow more slowly than real time, for example if the node is a VM that was paused. A lag of up to
 * this many seconds is not treated as a reboot.
 */
const MAX_UPTIME_LAG_S = 60

/**
 * Reports whether a node has rebooted since the previous poll, `elapsedMs` ago. Boot IDs are compared if both are
 * known. Otherwise a reboot is assumed in either of these cases:
 * - The uptime has decreased.
 * - The uptime is at most the time between the polls, and is much lower than it would be without a reboot.
 */
export function hasRebootedSince(previous: BootObservation, current: BootObservation, elapsedMs: number): boolean {
  if (previous.bootId !== undefined && current.bootId !== undefined) return previous.bootId !== current.bootId
  if (current.uptimeS + UPTIME_TOLERANCE_S < previous.uptimeS) return true
  const elapsedS = elapsedMs / 1000
  return (
    current.uptimeS <= elapsedS + UPTIME_TOLERANCE_S && current.uptimeS + MAX_UPTIME_LAG_S < previous.uptimeS + elapsedS
  )
}
