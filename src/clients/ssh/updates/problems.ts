import { formatShortList } from '../../../core/format.ts'
import type { HostProblem } from '../../../core/state/features/update-host.ts'
import type { ScriptReport } from './report.ts'

/** The space that must stay free on each file system for dpkg's database and for logs. */
const MIN_FREE_MB = 50

/** Returns the problems that currently affect upgrading or rebooting a host. */
export function findHostProblems(node: string, report: ScriptReport): HostProblem[] {
  const found = HOST_PROBLEM_RULES.flatMap(({ code, blocks, explain }) => {
    const sentence = explain(node, report)
    return sentence === false ? [] : [{ code, blocks, sentence }]
  })
  return [...findDiskSpaceProblems(node, report, {}), ...found]
}

/**
 * Returns a problem for each file system that has too little free space. `neededMb` gives the space needed in each
 * directory. The amounts for directories on the same file system are added together.
 */
export function findDiskSpaceProblems(
  node: string,
  report: ScriptReport,
  neededMb: Readonly<Record<string, number>>,
): HostProblem[] {
  return [...Map.groupBy(report.rows('space'), ([, , mount]) => mount)].flatMap(([mount, rows]) => {
    const freeMb = Math.floor((Number(rows[0]?.[1]) * 1024) / 1e6)
    const requiredMb = Math.ceil(rows.reduce((sum, [folder = '']) => sum + (neededMb[folder] ?? 0), MIN_FREE_MB))
    if (freeMb >= requiredMb) return []
    const sentence = `${node} has ${freeMb} MB free on ${mount} and needs ${requiredMb} MB. Free some space, for example with \`apt-get clean\` or \`apt-get autoremove\`.`
    return [{ code: 'disk-full', blocks: 'upgrade', sentence }]
  })
}

export function systemdUnitState(report: ScriptReport, name: string) {
  const [, state, file] = report.rows('unit').find(([id]) => id === name) ?? []
  return { active: state === 'active', enabled: file === 'enabled', masked: file === 'masked' }
}

type HostProblemRule = Omit<HostProblem, 'sentence'> & {
  readonly explain: (node: string, report: ScriptReport) => string | false
}

const HOST_PROBLEM_RULES: readonly HostProblemRule[] = [
  {
    code: 'half-configured',
    blocks: 'upgrade',
    explain: (node, report) =>
      report.has('unfinished') &&
      `The installation of ${formatShortList(report.all('unfinished'))} on ${node} is incomplete. Run \`dpkg --configure -a\` there and fix what it reports.`,
  },
  {
    code: 'unattended-upgrades',
    blocks: 'upgrade',
    explain: (node, report) =>
      hasUnattendedUpgrades(report) &&
      `unattended-upgrades is enabled on ${node} and could restart services there while another host is down. Turn it off with 'dpkg-reconfigure unattended-upgrades'.`,
  },
  {
    code: 'balancer',
    blocks: 'upgrade',
    explain: (node, report) =>
      (systemdUnitState(report, 'proxlb').active || systemdUnitState(report, 'proxlb').enabled) &&
      `ProxLB on ${node} would move guests back to a drained host. Run \`systemctl disable --now proxlb\` there, and enable it again after the update.`,
  },
  {
    code: 'no-initrd',
    blocks: 'reboot',
    explain: (node, report) =>
      report.has('no-initrd') &&
      `Kernel ${report.get('next')} on ${node} has no initramfs. Run \`update-initramfs -c -k ${report.get('next')}\` there.`,
  },
  { code: 'dkms', blocks: 'reboot', explain: explainDkmsProblem },
  { code: 'networking', blocks: 'reboot', explain: explainNetworkingProblem },
  {
    code: 'held',
    blocks: 'nothing',
    explain: (node, report) =>
      report.has('held') &&
      `Held packages on ${node} will not be upgraded: ${formatShortList(report.all('held'))}. Release them with 'apt-mark unhold'.`,
  },
]

function hasUnattendedUpgrades(report: ScriptReport): boolean {
  const settings = report.all('unattended')
  const timer = systemdUnitState(report, 'apt-daily-upgrade.timer')
  const hasInterval = settings.some((setting) => /^interval='(?!0?')/.test(setting))
  return hasInterval && !settings.includes("enable='0'") && (timer.enabled || timer.active)
}

/**
 * Returns a message if `dkms status` failed, or if the next kernel lacks a DKMS module that the running kernel has.
 * dkms can exit with status 0 after an error, so failures are detected from its output. dkms 3 prints
 * `NAME/VERSION, KERNEL, ARCH: installed`. dkms 2 uses a comma instead of the slash.
 */
function explainDkmsProblem(node: string, report: ScriptReport): string | false {
  const lines = report.all('dkms')
  const next = report.get('next')
  if (lines.some((line) => line.startsWith('Error!'))) {
    return `'dkms status' fails on ${node}, so kernel ${next} may be missing drivers. Run the command there and fix what it reports.`
  }
  const listInstalledModules = (kernel: string | undefined) =>
    lines
      .filter((line) => line.includes(`, ${kernel}, `) && line.includes(': installed'))
      .map((line) => line.replace(/[/,].*/, ''))
  const missing = listInstalledModules(report.get('running')).filter(
    (name) => !listInstalledModules(next).includes(name),
  )
  return (
    missing.length > 0 &&
    `DKMS has not built ${formatShortList(missing)} for kernel ${next} on ${node}. Install that kernel's headers and run \`dkms autoinstall -k ${next}\`.`
  )
}

function explainNetworkingProblem(node: string, report: ScriptReport): string | false {
  if (!report.has('unit')) return `systemd on ${node} is not responding. Check \`systemctl status\` there.`
  if (!systemdUnitState(report, 'networking').enabled) {
    const isReplaced = ['systemd-networkd', 'NetworkManager'].some((name) => systemdUnitState(report, name).enabled)
    return (
      (systemdUnitState(report, 'networking').active || !isReplaced) &&
      `${node} would boot without networking: networking.service is not enabled. Run \`systemctl enable networking\` there.`
    )
  }
  if (report.has('no-interfaces')) {
    return `${node} would boot without networking: /etc/network/interfaces is missing or defines no interface. Restore it.`
  }
  return (
    report.all('exists').includes('/etc/network/interfaces.new') &&
    `${node} has pending network changes that a reboot would apply. Apply or revert them under System > Network.`
  )
}
