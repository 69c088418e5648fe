import type { AlertFacts } from '../../alert-catalog/built-in-types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, HOUR } from '../frame/check.ts'
import type { JournalReading } from '../frame/reading.ts'
import { buildMetricSamples, findNodeByName } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import {
  hasBootedSince,
  isNodeRemoved,
  keepFiringUntil,
  quietPeriodStart,
  splitNodeSubject,
} from '../nodes/persistent-faults.ts'
import {
  buildDiskFinding,
  diskResolutionMessage,
  findDisk,
  findReportedDisk,
  getLatestDiskList,
  isDiskReplaced,
} from './disk-list.ts'

const IO_ERROR_QUIET_PERIOD: Threshold = {
  key: 'ioErrorsQuiet',
  unit: 'duration',
  default: 24 * HOUR,
  scope: ['node'],
  description: 'How long a disk must go without I/O errors in the kernel log before PveDiskIoErrors resolves.',
}

/** `at` is the time of the disk's last error. */
type LastDiskError = { readonly disk: string; readonly at: Instant }
type NodeDiskError = LastDiskError & { readonly node: string }

const MAX_DISKS = 64

/**
 * Matches block layer errors (Linux, block/blk-core.c and fs/buffer.c) on real disks. Loop, zvol, NBD and RBD devices
 * are excluded because they log errors whenever a backup or a migration removes one. Drives without a medium are
 * excluded too.
 */
const IO_ERROR_PATTERN =
  /(?:(?:I\/O|critical medium|critical target|timeout) error, dev|Buffer I\/O error on dev(?:ice)?) (nvme\d+(?:c\d+)?n\d+|mmcblk\d+|md\d+|[sv]d[a-z]+)/
/**
 * Matches the message that ext4 logs when an error makes it remount a file system read-only (Linux, fs/ext4/super.c).
 * Unlike block layer errors, this is reported for every kind of device.
 */
const READ_ONLY_REMOUNT_PATTERN = /^EXT4-fs \(([\w-]+)\): Remounting filesystem read-only/
/**
 * Matches optional disk commands such as DISCARD. Their errors are ignored, because a healthy disk may not support
 * them.
 */
const OPTIONAL_DISK_COMMAND_PATTERN = /\((?:DISCARD|WRITE_ZEROES|WRITE_SAME|SECURE_ERASE)\)/

const ioErrorsReading: JournalReading<readonly LastDiskError[]> = {
  name: 'io-errors',
  linePattern: / error(?:, | on )dev|Remounting filesystem read-only/,
  update(before = [], { identifier, pid, message }, { now }) {
    const disk = (IO_ERROR_PATTERN.exec(message) ?? READ_ONLY_REMOUNT_PATTERN.exec(message))?.[1]?.replace(
      /^(nvme\d+)c\d+/,
      '$1',
    )
    if (
      identifier !== 'kernel' ||
      pid !== undefined ||
      disk === undefined ||
      OPTIONAL_DISK_COMMAND_PATTERN.test(message)
    )
      return before
    return [...before.filter((entry) => entry.disk !== disk), { disk, at: now }].slice(-MAX_DISKS)
  },
}

function listDiskErrors(context: ClusterContext): NodeDiskError[] {
  return context.model.nodes.flatMap(({ name }) =>
    (context.journal(ioErrorsReading, name) ?? []).map((errors) => ({ ...errors, node: name })),
  )
}

function haveErrorsEnded(
  context: ClusterContext,
  node: string,
  disk: string,
  at: Instant,
  facts?: AlertFacts,
): boolean {
  const { disk: reported, wasListed } = findReportedDisk(context, node, disk, at, facts)
  // A disk that is gone logs no errors. That also holds for one that may leave, such as a USB disk.
  const mayBeGone = getLatestDiskList(context, node) === undefined ? wasListed : reported?.missingAt !== undefined
  if (mayBeGone) return isDiskReplaced(context, node, disk, at, facts)
  if (elapsedMs(quietPeriodStart(context, at), context.now) > context.threshold(IO_ERROR_QUIET_PERIOD, { node }))
    return true
  // Some disks, such as iSCSI disks, are not in the Proxmox disk list. They are reconnected at boot and often get a new
  // name, so a reboot clears their errors.
  if (findDisk(context, node, disk) === undefined && hasBootedSince(context, node, at)) return true
  return isDiskReplaced(context, node, disk, at, facts)
}

/** Errors that were over before their disk left must not raise the alert again whenever it is unplugged. */
function haveEndedBeforeRemoval(context: ClusterContext, { node, disk, at }: NodeDiskError): boolean {
  const { missingAt } = findReportedDisk(context, node, disk, at).disk ?? {}
  return missingAt !== undefined && elapsedMs(at, missingAt) > context.threshold(IO_ERROR_QUIET_PERIOD, { node })
}

function describeErrors(context: ClusterContext, { node, disk, at }: NodeDiskError): string {
  const errors = ' has I/O errors: the kernel has logged failed reads or writes.'
  if (findReportedDisk(context, node, disk, at).disk?.missingAt === undefined) return errors
  return `${errors} It has vanished since. If you removed it on purpose, add its serial number to proxmox[].removedDisks in the configuration.`
}

const diskIoErrors: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'disk'],
  description: 'A node’s kernel has logged I/O errors on a disk.',
  firstStep: 'Run `journalctl -k` on the node, then check the disk’s cable, power supply and SMART data.',
  forMs: 0,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (_, { node, disk }) => `Disk ${disk} on ${node} has I/O errors`,
  findProblems: (context) =>
    listDiskErrors(context)
      .filter(({ node, disk, at }) => !haveErrorsEnded(context, node, disk, at))
      .filter((error) => !haveEndedBeforeRemoval(context, error))
      .map((error) => buildDiskFinding(context, error.node, error.disk, describeErrors(context, error))),
  isKnown: keepFiringUntil('PveDiskIoErrors', (context, { subject, since, facts }) => {
    const [node, disk] = splitNodeSubject(subject)
    // Keep the alert open while the node is offline or its journal cannot be read, because new errors would go
    // unnoticed.
    if (findNodeByName(context.model, node)?.online !== true) return isNodeRemoved(context, node)
    if (context.evidence.journalErrors?.[node] !== undefined) return false
    const last = context.journal(ioErrorsReading, node)?.find((entry) => entry.disk === disk)
    return haveErrorsEnded(context, node, disk, last?.at ?? since, facts)
  }),
  describeResolution: diskResolutionMessage('PveDiskIoErrors', 'has had no further I/O errors'),
}

export const diskErrors: Check = {
  name: 'io-errors',
  title: 'I/O errors in the kernel log',
  area: 'storage',
  journals: [ioErrorsReading],
  thresholds: [IO_ERROR_QUIET_PERIOD],
  alerts: { PveDiskIoErrors: diskIoErrors },
  metrics: {
    proxmox_watchdog_cluster_disk_io_error_timestamp_seconds: {
      help: 'When the kernel last logged an I/O error on the disk; absent if there has been none since the watchdog started.',
      labels: ['node', 'disk'],
      samples: (context) =>
        buildMetricSamples(listDiskErrors(context), ({ node, disk, at }) => [
          { node, disk },
          Math.floor(at.wallMs / 1000),
        ]),
    },
  },
}
