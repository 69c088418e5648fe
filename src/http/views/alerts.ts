import type {
  Alert,
  AlertingReport,
  AlertReport,
  Delivery as DeliveryView,
  Drill,
  DrillChannelResult,
  IgnoreRule,
  NotificationChannel,
  Silence as SilenceView,
} from '../../api/alerts.ts'
import type { AlertingSummary } from '../../api/status.ts'
import { joinAlertText } from '../../core/alert-catalog/text.ts'
import type { Delivery, Incident, Silence } from '../../core/alert-catalog/types.ts'
import { describeIgnoreRule, findIgnorableSubject } from '../../core/alerts/routing/ignoring.ts'
import { isIgnoreRule } from '../../core/alerts/routing/muting.ts'
import type { Instant } from '../../core/time.ts'
import { formatOnlyForPage } from '../../core/words.ts'
import {
  type AlertingStatus,
  type ChannelStatus,
  type ChannelTestResult,
  configuredChannels,
  type DrillReport,
  type IncidentDetail,
  type IncomingHeartbeatStatus,
  type OutgoingHeartbeatStatus,
  type ServerStatus,
} from '../../ports/alerting.ts'
import { futureTimeFromWallMs, mapDefined, pastTimeFromWallMs, toIsoTimestamp } from './timestamps.ts'

export function toAlertResponse(incident: Incident, now: Instant): Alert {
  const { id, status, severity, source, fingerprint, labels, annotations, link, remindAtMs } = incident
  const { acknowledged, muted } = incident
  const name = labels.alertname ?? ''
  return {
    id,
    status,
    severity,
    name,
    summary: annotations.summary || name,
    source,
    fingerprint,
    labels: { ...labels },
    annotations: { ...annotations },
    descriptionOnPage: formatOnlyForPage(incident.text && joinAlertText(incident.text)),
    link,
    started: pastTimeFromWallMs(incident.startsMs, now),
    ended: mapDefined(incident.endsMs, (ms) => pastTimeFromWallMs(ms, now)),
    updated: pastTimeFromWallMs(incident.updatedMs, now),
    notified: incident.told,
    acknowledged: mapDefined(acknowledged, ({ by, atMs, comment }) => ({
      by,
      since: pastTimeFromWallMs(atMs, now),
      comment,
    })),
    muted: mapDefined(muted, ({ sinceMs, ...cause }) => ({ ...cause, since: pastTimeFromWallMs(sinceMs, now) })),
    ignorable: findIgnorableSubject(incident),
    reminder: mapDefined(remindAtMs, (ms) => futureTimeFromWallMs(ms, now)),
  }
}

export function toAlertReport(
  { incident, timeline, deliveries, inhibitedCount }: IncidentDetail,
  now: Instant,
): AlertReport {
  return {
    alert: toAlertResponse(incident, now),
    timeline: timeline.map(({ atMs, kind, sentence }) => ({ at: toIsoTimestamp(atMs), kind, sentence })),
    deliveries: deliveries.map((delivery) => toDeliveryResponse(delivery, now)),
    inhibits: inhibitedCount,
    extra: mapDefined(incident.extra, (extra) => ({ ...extra })),
  }
}

export function toSilenceResponse({ id, matchers, startsMs, endsMs, by, comment }: Silence, now: Instant): SilenceView {
  const started = pastTimeFromWallMs(startsMs, now)
  return { id, matchers: [...matchers], started, ends: futureTimeFromWallMs(endsMs, now), by, comment }
}

/** Ignore rules are listed separately, so that a script that ends all silences leaves them alone. */
export function toSilenceList(all: readonly Silence[], now: Instant) {
  const silences = all
    .filter((silence) => !isIgnoreRule(silence))
    .map((silence) => ({ ...toSilenceResponse(silence, now), problem: silence.problem?.title }))
  const ignored = all.filter(isIgnoreRule).map((rule): IgnoreRule => {
    const { id, startsMs, by, comment } = rule
    const risk = rule.risk?.id
    return { id, what: describeIgnoreRule(rule), risk, started: pastTimeFromWallMs(startsMs, now), by, comment }
  })
  return { silences, ...(ignored.length > 0 && { ignored }) }
}

/**
 * Converts a delivery for the API. It omits `frozen` and `progress`, which are internal to the notifier and may be
 * large.
 */
export function toDeliveryResponse(delivery: Delivery, now: Instant): DeliveryView {
  const { id, channel, receiver, step, severity, state, attempts, plain, digest, lastError } = delivery
  const isPending = state === 'queued' || state === 'sending'
  return {
    id,
    channel,
    receiver,
    step,
    severity,
    state,
    created: pastTimeFromWallMs(delivery.createdMs, now),
    due: isPending ? futureTimeFromWallMs(delivery.dueMs, now) : undefined,
    expires: isPending ? futureTimeFromWallMs(delivery.expiresMs, now) : undefined,
    attempts,
    plain,
    digest,
    delivered: mapDefined(delivery.deliveredMs, (ms) => pastTimeFromWallMs(ms, now)),
    lastError: mapDefined(lastError, ({ code, sentence }) => ({ code, sentence })),
  }
}

