import { durationText } from '../../core/phrase.ts'
import { joinNames, type RiskRule } from './risk.ts'

/** A network switch that restarts or reconverges makes its hosts unreachable for about this long. */
const SWITCH_RESTART_MS = 30_000
/** Servers with a lot of memory can take longer than this to start their kernel. */
const MIN_BOOT_GRACE_MS = 120_000
/** Some power supplies keep the board running for several seconds after the outlet is turned off. */
const POWER_SUPPLY_DRAIN_MS = 5000

export const shortDetectionRisk: RiskRule = ({ rounds }) => {
  const noReplyMs = rounds.intervalMs * rounds.failureThreshold
  if (noReplyMs >= SWITCH_RESTART_MS) return []
  return [
    {
      code: 'quick-to-cut',
      sentence: `A host is considered dead after ${durationText(noReplyMs)} with no reply, but a network switch can take longer than that to restart.`,
      remedy: `Raise \`rounds.interval\` or \`rounds.failureThreshold\` so that their product is at least ${durationText(SWITCH_RESTART_MS)}, preferably ${durationText(3 * SWITCH_RESTART_MS)}.`,
    },
  ]
}

export const shortBootGraceRisk: RiskRule = ({ hosts }) => {
  const short = hosts.filter(({ levels, bootGraceMs }) => levels.length > 0 && bootGraceMs < MIN_BOOT_GRACE_MS)
  if (short.length === 0) return []
  const shortestMs = Math.min(...short.map(({ bootGraceMs }) => bootGraceMs))
  return [
    {
      code: 'boot-grace-short',
      sentence: `${joinNames(short.map(({ name }) => name))} may be power-cycled again ${durationText(shortestMs)} after being turned on, possibly while still booting.`,
      remedy:
        'Raise `recovery.bootGrace` above the longest boot time that you have seen, including file system checks.',
    },
  ]
}

export const shortPowerOffTimeRisk: RiskRule = ({ hosts }) => {
  const short = hosts.filter(({ levels, offHoldMs }) => levels.length > 0 && offHoldMs < POWER_SUPPLY_DRAIN_MS)
  if (short.length === 0) return []
  return [
    {
      code: 'off-hold-short',
      sentence: `Power to ${joinNames(short.map(({ name }) => name))} stays off for less than ${durationText(POWER_SUPPLY_DRAIN_MS)}, which may be too short to drain a power supply.`,
      remedy: 'Set `recovery.offHold` to `10s` or more.',
    },
  ]
}

export const dailyLimitTooLowRisk: RiskRule = ({ recovery }) => {
  if (recovery.maxCyclesPerOutage <= recovery.maxCyclesPerDay) return []
  return [
    {
      code: 'day-limit-first',
      sentence: `${recovery.maxCyclesPerOutage} power cycles per outage are allowed, but only ${recovery.maxCyclesPerDay} per day: the daily limit will be reached first.`,
      remedy: 'Raise `recovery.maxCyclesPerDay`, or lower `recovery.maxCyclesPerOutage`.',
    },
  ]
}
