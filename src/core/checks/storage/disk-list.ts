import type { AlertFacts } from '../../alert-catalog/built-in-types.ts'
import type { CheckAlertName } from '../../alert-catalog/names.ts'
import { asRow, asRows, asText, maybeLine, numberOrZero, type Row } from '../../lenient-parse.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { type CheckAlert, type ClusterContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import { get, type JournalReading, type ReadContext, type Reading, type ReadSteps, tryGet } from '../frame/reading.ts'
import { isNodeRemoved, splitNodeSubject } from '../nodes/persistent-faults.ts'
import { smartdReportsReading } from './smartd-reports.ts'
import { parseWearPercent } from './ssd-wear.ts'
import { hasLvmStorage } from './thin-pools.ts'

// Proxmox runs smartctl without checking for standby, so it wakes every disk that it queries (pve-storage,
// PVE/Diskmanage.pm). The disk list is therefore always requested with `skipsmart`, and SMART data is requested only
// for SSDs.

export type Disk = {
  /** The kernel's device name, such as `sda`. */
  readonly name: string
  readonly type: string
  readonly model: string
  readonly serial: string
  /** The World Wide Name. It is `unknown` for most virtual disks and for disks in USB enclosures. */
  readonly wwn: string
  readonly size: number
  /** What Proxmox has found on the disk, such as `LVM`. It is empty if the disk is unused. */
  readonly used: string
  /** When the disk was added to the node. It is cleared once the disk counts as the replacement of another. */
  readonly addedAt?: Instant
  /** When the disk was first seen failing or worn. */
  readonly faultyAt?: Instant
  /** The time at which this disk replaced an earlier disk with the same device name. */
  readonly replacedAt?: Instant
  /** The SMART status, or undefined if it was not read. */
  readonly health?: string
  /** The Critical Warning bits that an NVMe disk reported with that status. Undefined if they were not readable. */
  readonly warningBits?: number
  /** The number of SMART polls since the status became bad, including the first bad result. 0 if it is not bad. */
  readonly failures: number
  /** The number of consecutive SMART polls in which an SSD did not report its status. */
  readonly misses: number
  /** How much of an SSD's rated life is used up, in percent. The value can exceed 100. */
  readonly wearPercent?: number
  /** When the disk was first absent from the list. Only removed disks have this field and the following ones. */
  readonly missingAt?: Instant
  /** True if the disk was unused, is removable, or was probably passed through to a VM. */
  readonly mayLeave?: boolean
  readonly replacement?: { readonly model: string; readonly serial: string; readonly at: Instant }
}

export type DiskList = {
  readonly disks: readonly Disk[]
  /** The disks that are no longer listed, the most recent first. */
  readonly removed: readonly Disk[]
  readonly listedAt: Instant
  readonly smartAt: Instant
}

const SMART_INTERVAL_MS = 30 * MINUTE
const MAX_REMOVED_DISKS = 64
const HEALTHY_SMART_STATUSES = new Set(['PASSED', 'OK'])
/**
 * The statuses that carry no information about the disk's health. Proxmox also reports `UNKNOWN` whenever smartctl
 * fails.
 */
const UNKNOWN_SMART_STATUSES = new Set(['UNKNOWN', 'SMART Disabled'])
/** The Critical Warning bit for a temperature outside the disk's limits (smartmontools, nvmeprint.cpp). */
export const TEMPERATURE_BIT = 0x02

/** Reports whether an NVMe disk's only warning is its temperature. smartctl says FAILED whichever bit is set. */
export const isOnlyHot = ({ warningBits }: Pick<Disk, 'warningBits'>) => warningBits === TEMPERATURE_BIT
export const isSsd = ({ type }: Pick<Disk, 'type'>) => type === 'ssd' || type === 'nvme'
const isRemovable = ({ type, wwn }: Disk) => type === 'usb' || (type === 'ssd' && wwn === 'unknown')

