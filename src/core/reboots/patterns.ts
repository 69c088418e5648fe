/**
 * The kinds of evidence that a log line can give about the end of a boot. Patterns also check the program that logged
 * the line, because a login name or a guest's console can contain the same text.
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
  | 'kernel-version'

export type LogPattern = { readonly kind: LogMatchKind; readonly by: RegExp; readonly says: RegExp }

export const KERNEL = 'kernel'

/**
 * The messages of corosync 3, pmxcfs, pve-ha-manager 3 to 5, watchdog-mux 4 and 5, systemd 247 and later, and the
 * kernel.
 */
export const LOG_PATTERNS: readonly LogPattern[] = [
  { kind: 'quorum-lost', by: /^corosync$/, says: /^\s*\[QUORUM\] This node is within the non-primary component/ },
  { kind: 'quorum-lost', by: /^pmxcfs$/, says: /^\[status\] notice: node lost quorum$/ },
  { kind: 'quorum-back', by: /^corosync$/, says: /^\s*\[QUORUM\] This node is within the primary component/ },
  { kind: 'quorum-back', by: /^pmxcfs$/, says: /^\[status\] notice: node has quorum$/ },
  // The node is reset only if its local resource manager (LRM) loses its lock. A cluster resource manager that loses
  // `ha_manager_lock` closes its watchdog immediately (pve-ha-manager 3.6.1 to 5.2.0, PVE/HA/CRM.pm,
  // `lost_manager_lock`).
  { kind: 'lock-lost', by: /^pve-ha-lrm$/, says: /^(?:lost lock 'ha_agent_|status change \w+ => lost_agent_lock$)/ },
  {
    kind: 'lock-back',
    by: /^pve-ha-lrm$/,
    says: /^(?:successfully acquired lock 'ha_agent_|status change lost_agent_lock => )/,
  },
  { kind: 'ha-active', by: /^pve-ha-(?:lrm|crm)$/, says: /^watchdog active$/ },
  { kind: 'ha-closed', by: /^pve-ha-(?:lrm|crm)$/, says: /^watchdog closed \(disabled\)$/ },
  { kind: 'mux-started', by: /^watchdog-mux$/, says: /^Watchdog driver '/ },
  { kind: 'mux-warned', by: /^watchdog-mux$/, says: /^client (?:\(PID \d+\) )?watchdog is about to expire$/ },
  {
    kind: 'mux-averted',
    by: /^watchdog-mux$/,
    says: /^client (?:\(PID \d+\) )?watchdog was updated before expiring$/,
  },
  {
    kind: 'mux-expired',
    by: /^watchdog-mux$/,
    says: /^client (?:\(PID \d+\) )?watchdog expired - disable watchdog updates$/,
  },
  {
    kind: 'mux-client-died',
    by: /^watchdog-mux$/,
    says: /^client (?:\(PID \d+\) )?did not stop watchdog - disable watchdog updates$/,
  },
  { kind: 'mux-terminate', by: /^watchdog-mux$/, says: /^got terminate request$/ },
  { kind: 'mux-exit-active', by: /^watchdog-mux$/, says: /^exit watchdog-mux with active connections$/ },
  { kind: 'mux-exit-clean', by: /^watchdog-mux$/, says: /^clean exit$/ },
  { kind: 'mux-killed', by: /^systemd$/, says: /^watchdog-mux\.service: Main process exited, code=(?:killed|dumped)/ },
  { kind: 'device-not-stopped', by: /^kernel$/, says: /^watchdog: watchdog\d+: watchdog did not stop!$/ },
  { kind: 'softdog-fired', by: /^kernel$/, says: /^softdog: (?:Initiating system reboot|Triggered)/ },
  { kind: 'panic', by: /^kernel$/, says: /^Kernel panic - not syncing/ },
  { kind: 'stall', by: /^kernel$/, says: /^INFO: task \S+ blocked for more than \d+ seconds/ },
  { kind: 'stall', by: /^kernel$/, says: /^watchdog: BUG: soft lockup - CPU#\d+ stuck/ },
  { kind: 'stall', by: /^kernel$/, says: /^(?:NMI )?watchdog: Watchdog detected hard LOCKUP on cpu/ },
  { kind: 'stall', by: /^kernel$/, says: /^rcu: INFO: rcu_\w+ (?:self-)?detected stall/ },
  { kind: 'stall', by: /^kernel$/, says: /^(?:blk_update_request: |critical )?(?:I\/O|medium|target) error, dev \w+/ },
  { kind: 'stall', by: /^kernel$/, says: /^nvme nvme\d+: (?:I\/O \d+ .*timeout|controller is down)/ },
  // igb and igc log only the bus address, and older kernels log the port name after `NETDEV WATCHDOG:`.
  { kind: 'card-hang', by: /^kernel$/, says: /^(?:\S+ ){1,2}\S+: Detected (?:Hardware|Tx) Unit Hang/ },
  {
    kind: 'card-hang',
    by: /^kernel$/,
    says: /^(?:(?:\S+ ){0,2}\S+: )?NETDEV WATCHDOG: .*transmit queue \d+ timed out/,
  },
  { kind: 'link-up', by: /^kernel$/, says: /^(?:\S+ ){1,4}(?:NIC )?Link is Up/ },
  { kind: 'sysrq-reset', by: /^kernel$/, says: /^sysrq: Resetting$/ },
  { kind: 'shutdown-asked', by: /^pve-ha-lrm$/, says: /^got shutdown request with shutdown policy/ },
  { kind: 'lrm-reboots', by: /^pve-ha-lrm$/, says: /^reboot LRM, / },
  { kind: 'lrm-shuts-down', by: /^pve-ha-lrm$/, says: /^shutdown LRM, / },
  { kind: 'rebooting', by: /^systemd-logind$/, says: /^(?:The system will reboot now|System is rebooting)/ },
  {
    kind: 'powering-off',
    by: /^systemd-logind$/,
    says: /^(?:The system will power off now|System is powering down|System is halting)/,
  },
  { kind: 'rebooting', by: /^systemd$/, says: /^Reached target (?:reboot\.target|(?:System )?Reboot\.$)/ },
  {
    kind: 'powering-off',
    by: /^systemd$/,
    says: /^Reached target (?:(?:poweroff|halt)\.target|(?:System )?(?:Power[- ]Off|Halt)\.$)/,
  },
  { kind: 'kernel-restarts', by: /^kernel$/, says: /^reboot: Restarting system/ },
  { kind: 'kernel-powers-off', by: /^kernel$/, says: /^reboot: (?:Power down|System halted)/ },
  { kind: 'journal-stopped', by: /^systemd-journald$/, says: /^Journal stopped$/ },
  { kind: 'syslog-stopped', by: /^rsyslogd$/, says: /^\[origin .*\] exiting on signal 15\.?$/ },
  {
    kind: 'recovered-disk',
    by: /^kernel$/,
    says: /^(?:EXT4-fs \(\S+\): (?:recovery complete|INFO: recovery required)|XFS \(\S+\): (?:Starting|Ending) recovery|BTRFS info \(device \S+\): start tree-log replay|FAT-fs \(\S+\): Volume was not properly unmounted)/,
  },
  { kind: 'recovered-disk', by: /^systemd-fsck$/, says: /(?:: recovering journal$|not properly unmounted)/ },
  // The first hex digit of a machine check status shows whether the error was uncorrected (2) and enabled for reporting
  // (1). Other entries are ignored, because firmware leaves them at every boot (Linux 6.14, arch/x86/include/asm/mce.h,
  // MCI_STATUS_UC and _EN).
  {
    kind: 'hardware-failed',
    by: /^kernel$/,
    says: /^mce: \[Hardware Error\]: CPU \d+: Machine Check(?: Exception)?: [0-9a-f]+ Bank \d+: [bf][0-9a-f]{15}/,
  },
  {
    kind: 'hardware-failed',
    by: /^kernel$/,
    says: /^(?:\{\d+\})?\[Hardware Error\]: (?:event severity: fatal|System Fatal error)/,
  },
  {
    kind: 'hardware-harmless',
    by: /^kernel$/,
    says: /^(?:mce: )?(?:\{\d+\})?\[Hardware Error\]: (?:CPU \d+: Machine Check(?: Exception)?: [0-9a-f]+ Bank \d+: |event severity: |Corrected error)/,
  },
  {
    kind: 'hardware-logged',
    by: /^kernel$/,
    // BERT holds the errors that the firmware saved from the previous boot (Linux 6.14, drivers/acpi/apei/bert.c).
    says: /^(?:mce: \[Hardware Error\]: Machine check events logged|BERT: Error records from previous boot:)/,
  },
  {
    kind: 'journal-unclean',
    by: /^systemd-journald$/,
    says: /corrupted or uncleanly shut down, renaming and replacing/,
  },
  { kind: 'pstore', by: /^systemd-pstore$/, says: /^PStore dmesg-\S+ moved to / },
  // The node package logs these lines after it reads pstore (deploy/node/lib/witnesses.sh).
  { kind: 'pstore-panic', by: /^proxmox-watchdog-node$/, says: /^pstore: Kernel panic - not syncing/ },
  { kind: 'pstore-softdog', by: /^proxmox-watchdog-node$/, says: /^pstore: softdog: Initiating system reboot/ },
  { kind: 'kernel-version', by: /^kernel$/, says: /^Linux version \S+/ },
]
