import { getApplicationId } from '../core/guests/applications/ports.ts'
import type { Application, ClusterApplicationPolicy } from '../core/state/features/applications.ts'
import { toEndpoint } from './schema/applications.ts'
import type { ParsedFile } from './schema/configuration.ts'

type Check = NonNullable<ParsedFile['applications']>['guests'][number]['checks'][number]

/** Returns what the section `applications` says about one cluster. */
export function toApplicationPolicy(section: ParsedFile['applications'], cluster: string): ClusterApplicationPolicy {
  const { discover: discovers = false, guests = [] } = section ?? {}
  const entries = guests
    .filter((guest) => (guest.cluster ?? cluster) === cluster)
    .map(
      ({ vmid, restart, downAfter, checks }) =>
        [vmid, { discovers, mayRestart: restart, downAfterMs: downAfter, checks: checks.map(toApplication) }] as const,
    )
  return { discovers, guests: new Map(entries) }
}

function toApplication(check: Check): Application {
  const endpoint = toEndpoint(check)
  return {
    ...endpoint,
    id: getApplicationId(endpoint),
    name: check.name,
    origin: 'configured',
    choice: 'ring',
    hasDefaultProtocol: check.protocol === undefined && check.url === undefined,
    isEssential: check.essential,
    downAfterMs: check.downAfter,
  }
}
