import type {
  Alert,
  AlertingReport,
  AlertingSummary,
  AlertReport,
  Delivery as DeliveryView,
  Drill,
  DrillChannelResult,
  NotificationChannel,
  Silence as SilenceView,
} from '../../api/alerts.ts'
import type { Delivery, Incident, Silence } from '../../core/alert-catalog/types.ts'
import type { At } from '../../core/time.ts'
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
import { futureTimeFromWallMs, mapDefined, pastTimeFromWallMs, toIsoTimestamp } from './moments.ts'

export function alertOf(incident: Incident, now: At): Alert {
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
    muted: mapDefined(muted, ({ by, id, sinceMs }) => ({ by, id, since: pastTimeFromWallMs(sinceMs, now) })),
    reminder: mapDefined(remindAtMs, (ms) => futureTimeFromWallMs(ms, now)),
  }
}

export function alertReportOf({ incident, timeline, deliveries, folded }: IncidentDetail, now: At): AlertReport {
  return {
    alert: alertOf(incident, now),
    timeline: timeline.map(({ atMs, kind, sentence }) => ({ at: toIsoTimestamp(atMs), kind, sentence })),
    deliveries: deliveries.map((delivery) => deliveryOf(delivery, now)),
    inhibits: folded,
    extra: mapDefined(incident.extra, (extra) => ({ ...extra })),
  }
}

export function silenceOf({ id, matchers, startsMs, endsMs, by, comment }: Silence, now: At): SilenceView {
  const started = pastTimeFromWallMs(startsMs, now)
  return { id, matchers: [...matchers], started, ends: futureTimeFromWallMs(endsMs, now), by, comment }
}

/**
 * Converts a delivery for the API. It omits `frozen` and `progress`, which are internal to the notifier and may be
 * large.
 */
export function deliveryOf(delivery: Delivery, now: At): DeliveryView {
  const { id, channel, receiver, step, severity, state, attempts, plain, digest, lastError } = delivery
  const waits = state === 'queued' || state === 'sending'
  return {
    id,
    channel,
    receiver,
    step,
    severity,
    state,
    created: pastTimeFromWallMs(delivery.createdMs, now),
    due: waits ? futureTimeFromWallMs(delivery.dueMs, now) : undefined,
    expires: waits ? futureTimeFromWallMs(delivery.expiresMs, now) : undefined,
    attempts,
    plain,
    digest,
    delivered: mapDefined(delivery.deliveredMs, (ms) => pastTimeFromWallMs(ms, now)),
    lastError: mapDefined(lastError, ({ code, sentence }) => ({ code, sentence })),
  }
}

export function alertingOf(status: AlertingStatus, now: At): AlertingReport {
  return {
    firing: { ...status.firing },
    inbox: status.inbox,
    channels: status.channels.map((channel) => channelOf(channel, now)),
    drill: mapDefined(status.drill, (drill) => drillOf(drill, now)),
    drillWorked: mapDefined(lastGoodDrillMs(status), (ms) => pastTimeFromWallMs(ms, now)),
    drillDue: mapDefined(status.drillDueMs, (ms) => futureTimeFromWallMs(ms, now)),
    heartbeatsOut: status.heartbeatsOut.map((heartbeat) => outgoingHeartbeatOf(heartbeat, now)),
    heartbeatsIn: status.heartbeatsIn.map((heartbeat) => incomingHeartbeatOf(heartbeat, now)),
    hooks: Object.fromEntries(Object.entries(status.hooks).map(([hook, results]) => [hook, { ...results }])),
  }
}

export function alertingSummaryOf(status: AlertingStatus, now: At): AlertingSummary {
  const away = status.channels.flatMap(({ channel, failingSinceMs, servers = [] }) =>
    servers.flatMap(({ name, awaySinceMs }) =>
      awaySinceMs === undefined || failingSinceMs !== undefined
        ? []
        : [{ channel, server: name, since: pastTimeFromWallMs(awaySinceMs, now) }],
    ),
  )
  const sum = (of: (channel: ChannelStatus) => number) => status.channels.reduce((total, each) => total + of(each), 0)
  return {
    firing: { ...status.firing },
    inbox: status.inbox,
    queued: sum(({ queued }) => queued),
    dead: sum(({ dead }) => dead),
    channels: configuredChannels(status).length,
    failing: status.channels.flatMap(({ channel, failingSinceMs }) =>
      failingSinceMs === undefined ? [] : [{ channel, since: pastTimeFromWallMs(failingSinceMs, now) }],
    ),
    away: away.length === 0 ? undefined : away,
    drill: mapDefined(status.drill, ({ startedMs, ok }) => ({ started: pastTimeFromWallMs(startedMs, now), ok })),
  }
}

/** Returns the start time of the last successful drill, which may be the most recent drill or an earlier one. */
export function lastGoodDrillMs({ drill, drillOkMs }: AlertingStatus): number | undefined {
  return drill?.ok === true ? drill.startedMs : drillOkMs
}

export function drillOf({ startedMs, ok, legs }: DrillReport, now: At): Drill {
  return { started: pastTimeFromWallMs(startedMs, now), ok, legs: legs.map(drillChannelResultOf) }
}

export function drillChannelResultOf({
  channel,
  ok,
  proof,
  latencyMs,
  sentence,
}: ChannelTestResult): DrillChannelResult {
  return { channel, ok, proof, latencyMs, sentence }
}

function channelOf(channel: ChannelStatus, now: At): NotificationChannel {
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
    servers: mapDefined(channel.servers, (servers) => servers.map((server) => serverOf(server, now))),
  }
}

function serverOf({ name, awaySinceMs, trouble }: ServerStatus, now: At) {
  return {
    name,
    away: mapDefined(awaySinceMs, (ms) => ({ since: pastTimeFromWallMs(ms, now), error: trouble && { ...trouble } })),
  }
}

function outgoingHeartbeatOf({ name, type, lastSentMs, lastOk, sentence }: OutgoingHeartbeatStatus, now: At) {
  return { name, type, last: mapDefined(lastSentMs, (ms) => pastTimeFromWallMs(ms, now)), ok: lastOk, sentence }
}

function incomingHeartbeatOf({ name, state, sentence, lastMs, periodMs, dueMs }: IncomingHeartbeatStatus, now: At) {
  const last = mapDefined(lastMs, (ms) => pastTimeFromWallMs(ms, now))
  return { name, state, sentence, last, periodMs, due: mapDefined(dueMs, (ms) => futureTimeFromWallMs(ms, now)) }
}
