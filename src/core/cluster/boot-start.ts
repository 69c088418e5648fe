import type { At } from '../time.ts'
import type { GuestModel } from './model-types.ts'
import { endedOk, isAbout, isRunning } from './tasks.ts'
import type { Task } from './types.ts'

/** `missed`: the boot was to start it and did not. `unread`: the log that shows it is still to be read. */
export type BootVerdict =
  | { readonly is: 'missed' }
  | { readonly is: 'unread' }
  | { readonly is: 'unwanted'; readonly why: string }
  | { readonly is: 'unsure'; readonly why: string }

/** By so much the clocks of nodes, and ours, may differ. */
const DRIFT_S = 60
/** A node reports its tasks that run and the newest that ended, 25 in all (pve-common, PVE/RESTEnvironment.pm). */
const LISTED = 25
/** Somebody looks at it, or it is backed up, which leaves a stopped guest as it was. */
const HARMLESS = new Set(['vzdump', 'vncproxy', 'spiceproxy'])
const OF_ALL = new Set(['stopall', 'suspendall', 'migrateall', 'bulk-shutdown', 'bulk-suspend', 'bulk-migrate'])

type Asked = Pick<GuestModel, 'id' | 'vmid' | 'node' | 'createdS'>

/**
 * Whether the boot of its node was to start a guest and did not. At boot each node runs `startall` as plain root (pve-manager,
 * services/pve-guests.service and PVE/API2/Nodes.pm, 7.4 to 9.2): its log names every guest that was there then, was to
 * start, and did not run. Whoever made, moved, stopped or tried to start one since wants something else. `isWhole`: no task
 * of its own node is missing.
 */
export function judgeBootStart(guest: Asked, boot: NodeBoot, tasks: readonly Task[], isWhole = false): BootVerdict {
  const own = startOf(guest.node, boot, tasks)
  const sinceS = own?.startS ?? boot.bootedS
  if (guest.createdS !== undefined && guest.createdS >= sinceS) return unwanted('it was created after the boot')
  const about = tasks.filter((task) => isAbout(task, guest.vmid) && (task.endS ?? Number.POSITIVE_INFINITY) >= sinceS)
  const starts = about.filter((task) => isOfBoot(task, guest.node, own))
  const other = about.find((task) => !starts.includes(task) && !HARMLESS.has(task.type))
  if (other !== undefined) return unwanted(`another task has run on it since (${other.type})`)
  if (tasks.some(({ node, type, startS }) => node === guest.node && OF_ALL.has(type) && startS > sinceS)) {
    return unwanted('all guests on its node have been stopped since')
  }
  if (own?.log === 'unread') return { is: 'unread' }
  const logged = own?.log?.guests[guest.vmid]
  if (logged?.ok === false || starts.some((task) => !isRunning(task) && !endedOk(task))) return { is: 'missed' }
  if (logged !== undefined || starts.length > 0) return unwanted('its node started it, and it was stopped later')
  if (own !== undefined && own.log?.whole !== true) {
    return unsure(`the startall log of ${guest.node} cannot be read`)
  }
  if (own !== undefined && endedOk(own))
    return unwanted('it was not on the node, or not set to start at boot, when the node booted')
  // The boot came to no more guests, such as for lost quorum, or started none: then it counts what was seen ever since.
  if (!boot.steady.includes(guest.id))
    return unwanted('it was moved to its node, or set to start at boot, after the boot')
  const nodes = [...new Set(tasks.map(({ node }) => node))].filter((node) => !isWhole || node !== guest.node)
  const cut = nodes.find((node) => !isListedSince(node, sinceS, tasks))
  return cut === undefined ? { is: 'missed' } : unsure(cutShort(cut))
}

/** What leaves a new guest stopped: one that is to run at once has a task of its own for its start. */
const MAKING = new Set(['qmcreate', 'qmrestore', 'vzcreate', 'vzrestore'])
/** The task of a clone is about the guest that is copied (qemu-server, PVE/API2/Qemu.pm; pve-container, PVE/API2/LXC.pm). */
const LEAVES_AS_IS = new Set([...HARMLESS, ...MAKING, 'qmclone', 'vzclone'])

