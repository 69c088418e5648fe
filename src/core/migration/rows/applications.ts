type OldApplication = {
  readonly protocol?: string
  readonly isDns?: boolean
  readonly id?: string
  readonly origin?: string
  readonly path?: string
}
type OldApplicationsRow = {
  readonly applications?: readonly OldApplication[]
  readonly logins?: Readonly<Record<string, string>>
}

const PLEX_ID = '32400'

/** A support file has no list of applications. */
export function upgradeApplicationsRow(row: OldApplicationsRow): object {
  if (row.applications === undefined) return row
  const applications = row.applications.map(upgradeProtocol)
  if (!applications.some(isPlexAtRoot)) return { ...row, applications }
  const { [PLEX_ID]: _, ...logins } = row.logins ?? {}
  const moved = applications.map((each) => (isPlexAtRoot(each) ? { ...each, path: '/identity' } : each))
  return { ...row, applications: moved, logins }
}

/** Plex used to be found at `/`, where it asks for a password. It does not at `/identity`. */
function isPlexAtRoot({ id, origin, path }: OldApplication): boolean {
  return id === PLEX_ID && path === '/' && (origin === 'found' || origin === 'confirmed')
}

/**
 * The evidence for the restart of a guest named no protocol. The decision asks only whether it is `dns`, so any other
 * application counts as `tcp`.
 */
export function upgradeRecordedReset(reset: { readonly evidence: OldApplicationsRow }): object {
  return { ...reset, evidence: upgradeApplicationsRow(reset.evidence) }
}

/** Version 0.10.0 stored a DNS check as `tcp` with `isDns`. */
function upgradeProtocol({ isDns, ...application }: OldApplication): OldApplication {
  return { ...application, protocol: isDns ? 'dns' : (application.protocol ?? 'tcp') }
}