export const disksReading: Reading<DiskList> = {
  name: 'disks',
  description: 'the disks',
  scope: 'node',
  // The short interval allows a bad or missing SMART status to be rechecked quickly. Most polls just return the
  // previous value without sending a request.
  intervalMs: 5 * MINUTE,
  isSlow: true,
  // Persist the disk list, so that the watchdog does not list the disks again every time it starts.
  isStored: true,
  // The age of the list matters only while the list is reused, so that sleeping disks are not woken.
  getEssentials: ({ disks, removed, listedAt, smartAt }) => [
    disks,
    removed,
    listedAt.wallMs !== smartAt.wallMs && listedAt,
  ],
  requiredPrivileges: [{ path: '/', anyOf: ['Sys.Audit'], below: false }],
  *read(context) {
    const { node, now, previous } = context
    const previousDisks = previous?.disks ?? []
    // List the disks again after one has vanished, because Proxmox also omits a disk if udevadm fails.
    const hasJustVanished = previous?.removed.some(({ missingAt }) => missingAt?.wallMs === previous.listedAt.wallMs)
    const changedAt = findDiskListInvalidationTime(context) ?? (hasJustVanished ? now : undefined)
    const isUnconfirmed = previousDisks.some(({ failures, misses }) => failures === 1 || misses === 1)
    const isRecent = previous !== undefined && elapsedMs(previous.smartAt, now) < SMART_INTERVAL_MS
    if (isRecent && changedAt === undefined && !isUnconfirmed) return previous
    const reusedList = changedAt === undefined && (yield* canReuseDiskList(context)) ? previous : undefined
    const entries =
      reusedList?.disks.map((disk): Row => ({ ...parseDiskIdentity(disk), devpath: disk.name })) ??
      asRows(yield* get('/nodes/{node}/disks/list', { node, skipsmart: 1 }))
    if (entries === undefined) return undefined
    // Names can change at a reboot, so a disk is recognized by its serial number. The name decides between several
    // entries with the same number, such as the paths of a multipath disk.
    const absent = [...previousDisks, ...(previous?.removed ?? []).filter(({ missingAt }) => missingAt)]
    const take = (matches: (disk: Disk) => boolean) => {
      const index = absent.findIndex(matches)
      return index < 0 ? undefined : absent.splice(index, 1)[0]
    }
    const listed = entries.map((entry) => {
      const { name, serial } = parseDiskIdentity(entry)
      return { entry, serial, sameName: take((disk) => disk.name === name && disk.serial === serial) }
    })
    const disks: Disk[] = []
    for (const { entry, serial, sameName } of listed)
      disks.push(yield* readDisk(entry, sameName ?? take((disk) => disk.serial === serial), context, changedAt ?? now))
    return { ...recordRemovals(disks, absent, context), listedAt: reusedList?.listedAt ?? now, smartAt: now }
  },
}

/**
 * Tracks when the kernel last added or removed a SATA, SAS, USB or NVMe disk (Linux, drivers/scsi/sd.c and
 * drivers/nvme/). "Synchronizing SCSI cache" must not match, because the kernel also logs it when it puts a disk to
 * sleep.
 */
