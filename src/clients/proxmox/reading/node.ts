import type { NodeStatus } from '../../../core/cluster/types.ts'
import { maybeText, number, row, text } from '../../../core/loose.ts'

/**
 * Parses `GET /nodes/{node}/status`. Load averages are strings, and the kernel release is a separate field since 8.0.
 */
export function readNode(data: unknown): NodeStatus | undefined {
  const given = row(data)
  if (given === undefined || given.uptime === undefined) return undefined
  const memory = row(given.memory)
  const root = row(given.rootfs)
  const loads = Array.isArray(given.loadavg) ? given.loadavg : []
  return {
    uptimeS: number(given.uptime),
    kernel: maybeText(row(given['current-kernel'])?.release) ?? kernelOf(text(given.kversion)),
    pveVersion: text(given.pveversion),
    loads: loads.map(number),
    cpuRatio: number(given.cpu),
    cpus: number(row(given.cpuinfo)?.cpus),
    memoryBytes: number(memory?.used),
    memoryMaxBytes: number(memory?.total),
    rootUsedBytes: number(root?.used),
    rootTotalBytes: number(root?.total),
  }
}

/** Extracts the release from a string such as `Linux 5.15.102-1-pve #1 SMP PVE 5.15.102-1 (...)`. */
function kernelOf(words: string): string {
  return /^Linux (\S+)/.exec(words)?.[1] ?? words
}
