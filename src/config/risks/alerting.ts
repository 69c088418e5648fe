import { listChannelRisks } from '../../core/audit/notification-findings.ts'
import type { AlertingTargets } from '../../core/audit/types.ts'
import { formatList, formatTruncatedList, stripFinalPeriod } from '../../core/format.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import type { Configuration } from '../configuration.ts'
import { URL_CHANNEL_TYPE } from '../schema/channels.ts'
import type { Secret } from '../secret.ts'
import type { RiskRule } from './rule.ts'

export function listAlertingTargets({ alerting }: Configuration): AlertingTargets {
  return {
    channels: alerting.channels.map(({ name }) => name),
    heartbeats: alerting.heartbeats.map(({ name }) => name),
    hasRelay: alerting.relay !== undefined,
  }
}

export const fewChannelsRisk: RiskRule = (configuration) =>
  configuration.mode === 'act' ? listChannelRisks(listAlertingTargets(configuration)) : []

/** Warns about routes that match critical alerts but have no receivers. Such alerts are recorded but never sent. */
export const droppedCriticalAlertsRisk: RiskRule = ({ alerting }) => {
  const { routes } = alerting.alerts
  const droppingRoutes = routes.flatMap(({ receivers, severities }, index) => {
    const matchesCritical =
      severities.length === 0 || severities.includes('critical') || severities.includes('emergency')
    return receivers.length === 0 && matchesCritical ? [`route ${index + 1}`] : []
  })
  if (droppingRoutes.length === 0) return []
  const sentence = `Alerts that match ${formatTruncatedList(droppingRoutes)} will not be sent anywhere, even if they are critical.`
  return [createRisk('critical-to-nobody', sentence, { subjects: droppingRoutes })]
}

/** Warns about channels that no receiver uses. Such channels only receive emergency alerts and test messages. */
export const unusedChannelRisk: RiskRule = ({ alerting }) => {
  const { channels, alerts } = alerting
  if (alerts.receivers.length === 0) return []
  const usedChannels = new Set(alerts.receivers.flatMap(({ chain }) => chain.flat()))
  const unusedChannels = channels.filter(({ name }) => !usedChannels.has(name)).map(({ name }) => name)
  if (unusedChannels.length === 0) return []
  return [createRisk('channel-unused', `No receiver sends alerts to ${formatTruncatedList(unusedChannels)}.`)]
}

/**
 * Warns about invalid channel URLs. The schema cannot validate the URLs, because they are secrets and are not read
 * during loading. A missing secret is reported by a separate rule.
 */
export const invalidChannelUrlRisk: RiskRule = ({ alerting }, { revealSecrets = false, findUrlProblem }) => {
  if (!revealSecrets || findUrlProblem === undefined) return []
  return alerting.channels.flatMap(({ name, type, settings }) => {
    const url = type === URL_CHANNEL_TYPE ? (settings as { readonly url?: Secret }).url : undefined
    const urlError = url === undefined || isSecretMissing(url) ? undefined : findUrlProblem(url)
    if (urlError === undefined) return []
    return [createRisk('channel-url', `The channel ${name} cannot be used: ${urlError}.`)]
  })
}

export const missingButtonsRisk: RiskRule = ({ alerting }, { revealSecrets = false, findButtonProblem }) => {
  if (!revealSecrets) return []
  return alerting.channels.flatMap((channel) => {
    const problem = findButtonProblem?.(channel)
    if (problem === undefined) return []
    return [createRisk('channel-buttons', `The channel ${channel.name} has no buttons: ${stripFinalPeriod(problem)}.`)]
  })
}

/** Each channel reads its own presses, and a bot ends the request of one reader when that of another arrives. */
export const sharedBotRisk: RiskRule = ({ alerting }, { revealSecrets = false, inspectButtons }) => {
  if (!revealSecrets) return []
  const channelsByBot = Map.groupBy(alerting.channels, (channel) => inspectButtons?.(channel).bot)
  return [...channelsByBot].flatMap(([bot, channels]) => {
    if (bot === undefined || channels.length < 2) return []
    const subjects = channels.map(({ name }) => name)
    const sentence = `The channels ${formatList(subjects)} have buttons on the same bot. A bot has one reader, so their buttons would stop working at the first ring.`
    const remedy = 'Give each channel its own bot, or list all the chats in one channel.'
    return [createRisk('channel-buttons', sentence, { cause: 'shared-bot', subjects, remedy })]
  })
}

function isSecretMissing(secret: Secret): boolean {
  try {
    secret.reveal()
    return false
  } catch {
    return true
  }
}
