import type { RequiredPrivilege } from '../../cluster/sections.ts'
import { type ProxmoxFeature, requiredPrivilegesOf } from './features.ts'

/** Maps each path to the privileges granted on it, as returned by `GET /access/permissions`. */
export type Permissions = Readonly<Record<string, readonly string[]>>

export type MissingPrivilege = { readonly path: string; readonly privilege: string }

/**
 * Returns the privileges that a feature lacks, with their paths. An unlisted path inherits from its nearest parent. A
 * deeper entry replaces inherited privileges (pveum(1)), so a single node or guest can lack what the others have.
 * `major` is the major version of Proxmox VE.
 */
export function missingPrivilegesFor(
  feature: ProxmoxFeature,
  permissions: Permissions,
  major?: number,
): readonly MissingPrivilege[] {
  return requiredPrivilegesOf(feature, major).flatMap((need) =>
    pathsToCheck(need, permissions)
      .filter((path) => !need.anyOf.some((privilege) => privilegesGrantedOn(path, permissions).includes(privilege)))
      .map((path) => ({ path, privilege: need.anyOf[0] ?? '' })),
  )
}

/** Reports whether a feature that needs only guest privileges has them on the given guest. */
export function hasPrivilegesOnGuest(
  feature: ProxmoxFeature,
  vmid: number,
  permissions: Permissions,
  major?: number,
): boolean {
  const granted = privilegesGrantedOn(`/vms/${vmid}`, permissions)
  return requiredPrivilegesOf(feature, major).every(({ anyOf }) =>
    anyOf.some((privilege) => granted.includes(privilege)),
  )
}

function pathsToCheck({ path, below }: RequiredPrivilege, permissions: Permissions): readonly string[] {
  const further = below ? Object.keys(permissions).filter((each) => each.startsWith(`${path}/`)) : []
  return [path, ...further.sort()]
}

function privilegesGrantedOn(path: string, permissions: Permissions): readonly string[] {
  for (let at = path; ; at = at.slice(0, at.lastIndexOf('/')) || '/') {
    const granted = permissions[at]
    if (granted !== undefined) return granted
    if (at === '/') return []
  }
}

/** The privileges that allow changing the cluster, reading secrets, or granting further privileges. */
const DANGEROUS_PRIVILEGE =
  /^(?:Permissions\.Modify|User\.Modify|Realm\.|Group\.|Sys\.(?:Modify|Console|PowerMgmt|Incoming|AccessNetwork)|VM\.(?:Allocate|Clone|Config|Console|Migrate|PowerMgmt|Snapshot|Backup|Replicate|Monitor|GuestAgent\.(?:File|Unrestricted))|Datastore\.Allocate|Pool\.Allocate|SDN\.Allocate|Mapping\.Modify)/

/**
 * The privileges that docs/automated-patching-guide.md grants for snapshots, rollbacks and listing backups. Patching
 * has no configuration key, so a token that can take snapshots is assumed to be set up for it.
 */
const PATCHING_PRIVILEGES: readonly RequiredPrivilege[] = [
  { path: '/vms', anyOf: ['VM.Snapshot', 'VM.PowerMgmt', 'VM.Backup'], below: true },
  { path: '/storage', anyOf: ['Datastore.AllocateSpace'], below: true },
]

/** The patching guide grants nothing on `/`, so a token that can take snapshots there belongs to an administrator. */
function isPatchingToken(permissions: Permissions): boolean {
  const inherits = privilegesGrantedOn('/', permissions).includes('VM.Snapshot')
  return !inherits && Object.values(permissions).some((privileges) => privileges.includes('VM.Snapshot'))
}

/** Returns the dangerous privileges that no enabled feature needs, each with the paths on which it is granted. */
export function surplusPrivileges(
  features: readonly ProxmoxFeature[],
  permissions: Permissions,
  major?: number,
): Readonly<Record<string, readonly string[]>> {
  const needs = features.flatMap((feature) => requiredPrivilegesOf(feature, major))
  if (isPatchingToken(permissions)) needs.push(...PATCHING_PRIVILEGES)
  const found: Record<string, string[]> = {}
  for (const [path, privileges] of Object.entries(permissions)) {
    for (const privilege of privileges) {
      if (!DANGEROUS_PRIVILEGE.test(privilege) || isPrivilegeNeeded(needs, path, privilege)) continue
      const paths = found[privilege] ?? []
      paths.push(path)
      found[privilege] = paths
    }
  }
  return found
}

function isPrivilegeNeeded(needs: readonly RequiredPrivilege[], path: string, privilege: string): boolean {
  return needs.some(
    (need) =>
      need.anyOf.includes(privilege) && (path === need.path || (need.below && path.startsWith(`${need.path}/`))),
  )
}
