/**
 * The kinds of log message that help explain a reboot. Each pattern matches both the text and the program that logged
 * it. The text alone is not enough, because it could also appear in a login name or in a guest's console output.
 */
export type LogMatchKind =
  | 'quorum-lost'
  | 'quorum-back'
  | 'lock-lost'
  | 'lock-back'
  | 'ha-active'
  | 'ha-closed'
  | 'mux-warned'
  | 'mux-averted'
  | 'mux-expired'
  | 'mux-client-died'
  | 'mux-terminate'
  | 'mux-exit-active'
  | 'mux-exit-clean'
  | 'mux-killed'
  | 'mux-started'
  | 'device-not-stopped'
  | 'softdog-fired'
  | 'panic'
  | 'stall'
  | 'card-hang'
  | 'link-up'
  | 'sysrq-reset'
  | 'shutdown-asked'
  | 'lrm-reboots'
  | 'lrm-shuts-down'
  | 'rebooting'
  | 'powering-off'
  | 'sleeping'
  | 'awake'
  | 'kernel-restarts'
  | 'kernel-powers-off'
  | 'journal-stopped'
  | 'syslog-stopped'
  | 'recovered-disk'
  | 'journal-unclean'
  | 'hardware-failed'
  | 'hardware-logged'
  | 'hardware-harmless'
  | 'pstore'
  | 'pstore-panic'
  | 'pstore-softdog'
  | 'timer-fired'
  | 'kernel-version'

export type LogPattern = {
  readonly kind: LogMatchKind
  readonly programPattern: RegExp
  readonly messagePattern: RegExp
}

export const KERNEL = 'kernel'

/**
 * The patterns for log messages from corosync 3, pmxcfs, pve-ha-manager 3 to 5, watchdog-mux 4 and 5, systemd 247 and
 * later, and the kernel.
 */
