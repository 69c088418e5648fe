import { stripFinalPeriod } from '../../core/format.ts'
import type { Problem } from '../problems.ts'
import type { AlertingSummary, Host, Status } from '../status.ts'
import { formatCount, formatDurationText, formatTimeUntil } from './format.ts'
import { formatOutletName, formatOutletNotes } from './power.ts'

export function formatHealthySummary(hosts: readonly Host[], hasProbed: boolean): string {
  if (hosts.length === 0) return 'No hosts are being monitored.'
  if (!hasProbed) return 'Waiting for the first probe results.'
  return hosts.length === 1 ? `${hosts[0]?.name} is up.` : `All ${hosts.length} hosts are up.`
}

/** Returns the severity whose colour a problem has. It is red while it has a reason to ring. */
export function getShownSeverity(
  problem: Pick<Problem, 'severity' | 'status' | 'silenced' | 'hasRingReason'>,
): Problem['severity'] {
  const { severity, status, silenced, hasRingReason } = problem
  if (status === 'over') return 'info'
  if (hasRingReason && !silenced) return 'critical'
  const isQuiet = status === 'handled' || !silenced
  return isQuiet && severity === 'critical' ? 'warning' : severity
}

export function formatDryRunNotice(
  { mode, dryRunForced, configuration, devices }: Status,
  label = 'DRY RUN',
): string[] {
  if (mode === 'act') return []
  const instruction =
    configuration === 'environment'
      ? 'set MODE=act'
      : `run \`proxmox-watchdog setup act\`, or set mode: act in ${configuration}`
  const hint =
    dryRunForced === undefined
      ? `To enable them, ${instruction}.`
      : `${dryRunForced} Run \`resume\` to leave dry-run mode.`
  const actions = devices.length > 0 ? 'power cycles' : 'actions'
  return [`${label}: ${actions} are only reported, not carried out. ${hint}`]
}

export function formatIsolationNotice({ selfIsolated }: Status): string[] {
  return selfIsolated === undefined
    ? []
    : [
        `No reference target has responded for ${formatDurationText(selfIsolated.agoMs)}: the watchdog may have lost its network connection. Automatic power cycles are suspended.`,
      ]
}

/** Describes the problems that make probe results unreliable: mass outages and broken probes. */
export function listMonitoringProblems(status: Status): string[] {
  return [
    ...status.storms.map(
      ({ cluster, since }) =>
        `Too many hosts in ${cluster} stopped responding at the same time, ${formatDurationText(since.agoMs)} ago.`,
    ),
    ...status.brokenProbes.map((probe) => `The ${probe} probe is broken.`),
  ]
}

/**
 * Lists the warnings about a host, for example that it has reached its power cycle limit or may be connected to a
 * different outlet than the configured one.
 */
export function listHostWarnings(host: Host): string[] {
  const healthy = host.verdict === 'up'
  const doubts = host.mapping.doubts ?? []
  const unresolvedProbe = host.probes.find(({ noSuchName }) => noSuchName === true)
  const graceShown = host.holds.some(({ code }) => code === 'boot-grace')
  const isNotShownElsewhere = ({ code, sentence }: { readonly code: string; readonly sentence: string }) =>
    sentence !== host.lockout?.sentence && !doubts.some((mismatch) => mismatch.code === code)
  const holds = host.holds.filter(isNotShownElsewhere)
  return [
    ...(host.lockout === undefined ? [] : [`locked out: ${host.lockout.sentence}`]),
    ...(host.mapping.suspect === undefined
      ? []
      : [`the outlet mapping may be wrong: ${host.mapping.suspect.sentence}`]),
    ...(unresolvedProbe?.detail === undefined ? [] : [`address: ${unresolvedProbe.detail}`]),
    ...doubts.map(({ sentence }) => sentence),
    ...host.outlets
      .map((outlet) => ({ outlet, says: formatOutletNotes(outlet) }))
      .flatMap(({ outlet, says }) => (says === '' ? [] : [`${formatOutletName(outlet)}: ${says}`])),
    ...(healthy ? [] : holds.map(({ sentence }) => sentence)),
    ...(host.bootGraceUntil === undefined || healthy || graceShown
      ? []
      : [`boot grace period ends ${formatTimeUntil(host.bootGraceUntil.inMs)}`]),
  ]
}

const VERDICT_SORT_ORDER = { down: 0, wedged: 1, unknown: 2, up: 4 } as const

/** Returns the sort rank of a host. Hosts that need attention come first. */
export function hostSortRank(host: Host, warnings: readonly string[] = []): number {
  const needsAttention = host.failures > 0 || warnings.length > 0
  return host.verdict === 'up' && needsAttention ? 3 : VERDICT_SORT_ORDER[host.verdict]
}

export function listDeliveryProblems(summary: AlertingSummary): string[] {
  const { channels, failing, away = [], failingButtons = [], queued, dead, drill } = summary
  return [
    ...(channels === 0 ? ['no notification channel is configured'] : []),
    ...failing.map(
      ({ channel, since }) => `channel ${channel} has been failing for ${formatDurationText(since.agoMs)}`,
    ),
    ...away.map(
      ({ channel, server, since }) =>
        `server ${server} of channel ${channel} has been unreachable for ${formatDurationText(since.agoMs)}`,
    ),
    ...failingButtons.map(
      ({ channel, sentence }) => `the buttons of channel ${channel} do not work (${stripFinalPeriod(sentence)})`,
    ),
    ...(queued === 0 || failing.length === 0
      ? []
      : [`${formatCount(queued, 'message')} ${queued === 1 ? 'is waiting' : 'are waiting'}`]),
    ...(dead === 0 ? [] : [`${formatCount(dead, 'message')} could not be delivered (see \`alerts dead\`)`]),
    ...(drill?.ok === false ? [`the last alert drill FAILED (${formatDurationText(drill.started.agoMs)} ago)`] : []),
  ]
}
