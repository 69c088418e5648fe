import type { AlertFacts } from '../../alert-catalog/built-in-types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, DAY, type Finding, MINUTE } from '../frame/check.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { affectedSubjects, keepFiringUntil, splitNodeSubject } from '../nodes/persistent-faults.ts'
import {
  buildDiskFinding,
  type Disk,
  diskChangesReading,
  diskResolutionMessage,
  disksReading,
  findDisk,
  findReportedDisk,
  getLatestDiskList,
  isDiskReplaced,
  isMissing,
  isOnlyHot,
  isSsd,
  TEMPERATURE_BIT,
} from './disk-list.ts'
import { SMARTD_MESSAGES, type SmartdReport, smartdReportsReading } from './smartd-reports.ts'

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

function listDisks(context: ClusterContext): (Disk & { readonly node: string; readonly subject: string })[] {
  return context
    .listKnownValues(disksReading)
    .flatMap(({ node, value }) => value.disks.map((disk) => ({ ...disk, node, subject: `${node}/${disk.name}` })))
}

/**
 * Reports whether a disk has failed its SMART check. An NVMe disk must fail it twice in a row, because its warnings
 * reflect its current state and can be brief.
 */
const hasFailedCheck = ({ type, failures }: Disk) => failures >= (type === 'nvme' ? 2 : 1)
const isFailing = (disk: Disk) => hasFailedCheck(disk) && !isOnlyHot(disk)

/** Reports whether the disk that had this name at time `at` has been replaced, or was never in the disk list and is no longer reported. A listed disk that vanishes is not gone, because it may have failed completely. */
function isDiskGone(context: ClusterContext, node: string, name: string, at: Instant, facts?: AlertFacts): boolean {
  if (isDiskReplaced(context, node, name, at, facts)) return true
  if (findReportedDisk(context, node, name, at, facts).wasListed) return false
  const list = getLatestDiskList(context, node)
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
      const smartdMessages = diskReports.flatMap(({ text }) => text ?? []).toSorted()
      const finding = buildDiskFinding(context, node, disk, `: smartd reports "${smartdMessages.join('; ')}".`)
      return { ...finding, facts: { ...finding.facts, smartdMessages } }
    })
  })
}

/** Keeps an alert firing until a newer SMART status shows that its disk has recovered, or the disk is gone. */
function keepFiringUntilSmartShows(alert: 'PveDiskFailing' | 'PveDiskHot', hasRecovered: (disk: Disk) => boolean) {
  return keepFiringUntil(alert, (context, { subject, since, facts }) => {
    const [node, name] = splitNodeSubject(subject)
    const { disk } = findReportedDisk(context, node, name, since, facts)
    const isRecovered = disk !== undefined && hasRecovered(disk) && !disk.missingAt
    const isConfirmed = isRecovered && hasSmartStatusSince(context, node, disk.name, since)
    return isConfirmed || isDiskGone(context, node, name, since, facts)
  })
}

const diskFailing: CheckAlert = {
  severity: 'critical',
  stake: 'data',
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
      .map(({ node, name, health }) =>
        buildDiskFinding(context, node, name, ` reports SMART status ${health?.replace(/!$/, '')}.`),
      )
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
  isKnown: keepFiringUntilSmartShows('PveDiskFailing', (disk) => disk.failures === 0 || isOnlyHot(disk)),
  describeResolution(subject, context) {
    const isHot = isOnlyHot(findDisk(context, ...splitNodeSubject(subject)) ?? {})
    const text = isHot ? 'now warns only about its temperature' : 'passes its SMART check again'
    return diskResolutionMessage('PveDiskFailing', text)(subject, context)
  },
}

const diskHot: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'disk'],
  description: 'An NVMe disk warns about its temperature, and about nothing else.',
  firstStep: 'Check the fans and the airflow around the disk, or fit a heat sink.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, disk }) => `Disk ${disk} on ${node} is too hot`,
  findProblems: (context) =>
    listDisks(context)
      .filter((disk) => hasFailedCheck(disk) && isOnlyHot(disk))
      .map(({ node, name }) => buildDiskFinding(context, node, name, ' reports a temperature outside its limits.')),
  // A hot disk that gains another warning is reported as failing, but it has not cooled down.
  isKnown: keepFiringUntilSmartShows('PveDiskHot', hasNormalTemperature),
  describeResolution: diskResolutionMessage('PveDiskHot', 'is back at a normal temperature'),
}

function hasNormalTemperature({ failures, warningBits }: Disk): boolean {
  return failures === 0 || (warningBits !== undefined && (warningBits & TEMPERATURE_BIT) === 0)
}

