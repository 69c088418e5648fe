import type { World } from '../types.ts'
import { isStorageActive } from './storage.ts'
import type { Cluster, Guest, Node } from './types.ts'

/** The log of a container whose bind mount has no source. It does not name the cause. */
export const failedMountLogLines = ({ vmid }: Guest) => [
  'run_buffer: 571 Script exited with status 2',
  `lxc_init: 845 Failed to run lxc.hook.pre-start for container "${vmid}"`,
  `__lxc_start: 2039 Failed to initialize container "${vmid}"`,
]
export const failedMountMessage = ({ vmid }: Guest) => `startup for container '${vmid}' failed`

/**
 * Returns the worst state among the sources of a container's bind mounts. The mount point of an inactive storage is an
 * empty folder, which Proxmox accepts. A folder below it is missing.
 */
export function inspectBindMounts(world: World, cluster: Cluster, node: Node, { devices = {} }: Guest) {
  const sources = Object.entries(devices).flatMap(([key, value]) => (/^mp\d+$/.test(key) ? value.split(',', 1) : []))
  const emptyFolders = cluster.storages
    .filter((storage) => !isStorageActive(world, storage, node))
    .flatMap(({ path, alsoMountedAt }) => [path, alsoMountedAt].filter((folder) => folder !== undefined))
  if (sources.some((source) => emptyFolders.some((folder) => source.startsWith(`${folder}/`)))) return 'missing'
  return sources.some((source) => emptyFolders.includes(source)) ? 'empty' : 'mounted'
}
