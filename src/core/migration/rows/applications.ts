type OldApplication = {
  readonly protocol?: string
  readonly isDns?: boolean
  readonly id?: string
  readonly origin?: string
  readonly path?: string
  readonly isRingDeclined?: boolean
  readonly choice?: string
}
type OldApplicationsRow = {
  readonly applications?: readonly OldApplication[]
  readonly logins?: Readonly<Record<string, string>>
}

const PLEX_ID = '32400'

/** A support file has no list of applications. */
export function upgradeApplicationsRow(row: OldApplicationsRow): object {
  if (row.applications === undefined) return row
  const applications = row.applications.map(upgradeProtocol).map(upgradeChoice)
  if (!applications.some(isPlexAtRoot)) return { ...row, applications }
  const { [PLEX_ID]: _, ...logins } = row.logins ?? {}
  const moved = applications.map((each) => (isPlexAtRoot(each) ? { ...each, path: '/identity' } : each))
  return { ...row, applications: moved, logins }
}

/** Plex used to be found at `/`, where it asks for a password. It does not at `/identity`. */
function isPlexAtRoot({ id, origin, path }: OldApplication): boolean {
  return id === PLEX_ID && path === '/' && origin === 'found'
}

/**
 * The evidence for the restart of a guest named no protocol. The decision asks only whether it is `dns`, so any other
 * application counts as `tcp`.
 */
export function upgradeRecordedReset(reset: { readonly evidence: OldApplicationsRow }): object {
  const { applications } = reset.evidence
  if (applications === undefined) return reset
  return { ...reset, evidence: { ...reset.evidence, applications: applications.map(upgradeProtocol) } }
}

/** Version 0.10.0 stored a DNS check as `tcp` with `isDns`. */
function upgradeProtocol({ isDns, ...application }: OldApplication): OldApplication {
  return { ...application, protocol: isDns ? 'dns' : (application.protocol ?? 'tcp') }
}

/**
 * "Let it ring" used to change the origin to `confirmed`, and left `isRingDeclined` behind, so the origin is the later choice.
 * A DNS that was only found followed its guest's other applications, of which some may be in the configuration.
 */
function upgradeChoice({ isRingDeclined, ...application }: OldApplication): OldApplication {
  const { origin, protocol, choice } = application
  if (choice !== undefined) return application
  if (origin !== 'found') return { ...application, origin: origin === 'confirmed' ? 'found' : origin, choice: 'ring' }
  return {
    ...application,
    choice: isRingDeclined ? 'warn' : 'undecided',
    ...(protocol === 'dns' && { awaitsConfiguration: true }),
  }
}
