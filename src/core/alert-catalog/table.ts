import { formatClusterSuffix } from '../format.ts'
import { MINUTE_MS, SECOND_MS } from '../time.ts'
import type { ObservedAlert } from './built-in-types.ts'
import type { CheckAlertName } from './names.ts'

// The alerts that other components raise and clear with an `observed` input. They do not read the state, whose types
// need their names. All other alerts are declared in alerts/own/ and checks/.

/** Without this, removing `pair` from the configuration would leave its alerts firing forever. */
const resolveUnlessRaisedAgain = (isTakeover: boolean) =>
  isTakeover ? undefined : 'The problem has not recurred since the watchdog was restarted.'

export const PREDICTION_ALERTS = {
  ProxmoxHostUnprotected: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'observed',
    means:
      'In `act` mode, healthy hosts would not be power-cycled if they hung, for a reason that has lasted for `heldAlertAfter`.',
    // The delays depend on the configuration and on what can be predicted: see what-if/unprotected-alerts.ts.
    forMs: 0,
    keepFiringMs: 0,
    isReportedOnce: true,
    summary: (_subject, _facts, { hosts }) => `${hosts} would not be recovered after a hang`,
    resolution: 'The recovery is no longer blocked.',
  },
} satisfies Record<string, ObservedAlert>

export const GUEST_ALERTS = {
  ProxmoxGuestHung: {
    severity: 'critical',
    stake: 'availability',
    about: 'guest',
    kind: 'observed',
    means: 'A VM or its QEMU process is hung and is not being reset, or its watchdog device has paused it.',
    hasOwnEvent: true,
    forMs: 0,
    keepFiringMs: 0,
    summary: (subject, { guestTitle, hang }, _labels, onlyNode) => {
      const [cluster = '', ...id] = subject.split('/')
      return `VM ${guestTitle ?? id.join('/')}${formatClusterSuffix(cluster, onlyNode)} ${hang === 'of-process' ? 'does not respond' : 'is hung'}`
    },
    resolution: 'The VM is no longer considered hung.',
  },
} satisfies Record<string, ObservedAlert>

export const DELIVERY_ALERTS = {
  WatchdogChannelFailing: {
    severity: 'warning',
    about: 'channel',
    kind: 'observed',
    means: 'A notification channel has not accepted any messages for 15 minutes.',
    // The alert fires immediately, because a channel is only reported as failing after 15 minutes of failures.
    forMs: 0,
    keepFiringMs: 0,
    summary: (channel) => `Notification channel ${channel} is not accepting messages`,
    resolution: 'The channel is accepting messages again.',
  },
  WatchdogDeadLetters: {
    severity: 'warning',
    about: 'channel',
    kind: 'observed',
    means: 'Messages for a notification channel were permanently rejected, or expired before they could be delivered.',
    forMs: 0,
    keepFiringMs: 0,
    summary: (channel) => `Messages for ${channel === '' ? 'a channel' : channel} could not be delivered`,
    resolution: 'There are no more undelivered messages.',
  },
  WatchdogUplinkDown: {
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    kind: 'observed',
    means: 'The internet connection is down, so no external notification channel is reachable.',
    forMs: 2 * MINUTE_MS,
    keepFiringMs: MINUTE_MS,
    summary: () => 'The internet connection is down: alerts are queued',
    resolution: 'External channels can be reached again.',
  },
  WatchdogDnsFailing: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'observed',
    means:
      'For six minutes, a name server has failed to resolve names, or has been down without being watched as an application. Remembered addresses are used. If a channel has none, the alert is critical and does not wait.',
    forMs: 0,
    keepFiringMs: MINUTE_MS,
    summary(_subject, _facts, { server, name }) {
      if (server === undefined) return 'The name server cannot resolve names'
      return `The name server ${name === undefined ? server : `${name} (${server})`} is down`
    },
    resolution: 'Names are being resolved again.',
  },
  WatchdogDrillFailed: {
    severity: 'critical',
    stake: 'protection',
    about: 'watchdog',
    kind: 'observed',
    means: 'The last alert delivery drill failed on at least one channel, so real alerts may fail there too.',
    forMs: 0,
    keepFiringMs: 0,
    summary: () => 'The alert delivery drill failed',
    resolution: 'The last drill succeeded.',
  },
} satisfies Record<string, ObservedAlert>

export const INSTANCE_ALERTS = {
  WatchdogEtcdUnavailable: {
    severity: 'critical',
    stake: 'availability',
    about: 'instance',
    kind: 'observed',
    means:
      'A watchdog instance cannot use etcd, or no instance is the leader. The affected instance will not turn off outlets or shut anything down.',
    forMs: 5 * SECOND_MS,
    keepFiringMs: MINUTE_MS,
    summary: (name) => `Watchdog instance ${name} cannot use etcd`,
    resolution: 'etcd is available again.',
    resolveAtStart: resolveUnlessRaisedAgain,
  },
  WatchdogPairDegraded: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'observed',
    means: 'Another watchdog instance is not responding or could not take over, or too few instances are running.',
    forMs: 2 * MINUTE_MS,
    keepFiringMs: MINUTE_MS,
    summary: () => 'Not all watchdog instances are healthy',
    resolution: 'All instances are healthy.',
    resolveAtStart: resolveUnlessRaisedAgain,
  },
  WatchdogPairFlapping: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'observed',
    means: 'The leader of the watchdog instances has changed four times in 30 minutes.',
    forMs: 0,
    keepFiringMs: 0,
    summary: () => 'Leadership keeps changing between the watchdog instances',
    resolution: 'The watchdog instances have a stable leader again.',
    resolveAtStart: resolveUnlessRaisedAgain,
  },
  WatchdogPairMismatch: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'observed',
    means: 'The watchdog instances have different configurations or versions, or two instances have the same name.',
    forMs: 10 * MINUTE_MS,
    keepFiringMs: 0,
    summary: () => 'The watchdog instances have conflicting configurations, versions or names',
    resolution: 'The watchdog instances are consistent again.',
    resolveAtStart: resolveUnlessRaisedAgain,
  },
  WatchdogNodeLeftDisarmed: {
    severity: 'critical',
    stake: 'protection',
    about: 'node',
    kind: 'observed',
    means: 'A node’s watchdog device should have been armed again five minutes ago. The watchdog keeps trying.',
    forMs: 0,
    keepFiringMs: 0,
    summary: (subject, _facts, _labels, onlyNode) => {
      const [cluster = '', node = 'a node'] = subject.split('/')
      return `The watchdog device on ${node}${formatClusterSuffix(cluster, onlyNode)} is still disarmed`
    },
    resolution: 'The watchdog device is armed again.',
  },
} satisfies Record<string, ObservedAlert>

export type ObservedAlertName =
  | keyof (typeof PREDICTION_ALERTS & typeof GUEST_ALERTS & typeof DELIVERY_ALERTS & typeof INSTANCE_ALERTS)
  | CheckAlertName

/** Returns the link to the alert's section in docs/runbook.md. */
export function buildRunbookLink(name: string): string {
  return `docs/runbook.md#${name.toLowerCase()}`
}
