import type { World } from '../types.ts'
import { appendJournal, currentBoot } from './journal.ts'
import type { Cluster, Node } from './types.ts'

/** Writes the journal lines of a boot. `sinceMs` is the time at which the kernel started. */
export function logBoot(world: World, cluster: Cluster, node: Node, sinceMs: number): void {
  const log = (source: string, text: string, afterMs: number) =>
    appendJournal(world, cluster, node, source, text, sinceMs + afterMs)
  const logKernel = (text: string, afterMs = 0) => log('kernel', text, afterMs)
  logKernel(`Linux version ${node.runningKernel} (build@proxmox) #1 SMP PREEMPT_DYNAMIC PMX`)
  logKernel('Command line: BOOT_IMAGE=/boot/vmlinuz root=/dev/mapper/pve-root ro quiet', 10)
  if (node.lastBootEndReason === 'abrupt' && node.bootCount > 1) logKernel('EXT4-fs (dm-1): recovery complete', 1_200)
  logKernel('EXT4-fs (dm-1): mounted filesystem with ordered data mode. Quota mode: none.', 1_250)
  log('systemd', 'systemd 257.9-1~deb13u1 running in system mode', 1_300)
  log('systemd-journald', 'Journal started', 1_500)
  if (node.lastBootEndReason === 'abrupt' && node.bootCount > 1) {
    const file = `/var/log/journal/${currentBoot(node)?.id ?? ''}/system.journal`
    log('systemd-journald', `File ${file} corrupted or uncleanly shut down, renaming and replacing.`, 1_510)
  }
  log('watchdog-mux', "Watchdog driver 'Software Watchdog', version 0", 3_000)
  log('corosync', '  [MAIN  ] Corosync Cluster Engine 3.1.9 starting up', 4_000)
  log('corosync', `  [QUORUM] Sync members[1]: ${node.id}`, 4_300)
  log('corosync', `  [TOTEM ] A new membership (${node.id}.5) was formed. Members joined: ${node.id}`, 4_310)
  log(
    'pmxcfs',
    `[main] notice: resolved node name '${node.name}' to '${node.address}' for default node IP address`,
    4_400,
  )
  log('pvedaemon', 'starting server', 6_000)
  log('pvedaemon', 'starting 3 worker(s)', 6_010)
  log('pveproxy', 'starting server', 7_000)
  log('pveproxy', 'starting 3 worker(s)', 7_010)
  log('pve-ha-crm', 'starting server', 7_500)
  log('pve-ha-crm', 'status change startup => wait_for_quorum', 7_510)
  log('pve-ha-lrm', 'starting server', 7_600)
  log('pve-ha-lrm', 'status change startup => wait_for_agent_lock', 7_610)
}

/** Writes the journal lines at the start of a clean shutdown. */
export function logShutdownStart(world: World, cluster: Cluster, node: Node, isReboot: boolean): void {
  const log = (source: string, text: string) => appendJournal(world, cluster, node, source, text)
  log('systemd-logind', isReboot ? 'System is rebooting.' : 'System is powering down.')
  log('pve-ha-lrm', `got shutdown request with shutdown policy '${cluster.shutdownPolicy}'`)
  const stopMessage = isReboot ? 'reboot LRM, stop and freeze all services' : 'shutdown LRM, stop all services'
  const maintenanceMessage = `${isReboot ? 'reboot' : 'shutdown'} LRM, doing maintenance, removing this node from active list`
  log('pve-ha-lrm', cluster.shutdownPolicy === 'migrate' ? maintenanceMessage : stopMessage)
}

/** Writes the final journal lines of a clean shutdown. */
export function logShutdownEnd(world: World, cluster: Cluster, node: Node, isReboot: boolean): void {
  const log = (source: string, text: string) => appendJournal(world, cluster, node, source, text)
  log('watchdog-mux', 'got terminate request')
  log('watchdog-mux', 'clean exit')
  log('systemd', 'Reached target umount.target - Unmount All Filesystems.')
  log('systemd', 'Reached target shutdown.target - System Shutdown.')
  const [unit, description] = isReboot ? ['reboot', 'Reboot'] : ['poweroff', 'Power Off']
  log('systemd', `Finished systemd-${unit}.service - System ${description}.`)
  log('systemd', `Reached target ${unit}.target - System ${description}.`)
  log('systemd', 'Shutting down.')
  log('kernel', 'watchdog: watchdog0: watchdog did not stop!')
  log('systemd-journald', 'Journal stopped')
}
