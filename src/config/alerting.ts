import type { AlertPolicy, ChannelPolicy } from '../core/alerts/policy.ts'
import { DEAD_HOST_INHIBITIONS } from '../core/alerts/routing/muting.ts'
import { HOUR_MS } from '../core/time.ts'
import { exactTypeChecker } from './exactly.ts'
import { receiverSchema, routeSchema } from './schema/alerts.ts'
import type { ParsedChannel } from './schema/channels.ts'
import type { ParsedFile } from './schema/configuration.ts'

/** The alerting configuration. The `settings` of each entry are parsed by the integration's own schema. */
export type AlertingConfiguration = Pick<ParsedFile, 'alerts' | 'hooks' | 'relay'> & {
  readonly channels: readonly ChannelConfiguration[]
  readonly heartbeats: readonly HeartbeatConfiguration[]
  readonly expectations: ParsedFile['deadman']['expect']
}

export type ChannelConfiguration = ParsedChannel & { readonly settings: unknown }
export type HeartbeatConfiguration = Readonly<ReturnType<typeof toHeartbeatConfiguration>>
export type HooksConfiguration = NonNullable<ParsedFile['hooks']>

export function resolveAlerting({
  channels,
  alerts,
  hooks,
  relay,
  heartbeats,
  deadman,
}: ParsedFile): AlertingConfiguration {
  return {
    channels: channels.map(toChannelConfiguration),
    alerts,
    hooks,
    relay,
    heartbeats: heartbeats.map(toHeartbeatConfiguration),
    expectations: deadman.expect,
  }
}

function toChannelConfiguration(parsed: unknown): ChannelConfiguration {
  const { name, type, local, rate, buttons, sends, ...settings } = parsed as ParsedChannel
  // The default is left out, so that it does not change the digest that the instances of a pair compare.
  return { name, type, local, rate, ...(buttons && { buttons }), ...(sends === 'problems' && { sends }), settings }
}

function toHeartbeatConfiguration(parsed: unknown) {
  const { name, type, every, ...settings } = parsed as { name: string; type: string; every: number }
  return { name, type, everyMs: every, settings: settings as unknown }
}

/** Builds the alert policy from the configuration. `channels` describes the integration behind each channel. */
export function toAlertPolicy(configuration: AlertingConfiguration, channels: readonly ChannelPolicy[]): AlertPolicy {
  const { sender, drill, inhibit, disable, ring, ...alerts } = configuration.alerts
  const [first = defaultReceiver(channels), ...others] = alerts.receivers
  return exactTypeChecker<AlertPolicy>()({
    ...alerts,
    channels,
    receivers: [first, ...others],
    routes: [...alerts.routes, routeSchema.parse({ receivers: [first.name] })],
    inhibitions: [...DEAD_HOST_INHIBITIONS, ...inhibit],
    relayWaitMs: configuration.relay?.waitMs,
    disabled: disable,
    remindEveryMs: alerts.remindEveryMs ?? 4 * HOUR_MS,
    isRemindEverySet: alerts.remindEveryMs !== undefined,
    ringsWhenNeeded: ring !== 'critical',
  })
}

/**
 * Returns the default receiver, which notifies all channels at once. The channel list is added after schema validation,
 * because the schema would reject an empty or very long list.
 */
function defaultReceiver(channels: readonly ChannelPolicy[]) {
  const defaults = receiverSchema.parse({ name: 'everybody', chain: ['any'] })
  return { ...defaults, chain: channels.length === 0 ? [] : [channels.map(({ name }) => name)] }
}
