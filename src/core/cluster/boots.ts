import { elapsedMs, type Instant } from '../time.ts'
import type { NodeBoot } from './boot-start.ts'
import { isNewSinceBoot, wasStartedStoppedOrMovedSince } from './boot-start.ts'
import type { GuestRuns } from './guest-runs.ts'
import type { ClusterModel, GuestModel, NodeModel } from './model-types.ts'
import { isStatusFromLastBoot } from './node-times.ts'
import { isRunning } from './tasks.ts'
export type BootsByNode = Readonly<Record<string, NodeBoot>>

/**
 * If a node's uptime at the first poll is within this limit, the node is treated as monitored since boot. If the node
 * has been up longer, a guest may have been started and stopped before polling began.
 */
const MAX_UPTIME_AT_FIRST_POLL_S = 1_800
/** How long the alerts about a guest wait for its node or for the watchdog to start it. */
export const START_GRACE_S = 300
/**
 * The tolerance when comparing a node's uptime with other clocks. It is needed because uptime is reported in whole
 * seconds and requests add latency.
 */
const UPTIME_TOLERANCE_S = 60

/**
 * Updates the boot records from the cluster model. Call it on every evaluation, passing the previous result as
 * `before`.
 */
export function updateBootRecords(
  before: BootsByNode,
  model: ClusterModel,
  runs: GuestRuns = {},
  findGate?: (node: string) => NodeBoot['gate'],
): BootsByNode {
  const after: Record<string, NodeBoot> = {}
  const guestsByNode = Map.groupBy(model.guests, ({ node }) => node)
  const listedIds = new Set(model.guests.map(({ id }) => id))
  for (const node of model.nodes) {
    const nodeModel = { ...model, guests: guestsByNode.get(node.name) ?? [] }
    const boot = updateBootRecord(before, node, nodeModel, listedIds, runs)
    if (boot !== undefined) after[node.name] = { ...boot, gate: findGate?.(node.name) }
  }
  return after
}

/** `model` has only the guests of `node`, and `listedIds` has those of all nodes. */
function updateBootRecord(
  before: BootsByNode,
  node: NodeModel,
  model: ClusterModel,
  listedIds: ReadonlySet<string>,
  runs: GuestRuns,
): NodeBoot | undefined {
  const { own, online } = node
  const previous = before[node.name]
  // Wait until the guest list has been read. Otherwise all guests would appear to have been added after the node
  // booted.
  if (previous === undefined && model.sections.resources?.fresh !== true) return undefined
  // Use only the status that the node reports itself, because other nodes may report outdated data about it.
  if (own?.fresh !== true || online !== true) return previous
  const { uptimeS, bootId } = own.value
  const isSame = previous !== undefined && isSameBoot(previous, uptimeS, bootId, own.at)
  const isWatchedSinceBoot = isSame
    ? previous.isWatchedSinceBoot
    : previous !== undefined || uptimeS <= MAX_UPTIME_AT_FIRST_POLL_S
  // Convert the boot time to the node's clock, so that it can be compared with the node's task timestamps.
  const bootedAtS = model.at.wallMs / 1000 - uptimeS - elapsedMs(own.at, model.at) / 1000 + (node.clockOffsetS ?? 0)
  const boot: NodeBoot = {
    number: isSame ? previous.number : (previous?.number ?? 0) + 1,
    bootId: bootId ?? (isSame ? previous.bootId : undefined),
    uptimeS,
    at: own.at,
    isWatchedSinceBoot,
    areGuestsDue: areGuestsDue(node.name, uptimeS, bootedAtS, model),
    bootStartExemptGuestIds: isWatchedSinceBoot
      ? listGuestsExemptFromBootStart(isSame ? previous.bootStartExemptGuestIds : [], node.name, bootedAtS, model, runs)
      : [],
    bootedAtS,
    onbootGuestIds: listOnbootGuestsSinceBoot(isSame ? previous.onbootGuestIds : undefined, model),
    guestIdsUsedSinceBoot: listGuestsUsedSinceBoot(
      isSame ? previous : undefined,
      node.name,
      bootedAtS,
      before,
      model,
      listedIds,
    ),
  }
  return model.sections.tasks?.fresh === true ? excludeGuestsAddedSinceBoot(boot, model) : boot
}

/**
 * Reports whether a stopped guest has yet to be started for the first time. This applies to guests that were added, or
 * had `onboot` enabled, after their node booted.
 */
export function isFirstStartPending({ id }: GuestModel, { onbootGuestIds, guestIdsUsedSinceBoot }: NodeBoot): boolean {
  return !onbootGuestIds.includes(id) && !guestIdsUsedSinceBoot.includes(id)
}

