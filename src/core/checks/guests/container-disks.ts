import { formatGuestName, isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { type Check, type CheckAlert, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'

const CONTAINER_DISK_FULL_THRESHOLD: Threshold = {
  key: 'containerDiskFull',
  unit: 'percent',
  default: 90,
  scope: ['node', 'guest'],
  description: "How full a container's root disk may be before PveGuestDiskFull fires.",
}

/**
 * Returns the used fraction of a running container's root disk. Returns undefined for other guests, because Proxmox
 * does not report their disk usage.
 */
function diskUsageRatio({ type, running, row }: GuestModel): number | undefined {
  return type === 'lxc' && running === true && row.diskMaxBytes > 0 ? row.diskBytes / row.diskMaxBytes : undefined
}

const diskFull: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description: "A container's root disk usage exceeds `thresholds.containerDiskFull`.",
  firstStep: 'Delete files in the container, or enlarge its disk with pct resize.',
  forMs: 10 * MINUTE,
  keepFiringMs: 5 * MINUTE,
  summary: (subjectName) => `The disk of container ${subjectName} is nearly full`,
  findProblems: (context) =>
    context.model.guests.flatMap((guest) => {
      const ratio = diskUsageRatio(guest)
      if (ratio === undefined || isSilenced(guest)) return []
      if (ratio * 100 <= context.threshold(CONTAINER_DISK_FULL_THRESHOLD, { node: guest.node, guest: guest.vmid }))
        return []
      const sentence = `The root disk of ${formatGuestName(guest)} on ${guest.node} is ${Math.floor(ratio * 100)} % full.`
      return [{ subject: guest.id, sentence }]
    }),
  isKnown(context, subject) {
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || isSilenced(guest) || diskUsageRatio(guest) !== undefined) return true
    return guest.running === false && shouldRun(guest) === false
  },
  describeResolution: guestResolutionMessage((name, guest) => {
    if (isSilenced(guest)) return `Alerts for ${name} are now silenced by a tag.`
    const ratio = diskUsageRatio(guest)
    return ratio === undefined
      ? `${name} is stopped and not expected to run, so its disk is no longer checked.`
      : `The root disk of ${name} is now ${Math.floor(ratio * 100)} % full.`
  }),
}

export const containerDisks: Check = {
  name: 'container-disks',
  title: 'Container disks',
  area: 'guests',
  sections: ['resources'],
  thresholds: [CONTAINER_DISK_FULL_THRESHOLD],
  applies: ({ model }) => model.guests.some(({ type }) => type === 'lxc'),
  alerts: { PveGuestDiskFull: diskFull },
  metrics: {
    proxmox_watchdog_cluster_container_disk_used_ratio: {
      help: "How full a running container's root disk is, from 0 to 1.",
      labels: ['guest'],
      samples: ({ model }) => buildMetricSamples(model.guests, (guest) => [{ guest: guest.id }, diskUsageRatio(guest)]),
    },
  },
}
