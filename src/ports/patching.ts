import type { InventoryHost } from '../core/patching/inventory.ts'
import type { PatchReport, PatchRun } from '../core/patching/run.ts'
import type { Result } from '../core/result.ts'

/** An action on one guest. `cluster` may be omitted if only one cluster has a guest with this `vmid`. */
export type PatchGuestRequest = { readonly cluster?: string; readonly vmid: number } & (
  | { readonly action: 'protect'; readonly maxBackupAgeMs: number }
  | { readonly action: 'roll-back'; readonly snapshot: string }
  | { readonly action: 'release' }
)

/** The result of an action on a guest. All fields except `sentence` are specific to the `protect` action. */
export type PatchGuestResult = Result<{
  sentence: string
  snapshot?: string
  wayBack?: string
  rollsBack?: boolean
  runsWatchdog?: boolean
}>

/** The operations that the watchdog offers to Ansible, which patches the guests. */
export interface Patching {
  inventory(): Promise<Result<{ hosts: readonly InventoryHost[] }>>
  /** Runs the requested action on a guest and resolves when the resulting Proxmox task has finished. */
  handleRequest(request: PatchGuestRequest): Promise<PatchGuestResult>
  /** Records a patch run and returns its summary. */
  report(report: PatchReport): Result<{ sentence: string }>
}

/** The recorded patch runs, newest first. */
export type PatchRuns = readonly PatchRun[]