/**
 * Removes guests from `onbootGuestIds` if the node was not supposed to start them at boot. An example is a guest that
 * was created after the boot. The result is saved in the boot record, because Proxmox soon drops the relevant tasks
 * from its task list.
 */
function excludeGuestsAddedSinceBoot(boot: NodeBoot, { guests, tasks }: ClusterModel): NodeBoot {
  const isNew = (guest: GuestModel) =>
    guest.running === false && !boot.guestIdsUsedSinceBoot.includes(guest.id) && isNewSinceBoot(guest, boot, tasks)
  const newGuestIds = new Set(guests.filter(isNew).map(({ id }) => id))
  return newGuestIds.size === 0
    ? boot
    : { ...boot, onbootGuestIds: boot.onbootGuestIds.filter((id) => !newGuestIds.has(id)) }
}

function isSameBoot(previous: NodeBoot, uptimeS: number, bootId: string | undefined, at: Instant): boolean {
  if (previous.bootId !== undefined && bootId !== undefined) return previous.bootId === bootId
  return uptimeS + UPTIME_TOLERANCE_S >= previous.uptimeS + elapsedMs(previous.at, at) / 1000
}

function areGuestsDue(node: string, uptimeS: number, bootedS: number, { tasks }: ClusterModel): boolean {
  const startallTasks = tasks.filter((task) => task.node === node && task.type === 'startall')
  if (startallTasks.some(isRunning)) return false
  return uptimeS >= START_GRACE_S || startallTasks.some(({ startS }) => startS >= bootedS - UPTIME_TOLERANCE_S)
}

const STOP_OR_MOVE_TASKS = new Set([
  'qmstop',
  'qmshutdown',
  'qmsuspend',
  'qmigrate',
  'vzstop',
  'vzshutdown',
  'vzmigrate',
  'vzsuspend',
])

function listGuestsExemptFromBootStart(
  before: readonly string[],
  node: string,
  bootedS: number,
  model: ClusterModel,
  runs: GuestRuns,
): readonly string[] {
  const { guests, tasks } = model
  const hasRun = (guest: GuestModel) => guest.running === true && !isStatusFromLastBoot(guest, model)
  // There is no tolerance, because a quick reboot has stopped its guests only seconds before the boot.
  const tasksSinceBoot = tasks.filter((task) => task.node === node && task.startS >= bootedS)
  const stoppedOrMovedVmids = new Set(
    tasksSinceBoot.filter(({ type }) => STOP_OR_MOVE_TASKS.has(type)).map(({ id }) => id),
  )
  const hasRecordedStop = ({ id }: GuestModel) => {
    const task = runs[id]?.task
    return task?.kind === 'stop' && task.startS >= bootedS
  }
  const currentIds = guests
    .filter((guest) => hasRun(guest) || hasRecordedStop(guest) || stoppedOrMovedVmids.has(String(guest.vmid)))
    .map(({ id }) => id)
  const listedIds = new Set(guests.map(({ id }) => id))
  const ids = new Set([...before.filter((id) => listedIds.has(id)), ...currentIds])
  return [...ids].sort()
}

function listOnbootGuestsSinceBoot(before: readonly string[] | undefined, { guests }: ClusterModel): readonly string[] {
  const onbootIds = guests.filter((guest) => guest.onboot !== false).map(({ id }) => id)
  if (before === undefined) return onbootIds
  const current = new Set(onbootIds)
  return before.filter((id) => current.has(id))
}

/**
 * Returns the guests that have run or been started, stopped or moved since the boot. Each guest stays in the result
 * until the next boot. Otherwise, a guest that briefly disappears from the guest list would be mistaken for a new one.
 */
function listGuestsUsedSinceBoot(
  previous: NodeBoot | undefined,
  node: string,
  bootedS: number,
  before: BootsByNode,
  { guests, tasks }: ClusterModel,
  listedIds: ReadonlySet<string>,
): readonly string[] {
  const retainedIds = [
    ...(previous?.guestIdsUsedSinceBoot ?? []),
    ...(previous?.onbootGuestIds ?? []).filter((id) => !listedIds.has(id)),
  ]
  const isInUse = (guest: GuestModel) =>
    guest.running === true ||
    Object.entries(before).some(
      ([name, { onbootGuestIds, guestIdsUsedSinceBoot }]) =>
        name !== node && (onbootGuestIds.includes(guest.id) || guestIdsUsedSinceBoot.includes(guest.id)),
    ) ||
    wasStartedStoppedOrMovedSince(guest, bootedS, tasks)
  const retained = new Set(retainedIds)
  const newlyUsedGuests = guests.filter((guest) => !retained.has(guest.id) && isInUse(guest))
  return [...retainedIds, ...newlyUsedGuests.map(({ id }) => id)]
}
