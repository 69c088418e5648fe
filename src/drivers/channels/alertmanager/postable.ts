import type { Labels } from '../../../core/alert-catalog/types.ts'
import { withOccurrenceLabel } from '../../../core/alerts/delivery/alertmanager-state.ts'
import { computeFingerprint } from '../../../core/alerts/fingerprint.ts'
import type { Message, MessageAlert } from '../../../ports/notifier.ts'
import { formatAlertTimes, isValidTimestamp, oneLine, truncate } from '../format.ts'
import { safeWebUrl } from '../links.ts'

/** The `postableAlert` type of Alertmanager's API v2 (api/v2/openapi.yaml). */
export type PostableAlert = {
  readonly labels: Labels
  readonly annotations: Labels
  readonly startsAt: string
  readonly endsAt: string
  readonly generatorURL?: string
}

/**
 * How long a one-off informational alert stays firing. Alertmanager has no one-off alerts, so the watchdog sends a
 * regular alert that expires after this time. It must exceed Alertmanager's `group_interval` (5 min by default).
 */
const NOTICE_DURATION_MS = 900_000
const MAX_PLAIN_SUMMARY_LENGTH = 200
/** How far in the future an alert's start time may be. A later start time is replaced with the current time. */
const MAX_CLOCK_SKEW_MS = 30_000

export type PostOptions = {
  /** The current time on the receiving server's clock. */
  readonly nowMs: number
  /** How long a firing alert stays active if it is not pushed again. */
  readonly firingTtlMs: number
  /**
   * Whether to send a minimal alert that Alertmanager cannot reject. Such an alert has no URL and a single annotation.
   */
  readonly useMinimalPayload: boolean
}

/**
 * Converts a message to Alertmanager alerts. A drill or test message becomes a single alert, with labels that let the
 * watchdog recognise it if Alertmanager sends it back.
 */
export function toPostableAlerts(message: Message, options: PostOptions): readonly PostableAlert[] {
  const { kind, key, severity } = message
  if (kind === 'drill')
    return [buildTestAlert({ alertname: 'WatchdogDrill', drill_id: key, severity: 'drill' }, message, options)]
  if (kind === 'test') return [buildTestAlert({ alertname: 'WatchdogTest', test_id: key, severity }, message, options)]
  return message.alerts.map((alert) => toPostableAlert(alert, message, options))
}

/** Returns the fields that are needed to look up the alert later. */
export function toAlertIdentity({ labels }: PostableAlert): {
  readonly alertname: string
  readonly fingerprint: string
} {
  return { alertname: labels.alertname ?? '', fingerprint: computeFingerprint(labels) }
}

function buildTestAlert(labels: Labels, { title, sender }: Message, { nowMs }: PostOptions): PostableAlert {
  const summary = `${oneLine(title)} (from ${oneLine(sender)})`
  return { labels, annotations: { summary }, startsAt: toIsoTime(nowMs), endsAt: toIsoTime(nowMs + NOTICE_DURATION_MS) }
}

function toPostableAlert(
  alert: MessageAlert,
  message: Message,
  { nowMs, firingTtlMs, useMinimalPayload }: PostOptions,
): PostableAlert {
  const { status, state } = alert
  const isOneOff = state?.isMoment ?? status === 'notice'
  const originalStartMs = isValidTimestamp(alert.startsMs) ? alert.startsMs : nowMs
  const startsMs = originalStartMs > nowMs + MAX_CLOCK_SKEW_MS ? nowMs : originalStartMs
  const forMs = state?.forMs ?? (isOneOff ? NOTICE_DURATION_MS : firingTtlMs)
  const isFiring = isOneOff || status === 'firing'
  // Alertmanager rejects an alert that ends before it starts, and treats an alert whose end time is in the future as
  // still firing.
  const endsMs = Math.max(startsMs, isFiring ? nowMs + forMs : Math.min(alert.endsMs ?? nowMs, nowMs))
  const address = useMinimalPayload ? undefined : (safeWebUrl(alert.link) ?? safeWebUrl(alert.pageUrl))
  const isLate = isOneOff && status === 'resolved'
  const summary = isLate ? `${alert.summary} (${formatAlertTimes(alert, message.timeZone)})` : alert.summary
  const labels = sanitizeLabels(alert.labels)
  return {
    labels: isOneOff ? withOccurrenceLabel(labels, toIsoTime(originalStartMs)) : labels,
    annotations: useMinimalPayload
      ? { summary: truncate(oneLine(summary), MAX_PLAIN_SUMMARY_LENGTH) }
      : buildAnnotations({ ...alert, summary }),
    startsAt: toIsoTime(startsMs),
    endsAt: toIsoTime(isValidTimestamp(endsMs) ? endsMs : nowMs),
    generatorURL: address,
  }
}

function buildAnnotations({ annotations, summary, description, runbookUrl }: MessageAlert): Labels {
  return sanitizeLabels({
    ...annotations,
    summary,
    description,
    ...(runbookUrl === undefined ? {} : { runbook_url: runbookUrl }),
  })
}

function toIsoTime(ms: number): string {
  return new Date(ms).toISOString()
}

/**
 * Sanitizes labels or annotations so that every Alertmanager version accepts them. Names are restricted to letters,
 * digits and underscores. Alertmanager required this until 0.28, and it is still a common default. Empty values are
 * dropped, as Alertmanager would do. Valid labels are left unchanged, so that an alert keeps its fingerprint if
 * Alertmanager routes it back to the watchdog.
 */
export function sanitizeLabels(labels: Labels): Record<string, string> {
  const sanitized = new Map<string, string>()
  const nonEmptyLabels = Object.entries(labels).filter(([, value]) => value !== '')
  for (const [name, value] of nonEmptyLabels) if (isValidLabelName(name)) sanitized.set(name, value)
  for (const [name, value] of nonEmptyLabels)
    if (!isValidLabelName(name)) sanitized.set(uniqueLabelName(sanitizeLabelName(name), sanitized), value)
  return Object.fromEntries(sanitized)
}

function isValidLabelName(name: string): boolean {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name)
}

function sanitizeLabelName(text: string): string {
  const name = text.replace(/[^A-Za-z0-9_]/g, '_')
  return isValidLabelName(name) ? name : `_${name}`
}

/** Returns an unused name, so that no value is lost if two names are equal after sanitizing. */
function uniqueLabelName(name: string, existingLabels: ReadonlyMap<string, string>): string {
  let candidate = name
  for (let count = 2; existingLabels.has(candidate); count += 1) candidate = `${name}_${count}`
  return candidate
}
