import type { ProxmoxVersion } from '../../world/index.ts'

/**
 * Faults injected into a node's API, independently of the simulated world. `responseDelayMs` delays each response, and
 * `responseMode` selects how the API misbehaves:
 * - `html`: a proxy's HTML page is sent instead of JSON.
 * - `cut-off`: the body is truncated.
 * - `not-json`: the content type is JSON but the body is not.
 * - `unauthorized`: every token and ticket is rejected.
 * - `silent`: the request is accepted but never gets a response.
 */
export type PveFaults = {
  readonly responseDelayMs: number
  readonly responseMode: 'as-usual' | 'html' | 'cut-off' | 'not-json' | 'unauthorized' | 'silent'
  /** The faults apply only to paths with this prefix. By default they apply to all paths. */
  readonly only: string
  /** The number of filler lines to insert at the start of the node's journal. */
  readonly journalPaddingLines: number
  /** If set, the node reports this Proxmox version and behaves like it. */
  readonly version: ProxmoxVersion | undefined
  /** If set, the node reports this cluster name instead of its own. */
  readonly reportedClusterName: string | undefined
}

export const NO_PVE_FAULTS: PveFaults = {
  responseDelayMs: 0,
  responseMode: 'as-usual',
  only: '/',
  journalPaddingLines: 0,
  version: undefined,
  reportedClusterName: undefined,
}
