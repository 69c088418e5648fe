import type { NodeUpdates } from '../../../core/cluster/types.ts'
import { asRows, asText, maybeText, optional, type Row } from '../../../core/lenient-parse.ts'

/** Parses `GET /nodes/{node}/apt/update`. */
export function readPendingUpdates(data: unknown): NodeUpdates['pending'] | undefined {
  return asRows(data)?.flatMap((row) => {
    const name = maybeText(row.Package)
    if (name === undefined) return []
    const from = optional('from', maybeText(row.OldVersion))
    return [{ package: name, to: asText(row.Version), ...from, ...optional('origin', maybeText(row.Origin)) }]
  })
}

/**
 * Returns the updates that `GET /nodes/{node}/apt/versions` shows, which lists only Proxmox's important packages. In its
 * rows, `OldVersion` is installed and `Version` is apt's candidate (PVE/API2/APT.pm).
 */
export function readProxmoxUpdates(data: unknown): NodeUpdates['pending'] {
  const isOutdated = (row: Row) =>
    row.CurrentState === 'Installed' && row.OldVersion !== undefined && row.OldVersion !== row.Version
  return readPendingUpdates(asRows(data)?.filter(isOutdated)) ?? []
}

/**
 * Parses `GET /nodes/{node}/apt/versions`. The running kernel is reported in the row of one package, usually
 * `proxmox-ve`.
 */
export function readKernels(data: unknown): Pick<NodeUpdates, 'runningKernel' | 'newestKernel'> | undefined {
  const packages = asRows(data)
  if (packages === undefined) return undefined
  const running = packages.map((row) => maybeText(row.RunningKernel)).find((release) => release !== undefined)
  const [newest] = packages.flatMap(parseInstalledKernel).sort((a, b) => compareKernelReleases(b, a))
  return { ...optional('runningKernel', running), ...optional('newestKernel', newest) }
}

/**
 * Extracts the kernel release from an installed package such as `proxmox-kernel-6.8.12-4-pve-signed` or
 * `pve-kernel-5.15.102-1-pve`. Returns an empty list for other packages, including kernel metapackages.
 */
function parseInstalledKernel(row: Row): string[] {
  if (row.CurrentState !== 'Installed') return []
  const [, release] = /^(?:proxmox|pve)-kernel-(\d+(?:\.\d+)+-\d+-pve)(?:-signed)?$/.exec(asText(row.Package)) ?? []
  return release === undefined ? [] : [release]
}

function compareKernelReleases(a: string, b: string): number {
  const [left, right] = [a, b].map((release) => release.split(/[.-]/).map(Number)) as [number[], number[]]
  for (let i = 0; i < Math.max(left.length, right.length); i += 1) {
    const difference = (left[i] || 0) - (right[i] || 0)
    if (difference !== 0) return difference
  }
  return 0
}
