import { runsWatchdog } from '../dependencies/queries.ts'
import { formatDurationText, formatShortList } from '../format.ts'
import { countRoundsToCover, findSlowBootMs } from '../queries/boot-time.ts'
import { getSelfResetWaitMs } from '../queries/hardware-timer.ts'
import { lastMeasuredMs } from '../queries/proofs.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { DAY_MS, MINUTE_MS } from '../time.ts'

/** Cycling wedged hosts is offered for this long after a host was wedged. */
export const WEDGED_OFFER_MS = 30 * DAY_MS
/** `config check` warns of any boot grace that is shorter than this. */
const MIN_BOOT_GRACE_MS = 2 * MINUTE_MS
const DEFAULT_BOOT_GRACE_MS = 10 * MINUTE_MS

/** Lists the settings that would keep a failed host down. `wedgedHosts` are those that were wedged recently. */
export function listHostRisks(state: State, wedgedHosts: readonly string[]): Risk[] {
  return [
    findBootGraceRisk(state),
    findSlowBootRisk(state),
    findWedgedRisk(state, new Set(wedgedHosts)),
    findIdlePackageRisk(state),
  ].filter((risk) => risk !== undefined)
}

const canBeCycled = (state: State, { name, levels }: HostPolicy) =>
  levels.length > 0 && runsWatchdog(state, name) !== 'yes'

function findBootGraceRisk(state: State): Risk | undefined {
  const hosts = state.policy.hosts.filter((host) => {
    const { name, bootGraceMs, offHoldMs } = host
    if (bootGraceMs !== offHoldMs || bootGraceMs < MIN_BOOT_GRACE_MS || bootGraceMs >= DEFAULT_BOOT_GRACE_MS)
      return false
    // A boot after a hang may check file systems, so a measured boot needs as much time again to spare.
    const bootMs = lastMeasuredMs(state, name, 'bootMs')
    return canBeCycled(state, host) && (bootMs === undefined || 2 * bootMs > bootGraceMs)
  })
  if (hosts.length === 0) return undefined
  const subjects = hosts.map(({ name }) => name)
  const graceMs = Math.min(...hosts.map(({ bootGraceMs }) => bootGraceMs))
  const sentence = `${formatShortList(subjects)} would get only ${formatDurationText(graceMs)} to boot before the next power cycle. \`bootGrace\` follows \`offHold\` unless it is set.`
  return createRisk('boot-grace-short', sentence, {
    subjects,
    cause: 'off-hold',
    remedy: 'Set `recovery.bootGrace: 10m`.',
  })
}

/** A meter does not end this risk, because it is read too rarely to show every restart. */
function findSlowBootRisk(state: State): Risk | undefined {
  const boots = state.policy.hosts.flatMap((host) => {
    const bootMs = findSlowBootMs(state, host)
    const isAtRisk = bootMs !== undefined && canBeCycled(state, host) && getSelfResetWaitMs(state, host) === 0
    return isAtRisk ? { name: host.name, bootMs } : []
  })
  if (boots.length === 0) return undefined
  const subjects = boots.map(({ name }) => name)
  const longestMs = Math.max(...boots.map(({ bootMs }) => bootMs))
  const rounds = countRoundsToCover(state, longestMs)
  const sentence = `After a crash or a reset, ${formatShortList(subjects)} may be power-cycled in the middle of a boot, which has taken up to ${formatDurationText(longestMs)}.`
  const remedy = `Set \`rounds.failureThreshold: ${rounds}\`. A hang of any host is then noticed after ${formatDurationText(rounds * state.policy.intervalMs)}.`
  return createRisk('quick-to-cut', sentence, { subjects, cause: 'slow-boot', remedy })
}

function findWedgedRisk(state: State, wedgedHosts: ReadonlySet<string>): Risk | undefined {
  // A host that differs from `cycle` has a setting of its own, which is its owner's decision.
  if (state.policy.onWedged === 'cycle') return undefined
  const subjects = state.policy.hosts
    .filter((host) => wedgedHosts.has(host.name) && host.onWedged !== 'cycle' && canBeCycled(state, host))
    .map(({ name }) => name)
  if (subjects.length === 0) return undefined
  const sentence = `The services of ${formatShortList(subjects)} have hung before while the kernel still responded, and such a host is not power-cycled. A power cycle would also stop any guests that still run.`
  return createRisk('no-wedged-cycle', sentence, { subjects })
}

function findIdlePackageRisk({ policy, hosts }: State): Risk | undefined {
  const subjects = policy.hosts
    .filter(({ name, rescueWaitMs }) => rescueWaitMs !== undefined && hosts[name]?.lacksNetworkRescue)
    .map(({ name }) => name)
  if (policy.mode !== 'act' || subjects.length === 0) return undefined
  const sentence = `The network of ${formatShortList(subjects)} would not be repaired, because the node package there is missing or still in dry-run.`
  return createRisk('node-package-idle', sentence, { subjects })
}
