import { findOwnersStart } from '../cluster/guest-tasks.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { getNodeTimes } from '../cluster/node-times.ts'
import type { Task } from '../cluster/types.ts'
import type { SignWait } from '../state/features/guests.ts'
import { MINUTE_S } from '../time.ts'

// The owner may give a guest a firewall or a new system before they start it, so that it works without its former signs of
// life. This file tells such a guest from one that is stuck in its boot.

/** A boot that sticks is busy too, but only in its first minutes. */
const BOOT_S = 7 * MINUTE_S
/** Traffic and writes that lie further apart do not add up to a sign of life. */
const WINDOW_S = 10 * MINUTE_S
/** A wait can be dated this much later than the start that it is for. */
const START_SEEN_S = 2 * MINUTE_S
/** Until then, a start is taken for that of the node's `startall`, which may have left the list of tasks. */
const NODE_BOOT_S = 15 * MINUTE_S

export type Counters = Pick<GuestModel['row'], 'uptimeS' | 'netOutBytes' | 'diskWriteBytes'>

/** Reports whether the owner has had the chance to change a guest. Nobody has if it came back by itself from a failure. */
export function mayHaveBeenChanged(guest: GuestModel, wait: SignWait, model: ClusterModel): boolean {
  if (wait.isRoutine) return true
  const start = findOwnersStart(guest, model)
  return start !== undefined && start.startS > wait.sinceS - START_SEEN_S && !isPartOfNodeBoot(start, model)
}

function isPartOfNodeBoot({ node, startS }: Task, model: ClusterModel): boolean {
  const { bootedS = startS } = getNodeTimes(model, node)
  const isAround = (bulk: Task) => bulk.node === node && bulk.startS <= startS && startS <= (bulk.endS ?? startS)
  return startS - bootedS < NODE_BOOT_S || model.tasks.some((task) => task.type === 'startall' && isAround(task))
}

/**
 * Compares a guest's counters with earlier ones, and returns those to compare with next. A VM has to write as well as send,
 * because one without a boot disk keeps asking the network for one. Proxmox counts no writes for a container on ZFS.
 */
export function followCounters(
  before: Counters | undefined,
  { type, row }: Pick<GuestModel, 'type'> & { readonly row: Counters },
): { readonly counters: Counters | undefined; readonly isActive: boolean } {
  const { uptimeS, netOutBytes, diskWriteBytes = 0 } = row
  const counters = { uptimeS, netOutBytes, diskWriteBytes }
  if (uptimeS < BOOT_S) return { counters: undefined, isActive: false }
  // The row of a VM whose monitor has not responded lacks the writes.
  if (type === 'qemu' && diskWriteBytes === 0) return { counters: before, isActive: false }
  if (before === undefined || uptimeS < before.uptimeS || uptimeS - before.uptimeS > WINDOW_S)
    return { counters, isActive: false }
  const hasWritten = type === 'lxc' || diskWriteBytes > (before.diskWriteBytes ?? 0)
  return { counters: before, isActive: hasWritten && netOutBytes > before.netOutBytes }
}
