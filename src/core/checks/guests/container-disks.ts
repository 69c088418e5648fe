import { describeFreeSpace } from '../../alert-catalog/worsening.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName } from '../../format.ts'
import { joinWords, markGuest, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { describeRetirement, type FileSystem, findAgentRecord, isRetired } from './vm-agents.ts'

const CONTAINER_DISK_FULL_THRESHOLD: Threshold = {
  key: 'containerDiskFull',
  unit: 'percent',
  default: 90,
  scope: ['node', 'guest'],
  description: "How full a container's root disk may be before PveGuestDiskFull fires.",
}
const VM_DISK_FULL_THRESHOLD: Threshold = {
  ...CONTAINER_DISK_FULL_THRESHOLD,
  key: 'vmDiskFull',
  description: 'How full a file system in a VM with a guest agent may be before PveGuestDiskFull fires.',
}

/**
 * Returns the used fraction of a running container's root disk. Returns undefined for other guests, because Proxmox
 * does not report their disk usage.
 */
function diskUsageRatio({ type, running, row }: GuestModel): number | undefined {
  return type === 'lxc' && running === true && row.diskMaxBytes > 0 ? row.diskBytes / row.diskMaxBytes : undefined
}

/** Returns the usage of a container's root disk or of a VM's file systems, the fullest first, if it is known. */
export function listFileSystems(context: ClusterContext, guest: GuestModel): readonly FileSystem[] | undefined {
  const usedRatio = diskUsageRatio(guest)
  return usedRatio === undefined ? findAgentRecord(context, guest)?.fileSystems : [{ mountPoint: '/', usedRatio }]
}

const formatFileSystem = ({ type }: GuestModel, { mountPoint }: FileSystem) =>
  type === 'lxc' ? 'The root disk' : `File system ${mountPoint}`

const diskFull: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    "A container's root disk usage exceeds `thresholds.containerDiskFull`, or a file system in a VM exceeds `thresholds.vmDiskFull`.",
  firstStep: 'Delete files in the guest, or enlarge its disk.',
  forMs: 10 * MINUTE,
  keepFiringMs: 5 * MINUTE,
  summary: (subjectName, { guest }) =>
    `${guest?.startsWith('qemu/') ? 'A disk of VM' : 'The disk of container'} ${subjectName} is nearly full`,
  findProblems: (context) =>
    context.model.guests.flatMap((guest) => {
      const fileSystems = listFileSystems(context, guest)
      if (fileSystems === undefined || isSilenced(guest)) return []
      const threshold = guest.type === 'lxc' ? CONTAINER_DISK_FULL_THRESHOLD : VM_DISK_FULL_THRESHOLD
      const limit = context.threshold(threshold, { node: guest.node, guest: guest.vmid })
      const sentences = fileSystems
        .filter(({ usedRatio }) => usedRatio * 100 > limit)
        .map(
          (full) =>
            words`${formatFileSystem(guest, full)} of ${markGuest(guest)} on ${guest.node} is ${Math.floor(full.usedRatio * 100)} % full.`,
        )
      const facts = describeFreeSpace(fileSystems[0]?.usedRatio ?? 0)
      return sentences.length === 0 ? [] : [{ subject: guest.id, sentence: joinWords(sentences), facts }]
    }),
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    return isGuestListFresh(context) && (!guest || isRetired(guest) || listFileSystems(context, guest) !== undefined)
  },
  describeResolution: (subject, context) =>
    guestResolutionMessage((name, guest) => {
      const [fullest] = listFileSystems(context, guest) ?? []
      return fullest === undefined || isRetired(guest)
        ? describeRetirement(name, guest)
        : words`${formatFileSystem(guest, fullest)} of ${name} is now ${Math.floor(fullest.usedRatio * 100)} % full.`
    })(subject, context),
}

export const containerDisks: Check = {
  name: 'container-disks',
  title: 'Guest disks',
  area: 'guests',
  sections: ['resources'],
  thresholds: [CONTAINER_DISK_FULL_THRESHOLD, VM_DISK_FULL_THRESHOLD],
  applies: ({ model }) => model.guests.some(({ type, agent }) => type === 'lxc' || agent === true),
  alerts: { PveGuestDiskFull: diskFull },
  metrics: {
    proxmox_watchdog_cluster_container_disk_used_ratio: {
      help: "How full a running container's root disk is, from 0 to 1.",
      labels: ['guest'],
      samples: ({ model }) => buildMetricSamples(model.guests, (guest) => [{ guest: guest.id }, diskUsageRatio(guest)]),
    },
    proxmox_watchdog_cluster_vm_disk_used_ratio: {
      help: "How full a running VM's fullest writable file system is, from 0 to 1, according to its guest agent.",
      labels: ['guest'],
      samples: (context) =>
        buildMetricSamples(context.model.guests, (guest) => [
          { guest: guest.id },
          findAgentRecord(context, guest)?.fileSystems?.[0]?.usedRatio,
        ]),
    },
  },
  rows: (context) =>
    context.model.guests
      .filter(({ agent, running }) => running === true && agent === true)
      .map((guest) => {
        const values = listFileSystems(context, guest)?.map(({ mountPoint, usedRatio }) => ({
          label: mountPoint,
          ratio: usedRatio,
        }))
        return {
          subject: guest.id,
          name: formatGuestName(guest),
          values: values ?? [],
          ...(!values && { state: 'unknown' }),
        }
      }),
}
