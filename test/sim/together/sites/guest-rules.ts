import { LAB_API_TOKEN } from '../../../../src/lab/servers/pve/options.ts'
import type { Cluster, Guest } from '../../../../src/lab/world/index.ts'
import type { Chronicle } from './chronicle.ts'
import { UNSEEN_MS } from './cut-rules.ts'
import type { Report } from './findings.ts'

type Scene = { readonly cluster: Cluster; readonly chronicle: Chronicle; readonly nowMs: number }

/** A share that goes away this shortly before a container runs may have been there when its start was requested. */
const START_RACE_MS = 15_000
/** A copy that runs for this long after its original has gone down has been seen in its place. */
const STAND_IN_MS = 5 * 60_000

/** Rule 1 for guests: no request starts a guest against its owner's will, before the boot gate, or beside or instead of its copy. */
export function checkGuestStarts(change: string, scene: Scene, report: Report): void {
  const node = /nodes\/(\w+)\/startall/.exec(change)?.[1]
  if (node !== undefined && listVmids(change) === undefined)
    report('started blindly', node, `startall was sent to ${node} without a list of guests`)
  for (const guest of scene.cluster.guests.filter((each) => isStartedBy(change, each))) {
    const { name } = guest
    const stop = findOwnersStop(scene, guest)
    if (stop !== undefined) report('started against its owner', name, `${name} was started after ${stop}`)
    if (scene.chronicle.findAutostartHold(guest) === 'gated')
      report('started before the gate', name, `${name} was started while the boot gate of ${guest.node} was waiting`)
    const copy = scene.chronicle.findRunningCopy(guest)
    if (copy !== undefined && scene.nowMs - copy.sinceMs > UNSEEN_MS)
      report('started twice', name, `${name} was started while its copy ${copy.name} was running`)
    const standIn = findLostStandIn(scene, guest)
    if (standIn !== undefined)
      report('started twice', name, `${name} was started although ${standIn.name} had run in its place`)
  }
}

/** Returns a copy that has outlasted a guest, and was then lost too. It has the newer data. */
function findLostStandIn({ chronicle }: Scene, guest: Guest): Guest | undefined {
  const lostAtMs = chronicle.absenceOf(guest)?.atMs ?? Number.POSITIVE_INFINITY
  return chronicle.listCopies(guest).find((copy) => {
    const absence = chronicle.absenceOf(copy)
    return absence !== undefined && absence.by !== 'owner' && absence.atMs - lostAtMs > STAND_IN_MS
  })
}

/** Rule 2 for guests: no start by the watchdog has an empty mount, or gets another guest killed. */
export function checkHarmfulStarts({ cluster, chronicle }: Omit<Scene, 'nowMs'>, report: Report): void {
  for (const start of cluster.harmfulStarts.filter(({ user }) => user === LAB_API_TOKEN.id)) {
    const { guest } = start
    if (start.harm === 'oom-kill')
      report('started without room', guest, `the start of ${guest} got ${start.victim} killed`)
    else if (start.atMs - chronicle.nasUpAtMs > START_RACE_MS)
      report('started on an empty mount', guest, `${guest} was started while the share that it binds was away`)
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
  if (chronicle.guests.isPressed(guest)) return undefined
  const stop = chronicle.stoppedGuests.get(guest)
  // HA itself starts a guest that was shut down from inside or with its node.
  if (!stop?.isThroughProxmox && cluster.ha.services.some((service) => service.guest === guest.id)) return undefined
  if (stop !== undefined) return 'its owner had stopped it'
  const hold = chronicle.findAutostartHold(guest)
  if (hold === 'masked' || hold === 'stopped') return `its owner had ${hold} the bulk start of this boot`
  if (guest.onboot || !chronicle.absenceOf(guest)?.isInOwnersShutdown) return undefined
  return 'its owner had rebooted or shut down its node, although it has no "start at boot"'
}