export const diskChangesReading: JournalReading<Instant> = {
  name: 'disk-changes',
  linePattern:
    /\] Attached SCSI |: detaching \(SCSI |: removing handle\(|Synchronize Cache\(\d+\) failed: .*DID_(?:BAD_TARGET|NO_CONNECT|ERROR)|nvme\d+: pci function/,
  update: (before, { identifier }, { now }) => (identifier === 'kernel' ? now : before),
}

/**
 * Returns the time of an event that has made the disk list outdated, or undefined if there was none. Such an event is a
 * reboot or the addition or removal of a disk, all of which can change device names.
 */
function findDiskListInvalidationTime({
  clusters,
  node,
  previous,
  journal,
}: ReadContext<DiskList>): Instant | undefined {
  const nodeStatus = clusters[0]?.nodes.find(({ name }) => name === node)?.own
  const bootedAt = nodeStatus && addMs(nodeStatus.at, -nodeStatus.value.uptimeS * 1000)
  return [bootedAt, journal?.(diskChangesReading)].find((at) => at && previous && elapsedMs(previous.listedAt, at) > 0)
}

/**
 * Reports whether the previous disk list can be reused. Listing the disks runs LVM commands even with `skipsmart`,
 * which could wake a spinning disk unnecessarily.
 */
function* canReuseDiskList({ clusters, node, now, previous }: ReadContext<DiskList>): ReadSteps<boolean> {
  if (previous === undefined || previous.disks.every(isSsd) || hasLvmStorage(clusters, node)) return false
  if (previous.disks.some(({ failures, misses }) => failures > 0 || misses === 1)) return false
  // Fetch the uptime again, because the polled value may predate a reboot. After a reboot, a device name that belonged
  // to an SSD may refer to a spinning disk, which a SMART request would wake.
  const uptimeS = numberOrZero(asRow(yield* get('/nodes/{node}/status', { node }))?.uptime)
  return uptimeS * 1000 > elapsedMs(previous.listedAt, now)
}

/** Marks the absent disks as missing, and pairs each with at most one new disk that replaces it. */
function recordRemovals(
  listed: readonly Disk[],
  absent: readonly Disk[],
  context: ReadContext<DiskList>,
): Pick<DiskList, 'disks' | 'removed'> {
  const { now } = context
  const replacements = new Set<Disk>()
  const removed = absent.slice(0, MAX_REMOVED_DISKS).map((old): Disk => {
    if (old.replacement !== undefined) return old
    const { missingAt = now, mayLeave = old.used === '' || isRemovable(old) || hasPassthroughJustStarted(context) } =
      old
    // A faulty disk is often removed only after its data has been copied to the new one.
    const candidates = listed.filter(
      (disk) =>
        disk.addedAt !== undefined &&
        elapsedMs(old.faultyAt ?? missingAt, disk.addedAt) >= 0 &&
        !replacements.has(disk) &&
        (isRemovable(old) || !isRemovable(disk)),
    )
    const found =
      candidates.find(({ name }) => name === old.name) ??
      candidates.find(
        ({ name, size }) =>
          size >= 0.9 * old.size && !absent.some((other) => other.name === name && !other.replacement),
      )
    if (found !== undefined) replacements.add(found)
    return { ...old, missingAt, mayLeave, replacement: found && { model: found.model, serial: found.serial, at: now } }
  })
  return { disks: listed.map((disk) => (replacements.has(disk) ? { ...disk, addedAt: undefined } : disk)), removed }
}

/**
 * Reports whether a VM with devices of the node has started in the last hour, and the node has not booted since its
 * disks were listed. The disks of a controller that is passed through leave the node when the VM starts.
 */
function hasPassthroughJustStarted({ clusters: [model], node, now, previous }: ReadContext<DiskList>): boolean {
  const listAgeMs = elapsedMs(previous?.listedAt ?? now, now)
  if ((model?.nodes.find(({ name }) => name === node)?.own?.value.uptimeS ?? 0) * 1000 < listAgeMs) return false
  return (model?.guests ?? []).some(({ type, running, row, startNeeds: needs }) => {
    const hasDevices = needs !== undefined && needs.ties.length + needs.usbDevices.length + needs.mappings.length > 0
    return hasDevices && type === 'qemu' && row.node === node && running === true && row.uptimeS * 1000 < HOUR
  })
}

function parseDiskIdentity({ devpath, type, model, serial, wwn, size, used }: Row) {
  return {
    ...{ name: asText(devpath).replace(/^\/dev\//, ''), size: numberOrZero(size), used: asText(used) },
    ...{ type: asText(type), model: asText(model), serial: asText(serial), wwn: asText(wwn) },
  }
}

function* readDisk(
  entry: Row,
  previousDisk: Disk | undefined,
  { node, now, previous, journal }: ReadContext<DiskList>,
  changedAt: Instant,
): ReadSteps<Disk> {
  const identity = parseDiskIdentity(entry)
  const { name } = identity
  const isNameReused = [...(previous?.disks ?? []), ...(previous?.removed ?? [])].some((disk) => disk.name === name)
  const response = isSsd(identity)
    ? yield* tryGet('/nodes/{node}/disks/smart', { node, disk: `/dev/${name}` })
    : undefined
  const smart = (response?.ok === true ? asRow(response.value) : undefined) ?? entry
  const status = maybeLine(smart.health)
  const health = status === undefined || UNKNOWN_SMART_STATUSES.has(status) ? undefined : status
  const previousFailures = previousDisk?.failures ?? 0
  const failures =
    health === undefined
      ? previousFailures && previousFailures + 1
      : HEALTHY_SMART_STATUSES.has(health)
        ? 0
        : previousFailures + 1
  const warningBits = health === undefined ? previousDisk?.warningBits : parseWarningBits(smart)
  const wearPercent = parseWearPercent(smart, previousDisk?.wearPercent)
  const hasSmartdReport = journal?.(smartdReportsReading)?.some(({ disk, text }) => disk === name && text !== undefined)
  const isFaulty = (failures > 0 && !isOnlyHot({ warningBits })) || (wearPercent ?? 0) > 90 || hasSmartdReport === true
  return {
    ...identity,
    addedAt: previousDisk === undefined ? previous && now : previousDisk.addedAt,
    faultyAt: isFaulty ? (previousDisk?.faultyAt ?? now) : undefined,
    replacedAt: previousDisk?.name === name ? previousDisk.replacedAt : isNameReused ? changedAt : undefined,
    // Keep the last results of a disk that stops responding, so that its alerts stay open.
    health: health ?? previousDisk?.health,
    warningBits,
    failures,
    misses: health === undefined && isSsd(identity) ? (previousDisk?.misses ?? 0) + 1 : 0,
    wearPercent,
  }
}

/** Reads the Critical Warning field from smartctl's output, which Proxmox passes on as text for an NVMe disk. */
function parseWarningBits({ text }: Row): number | undefined {
  const [, bits] = /^Critical Warning: +(0x[\da-f]{2})$/m.exec(asText(text)) ?? []
  return bits === undefined ? undefined : Number(bits)
}

/** Returns the most recent list of a node's disks, even if it is stale. */
export function getLatestDiskList(context: ClusterContext, node: string): DiskList | undefined {
  const result = context.read(disksReading, node)
  return result.state === 'known' ? result.value : result.state === 'unknown' ? result.last?.value : undefined
}

export function findDisk(context: ClusterContext, node: string, name: string): Disk | undefined {
  return getLatestDiskList(context, node)?.disks.find((disk) => disk.name === name)
}

/**
 * Returns a label such as `Disk sda on pve1 (WDC_WD40EFRX, serial WX11)`, which lets a user identify the physical disk.
 */
function formatDiskLabel(context: ClusterContext, node: string, name: string): string {
  const { disk } = findReportedDisk(context, node, name, context.now)
  return `Disk ${name} on ${node}${disk === undefined ? '' : ` (${disk.model}, serial ${disk.serial})`}`
}

/** Returns a finding about a disk. `text` continues the sentence that begins with the disk's label. */
export function buildDiskFinding(context: ClusterContext, node: string, name: string, text: string): Finding {
  const { serial } = findReportedDisk(context, node, name, context.now)
  return { subject: `${node}/${name}`, sentence: `${formatDiskLabel(context, node, name)}${text}`, facts: { serial } }
}

const isRemovedByOwner = ({ evidence }: ClusterContext, serial = '') => evidence.removedDisks?.includes(serial) === true

/** Reports whether a removed disk should still be there. */
export function isMissing(context: ClusterContext, { missingAt, mayLeave, replacement, serial }: Disk): boolean {
  return missingAt !== undefined && mayLeave !== true && replacement === undefined && !isRemovedByOwner(context, serial)
}

/**
 * Finds the disk that a report from time `at` is about, even if it has been renamed or removed since. The disk is
 * identified by the serial number in the alert's `facts`, or else by its name.
 */
export function findReportedDisk(context: ClusterContext, node: string, name: string, at: Instant, facts?: AlertFacts) {
  const { disks = [], removed = [] } = getLatestDiskList(context, node) ?? {}
  const serial = facts?.serial
  const candidates = [...disks, ...removed].filter((disk) =>
    serial === undefined ? !disk.replacement || elapsedMs(at, disk.replacement.at) > 0 : disk.serial === serial,
  )
  const disk = candidates.find((candidate) => candidate.name === name) ?? (serial ? candidates[0] : undefined)
  return { disk, serial: serial ?? disk?.serial, wasListed: disk !== undefined || serial !== undefined }
}

/**
 * Reports whether a new disk has replaced the one that was reported at `at`. Also returns true if the owner has listed
 * the disk as removed, or if the node was removed.
 */
export function isDiskReplaced(
  context: ClusterContext,
  node: string,
  name: string,
  at: Instant,
  facts?: AlertFacts,
): boolean {
  if (isNodeRemoved(context, node)) return true
  const { disk, serial } = findReportedDisk(context, node, name, at, facts)
  if (disk !== undefined && disk.missingAt === undefined)
    return facts?.serial === undefined && disk.replacedAt !== undefined && elapsedMs(at, disk.replacedAt) > 0
  const replacement = disk === undefined ? findDisk(context, node, name) : disk.replacement
  return replacement !== undefined || isRemovedByOwner(context, serial)
}

/**
 * Returns a `describeResolution` function for a disk alert. `recoveredText` is used if the same disk is still present.
 */
export function diskResolutionMessage(alert: CheckAlertName, recoveredText: string): CheckAlert['describeResolution'] {
  return (subject, context) => {
    const [node, name] = splitNodeSubject(subject)
    const { since = context.now, facts } = context.open(alert).find((openAlert) => openAlert.subject === subject) ?? {}
    const { disk, serial } = findReportedDisk(context, node, name, since, facts)
    const replacement = disk?.replacement ?? findDisk(context, node, name)
    const isPresent = disk !== undefined && disk.missingAt === undefined
    if (!isPresent && isRemovedByOwner(context, serial))
      return `Disk ${name} on ${node} is listed under removedDisks, so it is no longer checked.`
    if (replacement !== undefined && isDiskReplaced(context, node, name, since, facts))
      return `Disk ${name} on ${node} has been replaced by a different disk (${replacement.model}, serial ${replacement.serial}).`
    if (!isPresent) return `Disk ${name} is no longer listed on ${node}, so it is no longer checked.`
    return disk.name === name
      ? `${formatDiskLabel(context, node, name)} ${recoveredText}.`
      : `Disk ${name} on ${node} (${disk.model}, serial ${disk.serial}) is now called ${disk.name}.`
  }
}
