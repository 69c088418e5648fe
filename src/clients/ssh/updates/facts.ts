import { formatShortList } from '../../../core/format.ts'
import { type HardwareTimerFacts, TIMER_STATES } from '../../../core/state/features/hardware-timer.ts'
import type { HostFacts, UpgradeUnitStatus } from '../../../core/state/features/update-host.ts'
import { explainAptFailure, explainUnsafeUpgrade } from './apt-failures.ts'
import { findHostProblems, systemdUnitState } from './problems.ts'
import type { ScriptReport } from './report.ts'

const UPGRADE_STAGE_LABELS = new Map([
  ['wait', 'Waiting for another apt or dpkg process'],
  ['repair', 'Finishing an earlier installation'],
  ['refresh', 'Refreshing the package lists'],
  ['download', 'Downloading packages'],
  ['install', 'Installing packages'],
])

/** Parses the output of the `inspect` shell function. Returns undefined if the output is incomplete. */
export function parseHostFacts(node: string, report: ScriptReport): HostFacts | undefined {
  const [bootId, runningKernel, nextKernel] = ['boot-id', 'running', 'next'].map((key) => report.get(key))
  if (!bootId || !runningKernel || !nextKernel) return undefined
  const [loader, oneShotUnsupportedReason, fallbackKernel] = ['loader', 'no-one-shot', 'fallback'].map((key) =>
    report.get(key),
  )
  return {
    bootId,
    boot: {
      loader: loader === 'grub' || loader === 'systemd-boot' ? loader : 'unknown',
      runningKernel,
      nextKernel,
      pinned: report.has('pinned'),
      ...(oneShotUnsupportedReason && { oneShotUnsupportedReason }),
      ...(fallbackKernel && { fallbackKernel }),
    },
    rebootReasons: [
      ...report.all('reboot-for').map((name) => `new ${name}`),
      ...(report.all('exists').includes('/run/reboot-required') ? ['/run/reboot-required exists'] : []),
    ],
    packagesBusy: report.has('busy'),
    servicesDown: listDownServices(report),
    problems: findHostProblems(node, report),
    ...readStorageRoles(report),
    ...(report.has('upgrade') && { upgrade: parseUpgradeStatus(node, report) }),
    ...(report.has('timer-state') && { timer: parseTimer(report) }),
  }
}

/** Parses the output of `proxmox-watchdog-node timer`. */
function parseTimer(report: ScriptReport): HardwareTimerFacts {
  const found = report.rows('timer-found')
  const driver = report.get('timer-driver') ?? found[0]?.[0]
  const label = found
    .find(([name]) => name === driver)
    ?.slice(1)
    .join(' ')
  const [provedS = 0, resetS = 0] = report.rows('timer-proof')[0]?.map(Number) ?? []
  const [id, result = '', ...words] = report.rows('timer-test')[0] ?? []
  return {
    state: TIMER_STATES.find((state) => state === report.get('timer-state')) ?? 'unknown',
    name: label ? `${label} (${driver})` : driver,
    problem: report.get('timer-problem'),
    needsTest: report.get('timer-ha') !== 'no',
    proof: provedS > 0 && provedS < 1e11 && resetS >= 0 ? { atMs: provedS * 1000, resetMs: resetS * 1000 } : undefined,
    test: id === undefined ? undefined : { id, result, problem: words.join(' ') },
  }
}

const STORAGE_SERVICE_BY_PORT = new Map([
  ['2049', 'NFS'],
  ['445', 'SMB'],
  ['3260', 'iSCSI'],
  ['4420', 'NVMe over TCP'],
])

/**
 * Determines which storages this host serves to other machines. Also returns the server addresses of all other
 * storages.
 */
function readStorageRoles(report: ScriptReport): Pick<HostFacts, 'servedStorages' | 'storageServers'> {
  const localAddresses = new Set(report.all('own-address'))
  const serves = new Set<string>()
  const servers: [string, string[]][] = []
  for (const line of report.all('storage-server')) {
    const [storage = '', ...addresses] = line.trim().split(/\s+/)
    // A loopback address does not make this host a storage server, because other nodes cannot reach it at that address.
    if (addresses.some((address) => localAddresses.has(address) && !/^(?:127\.|::1$)/.test(address)))
      serves.add(storage)
    else servers.push([storage, [...new Set(addresses)]])
  }
  for (const line of report.all('storage-client')) {
    const [, port = '', client = ''] = /:(\d+) \[?(?:::ffff:)?(.+?)\]?(?:%\S+)?:\d+$/.exec(line) ?? []
    const service = STORAGE_SERVICE_BY_PORT.get(port)
    if (service !== undefined && !localAddresses.has(client)) serves.add(`${service} to ${client}`)
  }
  return {
    ...(serves.size > 0 && { servedStorages: [...serves] }),
    ...(servers.length > 0 && { storageServers: Object.fromEntries(servers) }),
  }
}

function listDownServices(report: ScriptReport): string[] {
  if (!report.has('unit')) return ['systemd']
  return [
    ...['pve-cluster', 'pvedaemon', 'pveproxy', 'pvestatd'],
    // Some services are enabled but not expected to run. corosync does not run on a standalone node. The HA services do
    // not run while watchdog-mux is masked.
    ...(report.all('exists').includes('/etc/corosync/corosync.conf') ? ['corosync'] : []),
    ...(systemdUnitState(report, 'watchdog-mux').masked ? [] : ['pve-ha-lrm', 'pve-ha-crm']),
  ].filter((name) => systemdUnitState(report, name).enabled && !systemdUnitState(report, name).active)
}

function parseUpgradeStatus(node: string, report: ScriptReport): UpgradeUnitStatus {
  const state = report.get('upgrade')
  switch (state) {
    case 'missing':
      return { state }
    case 'running': {
      const step = report.all('log').findLast((line) => /^(?:Unpacking|Setting up|Processing)/.test(line))
      return {
        state,
        sentence: `${step?.replace(/ \(.*/, '') ?? UPGRADE_STAGE_LABELS.get(report.get('stage') ?? '') ?? 'Preparing'}.`,
      }
    }
    case 'done': {
      const files = report.all('changed-file')
      const sentence = `The upgrade includes a new version of ${formatShortList(files)}, which you had modified on ${node}. Look for a .dpkg-dist file (the new version, if yours was kept) or a .dpkg-old file (your version, if it was replaced).`
      return files.length === 0 ? { state } : { state, sentence }
    }
    case 'failed': {
      const log = report.has('log-file') ? ` See the log at ${report.get('log-file')}.` : ''
      return { state, sentence: explainUnsafeUpgrade(node, report) ?? explainAptFailure(node, report.all('log')) + log }
    }
    default: {
      const sentence = `The upgrade on ${node} was interrupted: the host restarted or the systemd unit was stopped. Run \`dpkg --configure -a\` there.`
      return { state: 'failed', sentence }
    }
  }
}
