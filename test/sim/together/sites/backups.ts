import { haltGuest } from '../../../../src/lab/world/cluster/guest-shutdown.ts'
import { getGuestSystem, isMonitorBlocked } from '../../../../src/lab/world/cluster/guest-system.ts'
import { canRunGuests } from '../../../../src/lab/world/cluster/guests.ts'
import { isStorageActive } from '../../../../src/lab/world/cluster/storage.ts'
import { addTask, finishTask, guestTask } from '../../../../src/lab/world/cluster/tasks.ts'
import type { Task } from '../../../../src/lab/world/cluster/types.ts'
import type { Guest } from '../../../../src/lab/world/index.ts'
import type { Site } from '../site.ts'
import { hasDeadApplication } from './applications.ts'
import { BACKUP_STORAGE } from './mini-pc.ts'

// This file follows vzdump in the mode `snapshot` (PVE/VZDump.pm and PVE/VZDump/QemuServer.pm).

const STEP_MS = 5_000

export function isBackupStorageUp({ world, cluster }: Site): boolean {
  const storage = cluster.storages.find(({ name }) => name === BACKUP_STORAGE)
  return storage === undefined || cluster.nodes.some((node) => isStorageActive(world, storage, node))
}

/**
 * Backs guests up to the NAS, one after the other. Resolves when the job has ended or has begun to hang, to whether it
 * has run. A node runs one job at a time.
 */
export async function backUp(site: Site, guests: readonly Guest[], forMs: number): Promise<boolean> {
  const { world, cluster } = site
  const [first] = guests
  const isBusy = cluster.tasks.some(({ type, endMs }) => type === 'vzdump' && endMs === undefined)
  if (first === undefined || isBusy || !site.atThisMoment(() => cluster.nodes.every(canRunGuests))) return false

  const vmids = guests.map(({ vmid }) => vmid).join(' ')
  const task = addTask(world, cluster, {
    ...{ node: first.node, type: 'vzdump', id: guests.length === 1 ? vmids : '', forMs: Number.POSITIVE_INFINITY },
    lines: [`INFO: starting new backup job: vzdump ${vmids} --mode snapshot --storage ${BACKUP_STORAGE}`],
  })
  const end = (status: string) =>
    site.change(`the backup ends: ${status}`, () => finishTask(world, cluster, task, status))
  if (!isBackupStorageUp(site)) {
    end(`could not activate storage '${BACKUP_STORAGE}': storage '${BACKUP_STORAGE}' is not online`)
    return true
  }
  for (const guest of guests) {
    const result = await backUpGuest(site, task, guest, forMs / guests.length)
    if (result === 'hangs' || task.endMs !== undefined) return true
  }
  end(task.lines.some((line) => line.startsWith('ERROR')) ? 'job errors' : 'OK')
  return true
}

async function backUpGuest(site: Site, task: Task, guest: Guest, forMs: number): Promise<'ended' | 'hangs'> {
  const { world, time } = site
  const { vmid, type } = guest
  const isStoppedVm = type === 'qemu' && !guest.running
  const isBlocked = isMonitorBlocked(guest)
  site.change(`${guest.id} is being backed up`, () => {
    task.lines.push(`INFO: Starting Backup of VM ${vmid} (${type})`)
    guest.lock = 'backup'
    if (isStoppedVm) startProcessOnly(site, guest)
  })
  const { sinceMs } = guest
  const hasFailed = () => isBlocked || (type === 'qemu' && guest.sinceMs !== sinceMs)
  const endMs = time.nowMs + forMs
  while (time.nowMs < endMs && task.endMs === undefined && !hasFailed()) {
    await site.sleep(STEP_MS)
    if (site.atThisMoment(() => task.endMs !== undefined || isBackupStorageUp(site))) continue
    if (type === 'qemu') stallWrites(site, guest)
    return 'hangs'
  }
  site.change(`the backup of ${guest.id} is over`, () => {
    if (hasFailed()) task.lines.push(`ERROR: Backup of VM ${vmid} failed - VM ${vmid} not running`)
    else if (task.endMs === undefined) task.lines.push(`INFO: Finished Backup of VM ${vmid} (00:00:20)`)
    if (runsOnlyForBackup(guest)) haltGuest(world, guest)
    guest.lock = undefined
  })
  return 'ended'
}

/** QEMU reads the disks, so vzdump starts the process of a stopped VM, without a task and without letting it boot. */
function startProcessOnly({ world }: Site, guest: Guest): void {
  Object.assign(guest, { running: true, sinceMs: world.nowMs })
  getGuestSystem(guest).haltReason = 'prelaunch'
}

export const runsOnlyForBackup = (guest: Guest) => guest.running && getGuestSystem(guest).haltReason === 'prelaunch'

/** A start lets such a VM boot in the process that it has, and vzdump leaves it running (`vm_start` in PVE/QemuServer.pm). */
export function bootInBackup({ world, cluster }: Site, guest: Guest): void {
  Object.assign(getGuestSystem(guest), { haltReason: undefined, bootedMs: world.nowMs })
  addTask(world, cluster, { ...guestTask(guest, 'start'), forMs: 0 })
}

/** A VM cannot overwrite a block before the backup has it, so its application waits for as long as the backup does. */
function stallWrites(site: Site, guest: Guest): void {
  if (!hasDeadApplication(guest)) site.act({ kind: 'application-die', guest: guest.name, how: 'timeout' })
}
