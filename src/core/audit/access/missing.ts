import { type Need, needsOf, type ProxmoxFeature } from './features.ts'

/** Path to the privileges that are had on it, as `GET /access/permissions` reports. */
export type Permissions = Readonly<Record<string, readonly string[]>>

export type MissingPrivilege = { readonly path: string; readonly privilege: string }

/**
 * What a feature lacks, and where. A path that is not reported inherits from the nearest one above it. An entry further down
 * replaces what comes from above (pveum(1)), so that one node or guest may lack what the rest has. `major`: of Proxmox VE.
 */
export function missingFor(
  feature: ProxmoxFeature,
  permissions: Permissions,
  major?: number,
): readonly MissingPrivilege[] {
  return needsOf(feature, major).flatMap((need) =>
    pathsOf(need, permissions)
      .filter((path) => !need.anyOf.some((privilege) => had(path, permissions).includes(privilege)))
      .map((path) => ({ path, privilege: need.anyOf[0] ?? '' })),
  )
}

/** For a feature that needs privileges only on guests: whether it has them on this one. */
export function allowsOnGuest(
  feature: ProxmoxFeature,
  vmid: number,
  permissions: Permissions,
  major?: number,
): boolean {
  const granted = had(`/vms/${vmid}`, permissions)
  return needsOf(feature, major).every(({ anyOf }) => anyOf.some((privilege) => granted.includes(privilege)))
}

function pathsOf({ path, below }: Need, permissions: Permissions): readonly string[] {
  const further = below ? Object.keys(permissions).filter((each) => each.startsWith(`${path}/`)) : []
  return [path, ...further.sort()]
}

function had(path: string, permissions: Permissions): readonly string[] {
  for (let at = path; ; at = at.slice(0, at.lastIndexOf('/')) || '/') {
    const granted = permissions[at]
    if (granted !== undefined) return granted
    if (at === '/') return []
  }
}

/** Those that let their owner change the cluster, read secrets, or hand out more. */
const DANGEROUS =
  /^(?:Permissions\.Modify|User\.Modify|Realm\.|Group\.|Sys\.(?:Modify|Console|PowerMgmt|Incoming|AccessNetwork)|VM\.(?:Allocate|Clone|Config|Console|Migrate|PowerMgmt|Snapshot|Backup|Replicate|Monitor|GuestAgent\.(?:File|Unrestricted))|Datastore\.Allocate|Pool\.Allocate|SDN\.Allocate|Mapping\.Modify)/

/**
 * What docs/automated-patching-guide.md grants: snapshots, rollbacks, and seeing backups. Patching has no key in the
 * configuration, so a token that may take snapshots counts as set up for it.
 */
const PATCHING: readonly Need[] = [
  { path: '/vms', anyOf: ['VM.Snapshot', 'VM.PowerMgmt', 'VM.Backup'], below: true },
  { path: '/storage', anyOf: ['Datastore.AllocateSpace'], below: true },
]

/** The guide grants nothing on `/`: a token that may take snapshots there is an administrator's. */
function isForPatching(permissions: Permissions): boolean {
  const inherits = had('/', permissions).includes('VM.Snapshot')
  return !inherits && Object.values(permissions).some((privileges) => privileges.includes('VM.Snapshot'))
}

/** What is had and no wanted feature asks for, where it can do harm: privilege to the paths on which it is had. */
export function surplus(
  features: readonly ProxmoxFeature[],
  permissions: Permissions,
  major?: number,
): Readonly<Record<string, readonly string[]>> {
  const needs = features.flatMap((feature) => needsOf(feature, major))
  if (isForPatching(permissions)) needs.push(...PATCHING)
  const found: Record<string, string[]> = {}
  for (const [path, privileges] of Object.entries(permissions)) {
    for (const privilege of privileges) {
      if (!DANGEROUS.test(privilege) || isWanted(needs, path, privilege)) continue
      const paths = found[privilege] ?? []
      paths.push(path)
      found[privilege] = paths
    }
  }
  return found
}

function isWanted(needs: readonly Need[], path: string, privilege: string): boolean {
  return needs.some(
    (need) =>
      need.anyOf.includes(privilege) && (path === need.path || (need.below && path.startsWith(`${need.path}/`))),
  )
}
