import type { Outlet } from '../power.ts'
import type { Host } from '../status.ts'
import { formatDurationText } from './format.ts'
import { formatOutletName, formatWatts } from './power.ts'

/** The power action that a user is asked to confirm. */

type PowerActionKind = 'on' | 'off' | 'cycle' | 'verify'
type SwitchDurations = { readonly untilMs?: number | 'release'; readonly holdMs?: number }

/** Describes the outlets that will be switched and the host that they power. */
export function describeAffectedOutlets(
  allOutlets: readonly Outlet[],
  host: Host | undefined,
  goal: PowerActionKind,
): string[] {
  const outlets = allOutlets.filter(({ level }) => (level ?? 0) === 0 || allOutlets.length === 1)
  const lines = outlets.map(describeOutlet)
  if (host === undefined) return lines
  if (outlets.length === 0) return [`${host.name} (${host.address}) is ${host.verdict} and has no outlet configured.`]
  return [...lines, ...describeAffectedHost(host, goal)]
}

function describeOutlet(outlet: Outlet): string {
  const name = `Outlet ${formatOutletName(outlet)}${outletLabelSuffix(outlet)}`
  if (outlet.stale && outlet.state !== 'unknown') return `${name} was ${outlet.state} when its device last responded.`
  return `${name} is ${[outlet.state, formatWatts(outlet.watts)].filter((part) => part !== '').join(', ')}.`
}

/** Describes a host that a power action will affect. Adds a warning if the action cuts power to a responding host. */
export function describeAffectedHost({ name, address, verdict }: Host, goal: PowerActionKind): string[] {
  const hostLine = `Affected host: ${name} (${address}), currently ${verdict}.`
  if (goal === 'on' || verdict !== 'up') return [hostLine]
  return [hostLine, `${name} is still responding. Cutting its power will stop everything that is running on it.`]
}

function outletLabelSuffix({ label, alias }: Outlet): string {
  const name = label ?? alias
  return name === undefined ? '' : ` (${name})`
}

/**
 * Describes what will happen to the outlet. For an indefinite power-off, the message ends with "until `releaseHint`",
 * which tells the user how to restore power.
 */
export function describeSwitchAction(
  goal: PowerActionKind,
  { untilMs, holdMs }: SwitchDurations,
  releaseHint: string,
): string {
  switch (goal) {
    case 'on':
      return 'Power will be turned on.'
    case 'off':
      return untilMs === 'release' || untilMs === undefined
        ? `Power will be turned off and stay off until ${releaseHint}.`
        : `Power will be turned off, then back on after ${formatDurationText(untilMs)}.`
    case 'cycle':
      return `Power will be turned off, kept off for ${holdMs === undefined ? 'the configured time' : formatDurationText(holdMs)}, and turned on again.`
    case 'verify':
      return 'Power will be turned off briefly, then back on. The test passes if the host stops responding and then comes back.'
  }
}

export function formatDisarmWarning(node: string, permanent: boolean): string {
  const warning = `If HA is in use, it will be disarmed for the whole cluster that ${node} belongs to. Until HA is re-armed, guests will not be recovered if a node fails.`
  if (!permanent) return warning
  return `${warning} In addition, watchdog-mux on ${node} will be stopped and masked, so the node will be unable to run HA services until its watchdog is re-armed.`
}

export function formatForcedShutdownWarning(ups: string): string {
  return `Everything powered by UPS ${ups} will be shut down now, even on mains power. The watchdog and every upsmon instance that monitors the UPS will start their shutdowns. The primary upsmon may then cut the power. The forced shutdown flag stays set until upsd is restarted.`
}
