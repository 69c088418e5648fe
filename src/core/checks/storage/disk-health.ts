import { elapsedMs, type Instant } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, DAY, type Finding, MINUTE } from '../frame/check.ts'
import type { JournalReading } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { affectedSubjects, keepFiringUntil, splitNodeSubject } from '../nodes/persistent-faults.ts'
import {
  type Disk,
  diskChangesReading,
  diskResolutionMessage,
  disksReading,
  findDisk,
  formatDiskLabel,
  getLatestDiskList,
  isDiskReplaced,
  isSsd,
} from './disk-list.ts'

const SSD_WEAR_THRESHOLD: Threshold = {
  key: 'ssdWear',
  unit: 'percent',
  default: 90,
  scope: ['node'],
  description: 'PveDiskWorn fires when an SSD has used more than this percentage of its rated life.',
}
const BAD_SECTORS_THRESHOLD: Threshold = {
  key: 'badSectors',
  unit: 'count',
  default: 0,
  scope: ['node'],
  description: 'PveDiskBadSectors fires when a disk has more than this number of pending or uncorrectable sectors.',
}

/** The latest message from smartd about one kind of fault on a disk. */
type SmartdReport = {
  readonly disk: string
  readonly kind: (typeof SMARTD_MESSAGES)[number][0]
  /** The text of the message, or undefined if smartd has since reported that the fault is gone. */
  readonly text?: string
  readonly at: Instant
}

/**
 * The smartd messages to watch for (smartmontools, smartd.cpp). Each entry has a fault kind, a pattern for the fault
 * message, and optionally a pattern for the recovery message.
 */
const SMARTD_MESSAGES = [
  [
    'health',
    /^FAILED SMART self-check|^SMART Failure: .*|^Failed SMART usage Attribute: \d+ [\w-]+|^Critical Warning.*/,
  ],
  ['pending', /^\d+ Currently unreadable \(pending\) sectors/, /^No more Currently unreadable/],
  ['uncorrectable', /^\d+ Offline uncorrectable sectors/, /^No more Offline uncorrectable/],
  ['self-test', /^Self-Test Log error count increased|^new Self-Test Log error/, /^Self-Test Log does no longer/],
] as const

/**
 * Matches warnings that are only about temperature. They are ignored because smartd does not report when the disk has
 * cooled down.
 */
const TEMPERATURE_WARNING = /^Critical Warning \(0x02\)|^(?!Critical).*temperature/i
const MAX_REPORTS = 128
/**
 * How long a smartd report stays valid if its disk is not in the Proxmox disk list. The watchdog cannot detect when
 * such a disk is replaced, so the report expires unless smartd repeats it.
 */
const UNLISTED_DISK_REPORT_TTL_MS = 7 * DAY
/**
 * A disk is treated as removed if a disk list omits it more than this long after its smartd report. The margin ensures
 * that the list was requested after smartd logged the report.
 */
const DISK_LIST_MARGIN_MS = 2 * MINUTE

const smartdReportsReading: JournalReading<readonly SmartdReport[]> = {
  name: 'smartd',
  linePattern: /smartd.*Device: |Linux version /,
  update(before = [], { identifier, message }, { now }) {
    // Discard the reports when the node boots, because disk names can change. Firing alerts stay open, and their disks
    // can still be identified by the serial number in the alert's description.
    if (identifier === 'kernel' && message.startsWith('Linux version ')) return []
    const [, path = '', brackets = '', detail = ''] = /^Device: (\S+?)((?: \[[^\]]*\])*), (.*)$/.exec(message) ?? []
    const found = SMARTD_MESSAGES.find(
      ([, faultPattern, clearPattern]) => faultPattern.test(detail) || clearPattern?.test(detail),
    )
    if (identifier !== 'smartd' || found === undefined || TEMPERATURE_WARNING.test(detail)) return before
    const [kind, faultPattern] = found
    // Prefer the disk name in brackets, because all disks behind a RAID controller share the controller's device path,
    // as in `/dev/bus/0 [megaraid_disk_03] [SAT]`.
    const name = /\[(\w+_disk_\w+)\]/.exec(brackets)?.[1] ?? path.slice(path.lastIndexOf('/') + 1)
    const disk = /^nvme\d+$/.test(name) ? `${name}n1` : name
    const others = before.filter((report) => report.disk !== disk || report.kind !== kind)
    return [...others, { disk, kind, text: faultPattern.exec(detail)?.[0].slice(0, 200), at: now }].slice(-MAX_REPORTS)
  },
}

function listDisks(context: ClusterContext): (Disk & { readonly node: string; readonly subject: string })[] {
  return context
    .listKnownValues(disksReading)
    .flatMap(({ node, value }) => value.disks.map((disk) => ({ ...disk, node, subject: `${node}/${disk.name}` })))
}

/**
 * Reports whether a disk has failed its SMART check. An NVMe disk is treated as failing only after two consecutive
 * failures, because it also fails the check while it is too hot.
 */
