import type { NodeWatchdogFacts } from '../core/node-watchdog/inspection.ts'
import type { Failure, Result } from '../core/result.ts'

/**
 * Error codes for a failed shell call. `host-key` means that the node's SSH host key does not match the known key.
 * `not-configured` means that the node has no SSH address. `forced-command` means that the login works, but that no session
 * was opened, because the server might run a fixed command such as `poweroff` for it.
 */
export type ShellFailureCode =
  | 'not-configured'
  | 'not-installed'
  | 'unreachable'
  | 'unauthorized'
  | 'host-key'
  | 'forced-command'
  | 'timeout'
  | 'aborted'
  | 'refused'
  | 'failed'
  | 'malformed-answer'

/**
 * A failed shell call. If `mayHaveRun` is true, the command may have run despite the failure, and the caller must check
 * the node's state.
 */
export type ShellFailure = Failure<{
  code: ShellFailureCode
  mayHaveRun: boolean
}>

/**
 * The commands that the watchdog may run on a node through `NodeShell`. Each command rechecks its preconditions on the
 * node before it changes anything.
 */
export const NODE_COMMANDS = ['mask-mux', 'stop-mux', 'unload-softdog', 'unmask-mux', 'start-mux', 'shut-down'] as const
export type NodeCommand = (typeof NODE_COMMANDS)[number]

/** Provides shell access to a host that has its own SSH settings, such as a NAS. No method throws. */
export interface HostShell {
  /**
   * Logs in and checks that the shutdown command exists and is allowed, without running it. If only the login can be
   * tested safely, `limitation` says so in sentences.
   */
  testLogin(signal?: AbortSignal): Promise<Result<{ limitation?: string }, ShellFailure>>
}

/** Provides shell access to the nodes of one cluster. No method throws, and every call has its own deadline. */
export interface NodeShell {
  readonly cluster: string
  /** Reports whether shell access is configured for the node. */
  hasAccess(node: string): boolean
  inspect(node: string, signal?: AbortSignal): Promise<Result<{ facts: NodeWatchdogFacts }, ShellFailure>>
}
