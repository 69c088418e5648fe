import type { AuditCode } from '../../core/audit/codes.ts'

const TITLES: Readonly<Partial<Record<AuditCode, string>>> = {
  'fence-near': 'A node is about to reset itself',
  'stale-marker': 'watchdog-mux exited while it was in use',
  'device-unfed': 'A watchdog device is running and nothing feeds it',
  'time-bomb': 'A stalled watchdog-mux would reset the node',
  'self-fence-active': 'Nodes reset themselves if they lose quorum',
  softdog: 'The node watchdog is only a software timer',
  nowayout: 'The node watchdog cannot be stopped',
  'mux-missing': 'watchdog-mux is not running',
  'watchdog-unseen': 'The watchdog of a node could not be checked',
  'guest-watchdog-unfed': 'The watchdog of a VM is not in use',
  'guest-watchdog-unseen': 'The watchdog of a VM could not be checked',
  'ha-disarmed': 'HA is disarmed',
  'rearm-overdue': 'HA should have been armed again',
  'quorum-lost': 'The cluster has no quorum',
  'next-loss-fences': 'One more failure would reset the remaining nodes',
  'next-loss-costs-quorum': 'One more failure would cost quorum',
  'votes-missing': 'Quorum votes are missing',
  'ups-phase-fences': 'The power failure plan would reset running nodes',
  'not-seen': 'The cluster cannot be read',
  'runs-on-cluster': 'The watchdog runs on the cluster that it guards',
  'power-device-on-cluster': 'A power device depends on the cluster',
  'name-server-on-cluster': 'The name server runs on the cluster',
  'gateway-on-cluster': 'The gateway runs on the cluster',
  'channel-on-cluster': 'A notification channel runs on the cluster',
  'all-channels-on-cluster': 'Every notification channel runs on the cluster',
  'no-channel': 'Nobody is notified',
  'one-channel': 'Notifications have no fallback',
  'nobody-outside': 'Nothing watches the watchdog',
  'no-drill': 'Notifications have not been tested recently',
  'drill-failed': 'The last notification drill failed',
  'no-endpoint': 'The cluster has no API endpoint',
  'one-endpoint': 'The cluster is read through a single node',
  'node-without-endpoint': 'A node is not read directly',
  'certificate-unchecked': 'A certificate is not verified',
  'token-lacks': 'The API token lacks privileges',
  'token-too-strong': 'The API token has more privileges than it needs',
  'fping-missing': 'fping is not installed',
  'state-on-tmpfs': 'The state would not survive a reboot',
  'image-unpinned': 'The container image is not pinned',
  'api-open': 'The API can be read without a login',
}

/** Returns the heading of an audit finding. */
export function auditTitleOf(code: string): string {
  return TITLES[code as AuditCode] ?? code
}
