import { isSilenced } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { asRows, maybeNumber, numberOrZero, type Row } from '../../lenient-parse.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { markGuest, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { get, type Reading } from '../frame/reading.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

// Proxmox sets `memory.high` just below a container's limit (pve-container, PVE/LXC/Config.pm). The kernel therefore
// throttles a container that runs out of memory and drops its programs from the cache, often without killing anything.

type MemorySample = {
  readonly at: Instant
  readonly readBytes: number
  readonly sentBytes: number
  /** The percentage of the last ten seconds in which all its processes waited for memory. Reported since version 9. */
  readonly pressure?: number
  /** Undefined if a second sample is needed to tell. */
  readonly isStalled?: boolean
}

const STALL_BEGINS_PERCENT = 40
/** The pressure fluctuates, so a stall ends at a lower value than it begins. */
const STALL_ENDS_PERCENT = 20
const FULL_RATIO = 0.95
const BUSY_CPU_RATIO = 0.5
const THRASHING_BYTES_PER_S = 10_000_000
/** A container that sends more than this share of what it reads is serving files. */
const SERVING_RATIO = 0.01

const isRunningContainer = ({ type, running }: GuestModel) => type === 'lxc' && running === true

/** Reports whether memory and swap are used up. `mem` excludes the page cache (pve-common, PVE/CGroup.pm). */
function isOutOfMemory({ mem, maxmem, swap, maxswap }: Row, guest: GuestModel): boolean {
  if (numberOrZero(mem) <= FULL_RATIO * numberOrZero(maxmem)) return false
  if (numberOrZero(swap) >= FULL_RATIO * numberOrZero(maxswap)) return true
  // On a node without swap, the container's allowance stays unused, and reclaiming memory keeps its CPU busy.
  return numberOrZero(swap) === 0 && guest.row.cpuRatio >= BUSY_CPU_RATIO
}

function isThrashing(before: MemorySample, after: MemorySample): boolean {
  const readBytes = after.readBytes - before.readBytes
  const sentBytes = after.sentBytes - before.sentBytes
  const seconds = elapsedMs(before.at, after.at) / 1000
  return readBytes > THRASHING_BYTES_PER_S * seconds && sentBytes < SERVING_RATIO * readBytes
}

function parseSample(row: Row, guest: GuestModel, at: Instant, before: MemorySample | undefined): MemorySample {
  const pressure = maybeNumber(row.pressurememoryfull)
  const sample = { at, pressure, readBytes: numberOrZero(row.diskread), sentBytes: numberOrZero(row.netout) }
  if (pressure !== undefined)
    return { ...sample, isStalled: pressure >= (before?.isStalled ? STALL_ENDS_PERCENT : STALL_BEGINS_PERCENT) }
  if (!isOutOfMemory(row, guest)) return { ...sample, isStalled: false }
  return { ...sample, isStalled: before && isThrashing(before, sample) }
}

/** Reads a sample of each running container on a node, keyed by guest ID. */
export const containerMemoryReading: Reading<ReadonlyMap<string, MemorySample>> = {
  name: 'container-memory',
  description: 'the memory usage of the containers',
  scope: 'node',
  intervalMs: 5 * MINUTE,
  isSlow: true,
  requiredPrivileges: [],
  *read({ node, now, previous, clusters: [model] }) {
    const samples = new Map<string, MemorySample>()
    const containers = model?.guests.filter((guest) => guest.node === node && isRunningContainer(guest)) ?? []
    if (containers.length === 0) return samples
    const rows = asRows(yield* get('/nodes/{node}/lxc', { node }))
    if (rows === undefined) return undefined
    const rowsByVmid = new Map(rows.map((row) => [maybeNumber(row.vmid), row]))
    for (const guest of containers) {
      const row = rowsByVmid.get(guest.vmid)
      if (row !== undefined) samples.set(guest.id, parseSample(row, guest, now, previous?.get(guest.id)))
    }
    return samples
  },
}

function findSample(context: ClusterContext, guest: GuestModel): MemorySample | undefined {
  if (!isRunningContainer(guest)) return undefined
  const reading = context.read(containerMemoryReading, guest.node)
  return reading.state === 'known' ? reading.value.get(guest.id) : undefined
}

const memoryStalled: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description: 'A container is running, but spends much of its time waiting for memory.',
  firstStep: 'Give the container more memory, which takes effect at once, or restart it.',
  forMs: 15 * MINUTE,
  keepFiringMs: 6 * MINUTE,
  summary: (subjectName) => `Container ${subjectName} is stalled for lack of memory`,
  findProblems: (context) =>
    context.model.guests.flatMap((guest) => {
      const sample = findSample(context, guest)
      if (sample?.isStalled !== true || isSilenced(guest)) return []
      const symptom =
        sample.pressure === undefined
          ? 'has used up its memory and reads from disk constantly'
          : 'spends much of its time waiting for memory'
      const sentence = words`${markGuest(guest)} on ${guest.node} ${symptom}, so its services may not respond.`
      return [{ subject: guest.id, sentence }]
    }),
  isKnown(context, subject) {
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || guest.running === false || isSilenced(guest)) return true
    return findSample(context, guest)?.isStalled === false
  },
  describeResolution: guestResolutionMessage((name, guest) => {
    if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
    return guest.running === false ? words`${name} is now stopped.` : words`${name} is no longer stalled.`
  }),
}

export const containerMemory: Check = {
  name: 'container-memory',
  title: 'Container memory',
  area: 'guests',
  sections: ['resources'],
  readings: [containerMemoryReading],
  applies: ({ model }) => model.guests.some(({ type }) => type === 'lxc'),
  alerts: { PveGuestMemoryStalled: memoryStalled },
}
