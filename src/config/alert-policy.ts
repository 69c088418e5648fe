import type { AlertPolicy, ChannelPolicy, InhibitionPolicy } from '../core/alerts/policy.ts'
import type { AlertingConfiguration } from './alerting.ts'
import { exactly } from './exactly.ts'
import { receiver, route } from './schema/alerts.ts'

/**
 * A dead host inhibits alerts of what depends on it: its guests and services, by whatever label they name it. What is
 * said of its power is not inhibited: that is what is being done about it.
 */
const DEAD_HOST: InhibitionPolicy = {
  source: ['alertname=~"ProxmoxHostDown|ProxmoxHostWedged|PveNodeOffline"'],
  target: ['alertname!~"Proxmox.*|Outlet.*|PowerDevice.*|Watchdog.*|PveNodeOffline"'],
  equal: ['host', 'host=node', 'host=instance', 'host=hostname'],
}

/** What deciding about alerts needs of a configuration. `channels` say what their integrations are. */
export function toAlertPolicy(configuration: AlertingConfiguration, channels: readonly ChannelPolicy[]): AlertPolicy {
  const { sender, drill, inhibit, disable, ...alerts } = configuration.alerts
  const [first = everybody(channels), ...others] = alerts.receivers
  return exactly<AlertPolicy>()({
    ...alerts,
    channels,
    receivers: [first, ...others],
    routes: [...alerts.routes, route.parse({ receivers: [first.name] })],
    inhibitions: [DEAD_HOST, ...inhibit],
    relayWaitMs: configuration.relay?.waitMs,
    disabled: disable,
  })
}

/** The receiver where none is configured: every channel at once, be they none or more than a written chain may have. */
function everybody(channels: readonly ChannelPolicy[]) {
  const defaults = receiver.parse({ name: 'everybody', chain: ['any'] })
  return { ...defaults, chain: channels.length === 0 ? [] : [channels.map(({ name }) => name)] }
}
