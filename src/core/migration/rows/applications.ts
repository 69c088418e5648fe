type OldApplication = { readonly protocol?: string; readonly isDns?: boolean }
type WithApplications = { readonly applications?: readonly OldApplication[] }

/** Version 0.10.0 stored a DNS check as `tcp` with `isDns`. A support file has no list of applications. */
export function upgradeApplicationsRow(row: WithApplications): object {
  return row.applications === undefined ? row : { ...row, applications: row.applications.map(upgradeApplication) }
}

/**
 * The evidence for the restart of a guest named no protocol. The decision asks only whether it is `dns`, so any other
 * application counts as `tcp`.
 */
export function upgradeRecordedReset(reset: { readonly evidence: WithApplications }): object {
  return { ...reset, evidence: upgradeApplicationsRow(reset.evidence) }
}

function upgradeApplication({ isDns, ...application }: OldApplication): object {
  return { ...application, protocol: isDns ? 'dns' : (application.protocol ?? 'tcp') }
}
