import type { ClusterModel, GuestModel } from './model-types.ts'
import { CONSOLE_TASKS, findGuestTask, isRunning } from './tasks.ts'
import type { Task } from './types.ts'

/** A clone's task has the ID of the original, and locks the copy (PVE/API2/Qemu.pm and PVE/API2/LXC.pm). */
const CLONE_TASKS: Readonly<Record<string, string>> = { clone: 'qmclone', create: 'vzclone' }

/**
 * Reports whether a guest has a lock that a running task may hold. Only such a lock is a reason to skip a probe or an
 * alert. A migration's task runs on the node that the guest has left. A node's backup job counts for any lock, because it
 * also takes snapshots of containers. Replication sets no lock.
 *
 * `lock` may come from a reading that is newer than the model, whose tasks then say nothing about it.
 */
export function isLockInUse(guest: GuestModel, { tasks, sections }: ClusterModel, lock = guest.lock): boolean {
  if (lock === undefined) return false
  if (lock !== guest.lock || sections.tasks?.fresh !== true) return true
  const running = tasks.filter((task) => isRunning(task) && !CONSOLE_TASKS.has(task.type))
  const mayBeCopy = running.some(({ type }) => type === CLONE_TASKS[lock])
  return mayBeCopy || findGuestTask(running, guest.vmid, guest.node) !== undefined
}

/** Reports whether a guest has a lock that only a person will remove. A hibernated guest keeps its lock on purpose. */
export function hasLeftoverLock(guest: GuestModel, model: ClusterModel): boolean {
  return guest.lock !== undefined && guest.lock !== 'suspended' && !isLockInUse(guest, model)
}

export function formatUnlockCommand({ type, vmid }: GuestModel): string {
  return `${type === 'lxc' ? 'pct' : 'qm'} unlock ${vmid}`
}

/** Says how to remove the leftover locks of these guests, if they have any. The sentence begins with a space. */
export function adviseOnLocks(guests: readonly GuestModel[], model: ClusterModel): string {
  const commands = guests.filter((guest) => hasLeftoverLock(guest, model)).map(formatUnlockCommand)
  if (commands.length === 0) return ''
  return ` If nothing is using the ${commands.length === 1 ? 'lock' : 'locks'}, run \`${commands.join(' && ')}\`.`
}

/** Names a guest's leftover lock, if it has one, and says how to remove it. The text begins with a space. */
export function describeLeftoverLock(guest: GuestModel, model: ClusterModel): string {
  return hasLeftoverLock(guest, model) ? ` The guest is locked (${guest.lock}).${adviseOnLocks([guest], model)}` : ''
}

/** Returns the task that explains why a guest is stopped. A backup can take all night, and locks each guest for its turn. */
export function findOwnTask({ task, lock, vmid, node }: GuestModel, { tasks }: ClusterModel): Task | undefined {
  if (task?.type !== 'vzdump' || lock !== undefined) return task
  const others = tasks.filter((each) => isRunning(each) && each.type !== 'vzdump')
  return findGuestTask(others, vmid, node)
}
