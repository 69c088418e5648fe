import { MAX_ALERTS } from '../../api/alerts.ts'
import type { SilenceRow } from '../../api/page.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import type { Incident, Silence } from '../../core/alert-catalog/types.ts'
import { quoteAlerts } from '../../core/alerts/incidents/reach.ts'
import { buildIgnoreRule, findIgnorableSubject } from '../../core/alerts/routing/ignoring.ts'
import { parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { describeMatchingAlerts, isIgnoreRule } from '../../core/alerts/routing/muting.ts'
import {
  isCopyOfAlert,
  listMatchingAlerts,
  nameSilence,
  type Surroundings,
} from '../../core/alerts/routing/silence-names.ts'
import { capitalize, formatDurationText } from '../../core/format.ts'
import { isCancellable } from '../../core/guests/remedies.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters } from '../views/cluster-models.ts'
import { MAX_DIALOG_ALERTS } from './acknowledging.ts'
import { describeMutedGuest } from './guest-muting.ts'
import { type PreviewDetails, refusedPreview } from './preview-order.ts'

// This file lists the silences and ignore rules, and says what making or ending one will change.

const RECOVERY_GOES_ON = 'A silence does not prevent power cycles.'

function readSurroundings(daemon: Daemon): Surroundings {
  const firing = daemon.alerting?.list({ status: 'firing', limit: MAX_ALERTS }) ?? []
  return { firing, clusters: currentClusters(daemon).map(({ model }) => model) }
}

export function buildSilenceRows(daemon: Daemon, silences: readonly Silence[]): SilenceRow[] {
  if (silences.length === 0) return []
  const surroundings = readSurroundings(daemon)
  return silences.map((silence) => {
    const { id, matchers, endsMs, by, comment, isIgnoreRule: ignored } = silence
    const name = capitalize(nameSilence(silence, surroundings))
    return { id, name, ends: endsMs, by, comment, guest: describeMutedGuest(daemon, matchers), ignored }
  })
}

export function previewSilence(daemon: Daemon, matchers: readonly string[], forMs: number): PreviewDetails {
  const invalidMatcher = matchers.map(parseMatcher).find((result) => !result.ok)
  if (invalidMatcher !== undefined) return refusedPreview('invalid-matcher', invalidMatcher.sentence)
  const surroundings = readSurroundings(daemon)
  const { firing } = surroundings
  const { ids, sentence } = describeMatchingAlerts(matchers, firing, firing.length === MAX_ALERTS)
  const against = warnOfCancellation(daemon, listMatchingAlerts(matchers, firing))
  return {
    will: [
      `For ${formatDurationText(forMs)}, no notifications will be sent for ${nameSilence({ matchers }, surroundings)}.`,
      ...(isCopyOfAlert(matchers, firing) ? [] : [sentence]),
      RECOVERY_GOES_ON,
    ],
    against,
    facts: [ids, against],
  }
}

export function previewProblemSilence(daemon: Daemon, alertId: number, forMs: number): PreviewDetails {
  const plan = daemon.alerting?.planSilence(alertId)
  if (plan === undefined) return refusedPreview('no-problem', 'This problem has ended, or is no longer listed.')
  const { problem, subjects, consequences } = plan
  const quote = (alerts: readonly Incident[]) => quoteAlerts(alerts, MAX_DIALOG_ALERTS)
  const subject = subjects.length === 0 ? `“${problem.title}”` : quote(subjects)
  const against = warnOfCancellation(daemon, [...subjects, ...consequences])
  return {
    will: [
      `For ${formatDurationText(forMs)}, no notifications will be sent for ${subject}.`,
      problem.host !== undefined && `This includes the recovery of ${problem.host}, and any further failure of it.`,
      problem.announcedGuests.length > 0 &&
        'This includes any further alert about the applications of that guest. It is not restarted for them meanwhile.',
      consequences.length > 0 && `While the cause lasts, none will be sent for ${quote(consequences)}.`,
      plan.hasConsequences
        ? 'Its later consequences stay quiet while the cause lasts. You will be told of a turn for the worse, and of what stays down afterwards.'
        : 'You will be told of a turn for the worse, and of anything else that fails.',
      RECOVERY_GOES_ON,
    ].filter((sentence) => sentence !== false),
    against,
    facts: [problem.subjects, problem.consequences, against],
  }
}

function warnOfCancellation(daemon: Daemon, alerts: readonly Incident[]): string[] {
  const isCancelled = alerts.some((alert) => isCancellable(daemon.state(), alert))
  return isCancelled ? ['The restart that has been announced will be cancelled.'] : []
}

export function previewIgnore(daemon: Daemon, alertId: number): PreviewDetails {
  const { alerting } = daemon
  const incident = alerting?.getIncident(alertId)?.incident
  const built = buildIgnoreRule(incident, alerting?.silences() ?? [])
  if (!built.ok) return refusedPreview(built.code, built.sentence)
  const surroundings = readSurroundings(daemon)
  const covered = listMatchingAlerts(built.rule.matchers, surroundings.firing)
  const name = covered.length === 0 ? nameSilence(built.rule, surroundings) : quoteAlerts(covered, MAX_DIALOG_ALERTS)
  const rest =
    alerting?.listReach(alertId).filter(({ id }) => id !== alertId && !covered.some((each) => each.id === id)) ?? []
  return {
    will: [
      `${name} will be neither sent nor listed as a problem for this ${incident && findIgnorableSubject(incident)}, until you undo this under Alerts.`,
      ...(rest.length === 0 ? [] : [`This does not cover ${quoteAlerts(rest, MAX_DIALOG_ALERTS)}.`]),
      'Safety checks and updates still take it into account, and the weekly report counts it.',
    ],
    against: isAlert(incident?.labels.alertname, 'PveApplicationRestart')
      ? ['A guest is never restarted without this warning. Later failures of its applications will ring instead.']
      : [],
    facts: covered.map(({ id }) => id),
  }
}

export function previewEndSilence(daemon: Daemon, silenceId: number): PreviewDetails {
  const found = daemon.alerting?.silences().find((silence) => silence.id === silenceId)
  if (found === undefined)
    return refusedPreview('unknown-silence', `Silence ${silenceId} does not exist or has expired.`)
  const surroundings = readSurroundings(daemon)
  const name = nameSilence(found, surroundings)
  if (isIgnoreRule(found)) return { will: [`${capitalize(name)} will be reported again.`] }
  if (describeMutedGuest(daemon, found.matchers) !== undefined)
    return { will: [`Alerts about ${name} will be sent again, including those that are still firing.`] }
  const silenced = surroundings.firing.filter(({ muted }) => muted?.by === 'silence' && muted.id === silenceId)
  const reported = silenced.length === 0 ? 'what is still firing' : quoteAlerts(silenced, MAX_DIALOG_ALERTS)
  return {
    will: [`The silence for ${name} (created by ${found.by}) will end. You will be notified of ${reported}.`],
  }
}