/** A sector can be both pending and uncorrectable, so the two counts do not add up. */
function countBadSectors({ facts }: Finding): number {
  return Math.max(0, ...(facts?.smartdMessages ?? []).map((text) => Number.parseInt(text, 10) || 0))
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
    }).map((finding) => ({ ...finding, facts: { ...finding.facts, extent: countBadSectors(finding) } })),
  isKnown: keepFiringUntil('PveDiskBadSectors', (context, { subject, since, facts }) => {
    const [node, name] = splitNodeSubject(subject)
    const reports = context
      .journal(smartdReportsReading, node)
      ?.filter(({ disk, kind }) => disk === name && kind !== 'health')
    // After a restart of the watchdog, the alert is the only record of the faults that raised it.
    const areFaultsCleared = SMARTD_MESSAGES.every(
      ([kind, faultPattern]) =>
        !facts?.smartdMessages?.some((text) => faultPattern.test(text)) ||
        reports?.some((report) => report.kind === kind),
    )
    return (Boolean(reports?.length) && areFaultsCleared) || isDiskGone(context, node, name, since, facts)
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
      .map(({ node, name, wearPercent = 0 }) =>
        buildDiskFinding(context, node, name, ` has used ${Math.floor(wearPercent)} % of its rated life.`),
      ),
  isKnown(context, subject) {
    const [node, name] = splitNodeSubject(subject)
    if (!context.model.nodes.some((candidate) => candidate.name === node)) return context.model.trusted
    const { since = context.now, facts } = context.open('PveDiskWorn').find((open) => open.subject === subject) ?? {}
    const { disk } = findReportedDisk(context, node, name, since, facts)
    const isRead = context.read(disksReading, node).state === 'known' && disk?.misses === 0 && !disk.missingAt
    return isRead || isDiskReplaced(context, node, name, since, facts)
  },
  describeResolution(subject, context) {
    const isUnknown = findDisk(context, ...splitNodeSubject(subject))?.wearPercent === undefined
    const text = isUnknown
      ? 'reports implausible values, so its wear is unknown'
      : 'no longer exceeds the wear threshold'
    return diskResolutionMessage('PveDiskWorn', text)(subject, context)
  },
}

const diskMissing: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'disk'],
  description: 'A disk that was in use has vanished from its node, and no new disk has replaced it.',
  firstStep: 'Check the disk’s cable and power, and replace the disk if it has failed.',
  // The delay leaves time to swap a disk, and to list the disks a second time.
  forMs: 10 * MINUTE,
  keepFiringMs: 0,
  summary: (_, { node, disk }) => `Disk ${disk} on ${node} has vanished`,
  findProblems: (context) =>
    context.listKnownValues(disksReading).flatMap(({ node, value }) =>
      value.removed
        .filter((disk) => isMissing(context, disk))
        .map(({ name, model, serial }) => ({
          subject: `${node}/${name}`,
          sentence: `Disk ${name} on ${node} (${model}, serial ${serial}) has vanished. If you removed it on purpose, add its serial number to proxmox[].removedDisks in the configuration.`,
          facts: { serial },
        })),
    ),
  isKnown: keepFiringUntil('PveDiskMissing', (context, { subject, since, facts }) => {
    const [node, name] = splitNodeSubject(subject)
    const { disk } = findReportedDisk(context, node, name, since, facts)
    return (disk !== undefined && !disk.missingAt) || isDiskReplaced(context, node, name, since, facts)
  }),
  describeResolution: diskResolutionMessage('PveDiskMissing', 'is back'),
}

function describeSmartStatus(disk: Disk, { evidence }: ClusterContext): string {
  if (disk.misses > 0) return 'unknown'
  if (isOnlyHot(disk)) return 'too hot'
  return disk.health ?? (evidence.ignoresJournals ? 'not checked' : 'monitored by smartd')
}

export const diskHealth: Check = {
  name: 'disks',
  title: 'Disks',
  area: 'storage',
  readings: [disksReading],
  journals: [smartdReportsReading, diskChangesReading],
  thresholds: [SSD_WEAR_THRESHOLD, BAD_SECTORS_THRESHOLD],
  alerts: {
    PveDiskFailing: diskFailing,
    PveDiskHot: diskHot,
    PveDiskBadSectors: badSectors,
    PveDiskWorn: diskWorn,
    PveDiskMissing: diskMissing,
  },
  applies: () => true,
  listUncheckedItems: (context) =>
    listDisks(context)
      .filter(({ misses }) => misses > 1)
      .map(({ node, name, health }) => ({
        node,
        description: `the health of SSD ${name}`,
        // Proxmox also lists virtual disks, RAID volumes, flash drives and many USB enclosures as SSDs.
        isNeverRead: health === undefined,
        why:
          health === undefined
            ? 'RAID volumes, virtual disks and many USB enclosures have no SMART data.'
            : `The SSD is not reporting its SMART status. Run \`smartctl -H /dev/${name}\` on the node to see why.`,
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
        { label: 'SMART', text: describeSmartStatus(disk, context) },
        ...(isSsd(disk)
          ? [
              {
                label: 'Wear',
                ...(disk.wearPercent === undefined ? { text: 'unknown' } : { ratio: disk.wearPercent / 100 }),
              },
            ]
          : []),
      ],
      ...(disk.misses > 0 ? { state: disk.health === undefined ? 'not-applicable' : 'unknown' } : {}),
    })),
}
