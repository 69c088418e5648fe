import { memoizeByIdentity } from '../state/memoize.ts'
import { elapsedMs } from '../time.ts'
import type { ClusterModel, GuestModel, NodeModel } from './model-types.ts'

/** Times in seconds on a node's own clock, which also dates its tasks. The watchdog's clock may be wrong after a blackout. */
export type NodeTimes = { readonly nowS: number; readonly bootedS?: number; readonly bootId?: string }

/** pvestatd reports every ten seconds, so a status or an uptime in the list of resources can be this old. */
export const STATUS_LAG_S = 15
/** Proxmox keeps listing the last status of a guest for this long. */
export const STATUS_EXPIRY_S = 300

/** Reports whether a guest is listed as running only because its node has not reported since it booted. */
export function isStatusFromLastBoot({ node, running, row }: GuestModel, model: ClusterModel): boolean {
  const { nowS, bootedS = 0 } = getNodeTimes(model, node)
  const uptimeS = nowS - bootedS
  return running === true && uptimeS <= STATUS_EXPIRY_S && row.uptimeS > uptimeS + STATUS_LAG_S
}

/** Returns the node's uptime at which the process of a running guest began. A stale row stops both uptimes, and so does not move it. */
export function findProcessStartS({ node, running, row }: GuestModel, model: ClusterModel): number | undefined {
  const nodeUptimeS = indexNodes(model.nodes).get(node)?.resourceRow?.uptimeS
  return running && row.uptimeS && nodeUptimeS ? nodeUptimeS - row.uptimeS : undefined
}

export function getNodeTimes(model: ClusterModel, node: string): NodeTimes {
  const known = getKnownTimes(model)
  let times = known.get(node)
  if (times === undefined) {
    const found = indexNodes(model.nodes).get(node)
    times = found === undefined ? { nowS: model.at.wallMs / 1000 } : readNodeTimes(model, found)
    known.set(node, times)
  }
  return times
}

/** Converts a time on a node's clock to the watchdog's wall clock. */
export function toWallMs(model: ClusterModel, node: string, atS: number): number {
  return model.at.wallMs - (getNodeTimes(model, node).nowS - atS) * 1000
}

/** Each evaluation asks for a node's times several times for each of its guests. */
const getKnownTimes = memoizeByIdentity((_model: ClusterModel) => new Map<string, NodeTimes>())
const indexNodes = memoizeByIdentity((nodes: readonly NodeModel[]) => new Map(nodes.map((node) => [node.name, node])))

function readNodeTimes({ at, sections }: ClusterModel, { own, resourceRow }: NodeModel): NodeTimes {
  const ownAgeS = own === undefined ? 0 : elapsedMs(own.at, at) / 1000
  const nowS = own?.value.clockS === undefined ? at.wallMs / 1000 : own.value.clockS + ownAgeS
  const rowAgeS = (sections.resources?.ageMs ?? 0) / 1000
  const ownBootS = own && nowS - ownAgeS - own.value.uptimeS
  // The node's own status is exact, but is polled less often. A lower uptime in a newer list shows a later boot.
  const isRowOfLaterBoot =
    resourceRow !== undefined &&
    resourceRow.uptimeS > 0 &&
    (own === undefined || (rowAgeS < ownAgeS && resourceRow.uptimeS < ownAgeS))
  if (isRowOfLaterBoot) return { nowS, bootedS: nowS - rowAgeS - resourceRow.uptimeS }
  return { nowS, bootedS: ownBootS, bootId: own?.value.bootId }
}

/** Returns when a node last booted, on the watchdog's wall clock. */
export function findNodeBootMs(model: ClusterModel, node: string): number {
  return toWallMs(model, node, getNodeTimes(model, node).bootedS ?? 0)
}
