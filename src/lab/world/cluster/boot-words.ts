import type { World } from '../types.ts'
import { appendJournal, currentBoot } from './journal.ts'
import type { Cluster, Node } from './types.ts'

/** Writes the journal lines of a boot. `sinceMs` is the time at which the kernel started. */
export function logBoot(world: World, cluster: Cluster, node: Node, sinceMs: number): void {
  const report = (who: string, text: string, afterMs: number) =>
    appendJournal(world, cluster, node, who, text, sinceMs + afterMs)
  const kernel = (text: string, afterMs = 0) => report('kernel', text, afterMs)
  kernel(`Linux version ${node.runningKernel} (build@proxmox) #1 SMP PREEMPT_DYNAMIC PMX`)
  kernel('Command line: BOOT_IMAGE=/boot/vmlinuz root=/dev/mapper/pve-root ro quiet', 10)
  if (node.lastEnd === 'abrupt' && node.bootCount > 1) kernel('EXT4-fs (dm-1): recovery complete', 1_200)
  kernel('EXT4-fs (dm-1): mounted filesystem with ordered data mode. Quota mode: none.', 1_250)
  report('systemd', 'systemd 257.9-1~deb13u1 running in system mode', 1_300)
  report('systemd-journald', 'Journal started', 1_500)
  if (node.lastEnd === 'abrupt' && node.bootCount > 1) {
    const file = `/var/log/journal/${currentBoot(node)?.id ?? ''}/system.journal`
    report('systemd-journald', `File ${file} corrupted or uncleanly shut down, renaming and replacing.`, 1_510)
  }
  report('watchdog-mux', "Watchdog driver 'Software Watchdog', version 0", 3_000)
  report('corosync', '  [MAIN  ] Corosync Cluster Engine 3.1.9 starting up', 4_000)
  report('corosync', `  [QUORUM] Sync members[1]: ${node.id}`, 4_300)
  report('corosync', `  [TOTEM ] A new membership (${node.id}.5) was formed. Members joined: ${node.id}`, 4_310)
  report(
    'pmxcfs',
    `[main] notice: resolved node name '${node.name}' to '${node.address}' for default node IP address`,
    4_400,
  )
  report('pvedaemon', 'starting server', 6_000)
  report('pvedaemon', 'starting 3 worker(s)', 6_010)
  report('pveproxy', 'starting server', 7_000)
  report('pveproxy', 'starting 3 worker(s)', 7_010)
  report('pve-ha-crm', 'starting server', 7_500)
  report('pve-ha-crm', 'status change startup => wait_for_quorum', 7_510)
  report('pve-ha-lrm', 'starting server', 7_600)
  report('pve-ha-lrm', 'status change startup => wait_for_agent_lock', 7_610)
}

/** Writes the journal lines at the start of a clean shutdown. */
export function logShutdownStart(world: World, cluster: Cluster, node: Node, reboots: boolean): void {
  const report = (who: string, text: string) => appendJournal(world, cluster, node, who, text)
  report('systemd-logind', reboots ? 'System is rebooting.' : 'System is powering down.')
  report('pve-ha-lrm', `got shutdown request with shutdown policy '${cluster.shutdownPolicy}'`)
  const usual = reboots ? 'reboot LRM, stop and freeze all services' : 'shutdown LRM, stop all services'
  const away = `${reboots ? 'reboot' : 'shutdown'} LRM, doing maintenance, removing this node from active list`
  report('pve-ha-lrm', cluster.shutdownPolicy === 'migrate' ? away : usual)
}

/** Writes the final journal lines of a clean shutdown. */
export function logShutdownEnd(world: World, cluster: Cluster, node: Node, reboots: boolean): void {
  const report = (who: string, text: string) => appendJournal(world, cluster, node, who, text)
  report('watchdog-mux', 'got terminate request')
  report('watchdog-mux', 'clean exit')
  report('systemd', 'Reached target umount.target - Unmount All Filesystems.')
  report('systemd', 'Reached target shutdown.target - System Shutdown.')
  const [unit, does] = reboots ? ['reboot', 'Reboot'] : ['poweroff', 'Power Off']
  report('systemd', `Finished systemd-${unit}.service - System ${does}.`)
  report('systemd', `Reached target ${unit}.target - System ${does}.`)
  report('systemd', 'Shutting down.')
  report('kernel', 'watchdog: watchdog0: watchdog did not stop!')
  report('systemd-journald', 'Journal stopped')
}