/** When it was made or restored, in seconds; a restored one keeps the time at which its original was made. */
function madeAtS({ vmid, createdS = 0 }: Asked, tasks: readonly Task[]): number {
  const making = tasks.filter((task) => MAKING.has(task.type) && isAbout(task, vmid))
  return Math.max(createdS, ...making.map(({ startS }) => startS))
}

/** Somebody has started, stopped or moved it since then. What its number was about before is another guest's. */
export function wasInHand(guest: Asked, sinceS: number, tasks: readonly Task[]): boolean {
  const fromS = Math.max(sinceS, madeAtS(guest, tasks))
  return tasks.some((task) => task.startS >= fromS && !LEAVES_AS_IS.has(task.type) && isAbout(task, guest.vmid))
}

/**
 * Whether a guest that nobody was seen to start was made or restored after its node had booted, or was not to start then.
 * Only where no start can have left the list of tasks.
 */
export function isMadeSince(guest: Asked, boot: NodeBoot, tasks: readonly Task[]): boolean {
  const own = startOf(guest.node, boot, tasks)
  const bootS = own?.startS ?? boot.bootedS
  const madeS = madeAtS(guest, tasks)
  if (madeS >= bootS) return isListedSince(guest.node, madeS, tasks)
  if (own?.log === undefined || own.log === 'unread' || !own.log.whole || !endedOk(own)) return false
  return own.log.guests[guest.vmid] === undefined && isListedSince(guest.node, bootS, tasks)
}

/** Why the list of tasks does not show everything that happened on the guest's node since it booted. */
export function whyNotWhole({ node }: Asked, boot: NodeBoot, tasks: readonly Task[]): string | undefined {
  const own = startOf(node, boot, tasks)
  const isWhole = own === undefined ? isListedSince(node, boot.bootedS, tasks) : own.past !== true
  return isWhole ? undefined : cutShort(node)
}

const cutShort = (node: string) => `the task list of ${node} does not reach back to the boot`

/** The node's own start of its guests: a later one is somebody's. */
function startOf(node: string, { bootedS }: NodeBoot, tasks: readonly Task[]): Task | undefined {
  return tasks
    .filter((task) => task.node === node && task.type === 'startall' && isByRoot(task))
    .filter(({ startS }) => startS >= bootedS - DRIFT_S)
    .sort((a, b) => a.startS - b.startS)[0]
}

/** Tasks that have ended leave the list in the order of their start. */
function isListedSince(node: string, sinceS: number, tasks: readonly Task[]): boolean {
  const listed = tasks.filter((task) => task.node === node && task.past !== true)
  return listed.length < LISTED || listed.some((task) => !isRunning(task) && task.startS < sinceS)
}

/** Where the node's own start is not known, every start by plain root may be part of it. */
function isOfBoot(task: Task, node: string, own: Task | undefined): boolean {
  if (!/^(?:qm|vz)start$/.test(task.type) || task.node !== node || !isByRoot(task)) return false
  return own === undefined || (task.startS >= own.startS && task.startS <= (own.endS ?? Number.POSITIVE_INFINITY))
}

function isByRoot({ upid }: Task): boolean {
  return /:root@pam:$/.test(upid)
}

const unwanted = (why: string): BootVerdict => ({ is: 'unwanted', why })
const unsure = (why: string): BootVerdict => ({ is: 'unsure', why })

/** One boot of a node, as it was watched. */
export type NodeBoot = {
  /** Counts the boots that were seen of this node. */
  readonly number: number
  readonly bootId?: string
  /** What it last said, and when that was read. */
  readonly uptimeS: number
  readonly at: At
  /** It was watched from early on: what has not run since has not been started. */
  readonly caught: boolean
  /** Its start of all guests is over. */
  readonly settled: boolean
  /** Guests that have run on it since, or that somebody has stopped or moved since: they are no matter of this boot. */
  readonly done: readonly string[]
  /** When it booted, in seconds of its own clock. */
  readonly bootedS: number
  /** Guests that have been on it since it was first seen, never known not to start with it. */
  readonly steady: readonly string[]
  /** Guests that have run on it since, that somebody has started or stopped, or that came from where they were to run. */
  readonly inUse: readonly string[]
}
