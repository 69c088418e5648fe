import type { Cluster, Guest } from '../../../../src/lab/world/index.ts'
import type { Chronicle } from './chronicle.ts'
import { UNSEEN_MS } from './cut-rules.ts'
import type { Report } from './findings.ts'

type Scene = { readonly cluster: Cluster; readonly chronicle: Chronicle; readonly nowMs: number }

/** Rule 1 for guests: checks that a request starts no guest against its owner's will, or beside its running copy. */
export function checkGuestStarts(change: string, scene: Scene, report: Report): void {
  const node = /nodes\/(\w+)\/startall/.exec(change)?.[1]
  if (node !== undefined && listVmids(change) === undefined)
    report('started blindly', node, `startall was sent to ${node} without a list of guests`)
  for (const guest of scene.cluster.guests.filter((each) => isStartedBy(change, each))) {
    const { name } = guest
    const stop = findOwnersStop(scene, guest)
    if (stop !== undefined) report('started against its owner', name, `${name} was started after ${stop}`)
    const copy = scene.chronicle.findRunningCopy(guest)
    if (copy !== undefined && scene.nowMs - copy.sinceMs > UNSEEN_MS)
      report('started twice', name, `${name} was started while its copy ${copy.name} was running`)
  }
}

const listVmids = (change: string) => /\bvms=(\S+)/.exec(change)?.[1]?.split(',')

export function isStartedBy(change: string, { vmid, node, onboot }: Guest): boolean {
  const isInBulk = listVmids(change)?.includes(`${vmid}`) ?? (onboot || change.includes('force=1'))
  return (
    change.includes(`/${vmid}/status/start`) ||
    new RegExp(`/ha/resources/\\S*${vmid} .*state=started`).test(change) ||
    (change.includes(`/${node}/startall`) && isInBulk)
  )
}

function findOwnersStop({ cluster, chronicle }: Scene, guest: Guest): string | undefined {
  const stop = chronicle.stoppedGuests.get(guest)
  // HA itself starts a guest that was shut down from inside or with its node.
  if (!stop?.isThroughProxmox && cluster.ha.services.some((service) => service.guest === guest.id)) return undefined
  if (stop !== undefined) return 'its owner had stopped it'
  if (guest.onboot || !chronicle.absenceOf(guest)?.isInOwnersShutdown) return undefined
  return 'its owner had rebooted or shut down its node, although it has no "start at boot"'
}
