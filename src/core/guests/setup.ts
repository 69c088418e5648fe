import { GUEST_SYSTEMS, type GuestSystem } from '../state/features/guests.ts'

/** Identifies the guest OS from the `id` that the agent reports, which on Linux is `ID` from os-release(5). */
export function guestSystemFromOsId(id: string): GuestSystem | undefined {
  if (/^(?:almalinux|rocky|rhel|centos|fedora)$/.test(id)) return 'alma'
  return id === 'mswindows' ? 'windows' : GUEST_SYSTEMS.find((system) => system === id)
}

/**
 * A script that makes systemd feed the i6300esb watchdog, now and after each boot. It installs a systemd unit, which
 * does nothing if the device is missing or another program already feeds it.
 *
 * Static configuration files would not be enough: modules-load.d does not load blacklisted modules, and /dev/watchdog0
 * may be a different watchdog.
 */
export const WATCHDOG_FEED_SCRIPT = String.raw`cat >/usr/local/sbin/feed-i6300esb <<'EOF'
#!/bin/sh -e
modprobe i6300esb
for timer in /sys/class/watchdog/*; do
  grep -qs i6300ESB "$timer/identity" || continue
  grep -qx inactive "$timer/state" || continue
  mkdir -p /run/systemd/system.conf.d
  printf '[Manager]\nRuntimeWatchdogSec=60\nWatchdogDevice=/dev/%s\n' \
    "$(basename "$timer")" >/run/systemd/system.conf.d/zz-i6300esb.conf
  systemctl daemon-reexec
done
EOF
chmod 755 /usr/local/sbin/feed-i6300esb
cat >/etc/systemd/system/feed-i6300esb.service <<'EOF'
[Unit]
Description=Let systemd feed the i6300esb watchdog
[Service]
Type=oneshot
ExecStart=/usr/local/sbin/feed-i6300esb
[Install]
WantedBy=multi-user.target
EOF
systemctl enable feed-i6300esb.service
/usr/local/sbin/feed-i6300esb`

const MODULE_INSTALL_COMMANDS = {
  debian: `# The cloud kernel lacks the module. If this installs a kernel, remove
# the linux-image-*cloud* packages afterwards and reboot.
modinfo -n i6300esb || apt-get install -y linux-image-amd64 </dev/null`,
  ubuntu: `# If this installs a kernel, reboot into it afterwards.
modinfo -n i6300esb || apt-get install -y linux-image-generic </dev/null`,
  alma: 'modinfo -n i6300esb || dnf install -y "kernel-modules-$(uname -r)" </dev/null',
}

const WINDOWS_SETUP_SCRIPT = String.raw`# Windows has no driver for this watchdog: use guests.recover instead.
# In PowerShell: start the agent, answer pings, restart after a stop error.
Set-Service QEMU-GA -StartupType Automatic -Status Running
Enable-NetFirewallRule -Name FPS-ICMP4-ERQ-In
Set-ItemProperty HKLM:\SYSTEM\CurrentControlSet\Control\CrashControl AutoReboot 1`

/**
 * Returns the setup commands to run as administrator in the guest. If the OS is unknown, returns commands that work on
 * any Linux system with systemd.
 */
export function guestSetupScript(system: GuestSystem | undefined): string {
  if (system === undefined) return WATCHDOG_FEED_SCRIPT
  return system === 'windows' ? WINDOWS_SETUP_SCRIPT : `${MODULE_INSTALL_COMMANDS[system]}\n${WATCHDOG_FEED_SCRIPT}`
}