const isFailing = ({ type, failures }: Disk) => failures >= (type === 'nvme' ? 2 : 1)

/** Reports whether the disk that had this name at time `at` has been replaced or removed. */
function isDiskGone(context: ClusterContext, node: string, name: string, at: Instant, sentence?: string): boolean {
  if (isDiskReplaced(context, node, name, at, sentence)) return true
  const list = getLatestDiskList(context, node)
  if (list?.disks.some((disk) => disk.name === name) === true) return false
  const wouldBeListed = list !== undefined && /^(?:sd[a-z]+|nvme\d+n\d+)$/.test(name)
  return wouldBeListed
    ? elapsedMs(at, list.listedAt) > DISK_LIST_MARGIN_MS
    : elapsedMs(at, context.now) > UNLISTED_DISK_REPORT_TTL_MS
}

/**
 * Reports whether the disk is an SSD whose SMART status has been read since `at`. That status takes precedence over an
 * earlier report from smartd.
 */
function hasSmartStatusSince(context: ClusterContext, node: string, name: string, at: Instant): boolean {
  const disk = findDisk(context, node, name)
  const smartAt = getLatestDiskList(context, node)?.smartAt ?? at
  return disk !== undefined && isSsd(disk) && disk.misses === 0 && elapsedMs(at, smartAt) > 0
}

/** Returns one finding per disk with smartd faults. The `matches` function selects which smartd reports to include. */
function listSmartdFindings(
  context: ClusterContext,
  matches: (report: SmartdReport, node: string) => boolean,
): Finding[] {
  return context.model.nodes.flatMap(({ name: node }) => {
    const reports = (context.journal(smartdReportsReading, node) ?? []).filter(
      (report) =>
        report.text !== undefined && matches(report, node) && !isDiskGone(context, node, report.disk, report.at),
    )
    return [...Map.groupBy(reports, ({ disk }) => disk)].map(([disk, diskReports]) => {
      const texts = diskReports.map(({ text }) => text).toSorted()
      return {
        subject: `${node}/${disk}`,
        sentence: `${formatDiskLabel(context, node, disk)}: smartd reports "${texts.join('; ')}".`,
      }
    })
  })
}

const diskFailing: CheckAlert = {
  severity: 'critical',
  subjectKind: ['node', 'disk'],
  description:
    'A disk has failed its SMART check. SSDs are queried directly; spinning disks are monitored through smartd.',
  firstStep: 'Make sure that the data on the disk is backed up, then replace the disk.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, disk }) => `Disk ${disk} on ${node} is failing`,
  findProblems(context) {
    const polledFindings = listDisks(context)
      .filter(isFailing)
      .map(({ subject, node, name, health }) => ({
        subject,
        sentence: `${formatDiskLabel(context, node, name)} reports SMART status ${health?.replace(/!$/, '')}.`,
      }))
    const smartdFindings = listSmartdFindings(
      context,
      ({ kind, disk, at }, node) => kind === 'health' && !hasSmartStatusSince(context, node, disk, at),
    )
    return [
      ...polledFindings,
      ...smartdFindings.filter(({ subject }) => !polledFindings.some((finding) => finding.subject === subject)),
    ]
  },
  // smartd skips disks in standby, so the absence of new reports does not mean that the disk has recovered.
  isKnown: keepFiringUntil('PveDiskFailing', (context, { subject, since, sentence }) => {
    const [node, name] = splitNodeSubject(subject)
    const hasPassed = hasSmartStatusSince(context, node, name, since) && findDisk(context, node, name)?.failures === 0
    return hasPassed || isDiskGone(context, node, name, since, sentence)
  }),
  describeResolution: diskResolutionMessage('PveDiskFailing', 'passes its SMART check again'),
}

const badSectors: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'disk'],
  description: 'smartd reports that a disk has unreadable sectors or has failed a self-test.',
  firstStep:
    'Check your backups and run a long self-test with smartctl. Replace the disk if the bad sector count grows.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, disk }) => `Disk ${disk} on ${node} has bad sectors`,
  findProblems: (context) =>
    listSmartdFindings(context, ({ kind, disk, text = '' }, node) => {
      // The firmware of some SSDs briefly reports a single pending sector every few days.
      const isSsdQuirk = kind === 'pending' && isSsd(findDisk(context, node, disk) ?? { type: '' })
      const limit = Math.max(context.threshold(BAD_SECTORS_THRESHOLD, { node }), Number(isSsdQuirk))
      return kind === 'self-test' || (kind !== 'health' && Number.parseInt(text, 10) > limit)
    }),
  isKnown: keepFiringUntil('PveDiskBadSectors', (context, { subject, since, sentence }) => {
    const [node, name] = splitNodeSubject(subject)
    const reports = context
      .journal(smartdReportsReading, node)
      ?.filter(({ disk, kind }) => disk === name && kind !== 'health')
    // Parse the original smartd messages out of the alert's description. After a watchdog restart, the description is
    // the only record of the faults that triggered the alert.
    const quotedMessages = (sentence ?? '').split(/"|; /)
    const areFaultsCleared = SMARTD_MESSAGES.every(
      ([kind, faultPattern]) =>
        !quotedMessages.some((text) => faultPattern.test(text)) || reports?.some((report) => report.kind === kind),
    )
    return (Boolean(reports?.length) && areFaultsCleared) || isDiskGone(context, node, name, since, sentence)
  }),
  describeResolution: diskResolutionMessage('PveDiskBadSectors', 'no longer exceeds the bad sector threshold'),
}

