type AuditCodeDefinition = { readonly severity: FindingSeverity; readonly why: string }

/** All findings that the audit can report. A test checks that docs/audit.md matches this table. */
export const AUDIT_CODES = {
  'fence-near': {
    severity: 'critical',
    why: 'The journal shows that the node’s watchdog is about to reset the node, with no sign of recovery since.',
  },
  'stale-marker': {
    severity: 'critical',
    why: 'watchdog-mux exited with clients connected. The device may still be counting down, and watchdog-mux cannot start again.',
  },
  'device-unfed': {
    severity: 'critical',
    why: 'A running watchdog device resets the machine unless a process feeds it.',
  },
  'time-bomb': {
    severity: 'warning',
    why: 'watchdog-mux opens the device at boot and keeps it open, with or without HA. If it is killed, suspended or starved for ten seconds, the node resets.',
  },
  'self-fence-active': {
    severity: 'info',
    why: 'This is normal with HA. Keep it in mind before you restart a network switch.',
  },
  softdog: {
    severity: 'info',
    why: 'softdog is a timer inside the kernel, so it stops when the kernel does.',
  },
  nowayout: {
    severity: 'info',
    why: 'A watchdog device with nowayout set cannot be stopped: even a clean exit of watchdog-mux resets the node.',
  },
  'mux-missing': {
    severity: 'warning',
    why: 'HA does not start services on a node where it cannot open the watchdog.',
  },
  'watchdog-unseen': {
    severity: 'info',
    why: 'Without the journal or SSH, the audit cannot check what would reset the node.',
  },
  'guest-watchdog-unfed': {
    severity: 'warning',
    why: 'The timer starts only when a program in the guest opens the device. Until then a hung VM stays hung.',
  },
  'guest-watchdog-unseen': {
    severity: 'info',
    why: 'Only the guest agent can show whether a VM’s watchdog device is being fed.',
  },
  'ha-unrecoverable': {
    severity: 'warning',
    why: 'HA chooses a node without checking its storage, bridges or devices, so the guest stays down after a node failure.',
  },
  'ha-recovery-uncertain': {
    severity: 'info',
    why: 'Whether the guest starts depends on the node that HA chooses, or on something that the watchdog cannot see.',
  },
  'ha-disarmed': { severity: 'warning', why: 'While HA is disarmed, it will not recover guests if a node fails.' },
  'rearm-overdue': { severity: 'critical', why: 'Until HA is re-armed, it will not recover guests if a node fails.' },
  'quorum-lost': {
    severity: 'critical',
    why: 'Without quorum nothing can be changed, and nodes with active HA reset themselves.',
  },
  'next-loss-fences': {
    severity: 'critical',
    why: 'Without quorum, every node with active HA resets itself within about 80 s and takes its guests down.',
  },
  'next-loss-costs-quorum': {
    severity: 'warning',
    why: 'Without quorum no guest can be started or moved and nothing can be changed.',
  },
  'votes-missing': {
    severity: 'warning',
    why: 'With votes missing, the cluster can tolerate fewer failures.',
  },
  'ups-phase-fences': {
    severity: 'critical',
    why: 'The nodes that should keep running would reset themselves in the middle of a power failure.',
  },
  'not-seen': {
    severity: 'warning',
    why: 'The watchdog postpones power cycles until it can query the cluster state.',
  },
  'runs-on-cluster': {
    severity: 'warning',
    why: 'If the node that runs the watchdog fails, the watchdog goes down too and cannot power-cycle it. The watchdog may also be migrated or stopped like any other guest.',
  },
  'power-device-on-cluster': {
    severity: 'critical',
    why: 'The power device may be down along with the node that needs a power cycle.',
  },
  'name-server-on-cluster': {
    severity: 'warning',
    why: 'Without a name server, the watchdog cannot reach power strips, mail servers or chat services by name.',
  },
  'gateway-on-cluster': {
    severity: 'warning',
    why: 'If the gateway fails, notifications cannot leave the local network.',
  },
  'channel-on-cluster': {
    severity: 'warning',
    why: 'A cluster failure could also take down the service that should report it.',
  },
  'all-channels-on-cluster': {
    severity: 'critical',
    why: 'If the cluster fails, you will get no alerts.',
  },
  'no-channel': { severity: 'critical', why: 'You will not receive any alerts.' },
  'one-channel': { severity: 'warning', why: 'If the only notification channel fails, you will get no alerts.' },
  'nobody-outside': {
    severity: 'warning',
    why: 'If the watchdog or its network fails, alerts stop, and everything appears to be healthy.',
  },
  'no-drill': { severity: 'warning', why: 'A channel that has not been tested recently may have stopped working.' },
  'drill-failed': { severity: 'critical', why: 'Real alerts may not be delivered either.' },
  'no-endpoint': { severity: 'warning', why: 'The cluster is not monitored.' },
  'one-endpoint': {
    severity: 'warning',
    why: 'If the only endpoint fails, the watchdog cannot query the cluster and will postpone power cycles.',
  },
  'node-without-endpoint': {
    severity: 'info',
    why: 'The watchdog cannot compare the cluster state on this node with what the other nodes report.',
  },
  'certificate-unchecked': {
    severity: 'warning',
    why: 'The API token could be sent to a server that impersonates the node.',
  },
  'token-lacks': { severity: 'warning', why: 'The features that need these privileges do not work.' },
  'token-too-strong': {
    severity: 'warning',
    why: 'A leaked token could do more harm than necessary.',
  },
  'fping-missing': {
    severity: 'info',
    why: 'Without fping, the watchdog falls back to ping, which probes one host at a time and is slow with many hosts.',
  },
  'state-on-tmpfs': {
    severity: 'critical',
    why: 'After a reboot the watchdog would not know which outlets it turned off, and pending notifications would be lost.',
  },
  'image-unpinned': {
    severity: 'info',
    why: 'The same tag may point to a different version after the next pull.',
  },
  'api-open': {
    severity: 'info',
    why: 'Names, addresses, outlets and alerts give an intruder useful information about the network.',
  },
} as const satisfies Record<string, AuditCodeDefinition>
export type AuditCode = keyof typeof AUDIT_CODES

export type FindingSeverity = 'info' | 'warning' | 'critical'
