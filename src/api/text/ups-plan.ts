import { sanitizeLine } from '../../core/escape.ts'
import { formatCount, formatDurationText, formatList } from '../../core/format.ts'
import type { Forecast, ForecastCluster, ForecastTimelineEntry } from '../../core/plan/ups/types.ts'
import { hasLastTime, RESERVE_PERCENT, type StagePolicy, type UpsPolicy } from '../../core/state/ups-policy.ts'

export const FORECAST_TRUNCATED_MESSAGE =
  'The forecast is limited to 24 hours; the power failure would still be in progress at that point.'

export function formatForecastTitle(forecast: Forecast): string {
  const title = forecast.isLive ? 'Forecast for the current power failure' : 'If mains power failed now'
  const dryRunSuffix = forecast.mode === 'dry-run' ? ' (dry-run: actions would only be reported)' : ''
  return `${title}${dryRunSuffix}`
}

/** Describes a shutdown stage, such as `Stage first, after 5 min or below 50 % charge: pve2 and pve3 shut down.` */
export function describeShutdownStage(
  stage: StagePolicy,
  policy: UpsPolicy,
  stayingHosts?: ReadonlySet<string>,
): string {
  const { name, afterMs, chargeBelowPercent, runtimeBelowMs } = stage
  const conditions = [
    ...(afterMs === undefined ? [] : [describeTime(stage, policy, `after ${formatDurationText(afterMs)}`)]),
    ...(chargeBelowPercent === undefined ? [] : [`below ${chargeBelowPercent} % charge`]),
    ...(runtimeBelowMs === undefined ? [] : [`with less than ${formatDurationText(runtimeBelowMs)} left`]),
  ]
  const targets = describeShutdownTargets(stage, stayingHosts)
  return `Stage ${name}, ${conditions.join(' or ') || 'as late as the battery allows'}: ${targets}.`
}

function describeTime(stage: StagePolicy, { timing, stages }: UpsPolicy, byClock: string): string {
  if (timing !== 'battery') return byClock
  return hasLastTime(stage, stages)
    ? `in time to keep ${RESERVE_PERCENT} % of the battery (${byClock} without reliable readings)`
    : `when a third of the battery is used (${byClock} at the earliest)`
}

/** Says what a stage shuts down. Of the `stayingHosts`, that is only their other guests. */
export function describeShutdownTargets({ shedTags, hosts }: StagePolicy, stayingHosts?: ReadonlySet<string>): string {
  const emptied = hosts.filter((host) => stayingHosts?.has(host))
  const leaving = hosts.filter((host) => !emptied.includes(host))
  const guests = [
    ...(shedTags.length === 0 ? [] : [`guests tagged ${formatList(shedTags)}`]),
    ...(emptied.length === 0 ? [] : [`the other guests on ${formatList(emptied)}`]),
  ]
  const targets = [...guests, ...(leaving.length > MAX_LISTED_HOSTS ? [`${leaving.length} hosts`] : leaving)]
  return `${formatList(targets) || 'nothing'} ${guests.length === 0 && leaving.length <= 1 ? 'shuts' : 'shut'} down`
}

const MAX_LISTED_HOSTS = 8

const HA_DESCRIPTIONS: Record<Exclude<ForecastCluster['ha'], 'nothing-managed'>, string> = {
  disarm: 'HA is disarmed before the first node shuts down, and armed again afterwards',
  ignore:
    'HA resources are set to ignored before the first node shuts down, and restored afterwards; the node watchdogs stay active for another ten minutes',
  none: 'HA stays armed',
}

/**
 * Describes how a power failure would affect a cluster, in up to two lines:
 * - the shutdown stage that causes the cluster to lose quorum, if any;
 * - how HA is handled, if HA manages any guests.
 */
export function describeClusterForecast({ ha, why, stages }: ForecastCluster): string[] {
  const quorumLossStage = stages.find(({ leftVotes, neededVotes }) => leftVotes > 0 && leftVotes < neededVotes)
  const lines: string[] = []
  if (quorumLossStage !== undefined) {
    const votes = `${formatCount(quorumLossStage.leftVotes, 'vote')} left, ${quorumLossStage.neededVotes} needed`
    lines.push(`Quorum is lost after stage ${quorumLossStage.stage} (${formatList(quorumLossStage.hosts)}): ${votes}.`)
  }
  if (ha !== 'nothing-managed')
    lines.push(`${HA_DESCRIPTIONS[ha]}${why === undefined ? '' : `: ${sanitizeLine(why)}`}.`)
  return lines
}

/**
 * These events are hidden in the timeline of a power failure forecast, because a table or a neighbouring line shows the
 * same information. The `--json` output includes them.
 */
export const ROUTINE_EVENT_CODES: ReadonlySet<ForecastTimelineEntry['code']> = new Set([
  'power-outage-begun',
  'power-guest-stopped',
  'power-stage-finished',
  'power-mains-back',
  'power-node-starting',
])

/** Formats the time since mains power failed as `m:ss` or `h:mm:ss`, such as `5:00` or `1:02:30`. */
export function formatElapsed(ms: number): string {
  const seconds = Math.round(ms / 1_000)
  const pad = (value: number) => String(value).padStart(2, '0')
  const hours = Math.floor(seconds / 3_600)
  const minutes = Math.floor(seconds / 60) % 60
  return `${hours > 0 ? `${hours}:${pad(minutes)}` : minutes}:${pad(seconds % 60)}`
}