const diskWorn: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'disk'],
  description: 'An SSD has used more of its rated life than `thresholds.ssdWear` allows.',
  firstStep: 'Order a replacement SSD, and check that the data on the worn one is backed up.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, disk }) => `SSD ${disk} on ${node} is worn out`,
  findProblems: (context) =>
    listDisks(context)
      .filter(({ node, wearPercent = 0 }) => wearPercent > context.threshold(SSD_WEAR_THRESHOLD, { node }))
      .map(({ subject, node, name, wearPercent = 0 }) => ({
        subject,
        sentence: `${formatDiskLabel(context, node, name)} has used ${Math.floor(wearPercent)} % of its rated life.`,
      })),
  isKnown(context, subject) {
    const [node, name] = splitNodeSubject(subject)
    if (!context.model.nodes.some((candidate) => candidate.name === node)) return context.model.trusted
    return context.read(disksReading, node).state !== 'unknown' && (findDisk(context, node, name)?.misses ?? 0) === 0
  },
  describeResolution: diskResolutionMessage('PveDiskWorn', 'no longer exceeds the wear threshold'),
}

const MODELS_WITHOUT_SMART = /qemu|vmware|vbox|virtual|logical.volume|perc|raid|flash|usb|sd.?card|reader|unknown/i

/**
 * Reports whether a disk is not expected to have SMART data. Proxmox lists virtual disks, RAID volumes, flash drives
 * and many USB enclosures as SSDs, but these devices do not provide SMART data.
 */
function lacksSmart({ health, type, model, wwn }: Disk): boolean {
  return health === undefined && (MODELS_WITHOUT_SMART.test(model) || (type === 'ssd' && wwn === 'unknown'))
}

export const diskHealth: Check = {
  name: 'disks',
  title: 'Disks',
  area: 'storage',
  readings: [disksReading],
  journals: [smartdReportsReading, diskChangesReading],
  thresholds: [SSD_WEAR_THRESHOLD, BAD_SECTORS_THRESHOLD],
  alerts: { PveDiskFailing: diskFailing, PveDiskBadSectors: badSectors, PveDiskWorn: diskWorn },
  applies: () => true,
  listUncheckedItems: (context) =>
    listDisks(context)
      .filter((disk) => disk.misses > 1 && !lacksSmart(disk))
      .map(({ node, name }) => ({
        node,
        description: `the health of SSD ${name}`,
        why: `The SSD is not reporting its SMART status. Run smartctl -H /dev/${name} on the node to see why.`,
      })),
  metrics: {
    proxmox_watchdog_cluster_disk_failing: {
      help: 'Whether the disk has failed its SMART check, according to the disk itself or to smartd.',
      labels: ['node', 'disk'],
      samples(context) {
        const failing = affectedSubjects(context, 'PveDiskFailing', diskFailing)
        return buildMetricSamples(
          [...new Set([...listDisks(context).map(({ subject }) => subject), ...failing])],
          (subject) => {
            const [node, disk] = splitNodeSubject(subject)
            return [{ node, disk }, failing.includes(subject)]
          },
        )
      },
    },
    proxmox_watchdog_cluster_disk_wear_ratio: {
      help: "Fraction of the SSD's rated life that has been used. Can exceed 1.",
      labels: ['node', 'disk'],
      samples: (context) =>
        buildMetricSamples(listDisks(context), ({ node, name, wearPercent }) => [
          { node, disk: name },
          wearPercent === undefined ? undefined : wearPercent / 100,
        ]),
    },
  },
  rows: (context) =>
    listDisks(context).map((disk) => ({
      subject: disk.subject,
      name: `${disk.name} on ${disk.node}`,
      values: [
        { label: 'Model', text: disk.model },
        {
          label: 'SMART',
          text:
            disk.misses > 0
              ? 'unknown'
              : (disk.health ?? (context.evidence.ignoresJournals ? 'not checked' : 'monitored by smartd')),
        },
        ...(disk.wearPercent === undefined ? [] : [{ label: 'Wear', ratio: disk.wearPercent / 100 }]),
      ],
      ...(disk.misses > 0 ? { state: lacksSmart(disk) ? 'not-applicable' : 'unknown' } : {}),
    })),
}
