import { getGrantedPrivileges } from '../../cluster/granted-privileges.ts'
import type { RequiredPrivilege } from '../../cluster/sections.ts'
import { getRequiredPrivileges, type ProxmoxFeature } from './features.ts'

/** Maps each path to the privileges granted on it, as returned by `GET /access/permissions`. */
export type Permissions = Readonly<Record<string, readonly string[]>>

export type MissingPrivilege = { readonly path: string; readonly privilege: string }

/**
 * Returns the privileges that the token lacks for a feature, with their paths. `major` is the major version of Proxmox
 * VE.
 *
 * A path inherits the privileges of its nearest parent, unless it has its own entry in `permissions` (see pveum(1)). A
 * privilege can therefore be missing on a single node or guest.
 */
export function findMissingPrivileges(
  feature: ProxmoxFeature,
  permissions: Permissions,
  major?: number,
): readonly MissingPrivilege[] {
  return getRequiredPrivileges(feature, major).flatMap((requirement) =>
    pathsToCheck(requirement, permissions)
      .filter(
        (path) => !requirement.anyOf.some((privilege) => getGrantedPrivileges(path, permissions).includes(privilege)),
      )
      .map((path) => ({ path, privilege: requirement.anyOf[0] ?? '' })),
  )
}

/**
 * Reports whether `permissions` allow a feature to be used on the given guest. It checks only `/vms/VMID`, so it is not
 * suitable for features that also need privileges on other paths.
 */
export function hasPrivilegesOnGuest(
  feature: ProxmoxFeature,
  vmid: number,
  permissions: Permissions,
  major?: number,
): boolean {
  const granted = getGrantedPrivileges(`/vms/${vmid}`, permissions)
  return getRequiredPrivileges(feature, major).every(({ anyOf }) =>
    anyOf.some((privilege) => granted.includes(privilege)),
  )
}

function pathsToCheck({ path, below }: RequiredPrivilege, permissions: Permissions): readonly string[] {
  const subpaths = below ? Object.keys(permissions).filter((candidate) => candidate.startsWith(`${path}/`)) : []
  return [path, ...subpaths.sort()]
}

/** The privileges that allow changing the cluster, reading secrets, or granting further privileges. */
const DANGEROUS_PRIVILEGE =
  /^(?:Permissions\.Modify|User\.Modify|Realm\.|Group\.|Sys\.(?:Modify|Console|PowerMgmt|Incoming|AccessNetwork)|VM\.(?:Allocate|Clone|Config|Console|Migrate|PowerMgmt|Snapshot|Backup|Replicate|Monitor|GuestAgent\.(?:File|Unrestricted))|Datastore\.Allocate|Pool\.Allocate|SDN\.Allocate|Mapping\.Modify)/

/**
 * The privileges for snapshots, rollbacks and listing backups, as granted in docs/automated-patching-guide.md. The
 * configuration does not show whether patching is used. The audit therefore assumes that a token needs these privileges
 * if `isPatchingToken` returns true.
 */
const PATCHING_PRIVILEGES: readonly RequiredPrivilege[] = [
  { path: '/vms', anyOf: ['VM.Snapshot', 'VM.PowerMgmt', 'VM.Backup'], below: true },
  { path: '/storage', anyOf: ['Datastore.AllocateSpace'], below: true },
]

/**
 * Reports whether the token appears to be set up for patching: it has VM.Snapshot on some path, but not on `/`. The
 * patching guide grants nothing on `/`, so a token with VM.Snapshot there is assumed to belong to an administrator.
 */
function isPatchingToken(permissions: Permissions): boolean {
  const inherits = getGrantedPrivileges('/', permissions).includes('VM.Snapshot')
  return !inherits && Object.values(permissions).some((privileges) => privileges.includes('VM.Snapshot'))
}

/** Returns the dangerous privileges that no enabled feature needs, each with the paths on which it is granted. */
export function findSurplusPrivileges(
  features: readonly ProxmoxFeature[],
  permissions: Permissions,
  major?: number,
): Readonly<Record<string, readonly string[]>> {
  const needs = features.flatMap((feature) => getRequiredPrivileges(feature, major))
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
    (requirement) =>
      requirement.anyOf.includes(privilege) &&
      (path === requirement.path || (requirement.below && path.startsWith(`${requirement.path}/`))),
  )
}
