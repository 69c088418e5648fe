import { assessGuest } from '../../assessment/assess.ts'
import { isLockInUse } from '../../cluster/guest-locks.ts'
import { isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { toWallMs } from '../../cluster/node-times.ts'
import { sanitizeLine } from '../../escape.ts'
import { asRow, asRows, asText, maybeText, numberOrZero } from '../../lenient-parse.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { markGuest, type Words, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, HOUR, MINUTE } from '../frame/check.ts'
import { get, type Reading, type ReadResponse, tryGet } from '../frame/reading.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

export type FileSystem = { readonly mountPoint: string; readonly usedRatio: number }

/** The results of asking one VM's guest agent for its file systems. */
type AgentRecord = {
  readonly askedAt: Instant
  /** The VM's `replacedS`, which tells it from an earlier VM with its ID. */
  readonly replacedS?: number
  /** The number of consecutive requests without a reply. Undefined if the agent has never replied. */
  readonly misses?: number
  /** The fullest writable file systems, if the last request returned them. */
  readonly fileSystems?: readonly FileSystem[]
}

const POLL_INTERVAL_MS = 5 * MINUTE
const ASK_INTERVAL_MS = 15 * MINUTE
/** A VM is given this long to start its agent. */
const BOOT_GRACE_MS = 5 * MINUTE
/** Limits the requests per node and poll. The VMs that have waited longest go first, so that each gets its turn. */
const MAX_VMS_PER_POLL = 8
const MAX_MISSES = 3
const MAX_FILE_SYSTEMS = 8
/**
 * The agent does not report mount options, so only the types that are normally writable are checked. Images such as
 * squashfs, erofs and CDs are always full.
 */
const WRITABLE_TYPES =
  /^(?:ext[234]|xfs|btrfs|zfs|bcachefs|f2fs|jfs|reiserfs|[uf]fs|ntfs3?|refs|fuseblk|(?:v|ex)?fat\d*|apfs|hfs)$/i

/** Asks the guest agents of a node's VMs for their file systems (qemu-server, PVE/API2/Qemu/Agent.pm). */
export const vmAgentsReading: Reading<Readonly<Record<string, AgentRecord>>> = {
  name: 'vm-agents',
  description: 'the guest agents',
  scope: 'node',
  intervalMs: POLL_INTERVAL_MS,
  isSlow: true,
  isStored: true,
  getEssentials: (records) =>
    Object.entries(records).map(([id, { replacedS, misses, fileSystems }]) => ({
      id,
      replacedS,
      misses: misses && Math.min(misses, MAX_MISSES),
      usedPercents: fileSystems?.map(({ mountPoint, usedRatio }) => [mountPoint, Math.floor(usedRatio * 100)]),
    })),
  // The privilege to query guest agents is optional, and belongs to the feature `agent`.
  requiredPrivileges: [],
  *read({ node, now, previous = {}, clusters: [model] }) {
    if (model?.trusted !== true || model.sections.resources?.fresh !== true) return previous
    const vms = model.guests.filter((guest) => guest.node === node && guest.type === 'qemu' && guest.agent !== false)
    const records = Object.fromEntries(
      vms.flatMap(({ id, replacedS }) =>
        previous[id] && previous[id].replacedS === replacedS ? [[id, previous[id]] as const] : [],
      ),
    )
    const overdueMs = ({ id }: GuestModel) => getOverdueMs(records[id], now)
    const due = vms.filter((vm) => vm.agent === true && isUndisturbed(vm, model) && overdueMs(vm) >= 0)
    if (due.length === 0) return records
    // The model may be a poll behind, so check again that no backup has begun and that the VM is still executing.
    const statuses = asRows(yield* get('/nodes/{node}/qemu', { node, full: 1 }))
    if (statuses === undefined) return undefined
    const statusesByVmid = new Map(statuses.map((row) => [Number(row.vmid), row]))
    const isReady = (vm: GuestModel) => {
      const { status, qmpstatus = status, lock } = statusesByVmid.get(vm.vmid) ?? {}
      return qmpstatus === 'running' && !isLockInUse(vm, model, maybeText(lock))
    }
    const ready = due.filter(isReady).sort((a, b) => overdueMs(b) - overdueMs(a))
    for (const { id, vmid, replacedS } of ready.slice(0, MAX_VMS_PER_POLL)) {
      const response = yield* tryGet('/nodes/{node}/qemu/{vmid}/agent/get-fsinfo', { node, vmid })
      records[id] = { askedAt: now, replacedS, ...recordResponse(response, records[id]?.misses) }
    }
    return records
  },
}

function isUndisturbed(guest: GuestModel, model: ClusterModel): boolean {
  const { running, frozen, task, row } = guest
  const isBusy = frozen !== undefined || isLockInUse(guest, model) || (task?.type === 'vzdump' && task.id !== '')
  return running === true && !isBusy && row.uptimeS * 1000 >= BOOT_GRACE_MS
}

/** A miss is retried soon. An agent that has never replied is asked rarely, because each miss takes three seconds. */
function getOverdueMs(record: AgentRecord | undefined, now: Instant): number {
  if (record === undefined) return Number.MAX_VALUE
  const { askedAt, misses } = record
  const intervalMs = misses === undefined ? HOUR : misses > 0 && misses < MAX_MISSES ? 0 : ASK_INTERVAL_MS
  return Math.abs(elapsedMs(askedAt, now)) - intervalMs
}

function recordResponse(response: ReadResponse, misses: number | undefined): Omit<AgentRecord, 'askedAt'> {
  // Proxmox returns status 500 if the agent does not reply. Other failures, such as a missing privilege, say nothing
  // about the agent. An agent that refuses the command has replied, and its error is the result.
  if (!response.ok) return { misses: response.code === 'server-error' && misses !== undefined ? misses + 1 : misses }
  const entries = asRows(asRow(response.value)?.result)
  // Bind mounts and subvolumes list a device several times. Windows also lists volumes that have no drive letter.
  const writable = entries
    ?.filter(({ type, name }) => WRITABLE_TYPES.test(asText(type)) && !/^(?:loop|zram)\d/.test(asText(name)))
    .filter((entry) => /^(?:\/|[A-Z]:)/i.test(asText(entry.mountpoint)) && numberOrZero(entry['total-bytes']) > 0)
    .toSorted((a, b) => asText(b.mountpoint).length - asText(a.mountpoint).length)
  const fileSystems = [...new Map(writable?.map((entry) => [entry.name ?? entry.mountpoint, entry])).values()].map(
    (entry) => ({
      mountPoint: sanitizeLine(asText(entry.mountpoint).slice(0, 80)),
      usedRatio: numberOrZero(entry['used-bytes']) / numberOrZero(entry['total-bytes']),
    }),
  )
  const fullest = fileSystems.sort((a, b) => b.usedRatio - a.usedRatio).slice(0, MAX_FILE_SYSTEMS)
  return { misses: 0, fileSystems: fullest.length === 0 ? undefined : fullest }
}

/** Returns what a running VM's agent has last reported, unless the VM has been restarted since. */
export function findAgentRecord(context: ClusterContext, guest: GuestModel): AgentRecord | undefined {
  if (guest.agent !== true || guest.running !== true) return undefined
  const result = context.read(vmAgentsReading, guest.node)
  const record = result.state === 'known' ? result.value[guest.id] : undefined
  return record && elapsedMs(record.askedAt, context.now) <= guest.row.uptimeS * 1000 ? record : undefined
}

/** Reports whether the owner no longer expects anything from a guest's agent or disks. */
export function isRetired(guest: GuestModel): boolean {
  const isAgentDisabled = guest.type === 'qemu' && guest.agent === false
  return isSilenced(guest) || isAgentDisabled || (guest.running === false && shouldRun(guest) === false)
}

/** Says why `isRetired` is true. */
export function describeRetirement(name: Words, guest: GuestModel): Words {
  if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
  return guest.running === false
    ? words`${name} is stopped and not expected to run, so it is no longer checked.`
    : words`The guest agent of ${name} is now disabled in its options.`
}

/** The misses of a guest that did not work stay on record after it has come back, until its agent is asked again. */
function explainMisses(context: ClusterContext, guest: GuestModel): string | undefined {
  const { model, evidence } = context
  if (assessGuest(guest, context).wait !== undefined) return 'The guest has not come back from a failure yet.'
  const record = findAgentRecord(context, guest)
  if (record === undefined) return undefined
  if (evidence.wasReportedHung?.(guest.id, record.askedAt)) return 'The VM has been reported as hung.'
  const backMs = toWallMs(model, guest.node, evidence.findSignsS?.(guest.id) ?? 0)
  // The time lies ahead if the node's clock has been set back.
  const hasComeBack = backMs > record.askedAt.wallMs && backMs < context.now.wallMs + MINUTE
  return hasComeBack ? 'The guest has come back since its agent was asked.' : undefined
}

const agentDown: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description: 'A running VM’s guest agent used to respond, and has now missed three requests in a row.',
  firstStep: 'Open the VM’s console. If the VM works, restart its guest agent.',
  forMs: 0,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `The guest agent of ${subjectName} has stopped responding`,
  findProblems: (context) =>
    context.model.guests
      .filter((guest) => (findAgentRecord(context, guest)?.misses ?? 0) >= MAX_MISSES && !isSilenced(guest))
      .map((guest) => ({
        subject: guest.id,
        sentence: words`The guest agent of ${markGuest(guest)} on ${guest.node} has stopped responding. The VM may be hung, or only its agent may have stopped.`,
        suppressedBy: explainMisses(context, guest),
      })),
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    return isGuestListFresh(context) && (!guest || isRetired(guest) || findAgentRecord(context, guest)?.misses === 0)
  },
  describeResolution: guestResolutionMessage((name, guest) =>
    isRetired(guest) ? describeRetirement(name, guest) : words`The guest agent of ${name} is responding again.`,
  ),
}

export const vmAgents: Check = {
  name: 'vm-agents',
  title: 'Guest agents',
  area: 'guests',
  sections: ['resources'],
  readings: [vmAgentsReading],
  applies: ({ model }) => model.guests.some(({ agent }) => agent === true),
  alerts: { PveGuestAgentDown: agentDown },
}
