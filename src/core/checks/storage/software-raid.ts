import type { Check, CheckAlert, ClusterContext } from '../frame/check.ts'
import type { JournalReading } from '../frame/reading.ts'
import { isNodeRemoved, keepFiringUntil, splitNodeSubject } from '../nodes/persistent-faults.ts'

// The Proxmox API does not show Linux software RAID, so its state is taken from the messages of the kernel (Linux,
// drivers/md/) and of mdadm's monitor.

type RaidArrays = {
  /** The number of members that each array lacks, keyed by a name such as `md0`. */
  readonly missing: Readonly<Record<string, number>>
  /** True if the journal has been followed since the node booted, so that no active array is absent from `missing`. */
  readonly isComplete?: boolean
}

const MAX_ARRAYS = 64
/** The kernel uses this name for every RAID volume of LVM. */
const LVM_ARRAY = 'mdX'
const KERNEL_PATTERN =
  /^md(?:\/raid\d*)?: ?(?<array>md(?:\d+|X)): (?:(?<failure>Disk failure on )|recovery done|(?:raid level \d+ )?active with (?<active>\d+) out of (?<total>\d+))/
const MONITOR_PATTERN = /\b(?:Fail|DegradedArray) event detected on md device \/dev\/md\/?(\d+)/

const raidArraysReading: JournalReading<RaidArrays> = {
  name: 'software-raid',
  linePattern: / md\/raid|: recovery done|event detected on md device|Linux version /,
  update(before = { missing: {} }, { identifier, pid, message }) {
    const withMissing = (array: string, update: (count: number) => number) => {
      const entries = Object.entries({ ...before.missing, [array]: update(before.missing[array] ?? 0) })
      return { ...before, missing: Object.fromEntries(entries.slice(-MAX_ARRAYS)) }
    }
    const monitored = identifier === 'mdadm' ? MONITOR_PATTERN.exec(message)?.[1] : undefined
    if (monitored !== undefined) return withMissing(`md${monitored}`, (count) => Math.max(count, 1))
    if (identifier !== 'kernel' || pid !== undefined) return before
    if (message.startsWith('Linux version ')) return { missing: {}, isComplete: true }
    const { array, failure, active, total } = KERNEL_PATTERN.exec(message)?.groups ?? {}
    if (array === undefined) return before
    return withMissing(array, (count) =>
      total === undefined
        ? Math.max(0, count + (failure === undefined ? -1 : 1))
        : Math.max(Number(total) - Number(active), array === LVM_ARRAY ? count : 0),
    )
  },
}

const countMissing = (context: ClusterContext, node: string, array: string) =>
  context.journal(raidArraysReading, node)?.missing[array]
const formatArrayLabel = (node = '', array = '') =>
  array === LVM_ARRAY ? `An LVM RAID volume on ${node}` : `Software RAID ${array} on ${node}`

const raidDegraded: CheckAlert = {
  severity: 'critical',
  stake: 'data',
  subjectKind: ['node', 'array'],
  description: 'The kernel or mdadm has logged that a software RAID has lost a member.',
  firstStep: 'Run `cat /proc/mdstat` on the node, or `lvs -a` for LVM, and reconnect or replace the missing disk.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, array }) => `${formatArrayLabel(node, array)} is degraded`,
  findProblems: (context) =>
    context.model.nodes.flatMap(({ name: node }) =>
      Object.entries(context.journal(raidArraysReading, node)?.missing ?? {})
        .filter(([, count]) => count > 0)
        .map(([array, count]) => ({
          subject: `${node}/${array}`,
          sentence: `${formatArrayLabel(node, array)} has lost ${count === 1 || array === LVM_ARRAY ? 'a member' : `${count} members`}, so the next disk failure may lose data.`,
          facts: { failedMembers: count },
        })),
    ),
  isKnown: keepFiringUntil('PveRaidDegraded', (context, { subject }) => {
    const [node, array] = splitNodeSubject(subject)
    const isComplete = context.journal(raidArraysReading, node)?.isComplete === true
    return isComplete || countMissing(context, node, array) === 0 || isNodeRemoved(context, node)
  }),
  describeResolution(subject, context) {
    const [node, array] = splitNodeSubject(subject)
    return countMissing(context, node, array) === 0
      ? `${formatArrayLabel(node, array)} has been restored.`
      : `${formatArrayLabel(node, array)} is no longer active. If you did not remove it, check /proc/mdstat.`
  },
}

export const softwareRaid: Check = {
  name: 'software-raid',
  title: 'Software RAID in the kernel log',
  area: 'storage',
  journals: [raidArraysReading],
  alerts: { PveRaidDegraded: raidDegraded },
}
