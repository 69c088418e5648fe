import type { CheckAlertName } from '../../alert-catalog/built-in-types.ts'
import { asRow, asRows, asText, maybeNumber, maybeText, numberOrZero, type Row } from '../../lenient-parse.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { get, type JournalReading, type ReadContext, type Reading, type ReadSteps, tryGet } from '../frame/reading.ts'
import { isNodeRemoved, splitNodeSubject } from '../nodes/persistent-faults.ts'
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
  /** The time at which this disk replaced an earlier disk with the same device name. */
  readonly replacedAt?: Instant
  /** The SMART status, or undefined if it was not read. */
  readonly health?: string
  /** The number of SMART polls since the status became bad, including the first bad result. 0 if it is not bad. */
  readonly failures: number
  /** The number of consecutive SMART polls in which an SSD did not report its status. */
  readonly misses: number
  /** How much of an SSD's rated life is used up, in percent. The value can exceed 100. */
  readonly wearPercent?: number
}

export type DiskList = {
  readonly disks: readonly Disk[]
  /** The disks that are no longer listed. Only the most recent disk is kept for each device name. */
  readonly removed: readonly Disk[]
  readonly listedAt: Instant
  readonly smartAt: Instant
}

const SMART_INTERVAL_MS = 30 * MINUTE
const HEALTHY_SMART_STATUSES = new Set(['PASSED', 'OK'])
/**
 * The statuses that carry no information about the disk's health. Proxmox also reports `UNKNOWN` whenever smartctl
 * fails.
 */
const UNKNOWN_SMART_STATUSES = new Set(['UNKNOWN', 'SMART Disabled'])

/** The ATA attributes whose normalized value is the remaining life in percent, ordered from most to least reliable. */
const REMAINING_LIFE_ATTRIBUTES = [
  /Media_Wearout_Indicator/,
  /SSD_Life_Left/,
  /Wear_Leveling_Count/,
  /Life(?:time)?_(?:Remain|Left)|Remaining_Lifetime|Life(?:time)?_Used|Write\/Erase_Ct_BC/,
]
/**
 * This SMART attribute is ignored when estimating wear. WD and SanDisk call it Media_Wearout_Indicator, but on some of
 * their models it counts up instead of down.
 */
const AMBIGUOUS_ATTRIBUTE_ID = 230

