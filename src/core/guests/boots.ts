import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../time.ts'

// This file counts the boots of a guest by its uptime.

/** `uptimeMs` is from the latest reading. It is 0 while the guest is stopped. */
export type BootCount = { readonly uptimeMs: number; readonly boots: readonly Instant[] }

/** Proxmox reports an uptime with a varying delay, so a smaller drop shows no boot. */
const MIN_DROP_MS = 30_000
const MAX_FIRST_UPTIME_MS = 5 * MINUTE_MS

export function followBoots(before: BootCount | undefined, uptimeMs: number, now: Instant): BootCount {
  if (before === undefined) return { uptimeMs, boots: [] }
  const hasStartedOver = before.uptimeMs === 0 || before.uptimeMs - uptimeMs > MIN_DROP_MS
  const hasBooted = hasStartedOver && uptimeMs > 0 && uptimeMs < MAX_FIRST_UPTIME_MS
  const boots = before.boots.filter((at) => elapsedMs(at, now) < HOUR_MS)
  return { uptimeMs, boots: hasBooted ? [...boots, now] : boots }
}
