import type { NodeFacts } from './types.ts'

/**
 * Reports whether watchdog-mux has a watchdog device open. Returns undefined if that is unknown. Facts read over SSH
 * take precedence over the journal.
 */
export function isWatchdogDeviceOpen({ inside, journal }: NodeFacts): boolean | undefined {
  if (inside?.root === true) return inside.holders.length > 0
  const unit = inside?.units['watchdog-mux']
  if (unit !== undefined && unit.activeState !== 'unknown') return unit.pid > 0
  if (journal?.mux === 'running') return true
  return journal?.mux === 'ended' ? false : undefined
}

/**
 * Reports whether the node resets itself when it loses quorum. It does so if its local resource manager (LRM) feeds the
 * watchdog. The HA manager alone does not cause a reset, because it closes the watchdog after losing the manager lock
 * (pve-ha-manager 5.2.0, src/PVE/HA/CRM.pm, lost_manager_lock).
 */
export function isSelfFencingActive(facts: NodeFacts): boolean | undefined {
  const hasClient = hasWatchdogMuxClient(facts)
  return hasClient === true ? !hasLrmReleasedWatchdog(facts) : hasClient
}

/** Reports whether the LRM or the HA manager feeds the watchdog. If so, killing that process resets the node. */
export function hasWatchdogMuxClient(facts: NodeFacts): boolean | undefined {
  const { inside, lrm, master, journal } = facts
  // The file /run/watchdog-mux.active is stale if watchdog-mux is not running.
  if (inside !== undefined) return inside.marker && (inside.units['watchdog-mux']?.pid ?? 0) > 0
  if (lrm?.watchdog === 'active' || lrm?.state === 'active') return true
  if (journal !== undefined && (journal.lrm === 'active' || journal.crm === 'active')) return true
  // The cluster's HA manager also connects to watchdog-mux if any HA services exist. Old Proxmox versions do not report
  // that connection. So if this node runs the manager, rely on the journal to confirm that the manager has
  // disconnected.
  return hasLrmReleasedWatchdog(facts) && (!master || journal?.crm === 'closed') ? false : undefined
}

/**
 * Reports whether the local resource manager (LRM) has closed its watchdog. It does so a few minutes after it runs out
 * of work.
 */
function hasLrmReleasedWatchdog({ lrm, journal }: NodeFacts): boolean {
  if (lrm?.watchdog === 'active') return false
  return lrm?.watchdog === 'standby' || lrm?.state === 'idle' || journal?.lrm === 'closed'
}

export function usesSoftdog({ inside, journal }: NodeFacts): boolean | undefined {
  const device = inside?.devices.find(({ state }) => state === 'active') ?? inside?.devices[0]
  if (device?.identity !== undefined) return device.identity === 'Software Watchdog'
  if (inside?.modules.some(({ name }) => name === 'softdog')) return true
  return journal?.driver === undefined ? undefined : journal.driver === 'Software Watchdog'
}

/** Names the device for use in a sentence, such as `softdog` or `the device 'iTCO_wdt'`. */
export function describeWatchdogDevice(facts: NodeFacts): string {
  if (usesSoftdog(facts) === true) return 'softdog'
  const name = facts.inside?.devices[0]?.identity ?? facts.journal?.driver
  return name === undefined ? 'its watchdog device' : `the device '${name}'`
}