export function toAlertingReport(status: AlertingStatus, now: Instant): AlertingReport {
  return {
    firing: { ...status.firing },
    inbox: status.inbox,
    channels: status.channels.map((channel) => toChannelResponse(channel, now)),
    drill: mapDefined(status.drill, (drill) => toDrillResponse(drill, now)),
    drillWorked: mapDefined(lastSuccessfulDrillMs(status), (ms) => pastTimeFromWallMs(ms, now)),
    drillDue: mapDefined(status.drillDueAtMs, (ms) => futureTimeFromWallMs(ms, now)),
    heartbeatsOut: status.heartbeatsOut.map((heartbeat) => toOutgoingHeartbeat(heartbeat, now)),
    heartbeatsIn: status.heartbeatsIn.map((heartbeat) => toIncomingHeartbeat(heartbeat, now)),
    hooks: Object.fromEntries(
      Object.entries(status.hookRequestCounts).map(([hook, results]) => [hook, { ...results }]),
    ),
  }
}

export function toAlertingSummary(status: AlertingStatus, now: Instant): AlertingSummary {
  const unreachableServers = status.channels.flatMap(({ channel, failingSinceMs, servers = [] }) =>
    servers.flatMap(({ name, unreachableSinceMs }) =>
      unreachableSinceMs === undefined || failingSinceMs !== undefined
        ? []
        : [{ channel, server: name, since: pastTimeFromWallMs(unreachableSinceMs, now) }],
    ),
  )
  const failingButtons = status.channels.flatMap(({ channel, buttonFailure: sentence }) =>
    sentence === undefined ? [] : [{ channel, sentence }],
  )
  const sum = (getCount: (channel: ChannelStatus) => number) =>
    status.channels.reduce((total, channel) => total + getCount(channel), 0)
  return {
    firing: { ...status.firing },
    ignored: status.ignored,
    inbox: status.inbox,
    queued: sum(({ queued }) => queued),
    dead: sum(({ dead }) => dead),
    channels: configuredChannels(status).length,
    failing: status.channels.flatMap(({ channel, failingSinceMs }) =>
      failingSinceMs === undefined ? [] : [{ channel, since: pastTimeFromWallMs(failingSinceMs, now) }],
    ),
    away: unreachableServers.length === 0 ? undefined : unreachableServers,
    failingButtons: failingButtons.length === 0 ? undefined : failingButtons,
    drill: mapDefined(status.drill, ({ startedMs, ok }) => ({ started: pastTimeFromWallMs(startedMs, now), ok })),
  }
}

/** Returns the start time of the last successful alerting drill, even if a later drill failed. */
export function lastSuccessfulDrillMs({
  drill,
  lastSuccessfulDrillAtMs: drillOkMs,
}: AlertingStatus): number | undefined {
  return drill?.ok === true ? drill.startedMs : drillOkMs
}

export function toDrillResponse({ startedMs, ok, legs }: DrillReport, now: Instant): Drill {
  return { started: pastTimeFromWallMs(startedMs, now), ok, legs: legs.map(toDrillChannelResult) }
}

export function toDrillChannelResult({
  channel,
  ok,
  proof,
  latencyMs,
  sentence,
}: ChannelTestResult): DrillChannelResult {
  return { channel, ok, proof, latencyMs, sentence }
}

function toChannelResponse(channel: ChannelStatus, now: Instant): NotificationChannel {
  const { failingSinceMs, lastError } = channel
  const error = mapDefined(lastError, ({ code, sentence }) => ({ code, sentence }))
  return {
    name: channel.channel,
    type: channel.type,
    local: channel.local,
    failing: mapDefined(failingSinceMs, (ms) => ({ since: pastTimeFromWallMs(ms, now), error })),
    queued: channel.queued,
    oldestQueued: mapDefined(channel.oldestMs, (ms) => pastTimeFromWallMs(ms, now)),
    dead: channel.dead,
    lastDelivered: mapDefined(channel.lastDeliveredMs, (ms) => pastTimeFromWallMs(ms, now)),
    delivered: channel.delivered,
    failures: { ...channel.failures },
    servers: mapDefined(channel.servers, (servers) => servers.map((server) => toServerResponse(server, now))),
  }
}

function toServerResponse({ name, unreachableSinceMs, error }: ServerStatus, now: Instant) {
  return {
    name,
    away: mapDefined(unreachableSinceMs, (ms) => ({
      since: pastTimeFromWallMs(ms, now),
      error: error && { ...error },
    })),
  }
}

function toOutgoingHeartbeat({ name, type, lastSentAtMs, lastOk, sentence }: OutgoingHeartbeatStatus, now: Instant) {
  return { name, type, last: mapDefined(lastSentAtMs, (ms) => pastTimeFromWallMs(ms, now)), ok: lastOk, sentence }
}

function toIncomingHeartbeat(
  { name, state, sentence, lastMs, periodMs, dueMs }: IncomingHeartbeatStatus,
  now: Instant,
) {
  const last = mapDefined(lastMs, (ms) => pastTimeFromWallMs(ms, now))
  return { name, state, sentence, last, periodMs, due: mapDefined(dueMs, (ms) => futureTimeFromWallMs(ms, now)) }
}
