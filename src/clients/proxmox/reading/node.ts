import type { NodeStatusReading } from '../../../core/cluster/types.ts'
import { asRow, asText, maybeNumber, maybeText, numberOrZero } from '../../../core/lenient-parse.ts'

/**
 * Parses `GET /nodes/{node}/status`. The API returns load averages as strings. The kernel release has its own field
 * since Proxmox VE 8.0, and is extracted from `kversion` for older versions.
 */
export function readNodeStatus(data: unknown): NodeStatusReading | undefined {
  const status = asRow(data)
  if (status === undefined || status.uptime === undefined) return undefined
  const memory = asRow(status.memory)
  const root = asRow(status.rootfs)
  const loads = Array.isArray(status.loadavg) ? status.loadavg : []
  return {
    uptimeS: numberOrZero(status.uptime),
    kernel: maybeText(asRow(status['current-kernel'])?.release) ?? parseKernelRelease(asText(status.kversion)),
    pveVersion: asText(status.pveversion),
    loads: loads.map(numberOrZero),
    cpuRatio: numberOrZero(status.cpu),
    cpus: numberOrZero(asRow(status.cpuinfo)?.cpus),
    memoryBytes: numberOrZero(memory?.used),
    memoryMaxBytes: numberOrZero(memory?.total),
    rootUsedBytes: numberOrZero(root?.used),
    rootTotalBytes: numberOrZero(root?.total),
    rootAvailableBytes: maybeNumber(root?.avail),
  }
}

/** Extracts the release from a string such as `Linux 5.15.102-1-pve #1 SMP PVE 5.15.102-1 (...)`. */
function parseKernelRelease(versionString: string): string {
  return /^Linux (\S+)/.exec(versionString)?.[1] ?? versionString
}
