import type { Configuration } from '../../config/configuration.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { getMatchLabels, matches, parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { getDependencies } from '../../core/dependencies/queries.ts'
import type { BlockingAlert } from '../../core/state/features/update-observation.ts'
import { UpdateLoop, type UpdateLoopDeps } from '../../engine/updates/update-loop.ts'
import { localTimeZone, minuteOfWeek } from '../alerting/local-time.ts'
import { forecastInChildProcess } from './forecast-in-child.ts'

export type UpdateServiceDeps = Pick<
  UpdateLoopDeps,
  | 'clock'
  | 'gate'
  | 'state'
  | 'dispatch'
  | 'order'
  | 'perform'
  | 'watches'
  | 'updaters'
  | 'findHostName'
  | 'isPatching'
  | 'mayStorageBeAway'
  | 'getReadiness'
> & {
  /** Returns the current configuration. */
  readonly configuration: () => Configuration
  readonly firingIncidents: () => readonly Incident[]
}

/**
 * Creates the loop that runs rolling updates. The loop checks for blocking alerts and evaluates update windows in the
 * configured time zone.
 */
export function createUpdateService({ configuration, firingIncidents, ...deps }: UpdateServiceDeps): UpdateLoop {
  return new UpdateLoop({
    forecast: forecastInChildProcess,
    ...deps,
    dependencies: () => getDependencies(deps.state()),
    blockingAlerts: () => blockingAlerts(configuration().updates?.blockingAlerts ?? [], firingIncidents()),
    minuteOfWeek() {
      const { windows = [], timeZone } = configuration().updates ?? {}
      return minuteOfWeek(deps.clock.now().wallMs, windows.length === 0 ? undefined : (timeZone ?? localTimeZone()))
    },
  })
}

/**
 * Returns the firing alerts that match any of `patterns`. Silencing an alert exempts it; ignoring it does not.
 */
export function blockingAlerts(
  patterns: readonly string[],
  firing: readonly Pick<Incident, 'labels' | 'severity' | 'muted'>[],
): readonly BlockingAlert[] {
  const matchers = patterns.map(parseMatcher).flatMap((parsed) => (parsed.ok ? [parsed.matcher] : []))
  return firing
    .filter(({ muted }) => muted?.by !== 'silence' || muted.ignored)
    .filter((alert) => matchers.some((matcher) => matches(matcher, getMatchLabels(alert))))
    .map(({ labels: { alertname: name = 'an unnamed alert', cluster, node, host, guest }, muted }) => {
      return { name, cluster, node, host, guest, isIgnored: muted?.ignored }
    })
}
