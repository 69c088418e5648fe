/** The boot ID and uptime of a node at one poll. */
export type BootObservation = {
  readonly bootId?: string
  readonly uptimeS: number
}

/** Uptime is reported in whole seconds, and requests take time. */
const UPTIME_TOLERANCE_S = 10
/** The uptime of a paused virtual machine falls behind the elapsed time, which does not mean that it rebooted. */
const MAX_UPTIME_LAG_S = 60

/**
 * Reports whether a node has rebooted since the previous poll, `elapsedMs` ago. It compares boot IDs if both are known.
 * Otherwise it checks whether the uptime decreased, or started over between the two polls.
 */
export function hasRebootedSince(before: BootObservation, now: BootObservation, elapsedMs: number): boolean {
  if (before.bootId !== undefined && now.bootId !== undefined) return before.bootId !== now.bootId
  if (now.uptimeS + UPTIME_TOLERANCE_S < before.uptimeS) return true
  const elapsedS = elapsedMs / 1000
  return now.uptimeS <= elapsedS + UPTIME_TOLERANCE_S && now.uptimeS + MAX_UPTIME_LAG_S < before.uptimeS + elapsedS
}
