import { formatGuestName, formatShortList, stripFinalPeriod } from '../../format.ts'
import { getBootTime } from '../../power/presence/presence.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { PowerPlanCluster, PowerPlanGuest } from '../../state/features/ups-observation.ts'
import { memoizeByCollection } from '../../state/memoize.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs } from '../../time.ts'
import type { OutageEditor } from '../outage-editor.ts'

/** Returns a guest's key in the record of a power failure, such as `main/qemu/100`. */
export function guestKey({ cluster, guest }: Pick<GuestProgress, 'cluster' | 'guest'>): string {
  return `${cluster}/${guest}`
}

/**
 * Fills in `lastRunning` if the cluster status does not come from a node with quorum. A cluster without quorum does not
 * report which guests are running, so the last known list is used.
 */
export function withLastKnownRunningGuests(clusterStatus: PowerPlanCluster, { powerSites }: State): PowerPlanCluster {
  const previous = powerSites[clusterStatus.cluster]
  if (clusterStatus.trusted || previous === undefined) return clusterStatus
  return {
    ...clusterStatus,
    lastRunning: previous.trusted ? previous.guests.filter(({ running }) => running !== false) : previous.lastRunning,
  }
}

/** Reports whether a guest's node has booted since the plan stopped the guest, so that Proxmox may have started it. */
export function hasBootedSinceStop(state: State, { host = '', stoppedAt }: GuestProgress): boolean {
  const boot = getBootTime(state, host)
  return boot !== undefined && stoppedAt !== undefined && elapsedMs(stoppedAt, boot.at) > 0
}

export type RunningGuest = { readonly cluster: string; readonly guest: PowerPlanGuest }

export function runningGuestsOfHost(state: State, host: string): readonly RunningGuest[] {
  return runningGuestsByHost(state.powerSites).get(host) ?? []
}

/** Indexes the running guests by host. */
const runningGuestsByHost = memoizeByCollection(
  (clusters: State['powerSites']): ReadonlyMap<string, readonly RunningGuest[]> => {
    const found = new Map<string, RunningGuest[]>()
    for (const { cluster, nodes, guests } of Object.values(clusters)) {
      const guestsByNode = Map.groupBy(
        guests.filter(({ running }) => running === true),
        ({ node }) => node,
      )
      for (const { host, node } of nodes) {
        if (host === undefined) continue
        const nodeGuests = (guestsByNode.get(node) ?? []).map((guest) => ({ cluster, guest }))
        found.set(host, [...(found.get(host) ?? []), ...nodeGuests])
      }
    }
    return found
  },
)

/**
 * Records that a lock or a failed task is blocking a guest's shutdown or start. Emits an event the first time.
 *
 * The plan keeps retrying the guest, but does not wait for it. During the shutdown, waiting for a backup to finish
 * would drain the battery. During the restart, waiting would keep healthy guests from starting.
 */
export function recordGuestBlocked(editor: OutageEditor, key: string, reason: string): void {
  const guest = editor.outage.guests[key]
  if (guest === undefined) return
  const isStop = guest.step === 'to-stop' || guest.step === 'stopping'
  const heldUp = isStop ? 'stop' : 'start'
  if (guest.heldUp === heldUp) return
  editor.setGuest(key, { ...guest, heldUp })
  const summary = `${formatGuestName(guest)} on ${guest.node} cannot be ${isStop ? 'shut down' : 'started'} now`
  editor.report(
    'power-guest-held-up',
    `${summary}: ${stripFinalPeriod(reason)}. The watchdog will retry, and is continuing with the other guests.`,
    { facts: { guest: key } },
  )
}

/**
 * Returns a message if the guest is locked. Proxmox refuses even a forced action on a locked guest (`check_lock` in
 * PVE/AbstractConfig.pm).
 */
export function describeGuestLock({ lock, locked }: PowerPlanGuest): string | undefined {
  return locked ? `it is locked${lock === undefined ? '' : ` (${lock})`}` : undefined
}

/** Reports whether only the shutdown of its node can stop a guest. That also aborts a backup (pve-guests.service). */
export function isUnstoppable({ locked, haError }: PowerPlanGuest): boolean {
  return locked || haError === true
}

/** Names guests as in `web (100), db (101) and 3 more`. */
export function formatGuestList(guests: readonly PowerPlanGuest[]): string {
  const names = [...new Set(guests.map(formatGuestName))]
  return formatShortList(names)
}
