import type { World } from '../types.ts'
import type { Boot, Cluster, Node } from './types.ts'

const MAX_LINES = 600
const MAX_BOOTS = 6
/**
 * How long a journal line takes to reach the disk without an explicit sync. A power cut loses the lines that are not
 * yet on disk. The value is an estimate based on observed data loss.
 */
export const WRITEBACK_DELAY_MS = 30_000

const DAEMON_PIDS: Readonly<Record<string, number>> = {
  systemd: 1,
  corosync: 70,
  pmxcfs: 74,
  'systemd-journald': 52,
  'systemd-logind': 61,
  smartd: 66,
  qmeventd: 90,
  pvedaemon: 110,
  pveproxy: 121,
  'watchdog-mux': 134,
  'pve-ha-crm': 143,
  'pve-ha-lrm': 144,
  pvescheduler: 150,
  'proxmox-watchdog-node': 700,
}
/** The PID of the HA local resource manager, which watchdog-mux logs to identify its client. */
export const LRM_PID = 144

/** Appends a line to the journal of a running node. Timestamps never decrease. */
export function appendJournal(
  world: World,
  cluster: Cluster,
  node: Node,
  who: string,
  text: string,
  atMs = world.nowMs,
): void {
  if (!cluster.journalsEnabled) return
  const boot = node.boots.at(-1)
  if (boot === undefined || boot.endMs !== undefined) return
  const pid = DAEMON_PIDS[who]
  const lastLineAtMs = boot.lines.at(-1)?.atMs ?? boot.startMs
  node.journalLineCount += 1
  const taggedSource = pid === undefined ? who : `${who}[${pid}]`
  boot.lines.push({ serial: node.journalLineCount, atMs: Math.max(lastLineAtMs, atMs), source: taggedSource, text })
  if (boot.lines.length > MAX_LINES) boot.lines.splice(0, boot.lines.length - MAX_LINES)
}

/** Marks all journal lines so far as written to disk, as a clean shutdown or an explicit sync does. */
export function syncJournal(world: World, node: Node): void {
  const boot = node.boots.at(-1)
  if (boot !== undefined) boot.syncedAtMs = world.nowMs
}

export function beginBoot(cluster: Cluster, node: Node, startMs: number): void {
  node.bootCount += 1
  const id = generateBootId(`${cluster.name}/${node.name}`, node.bootCount)
  node.boots.push({ id, number: node.bootCount, startMs, endMs: undefined, lines: [], syncedAtMs: startMs })
  if (node.boots.length > MAX_BOOTS) node.boots.shift()
}

/**
 * Ends the journal of the current boot. If the node went down abruptly, the lines that were not yet on disk are lost.
 */
export function endBoot(world: World, node: Node, abrupt: boolean): void {
  const boot = node.boots.at(-1)
  if (boot === undefined || boot.endMs !== undefined) return
  boot.endMs = world.nowMs
  if (!abrupt) return
  const persistedUntilMs = Math.max(boot.syncedAtMs, world.nowMs - WRITEBACK_DELAY_MS)
  while ((boot.lines.at(-1)?.atMs ?? 0) > persistedUntilMs) boot.lines.pop()
}

export function currentBoot(node: Node): Boot | undefined {
  return node.boots.at(-1)
}

/** Returns a deterministic boot ID of 32 hex digits. */
export function generateBootId(name: string, number: number): string {
  let id = ''
  for (let part = 0; part < 4; part += 1) id += fnvHash(`${name}#${number}#${part}`).toString(16).padStart(8, '0')
  return id
}

/**
 * Returns a 32-bit FNV-1a hash with a final mixing step. The lab uses it instead of randomness, to stay deterministic.
 */
export function fnvHash(text: string): number {
  let value = 0x811c9dc5
  for (let index = 0; index < text.length; index += 1) {
    value = Math.imul(value ^ text.charCodeAt(index), 0x01000193)
  }
  value = Math.imul(value ^ (value >>> 15), 0x85ebca6b)
  return (value ^ (value >>> 13)) >>> 0
}
