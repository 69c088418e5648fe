import { RUNS_IN_REMEDY_WITHOUT_FILE } from '../variable-advice.ts'

export type RiskDeclaration = {
  /** The usual severity. `info` is for an offer, a note, or something that has not been tested. */
  readonly severity: 'info' | 'warning' | 'critical'
  /** The heading and the explanation that the audit shows. */
  readonly title?: string
  readonly impact?: string
  /** The way out, as a sentence. If it depends on the site, the code that finds the risk supplies it or the command. */
  readonly remedy?: string
  /** Replaces `remedy` if only environment variables configure the watchdog, and they offer another way out. */
  readonly remedyWithoutFile?: string
  /** The arguments of the proxmox-watchdog command that removes the risk, or a call of systemctl. */
  readonly command?: string
  /** Set if it takes more hardware, another layout or act mode to remove the risk. */
  readonly isLimit?: true
}

/** Every risk that the watchdog knows, by topic. */
export const RISK_CATALOG = {
  /** A step of the set-up is missing. */
  installation: {
    'restart-needed': { severity: 'warning', command: 'systemctl restart proxmox-watchdog' },
    'no-hosts': { severity: 'warning', command: 'setup' },
    'no-proxmox': { severity: 'warning', command: 'setup proxmox' },
    'dry-run': { severity: 'warning', command: 'setup act' },
  },
  /** A host that hangs would stay down, or a healthy one would be cut. */
  hang: {
    'no-power-device': { severity: 'warning', command: 'setup power', isLimit: true },
    'no-reset': { severity: 'warning', command: 'setup ssh --ssh-for timer', isLimit: true },
    'unrecoverable-host': { severity: 'warning' },
    'host-failure': { severity: 'warning' },
    'no-wedged-cycle': { severity: 'warning', command: 'setup power --cycle-wedged-hosts' },
    'no-card-reset': { severity: 'warning', command: 'setup ssh --reset-hung-cards' },
    'node-package-idle': { severity: 'warning', command: 'nodes install --all' },
    'outlet-unproven': { severity: 'warning' },
    'runs-in-unmatched': { severity: 'warning', remedyWithoutFile: RUNS_IN_REMEDY_WITHOUT_FILE },
    'never-recovered': {
      severity: 'warning',
      remedy: 'Add the other nodes as endpoints with `proxmox-watchdog setup proxmox`.',
    },
    'no-reference': {
      severity: 'warning',
      remedy:
        'Add the gateway and a device beyond the network switch under `references`: `- { name: gateway, address: ADDRESS }`.',
    },
    'reference-is-host': {
      severity: 'warning',
      remedy: 'Choose a reference that is not power-cycled, such as the gateway.',
    },
    'runs-here': { severity: 'warning', isLimit: true },
    'carrier-unknown': {
      severity: 'warning',
      remedy:
        'Run `proxmox-watchdog setup proxmox`, which detects the host or asks for it (`runsHere: true`, or `runsIn: none`). For a pod that moves, `recovery.acceptSelfCut` (ACCEPT_SELF_CUT=true) accepts the risk instead.',
      remedyWithoutFile: RUNS_IN_REMEDY_WITHOUT_FILE,
    },
    'single-probe': { severity: 'warning', remedy: 'Add a second probe of a different type, such as `icmp`.' },
    'kernel-only': {
      severity: 'warning',
      remedy: 'Add a probe that tests a service, such as `https` (Proxmox, port 8006) or `tcp` with a banner.',
    },
    'shared-address': {
      severity: 'warning',
      remedy: 'Give each host its own address.',
      remedyWithoutFile: 'Give each host its own address in HOSTS.',
    },
    'address-mistyped': { severity: 'warning' },
    'quick-to-cut': { severity: 'warning' },
    'boot-grace-short': {
      severity: 'warning',
      remedy:
        'Raise `recovery.bootGrace` above the longest boot time that you have seen, including file system checks.',
    },
    'off-hold-short': { severity: 'warning', remedy: 'Set `recovery.offHold` to `10s` or more.' },
    'day-limit-first': {
      severity: 'info',
      remedy: 'Raise `recovery.maxCyclesPerDay`, or lower `recovery.maxCyclesPerOutage`.',
      remedyWithoutFile: 'Lower MAX_POWER_CYCLES. Raising the daily limit needs a configuration file.',
    },
    'power-device-on-cluster': {
      severity: 'critical',
      title: 'A power device depends on the cluster',
      impact: 'The power device may be down along with the node that needs a power cycle.',
    },
    'runs-on-cluster': {
      severity: 'info',
      title: 'The watchdog runs on the cluster that it monitors',
      impact:
        'If the node that runs the watchdog fails, the watchdog goes down too and cannot power-cycle it. The watchdog may also be migrated or stopped like any other guest.',
    },
  },
  /** A guest would stay down. */
  guests: {
    'no-guest-restart': { severity: 'warning', command: 'setup proxmox --restart-guests' },
    'guest-stays-down': { severity: 'warning', remedy: 'Turn on "Start at boot" in the guest’s options in Proxmox.' },
    'no-vm-reset': { severity: 'info', command: 'setup proxmox --reset-hung-vms' },
    'guest-watchdog-unfed': {
      severity: 'warning',
      title: 'A VM’s watchdog is not in use',
      impact:
        'The timer starts only when a program in the guest opens the device. Until then, the device cannot reset a hung VM.',
    },
    'guest-watchdog-unseen': {
      severity: 'info',
      title: 'A VM’s watchdog could not be checked',
      impact: 'Only the guest agent can show whether a VM’s watchdog device is being fed.',
      remedy: 'Run `proxmox-watchdog guests watchdog status GUEST` to see why.',
    },
    'ha-unrecoverable': {
      severity: 'warning',
      title: 'HA would be unable to restart a guest',
      impact:
        'HA chooses a node without checking its storage, bridges or devices, so the guest would stay down after a node failure.',
    },
    'ha-recovery-uncertain': {
      severity: 'info',
      title: 'HA may fail to restart a guest',
      impact:
        'Whether the guest starts depends on the node that HA chooses, or on something that the watchdog cannot see.',
      remedy:
        'Run `proxmox-watchdog what-if` for details. A strict HA rule keeps a guest on the nodes that can run it.',
    },
    'ha-disarmed': {
      severity: 'warning',
      title: 'HA is disarmed',
      impact: 'While HA is disarmed, it will not recover guests if a node fails.',
      remedy: 'When maintenance is finished, run `proxmox-watchdog node-watchdog arm NODE`.',
    },
    'rearm-overdue': {
      severity: 'critical',
      title: 'HA should have been re-armed by now',
      impact: 'Until HA is re-armed, it will not recover guests if a node fails.',
      remedy:
        'The watchdog will keep retrying. See `proxmox-watchdog proxmox check`, or run `ha-manager crm-command arm-ha` on a node.',
    },
  },
  /** The power failure plan would not shut everything down as intended. */
  shutdown: {
    'power-failure-watched': {
      severity: 'warning',
      remedy: 'Add the hosts with `proxmox-watchdog setup ups --ups-hosts HOST,HOST`.',
    },
    'stopped-guest-boots': {
      severity: 'warning',
      remedy: 'Turn off "Start at boot" for guests that HA manages. HA does not need it.',
    },
    'ha-stays-armed': {
      severity: 'critical',
      title: 'The power failure plan would cause running nodes to reset',
      impact: 'The nodes that should keep running would reset themselves in the middle of a power failure.',
      remedy: 'Allow the watchdog to disarm HA. Run `proxmox-watchdog proxmox check` to see what is missing.',
    },
    'no-access': { severity: 'critical', command: 'proxmox role' },
    'no-way-down': {
      severity: 'critical',
      remedy:
        'For a Proxmox node, configure its API under `proxmox`, with `ssh` as a fallback in case the API refuses the shutdown. For a NAS or any other host, add `ssh` to its entry under `ups.hosts`.',
    },
    'login-failed': { severity: 'critical', command: 'ups rehearse' },
    'shutdown-unchecked': {
      severity: 'warning',
      remedy:
        'In the host’s `ssh` under `ups.hosts`, set `forcedCommand: false` if the login has an ordinary shell, or `forcedCommand: true` if every session shuts the host down.',
    },
    'too-short': { severity: 'critical', remedy: 'Take load off the UPS, or replace its battery.' },
    'off-delay-short': { severity: 'warning' },
    'no-alert-on-battery': { severity: 'warning', isLimit: true },
    'plan-needs-etcd': {
      severity: 'info',
      remedy:
        'Run a majority of the etcd members and one watchdog instance on machines that the plan does not shut down.',
    },
    'carries-us': { severity: 'info' },
  },
  /** Something would stay off after a power failure. */
  return: {
    'no-way-up': { severity: 'critical' },
    'plan-cannot-finish': { severity: 'critical' },
    'circular-dependency': {
      severity: 'critical',
      remedy: 'Move the disks and CD images of such a guest to local storage.',
    },
    'stays-off': { severity: 'warning' },
    'start-failed': { severity: 'warning', remedy: 'Set its firmware to "Power On" after AC loss, and test it again.' },
    'firmware-stays-off': { severity: 'warning', remedy: 'Set its firmware to "Power On" after AC loss.' },
    'boot-untested': {
      severity: 'info',
      remedy:
        'Set the firmware to "Power On" after AC loss, not "Last State". Shut the host down and unplug it for a minute. If it then boots, accept this risk.',
    },
    'no-nut-primary': {
      severity: 'warning',
      remedy: 'Run upsmon as `primary`, with POWERDOWNFLAG, on the machine that the UPS is connected to.',
    },
    'primary-on-other-ups': { severity: 'warning', isLimit: true },
    'upsmon-fault': {
      severity: 'warning',
      remedy: 'Update NUT to 2.8.2 or newer. Until then, restart nut-monitor after each battery test.',
      isLimit: true,
    },
    'ups-off-untested': {
      severity: 'info',
      remedy:
        'In act mode, run `upsmon -c fsd` on the primary, which shuts everything down. If the site comes back, accept this risk.',
    },
    'plan-stops-watchdog': { severity: 'warning' },
    'outlet-stays-off': { severity: 'warning' },
  },
  /** The cluster would lose quorum. */
  quorum: {
    'quorum-lost': {
      severity: 'critical',
      title: 'The cluster has no quorum',
      impact: 'Without quorum, the cluster configuration is read-only, and nodes with active HA reset themselves.',
      remedy: 'Bring the missing nodes or the QDevice back online, and check the network between them.',
    },
    'next-loss-fences': {
      severity: 'critical',
      title: 'One more failure would reset the remaining nodes',
      impact: 'Without quorum, every node with active HA resets itself within about 80 s and takes its guests down.',
      isLimit: true,
    },
    'next-loss-costs-quorum': {
      severity: 'warning',
      title: 'One more failure would cause a loss of quorum',
      impact: 'Without quorum, guests cannot be started or migrated, and the cluster configuration is read-only.',
      isLimit: true,
    },
    'votes-missing': {
      severity: 'warning',
      title: 'Quorum votes are missing',
      impact: 'With votes missing, the cluster can tolerate fewer failures.',
      remedy: 'Bring the missing nodes or the QDevice back online.',
    },
  },
  /** A node would reset itself. */
  reset: {
    'fence-near': {
      severity: 'critical',
      title: 'A node is about to reset itself',
      impact:
        'The journal shows that the node’s watchdog is about to reset it, and there has been no sign of recovery.',
      remedy:
        'Check the node’s network and corosync now. This is the last chance to move important guests off the node.',
    },
    'stale-marker': {
      severity: 'critical',
      title: 'watchdog-mux exited while it was in use',
      impact:
        'watchdog-mux exited with clients connected. The device may still be counting down, and watchdog-mux cannot start again.',
      remedy: 'Migrate the guests off the node and reboot it. Do not start anything that opens the watchdog device.',
    },
    'device-unfed': {
      severity: 'critical',
      title: 'A watchdog device is running but is not being fed',
      impact: 'A running watchdog device resets the machine unless a process feeds it.',
      remedy: 'Expect the node to reset when the device’s timeout expires. Find out which program opened the device.',
    },
    'time-bomb': {
      severity: 'warning',
      title: 'A stalled watchdog-mux would reset the node',
      impact:
        'watchdog-mux opens the device at boot and keeps it open, with or without HA. If it is killed, suspended or starved for ten seconds, the node resets.',
      remedy: 'Never kill or stop watchdog-mux manually.',
    },
    'self-fence-active': {
      severity: 'info',
      title: 'Nodes reset themselves if they lose quorum',
      impact: 'Self-fencing is normal with HA, but keep it in mind before you restart a network switch.',
    },
    softdog: {
      severity: 'info',
      title: 'The node watchdog is only a software timer',
      impact: 'softdog is a software timer in the kernel, so it stops working if the kernel hangs.',
    },
    nowayout: {
      severity: 'info',
      title: 'The node watchdog cannot be stopped',
      impact:
        'A watchdog device with nowayout set cannot be stopped: even a clean exit of watchdog-mux resets the node.',
      remedy: 'Do not stop watchdog-mux on this node except to reboot. Remove nowayout from the kernel module options.',
    },
    'mux-missing': {
      severity: 'warning',
      title: 'watchdog-mux is not running',
      impact: 'HA does not start services on a node where it cannot open the watchdog.',
    },
    'watchdog-unseen': {
      severity: 'info',
      title: 'A node’s watchdog could not be checked',
      impact: 'Without the journal or SSH, the audit cannot check what would reset the node.',
      remedy: 'Grant Sys.Syslog on /nodes (see `proxmox-watchdog proxmox check`), and configure `ssh` under `proxmox`.',
    },
  },
  /** An alert would not reach the owner. */
  alerts: {
    'no-channel': {
      severity: 'critical',
      title: 'Alerts are not sent anywhere',
      impact: 'You will not receive any alerts.',
      command: 'setup notifications',
    },
    'one-channel': {
      severity: 'warning',
      title: 'Notifications have no fallback',
      impact: 'If the only notification channel fails, you will get no alerts.',
      command: 'setup notifications',
    },
    'nobody-outside': {
      severity: 'warning',
      title: 'The watchdog is not monitored externally',
      impact: 'If the watchdog or its network fails, you will get no alerts and everything will appear to be healthy.',
      command: 'setup notifications',
    },
    'no-alert-path': {
      severity: 'warning',
      remedy:
        'Add a heartbeat to an external service, which alerts you when the watchdog falls silent, or a channel that does not need that host.',
      command: 'setup notifications',
    },
    'critical-to-nobody': {
      severity: 'warning',
      remedy: 'Add a receiver to the route, or limit the route with `severity: [info, warning]`.',
    },
    'channel-unused': {
      severity: 'info',
      remedy: 'Add each unused channel to a `chain` under `alerts.receivers`, or remove it.',
    },
    'channel-url': { severity: 'warning', remedy: 'Correct its URL; docs/configuration.md lists the formats.' },
    'channel-buttons': { severity: 'warning', remedy: 'Correct the channel’s settings, or remove its `buttons`.' },
    'name-server-on-cluster': {
      severity: 'warning',
      title: 'The name server runs on the cluster',
      impact:
        'Without a name server, the watchdog depends on the addresses that it remembers, which may become outdated.',
    },
    'gateway-on-cluster': {
      severity: 'warning',
      title: 'The gateway runs on the cluster',
      impact: 'If the gateway fails, notifications cannot leave the local network.',
    },
    'channel-on-cluster': {
      severity: 'warning',
      title: 'A notification channel runs on the cluster',
      impact: 'A cluster failure could also take down the service that should report it.',
    },
    'all-channels-on-cluster': {
      severity: 'critical',
      title: 'Every notification channel runs on the cluster',
      impact: 'If the cluster fails, you will get no alerts.',
    },
    'no-drill': {
      severity: 'warning',
      title: 'Notifications have not been tested recently',
      impact: 'A channel that has not been tested recently may have stopped working.',
      remedy: 'Run `proxmox-watchdog alerts drill` to test every channel.',
    },
    'drill-failed': {
      severity: 'critical',
      title: 'The last notification drill failed',
      impact: 'Real alerts may also fail to be delivered.',
      remedy: 'Run `proxmox-watchdog alerts drill` to test every channel.',
    },
  },
  /** The watchdog could not query or change a cluster. */
  access: {
    'not-seen': {
      severity: 'warning',
      title: 'The cluster could not be queried',
      impact: 'The watchdog postpones power cycles until it can query the cluster state.',
      remedy: 'Run `proxmox-watchdog proxmox check` to see which endpoint is failing and why.',
    },
    'no-endpoint': {
      severity: 'warning',
      title: 'The cluster has no API endpoint',
      impact: 'The cluster is not monitored.',
      command: 'setup proxmox',
    },
    'one-endpoint': {
      severity: 'warning',
      title: 'The cluster is queried through only one node',
      impact: 'If the only endpoint fails, the watchdog cannot query the cluster and will postpone power cycles.',
      command: 'setup proxmox',
    },
    'node-without-endpoint': {
      severity: 'info',
      title: 'A node has no working API endpoint',
      impact: 'The watchdog cannot compare this node’s cluster status with what the other nodes report.',
      remedy: 'Add the node’s address to the cluster’s endpoints with `proxmox-watchdog setup proxmox`.',
    },
    'token-lacks': {
      severity: 'warning',
      title: 'The API token lacks privileges',
      impact: 'The features that need these privileges do not work.',
    },
  },
  /** A secret, or control of the watchdog, could fall into other hands. */
  security: {
    'certificate-unchecked': {
      severity: 'warning',
      title: 'Certificate verification is disabled',
      impact: 'The API token could be sent to a server that impersonates the node.',
      remedy: 'Pin the fingerprint shown by `proxmox-watchdog proxmox check`.',
    },
    'token-too-strong': {
      severity: 'warning',
      title: 'The API token has more privileges than it needs',
      impact: 'A leaked token could do more harm than necessary.',
    },
    'token-root-in-vms': { severity: 'warning' },
    'api-open': {
      severity: 'info',
      title: 'The metrics can be read without a login',
      impact: 'Names, addresses, outlets and alerts give an intruder useful information about the network.',
      remedy: 'Set `http.read: login`, and give Prometheus a token from `tokens add`.',
    },
    'etcd-open': {
      severity: 'warning',
      remedy: 'Use https with `pair.tls` or `pair.login`, as described in docs/pair.md.',
    },
    'tls-unverified': {
      severity: 'warning',
      remedy: 'Pin the server’s certificate, or configure the CA that signed it.',
    },
    'secret-in-clear': {
      severity: 'warning',
      remedy:
        'Set `http.tls`, or listen on 127.0.0.1 behind a TLS proxy. Otherwise, make sure that the network is trusted.',
    },
    'secret-readable': { severity: 'warning' },
    'file-writable': { severity: 'warning' },
  },
  /** The watchdog would not run as intended on its machine. */
  service: {
    'state-out-of-reach': { severity: 'critical' },
    'file-out-of-reach': { severity: 'critical' },
    'file-missing': { severity: 'critical', remedy: 'Create it, or correct the path.' },
    'environment-passed-over': { severity: 'critical', remedy: 'Save the file as UTF-8 without a byte order mark.' },
    'secret-missing': { severity: 'warning' },
    'secret-unusable': { severity: 'warning' },
    'secret-blank': { severity: 'warning' },
    'time-zone-unset': {
      severity: 'info',
      remedy: 'Set its variable TZ, such as TZ=Europe/Berlin in `.env` for Compose. TZ=UTC ends this warning too.',
    },
    'names-alike': {
      severity: 'info',
      remedyWithoutFile: 'If they are the same, remove one from HOSTS; otherwise rename one.',
    },
    'fping-missing': {
      severity: 'info',
      title: 'fping is not installed',
      impact:
        'Without fping, the watchdog falls back to ping, which probes one host at a time and is slow with many hosts.',
      remedy: 'Run `apt install fping`.',
    },
    'state-on-tmpfs': {
      severity: 'critical',
      title: 'The watchdog’s state would not survive a reboot',
      impact:
        'After a reboot the watchdog would not know which outlets it turned off, and pending notifications would be lost.',
      remedy: 'Move stateDirectory to persistent storage.',
      remedyWithoutFile: 'Set STATE_DIRECTORY to a directory on persistent storage, or mount a volume there.',
    },
    'image-unpinned': {
      severity: 'info',
      title: 'The container image is not pinned',
      impact: 'The same tag may point to a different version after the next pull.',
      remedy: 'Reference the image by digest: image@sha256:...',
    },
  },
} as const satisfies Record<string, Record<string, RiskDeclaration>>

export type RiskTopic = keyof typeof RISK_CATALOG
export type RiskCode = { [Topic in RiskTopic]: keyof (typeof RISK_CATALOG)[Topic] }[RiskTopic]

export const RISKS = Object.fromEntries(
  Object.entries(RISK_CATALOG).flatMap(([topic, risks]) =>
    Object.entries(risks).map(([code, declaration]) => [code, { topic, ...declaration }]),
  ),
) as Readonly<Record<RiskCode, RiskDeclaration & { readonly topic: RiskTopic }>>
