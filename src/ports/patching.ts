import type { InventoryHost } from '../core/patching/inventory.ts'
import type { PatchReport, PatchRun } from '../core/patching/run.ts'
import type { Result } from '../core/result.ts'

/** `cluster` may be left out where only one has a guest of that number. */
export type GuestRequest = { readonly cluster?: string; readonly vmid: number } & (
  | { readonly action: 'protect'; readonly maxBackupAgeMs: number }
  | { readonly action: 'roll-back'; readonly snapshot: string }
  | { readonly action: 'release' }
)

/** All but the sentence come only with `protect`. */
export type GuestAnswer = Result<{
  sentence: string
  snapshot?: string
  wayBack?: string
  rollsBack?: boolean
  runsWatchdog?: boolean
}>

/** What the watchdog does for Ansible, which patches the guests. */
export interface Patching {
  inventory(): Promise<Result<{ hosts: readonly InventoryHost[] }>>
  /** Answers when Proxmox's task has ended. */
  act(request: GuestRequest): Promise<GuestAnswer>
  /** Answers the summary of the run. */
  report(report: PatchReport): Result<{ sentence: string }>
}

/** Newest first. */
export type PatchRuns = readonly PatchRun[]
