import { formatDurationText, formatTruncatedList } from '../../core/format.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import type { RiskRule } from './rule.ts'

/** Roughly how long hosts are unreachable while their network switch restarts or reconverges. */
const NETWORK_SWITCH_RESTART_MS = 30_000
/** The shortest recommended grace period for a host to boot. Servers with a lot of memory may need longer. */
const MIN_BOOT_GRACE_MS = 120_000
/**
 * The time to allow for a power supply to discharge. Some power supplies keep the mainboard running for several seconds
 * after the outlet is turned off.
 */
const POWER_SUPPLY_DRAIN_MS = 5000

export const shortDetectionTimeRisk: RiskRule = ({ rounds }) => {
  const noReplyMs = rounds.intervalMs * rounds.failureThreshold
  if (noReplyMs >= NETWORK_SWITCH_RESTART_MS) return []
  const sentence = `A host is considered dead after ${formatDurationText(noReplyMs)} with no reply, but a network switch can take longer than that to restart.`
  const remedy = `Increase \`rounds.interval\` or \`rounds.failureThreshold\` so that interval × threshold is at least ${formatDurationText(NETWORK_SWITCH_RESTART_MS)}, preferably ${formatDurationText(3 * NETWORK_SWITCH_RESTART_MS)}.`
  return [createRisk('quick-to-cut', sentence, { remedy })]
}

export const shortBootGraceRisk: RiskRule = ({ hosts }) => {
  const affectedHosts = hosts.filter(({ levels, bootGraceMs }) => levels.length > 0 && bootGraceMs < MIN_BOOT_GRACE_MS)
  if (affectedHosts.length === 0) return []
  const shortestMs = Math.min(...affectedHosts.map(({ bootGraceMs }) => bootGraceMs))
  const sentence = `${formatTruncatedList(affectedHosts.map(({ name }) => name))} may be power-cycled again ${formatDurationText(shortestMs)} after being turned on, possibly while still booting.`
  return [createRisk('boot-grace-short', sentence, { subjects: affectedHosts.map(({ name }) => name) })]
}

export const shortPowerOffTimeRisk: RiskRule = ({ hosts }) => {
  const affectedHosts = hosts.filter(({ levels, offHoldMs }) => levels.length > 0 && offHoldMs < POWER_SUPPLY_DRAIN_MS)
  if (affectedHosts.length === 0) return []
  const sentence = `Power to ${formatTruncatedList(affectedHosts.map(({ name }) => name))} stays off for less than ${formatDurationText(POWER_SUPPLY_DRAIN_MS)}, which may be too short to drain a power supply.`
  return [createRisk('off-hold-short', sentence, { subjects: affectedHosts.map(({ name }) => name) })]
}

export const dailyLimitTooLowRisk: RiskRule = ({ recovery }) => {
  if (recovery.maxCyclesPerOutage <= recovery.maxCyclesPerDay) return []
  const sentence = `${recovery.maxCyclesPerOutage} power cycles per outage are allowed, but only ${recovery.maxCyclesPerDay} per day: the daily limit will be reached first.`
  return [createRisk('day-limit-first', sentence)]
}