export const LOG_PATTERNS: readonly LogPattern[] = [
  {
    kind: 'quorum-lost',
    programPattern: /^corosync$/,
    messagePattern: /^\s*\[QUORUM\] This node is within the non-primary component/,
  },
  { kind: 'quorum-lost', programPattern: /^pmxcfs$/, messagePattern: /^\[status\] notice: node lost quorum$/ },
  {
    kind: 'quorum-back',
    programPattern: /^corosync$/,
    messagePattern: /^\s*\[QUORUM\] This node is within the primary component/,
  },
  { kind: 'quorum-back', programPattern: /^pmxcfs$/, messagePattern: /^\[status\] notice: node has quorum$/ },
  // The node is reset only if its local resource manager (LRM) loses its lock. A cluster resource manager that loses
  // `ha_manager_lock` closes its watchdog immediately (pve-ha-manager 3.6.1 to 5.2.0, PVE/HA/CRM.pm,
  // `lost_manager_lock`).
  {
    kind: 'lock-lost',
    programPattern: /^pve-ha-lrm$/,
    messagePattern: /^(?:lost lock 'ha_agent_|status change \w+ => lost_agent_lock$)/,
  },
  {
    kind: 'lock-back',
    programPattern: /^pve-ha-lrm$/,
    messagePattern: /^(?:successfully acquired lock 'ha_agent_|status change lost_agent_lock => )/,
  },
  { kind: 'ha-active', programPattern: /^pve-ha-(?:lrm|crm)$/, messagePattern: /^watchdog active$/ },
  { kind: 'ha-closed', programPattern: /^pve-ha-(?:lrm|crm)$/, messagePattern: /^watchdog closed \(disabled\)$/ },
  { kind: 'mux-started', programPattern: /^watchdog-mux$/, messagePattern: /^Watchdog driver '/ },
  {
    kind: 'mux-warned',
    programPattern: /^watchdog-mux$/,
    messagePattern: /^client (?:\(PID \d+\) )?watchdog is about to expire$/,
  },
  {
    kind: 'mux-averted',
    programPattern: /^watchdog-mux$/,
    messagePattern: /^client (?:\(PID \d+\) )?watchdog was updated before expiring$/,
  },
  {
    kind: 'mux-expired',
    programPattern: /^watchdog-mux$/,
    messagePattern: /^client (?:\(PID \d+\) )?watchdog expired - disable watchdog updates$/,
  },
  {
    kind: 'mux-client-died',
    programPattern: /^watchdog-mux$/,
    messagePattern: /^client (?:\(PID \d+\) )?did not stop watchdog - disable watchdog updates$/,
  },
  { kind: 'mux-terminate', programPattern: /^watchdog-mux$/, messagePattern: /^got terminate request$/ },
  {
    kind: 'mux-exit-active',
    programPattern: /^watchdog-mux$/,
    messagePattern: /^exit watchdog-mux with active connections$/,
  },
  { kind: 'mux-exit-clean', programPattern: /^watchdog-mux$/, messagePattern: /^clean exit$/ },
  {
    kind: 'mux-killed',
    programPattern: /^systemd$/,
    messagePattern: /^watchdog-mux\.service: Main process exited, code=(?:killed|dumped)/,
  },
  {
    kind: 'device-not-stopped',
    programPattern: /^kernel$/,
    messagePattern: /^watchdog: watchdog\d+: watchdog did not stop!$/,
  },
  {
    kind: 'softdog-fired',
    programPattern: /^kernel$/,
    messagePattern: /^softdog: (?:Initiating system reboot|Triggered)/,
  },
  { kind: 'panic', programPattern: /^kernel$/, messagePattern: /^Kernel panic - not syncing/ },
  { kind: 'stall', programPattern: /^kernel$/, messagePattern: /^INFO: task .+ blocked .*for more than \d+ seconds/ },
  { kind: 'stall', programPattern: /^kernel$/, messagePattern: /^watchdog: BUG: soft lockup - CPU#\d+ stuck/ },
  {
    kind: 'stall',
    programPattern: /^kernel$/,
    messagePattern: /^(?:NMI )?watchdog: (?:CPU\d+: )?Watchdog detected hard LOCKUP on cpu/,
  },
  { kind: 'stall', programPattern: /^kernel$/, messagePattern: /^rcu: INFO: rcu_\w+ (?:self-)?detected stall/ },
  {
    kind: 'stall',
    programPattern: /^kernel$/,
    messagePattern: /^(?:blk_update_request: |critical )?(?:I\/O|medium|target) error, dev \w+/,
  },
  {
    kind: 'stall',
    programPattern: /^kernel$/,
    messagePattern: /^nvme nvme\d+: (?:I\/O \d+ .*timeout|controller is down)/,
  },
  // The message prefix varies: the igb and igc drivers log only the bus address, and older kernels log the port name
  // after `NETDEV WATCHDOG:`.
  {
    kind: 'card-hang',
    programPattern: /^kernel$/,
    messagePattern: /^(?:\S+ ){1,2}\S+: Detected (?:Hardware|Tx) Unit Hang/,
  },
  {
    kind: 'card-hang',
    programPattern: /^kernel$/,
    messagePattern: /^(?:(?:\S+ ){0,2}\S+: )?NETDEV WATCHDOG: .*transmit queue \d+ timed out/,
  },
  { kind: 'link-up', programPattern: /^kernel$/, messagePattern: /^(?:\S+ ){1,4}(?:NIC )?Link is Up/ },
  { kind: 'sysrq-reset', programPattern: /^kernel$/, messagePattern: /^sysrq: Resetting$/ },
  {
    kind: 'shutdown-asked',
    programPattern: /^pve-ha-lrm$/,
    messagePattern: /^got shutdown request with shutdown policy/,
  },
  { kind: 'sleeping', programPattern: /^systemd-logind$/, messagePattern: /^The system will (?:suspend|hibernate)/ },
  {
    kind: 'sleeping',
    programPattern: /^systemd-sleep$/,
    messagePattern: /^(?:Suspending system|Entering sleep state|Performing sleep operation)/,
  },
  {
    kind: 'awake',
    programPattern: /^systemd-sleep$/,
    messagePattern:
      /^(?:System resumed|System returned from sleep|Failed to suspend system|Failed to put system to sleep)/,
  },
  { kind: 'lrm-reboots', programPattern: /^pve-ha-lrm$/, messagePattern: /^reboot LRM, / },
  { kind: 'lrm-shuts-down', programPattern: /^pve-ha-lrm$/, messagePattern: /^shutdown LRM, / },
  {
    kind: 'rebooting',
    programPattern: /^systemd-logind$/,
    messagePattern: /^(?:The system will reboot now|System is rebooting)/,
  },
  {
    kind: 'powering-off',
    programPattern: /^systemd-logind$/,
    messagePattern: /^(?:The system will power off now|System is powering down|System is halting)/,
  },
  {
    kind: 'rebooting',
    programPattern: /^systemd$/,
    messagePattern: /^Reached target (?:reboot\.target|(?:System )?Reboot\.$)/,
  },
  {
    kind: 'powering-off',
    programPattern: /^systemd$/,
    messagePattern: /^Reached target (?:(?:poweroff|halt)\.target|(?:System )?(?:Power[- ]Off|Halt)\.$)/,
  },
  { kind: 'kernel-restarts', programPattern: /^kernel$/, messagePattern: /^reboot: Restarting system/ },
  { kind: 'kernel-powers-off', programPattern: /^kernel$/, messagePattern: /^reboot: (?:Power down|System halted)/ },
  { kind: 'journal-stopped', programPattern: /^systemd-journald$/, messagePattern: /^Journal stopped$/ },
  { kind: 'syslog-stopped', programPattern: /^rsyslogd$/, messagePattern: /^\[origin .*\] exiting on signal 15\.?$/ },
  {
    kind: 'recovered-disk',
    programPattern: /^kernel$/,
    messagePattern:
      /^(?:EXT4-fs \(\S+\): (?:recovery complete|INFO: recovery required)|XFS \(\S+\): (?:Starting|Ending) recovery|BTRFS info \(device \S+\): start tree-log replay|FAT-fs \(\S+\): Volume was not properly unmounted)/,
  },
  {
    kind: 'recovered-disk',
    programPattern: /^systemd-fsck$/,
    messagePattern: /(?:: recovering journal$|not properly unmounted)/,
  },
  // Matches uncorrected machine check errors. Their status starts with the hex digit `b` or `f`, so the "uncorrected
  // error" and "reporting enabled" bits (0x2 and 0x1) are set. Other machine check errors are ignored, because firmware
  // can leave stale ones at every boot. See MCI_STATUS_UC and MCI_STATUS_EN in Linux 6.14, arch/x86/include/asm/mce.h.
  {
    kind: 'hardware-failed',
    programPattern: /^kernel$/,
    messagePattern:
      /^mce: \[Hardware Error\]: CPU \d+: Machine Check(?: Exception)?: [0-9a-f]+ Bank \d+: [bf][0-9a-f]{15}/,
  },
  {
    kind: 'hardware-failed',
    programPattern: /^kernel$/,
    messagePattern: /^(?:\{\d+\})?\[Hardware Error\]: (?:event severity: fatal|System Fatal error)/,
  },
  {
    kind: 'hardware-harmless',
    programPattern: /^kernel$/,
    messagePattern:
      /^(?:mce: )?(?:\{\d+\})?\[Hardware Error\]: (?:CPU \d+: Machine Check(?: Exception)?: [0-9a-f]+ Bank \d+: |event severity: |Corrected error)/,
  },
  {
    kind: 'hardware-logged',
    programPattern: /^kernel$/,
    // The ACPI Boot Error Record Table (BERT) holds the errors that the firmware saved from the previous boot (Linux
    // 6.14, drivers/acpi/apei/bert.c).
    messagePattern: /^(?:mce: \[Hardware Error\]: Machine check events logged|BERT: Error records from previous boot:)/,
  },
  {
    kind: 'journal-unclean',
    programPattern: /^systemd-journald$/,
    messagePattern: /corrupted or uncleanly shut down, renaming and replacing/,
  },
  { kind: 'pstore', programPattern: /^systemd-pstore$/, messagePattern: /^PStore dmesg-\S+ moved to / },
  // The proxmox-watchdog-node package logs these lines after it reads pstore (deploy/node/lib/witnesses.sh).
  {
    kind: 'pstore-panic',
    programPattern: /^proxmox-watchdog-node$/,
    messagePattern: /^pstore: Kernel panic - not syncing/,
  },
  {
    kind: 'pstore-softdog',
    programPattern: /^proxmox-watchdog-node$/,
    messagePattern: /^pstore: softdog: Initiating system reboot/,
  },
  { kind: 'timer-fired', programPattern: /^proxmox-watchdog-node$/, messagePattern: /^hardware timer: reset the node/ },
  { kind: 'kernel-version', programPattern: /^kernel$/, messagePattern: /^Linux version \S+/ },
]