export const isSsd = ({ type }: Pick<Disk, 'type'>) => type === 'ssd' || type === 'nvme'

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
  requiredPrivileges: [{ path: '/', anyOf: ['Sys.Audit'], below: false }],
  *read(context) {
    const { node, now, previous } = context
    const previousDisks = previous?.disks ?? []
    const changedAt = findDiskListInvalidationTime(context)
    const isUnconfirmed = previousDisks.some(({ failures, misses }) => failures === 1 || misses === 1)
    const isRecent = previous !== undefined && elapsedMs(previous.smartAt, now) < SMART_INTERVAL_MS
    if (isRecent && changedAt === undefined && !isUnconfirmed) return previous
    const reusedList = changedAt === undefined && (yield* canReuseDiskList(context)) ? previous : undefined
    const entries =
      reusedList?.disks.map((disk): Row => ({ ...parseDiskIdentity(disk), devpath: disk.name })) ??
      asRows(yield* get('/nodes/{node}/disks/list', { node, skipsmart: 1 }))
    if (entries === undefined) return undefined
    const disks: Disk[] = []
    for (const entry of entries) disks.push(yield* readDisk(entry, context, changedAt ?? now))
    const removed = [...previousDisks, ...(previous?.removed ?? [])].filter(
      ({ name }) => !disks.some((disk) => disk.name === name),
    )
    return { disks, removed, listedAt: reusedList?.listedAt ?? now, smartAt: now }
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

function parseDiskIdentity({ type, model, serial, wwn }: Row) {
  return { type: asText(type), model: asText(model), serial: asText(serial), wwn: asText(wwn) }
}

function* readDisk(entry: Row, { node, previous }: ReadContext<DiskList>, changedAt: Instant): ReadSteps<Disk> {
  const name = asText(entry.devpath).replace(/^\/dev\//, '')
  const identity = { name, ...parseDiskIdentity(entry) }
  const sameNameDisk = [...(previous?.disks ?? []), ...(previous?.removed ?? [])].find((disk) => disk.name === name)
  const previousDisk = sameNameDisk?.serial === identity.serial ? sameNameDisk : undefined
  const response = isSsd(identity)
    ? yield* tryGet('/nodes/{node}/disks/smart', { node, disk: `/dev/${name}` })
    : undefined
  const smart = (response?.ok === true ? asRow(response.value) : undefined) ?? entry
  const status = maybeText(smart.health)
  const health = status === undefined || UNKNOWN_SMART_STATUSES.has(status) ? undefined : status
  const remainingLifePercent = maybeNumber(smart.wearout) ?? parseRemainingLife(asRows(smart.attributes) ?? [])
  const failures = previousDisk?.failures ?? 0
  return {
    ...identity,
    replacedAt: sameNameDisk === undefined || previousDisk !== undefined ? previousDisk?.replacedAt : changedAt,
    // Keep the last results of a disk that stops responding, so that its alerts stay open.
    health: health ?? previousDisk?.health,
    failures: health === undefined ? failures && failures + 1 : HEALTHY_SMART_STATUSES.has(health) ? 0 : failures + 1,
    misses: health === undefined && isSsd(identity) ? (previousDisk?.misses ?? 0) + 1 : 0,
    wearPercent:
      remainingLifePercent === undefined ? previousDisk?.wearPercent : Math.max(0, 100 - remainingLifePercent),
  }
}

function parseRemainingLife(attributes: readonly Row[]): number | undefined {
  const usable = attributes.filter(({ id }) => maybeNumber(id) !== AMBIGUOUS_ATTRIBUTE_ID)
  const [found] = REMAINING_LIFE_ATTRIBUTES.flatMap((pattern) =>
    usable.filter(({ name }) => pattern.test(asText(name))),
  )
  const value = maybeNumber(found?.normalized ?? found?.value)
  // Some Kingston A400 firmware versions report the remaining life in the raw value. Their normalized value increases
  // with wear.
  const raw = numberOrZero(found?.raw)
  return found?.name === 'SSD_Life_Left' && value === 100 - raw ? Math.max(value, raw) : value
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
export function formatDiskLabel(context: ClusterContext, node: string, name: string): string {
  const disk = findDisk(context, node, name)
  return `Disk ${name} on ${node}${disk === undefined ? '' : ` (${disk.model}, serial ${disk.serial})`}`
}

/**
 * Reports whether the device name now belongs to a different disk. This is true if the disk was replaced after `at`, or
 * if the alert description (`sentence`) has a different serial number. Also returns true if the node was removed.
 */
export function isDiskReplaced(
  context: ClusterContext,
  node: string,
  name: string,
  at: Instant,
  sentence = '',
): boolean {
  if (isNodeRemoved(context, node)) return true
  const disk = findDisk(context, node, name)
  if (disk?.replacedAt !== undefined && elapsedMs(at, disk.replacedAt) > 0) return true
  return disk !== undefined && sentence.includes(', serial ') && !sentence.includes(`, serial ${disk.serial})`)
}

/**
 * Returns a `describeResolution` function for a disk alert. `recoveredText` is used if the same disk is still present.
 */
export function diskResolutionMessage(alert: CheckAlertName, recoveredText: string): CheckAlert['describeResolution'] {
  return (subject, context) => {
    const [node, name] = splitNodeSubject(subject)
    const { since = context.now, sentence } =
      context.open(alert).find((openAlert) => openAlert.subject === subject) ?? {}
    const disk = findDisk(context, node, name)
    if (disk === undefined)
      return `Disk ${name} has disappeared from ${node}, so its fault is no longer reported. If you did not remove the disk, it may have failed completely.`
    return isDiskReplaced(context, node, name, since, sentence)
      ? `Disk ${name} on ${node} has been replaced by a different disk (${disk.model}, serial ${disk.serial}).`
      : `${formatDiskLabel(context, node, name)} ${recoveredText}.`
  }
}
