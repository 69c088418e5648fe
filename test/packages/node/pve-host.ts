import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll } from 'vitest'
import { buildNodeDeb } from '../../../src/clients/ssh/node-package/deb.ts'
import { cannotBootHost, DebianHost, makeKey } from '../../peers/debian-host.ts'

export const NAME = 'proxmox-watchdog-node'
export const GAUGES = `/var/lib/prometheus/node-exporter/${NAME}.prom`

export const noHost = cannotBootHost()
if (noHost !== undefined) console.warn(`skipped: the package for nodes: ${noHost}`)

/** The units have the conditions of pve-manager 9.2.11 and qemu-server 9.2.6. The programs are stand-ins. */
const PROXMOX = {
  '/usr/lib/systemd/system/pve-guests.service': `[Unit]
ConditionPathExists=/usr/bin/pvesh
RefuseManualStart=true
RefuseManualStop=true
PartOf=test-boot.target
[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutSec=infinity
ExecStart=/usr/bin/pvesh --nooutput create /nodes/localhost/startall
ExecStop=/usr/bin/pvesh --nooutput create /nodes/localhost/stopall
`,
  // Starts and stops pve-guests as a boot does, much more cheaply.
  '/usr/lib/systemd/system/test-boot.target': '[Unit]\nWants=pve-guests.service\nAfter=pve-guests.service\n',
  '/usr/lib/systemd/system/multi-user.target.d/pve.conf': '[Unit]\nWants=qmeventd.service pve-guests.service\n',
  '/usr/lib/systemd/system/qmeventd.service':
    '[Unit]\nBefore=pve-guests.service\nStartLimitIntervalSec=0\n[Service]\nType=forking\nExecStart=/usr/sbin/qmeventd /var/run/qmeventd.sock\n',
  '/usr/sbin/qmeventd': `#!/bin/sh
[ -p /run/qmp ] || mkfifo /run/qmp
while read -r vmid event; do [ "$1" != -v ] || echo "$vmid: got QMP event: $event"; done <>/run/qmp &
`,
  '/usr/bin/pvesh': '#!/bin/sh\nbasename "$3" >>/var/log/guests\n',
  '/usr/bin/pveversion': '#!/bin/sh\necho "pve-manager/8.4.1/2a5fa54a8503f96d (running kernel: $(uname -r))"\n',
  // Prints the table of pve-storage 9.1.7, which exits with 0 even if a storage is offline.
  '/usr/sbin/pvesm': `#!/bin/sh
[ "$*" = status ] || exit 255
nas=$(cat /etc/nas-state)
if [ "$nas" = hangs ]; then trap '' TERM; touch /run/pvesm-hangs; sleep 9999; fi
[ "$nas" = active ] || echo "storage 'nas' is not online" >&2
printf '%-10s %10s %10s %15s %15s %15s %8s\\n' Name Type Status 'Total (KiB)' 'Used (KiB)' 'Available (KiB)' % \\
  elsewhere zfspool disabled 0 0 0 N/A nas nfs "$nas" 0 0 0 0.00% nas-2 nfs active 10 1 9 10.00%
`,
  '/etc/nas-state': 'active\n',
  '/var/lib/prometheus/node-exporter/.keep': '',
}

/** A Debian with real systemd, dpkg, sshd and ifupdown2 that imitates a Proxmox node for the tests of one suite. */
export class PveHost {
  host!: DebianHost
  folder = ''

  constructor() {
    beforeAll(async () => {
      this.folder = mkdtempSync(join(tmpdir(), 'watchdog-node-'))
      this.host = await DebianHost.boot({ name: 'pve1', keyFile: makeKey(join(this.folder, 'key')), files: PROXMOX })
    })
    afterAll(async () => {
      await this.host?.stop()
      rmSync(this.folder, { recursive: true, force: true })
    })
  }

  must(commands: string): Promise<string> {
    return this.host.must(commands)
  }

  write(path: string, content: string | Buffer): void {
    writeFileSync(this.host.debian.path(path), content, { mode: String(content).startsWith('#!') ? 0o755 : 0o644 })
  }

  /** Installs the package with dpkg and stops its timers, so that only the test runs it. */
  install(version = '1.0'): Promise<string> {
    this.write('/run/node.deb', buildNodeDeb(version, new Date('2025-01-01')))
    return this.must(`dpkg --install /run/node.deb; systemctl stop '${NAME}-*.timer'`)
  }

  configure(settings: Readonly<Record<string, string | number>>): void {
    this.write(
      `/etc/default/${NAME}`,
      Object.entries(settings)
        .map(([key, value]) => `${key}='${value}'\n`)
        .join(''),
    )
  }

  /** Returns what the package has logged since the last call, in the format of the Proxmox API. */
  journal(): Promise<string> {
    return this.must(`journalctl --sync; journalctl -q -b -t ${NAME} --cursor-file /run/cursor`)
  }

  gauges(): Promise<string> {
    return this.must(`${NAME} refresh; cat ${GAUGES}`)
  }

  async status(): Promise<string> {
    return (await this.host.root(`${NAME} status`)).output
  }
}
