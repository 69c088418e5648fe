import type { Outlet } from '../power.ts'
import type { Host } from '../status.ts'
import { durationText } from './format.ts'
import { formatWatts, outletName } from './power.ts'

/** The power action that a user is asked to confirm. */

type SwitchGoal = 'on' | 'off' | 'cycle' | 'verify'
type SwitchDurations = { readonly untilMs?: number | 'release'; readonly holdMs?: number }

/** Describes the outlets that will be switched and the host that they power. */
export function describeSwitchedOutlets(all: readonly Outlet[], host: Host | undefined, wanted: SwitchGoal): string[] {
  const outlets = all.filter(({ level }) => (level ?? 0) === 0 || all.length === 1)
  const lines = outlets.map(
    (outlet) =>
      `Outlet ${outletName(outlet)}${outletLabelSuffix(outlet)} is ${[outlet.state, formatWatts(outlet.watts)].filter((part) => part !== '').join(', ')}.`,
  )
  if (host === undefined) return lines
  if (outlets.length === 0) return [`${host.name} (${host.address}) is ${host.verdict}, and has no outlet.`]
  return [...lines, ...describePoweredHost(host, wanted)]
}

/** Describes one host that is powered by the outlets that will be switched. */
export function describePoweredHost({ name, address, verdict }: Host, wanted: SwitchGoal): string[] {
  const feeds = `It powers ${name} (${address}), which is ${verdict}.`
  if (wanted === 'on' || verdict !== 'up') return [feeds]
  return [feeds, `${name} is responding: everything that runs on it will lose power.`]
}

function outletLabelSuffix({ label, alias }: Outlet): string {
  const name = label ?? alias
  return name === undefined ? '' : ` (${name})`
}

/**
 * Describes what will happen to the outlet. `release` explains how the user ends a power-off that has no time limit.
 */
export function switchSentence(wanted: SwitchGoal, { untilMs, holdMs }: SwitchDurations, release: string): string {
  switch (wanted) {
    case 'on':
      return 'Power will be turned on.'
    case 'off':
      return untilMs === 'release' || untilMs === undefined
        ? `Power will be turned off and stay off until ${release}.`
        : `Power will be turned off, then back on after ${durationText(untilMs)}.`
    case 'cycle':
      return `Power will be turned off, kept off for ${holdMs === undefined ? 'the configured time' : durationText(holdMs)}, and turned on again.`
    case 'verify':
      return 'Power will be turned off briefly, then back on. The test passes if the host stops responding and then comes back.'
  }
}

export function disarmWarning(node: string, forGood: boolean): string {
  const whole = `If HA is in use, it will be disarmed for the whole cluster that ${node} belongs to. Until HA is re-armed, guests will not be recovered if a node fails.`
  if (!forGood) return whole
  return `${whole} In addition, watchdog-mux on ${node} will be stopped and masked: that node cannot run HA services until it is re-armed.`
}

export function forcedShutdownWarning(ups: string): string {
  return `Everything on UPS ${ups} will be shut down now, even on mains power, by the watchdog and by every upsmon that monitors the UPS. The primary upsmon may then cut the power. The forced shutdown flag stays set until upsd is restarted.`
}
