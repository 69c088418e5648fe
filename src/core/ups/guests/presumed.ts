import { activePowerOutage } from '../../queries/supply.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { PowerPlanCluster, PowerPlanGuest } from '../../state/features/ups-observation.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import type { State } from '../../state/types.ts'
import { guestsByHost } from '../outage-editor.ts'
import { hasBootedSinceStop, type RunningGuest, runningGuestsOfHost } from './progress.ts'

// Proxmox does not say which guests run if quorum is lost, the API is unreachable or pvestatd is dead. Those guests
// still need time to stop. Only estimates may use this presumption: it is no reason to stop or start a guest.

/** Returns the guests that run on a host, and those whose status is unknown and that have to be presumed running. */
export function listPresumedGuests(state: State, host: string): readonly RunningGuest[] {
  const running = runningGuestsOfHost(state, host)
  const outage = activePowerOutage(state)
  const { site, node } = findNode(state, host)
  const cluster = site?.cluster ?? outage?.hosts[host]?.cluster
  if (cluster === undefined) return running
  const records = listRecords(state, host)
  const lastListed = (site?.lastRunning ?? site?.guests ?? []).filter((guest) => guest.node === node?.node)
  const lastSeenRunning = site?.lastRunning === undefined ? [] : lastListed.filter((guest) => guest.running)
  // The best source comes first. Only the record of the power failure survives a restart of the watchdog.
  const sources = [
    lastSeenRunning,
    records.map((record) => toPlanGuest(state, record)),
    node?.online || outage?.phase === 'on-battery' ? lastListed : [],
  ]
  const stoppedIds = new Set(
    records
      .filter((record) => record.step === 'stopped' && !hasBootedSinceStop(state, record))
      .map(({ guest }) => guest),
  )
  const presumed = (sources.find((guests) => guests.length > 0) ?? [])
    .filter(({ guest }) => isStatusUnknown(site, guest) && !stoppedIds.has(guest))
    .map((guest) => ({ cluster, guest }))
  return [...running, ...presumed]
}

/** Reports whether a host in a power failure belongs to a cluster about whose guests nothing at all is known. */
export function hasUnlistedGuests(state: State, host: string): boolean {
  const outage = activePowerOutage(state)
  const cluster = outage?.hosts[host]?.cluster
  if (outage === undefined || cluster === undefined) return false
  const site = state.powerSites[cluster]
  if (site === undefined && !getClusterFeeds(state).peersConfigured.includes(cluster)) return false
  if (site !== undefined && (site.trusted || site.guests.length > 0 || site.lastRunning !== undefined)) return false
  return !Object.values(outage.guests).some((guest) => guest.cluster === cluster)
}

function findNode({ powerSites }: State, host: string) {
  const site = Object.values(powerSites).find(({ nodes }) => nodes.some((node) => node.host === host))
  return { site, node: site?.nodes.find((node) => node.host === host) }
}

function listRecords(state: State, host: string): readonly GuestProgress[] {
  const outage = activePowerOutage(state)
  return (outage && guestsByHost(outage.guests).get(host)) ?? []
}

/** The list is empty if it could not be read. A guest that is missing from any other list has been removed. */
function isStatusUnknown(site: PowerPlanCluster | undefined, id: string): boolean {
  if (site === undefined || site.guests.length === 0) return true
  const guest = guestsById(site).get(id)
  return guest !== undefined && guest.running === undefined
}

const guestsById = memoizeByIdentity(
  ({ guests }: PowerPlanCluster) => new Map(guests.map((guest) => [guest.guest, guest])),
)

function toPlanGuest({ policy, powerSites }: State, record: GuestProgress): PowerPlanGuest {
  const { guest, name, node, order, onboot, ha } = record
  // The record has the default timeout if the guest has none of its own.
  const downMs = record.downMs === policy.ups?.guestDownMs ? undefined : record.downMs
  const site = powerSites[record.cluster]
  const { locked = record.heldUp === 'stop', haError } = (site && guestsById(site).get(guest)) ?? {}
  return { guest, name, node, order, onboot, ha, downMs, locked, haError, tags: [] }
}
