import { IN_NO_GUEST } from '../core/dependencies/detect.ts'

/** The parts of the configuration that give `runsIn` its meaning. */
type RunsInContext = {
  readonly runsIn?: string | number
  readonly proxmox: readonly { readonly cluster: string; readonly endpoints: readonly { readonly node?: string }[] }[]
  readonly hosts: readonly { readonly name: string; readonly cluster: string; readonly node?: string }[]
}

/** A guest's ID with its type, as in the API (`qemu/105`), in HA (`vm:105`) or in the web interface (`CT 105`). */
const TYPED_ID = /(?<=^|\/)(?:qemu|lxc|vm|ct)[/: ]?(?=\d+$)/i
const GUEST_KEY = /^(?:([^/\s]+)\/)?([1-9]\d{2,8})$/

/** Removes the guest's type from a value of `runsIn`, because VMs and containers share one range of IDs. */
export function normalizeRunsIn(value: string | number): string | number {
  if (typeof value === 'number') return value
  const text = value.trim()
  return text.toLowerCase() === IN_NO_GUEST ? IN_NO_GUEST : text.replace(TYPED_ID, '')
}

export const isGuestKey = (value: string) => GUEST_KEY.test(value)

/**
 * Returns the guest that `runsIn` names, as `ID` or `CLUSTER/ID`, or undefined if no configured cluster can have it. A
 * node in front of the ID stands for its cluster, because the guest may migrate.
 */
export function resolveRunsIn({ runsIn, proxmox, hosts }: RunsInContext): string | undefined {
  const [, scope, vmid] = GUEST_KEY.exec(String(runsIn)) ?? []
  if (vmid === undefined || proxmox.length === 0) return undefined
  if (scope === undefined) return vmid
  const isScope = (name: string | undefined) => name?.toLowerCase() === scope.toLowerCase()
  const named = proxmox.filter(({ cluster }) => isScope(cluster))
  const withNode = proxmox.filter(
    ({ cluster, endpoints }) =>
      endpoints.some(({ node }) => isScope(node)) ||
      hosts.some((host) => host.cluster === cluster && (isScope(host.name) || isScope(host.node))),
  )
  const [first, second] = named.length > 0 ? named : withNode
  if (first === undefined) return undefined
  return second === undefined ? `${first.cluster}/${vmid}` : vmid
}
