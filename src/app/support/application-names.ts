import { toApplicationPolicy } from '../../config/applications.ts'
import type { Configuration } from '../../config/configuration.ts'
import { withName } from '../../core/guests/applications/names.ts'
import { asRow, asRows } from '../../core/lenient-parse.ts'
import type { Application } from '../../core/state/features/applications.ts'

/**
 * Returns what messages call the applications of a state, which includes the titles of their start pages. The state may
 * come from a recording that another release has written, so its shape is not relied on.
 */
export function listStoredApplicationNames(state: unknown): string[] {
  const records = asRows(Object.values(asRow(asRow(state)?.guestApplications) ?? {})) ?? []
  const names = records.flatMap(({ titleNames, formerTitleNames, applications }) => [
    ...Object.values(asRow(titleNames) ?? {}),
    ...(Array.isArray(formerTitleNames) ? formerTitleNames : []),
    ...(asRows(applications) ?? []).flatMap((application) => listNames(application as Application)),
  ])
  return names.filter(isPrivateName)
}

export function listConfiguredApplicationNames({ proxmox = [], applications }: Partial<Configuration>): string[] {
  return proxmox
    .flatMap(({ cluster }) => [...toApplicationPolicy(applications, cluster).guests.values()])
    .flatMap(({ checks }) => checks.flatMap(listNames))
    .filter(isPrivateName)
}

const listNames = (application: Application) => [withName({}, application).name, application.host]

/** "DNS" is kept, because it names a protocol in other sentences too. */
const isPrivateName = (name: unknown): name is string => typeof name === 'string' && name !== 'DNS'
