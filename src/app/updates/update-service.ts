import type { Configuration } from '../../config/configuration.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { labelsForMatching, matches, parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { UpdateLoop, type UpdateLoopParts } from '../../engine/updates/update-loop.ts'
import { localTimeZone, minuteOfWeek } from '../alerting/local-time.ts'
import { ownAddresses } from '../configuration/surroundings.ts'
import { forecastInChildProcess } from './forecast-in-child.ts'

export type UpdateServiceParts = Pick<
  UpdateLoopParts,
  'clock' | 'gate' | 'state' | 'feed' | 'order' | 'watches' | 'updaters' | 'hostOf' | 'isPatching'
> & {
  /** Returns the current configuration. */
  readonly configuration: () => Configuration
  readonly firing: () => readonly Incident[]
}

/** Creates the rolling update loop, and connects it to the firing alerts and the local time. */
export function createUpdateService({ configuration, firing, ...parts }: UpdateServiceParts): UpdateLoop {
  return new UpdateLoop({
    forecast: forecastInChildProcess,
    ...parts,
    ownAddresses,
    blockingAlerts: () => blockingAlerts(configuration().updates?.blockingAlerts ?? [], firing()),
    minuteOfWeek() {
      const { windows = [], timeZone } = configuration().updates ?? {}
      return minuteOfWeek(parts.clock.now().wallMs, windows.length === 0 ? undefined : (timeZone ?? localTimeZone()))
    },
  })
}

/**
 * Returns the names of the firing alerts that match any of `patterns`. An operator can exempt an alert by silencing it.
 */
export function blockingAlerts(
  patterns: readonly string[],
  firing: readonly Pick<Incident, 'labels' | 'severity' | 'muted'>[],
): readonly string[] {
  const matchers = patterns.map(parseMatcher).flatMap((parsed) => (parsed.ok ? [parsed.matcher] : []))
  const names = firing
    .filter(
      (alert) => alert.muted?.by !== 'silence' && matchers.some((each) => matches(each, labelsForMatching(alert))),
    )
    .map(({ labels }) => labels.alertname ?? 'an unnamed alert')
  return [...new Set(names)]
}
