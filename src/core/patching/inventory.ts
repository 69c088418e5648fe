import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { isWatchdogGuest } from '../dependencies/queries.ts'
import { DOCKER_BRIDGE_ADDRESS } from '../dependencies/subnets.ts'
import { optional } from '../lenient-parse.ts'
import type { DependencyMap } from '../state/features/dependencies.ts'
import type { PatchRun } from './run.ts'

export type InventoryHost = {
  readonly name: string
  readonly groups: readonly string[]
  readonly vars: Readonly<Record<string, string | number | readonly string[]>>
}

/**
 * The values of `ostype` (pct.conf(5), qm.conf(5)) for systems that cannot be patched, because they lack apt or
 * systemd.
 */
const UNPATCHABLE_OS_TYPE = /^(?:alpine|archlinux|centos|devuan|fedora|gentoo|nixos|opensuse|solaris|w\w+)$/

/** Returns the guests as Ansible hosts in patching order: canaries first, and the guest that runs the watchdog last. */
export function buildInventory(
  clusters: readonly Pick<ClusterModel, 'cluster' | 'guests'>[],
  dependencies: DependencyMap,
): InventoryHost[] {
  const entries = clusters.flatMap(({ cluster, guests }) =>
    guests
      .filter(({ template }) => !template)
      .map((guest) => ({ cluster, guest, groups: buildInventoryGroups(cluster, guest) })),
  )
  // Ansible patterns cannot distinguish a host from a group with the same name, so group names are reserved.
  // `localhost` is reserved for the control machine.
  const reservedNames = ['', 'all', 'ungrouped', 'localhost', ...entries.flatMap(({ groups }) => groups)]
  const nameCounts = countOccurrences([...reservedNames, ...entries.map(({ guest }) => sanitizeName(guest.name))])
  const addressCounts = countOccurrences(
    entries.flatMap(({ guest }) => (guest.running === false ? [] : guest.addresses)),
  )
  const rank = ({ cluster, guest }: (typeof entries)[number]) =>
    isWatchdogGuest(dependencies, cluster, guest.id) ? 2 : hasTag(guest, 'canary') ? 0 : 1
  return entries
    .toSorted((a, b) => rank(a) - rank(b) || a.guest.vmid - b.guest.vmid)
    .map(({ cluster, guest, groups }) => {
      const name = sanitizeName(guest.name)
      // Skip addresses that two guests share. Otherwise Ansible could take a snapshot of one guest and then patch the
      // other.
      const uniqueAddresses = guest.addresses.filter(
        (candidate) =>
          (addressCounts.get(candidate) ?? 0) <= Number(guest.running !== false) &&
          !DOCKER_BRIDGE_ADDRESS.test(candidate),
      )
      const address = uniqueAddresses.find((candidate) => !candidate.includes(':')) ?? uniqueAddresses[0]
      return {
        name: nameCounts.get(name) === 1 ? name : uniqueInventoryName(cluster, guest),
        groups,
        vars: {
          ...(address === undefined ? {} : { ansible_host: address }),
          proxmox_cluster: cluster,
          proxmox_node: sanitizeName(guest.node),
          proxmox_vmid: guest.vmid,
          proxmox_kind: guest.type,
          proxmox_tags: guest.tags.map(sanitizeName),
          ...optional('proxmox_unpatchable', findUnpatchableReason(guest)),
        },
      }
    })
}

function findUnpatchableReason({ isApplication, ostype = '' }: GuestModel): string | undefined {
  if (isApplication) return 'it is an application container, which is updated by replacing its image'
  return UNPATCHABLE_OS_TYPE.test(ostype) ? `its operating system is ${ostype}` : undefined
}

/**
 * Reports whether Ansible may be patching the guest right now. Ansible reports the inventory name of each guest that it
 * is patching. If a reported name matches no known guest, this function returns true for every guest.
 */
export function isPossiblyBeingPatched(
  runs: readonly PatchRun[],
  guest: GuestModel,
  { cluster, guests }: Pick<ClusterModel, 'cluster' | 'guests'>,
): boolean {
  const matchesName = (candidate: GuestModel, name: string) =>
    name === sanitizeName(candidate.name) || name === uniqueInventoryName(cluster, candidate)
  return runs
    .flatMap((run) => (run.state === 'running' ? run.guests : []))
    .filter(({ state }) => state === 'running')
    .some(({ name }) => matchesName(guest, name) || !guests.some((candidate) => matchesName(candidate, name)))
}

function uniqueInventoryName(cluster: string, { name, type, vmid }: GuestModel): string {
  return `${sanitizeName(name) || type}_${sanitizeName(cluster)}_${vmid}`
}

export function hasTag(
  { tags }: Pick<GuestModel, 'tags'>,
  tag: 'canary' | 'docker' | 'no-patch' | 'auto-rollback',
): boolean {
  return tags.some((guestTag) => guestTag.toLowerCase() === tag)
}

function buildInventoryGroups(cluster: string, guest: GuestModel): string[] {
  const { type, node, tags, frozen } = guest
  const running = guest.running && frozen === undefined
  const groups = [`cluster_${cluster}`, `node_${node}`, `kind_${type}`, ...tags.map((tag) => `tag_${tag}`)]
  if (running !== undefined) groups.push(running ? 'running' : 'stopped')
  if (running === true && !hasTag(guest, 'no-patch')) {
    if (type === 'lxc') groups.push('lxc_containers')
    else if (hasTag(guest, 'docker')) groups.push('docker_vms')
  }
  return [...new Set(groups.map((group) => group.toLowerCase().replaceAll(/\W/g, '_')))]
}

/**
 * Replaces unsafe characters with underscores, because Ansible evaluates templates in inventory values. Proxmox does
 * not allow these characters in names anyway.
 */
function sanitizeName(text: string): string {
  return text.replaceAll(/^-|[^\w.+-]/g, '_')
}

function countOccurrences(values: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1)
  return counts
}
