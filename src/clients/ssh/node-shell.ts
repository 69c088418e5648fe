import { parseInspection } from '../../core/node-watchdog/inspection.ts'
import type { NodeCommand } from '../../ports/node-shell.ts'
import type { WritableShell } from '../../ports/write-access.ts'
import { NODE_COMMAND_SCRIPTS } from './command-scripts.ts'
import { INSPECT_NODE_SCRIPT } from './inspect-script.ts'
import { findSshAddress, openSession, runScript, unexpectedOutputFailure } from './run-script.ts'
import type { SshSettings } from './settings.ts'

export type NodeShellDeps = {
  /** The OpenSSH client, given as a path or as a name in PATH. */
  readonly program?: string
  readonly timeoutMs?: number
}

const INSPECT_TIMEOUT_MS = 20_000
/** The timeout must exceed the 90 s that systemd gives a unit to stop. */
const ACTION_TIMEOUT_MS = 120_000

/** Creates a shell that runs OpenSSH as a child process, with one connection per command. */
export function createNodeShell(cluster: string, settings: SshSettings, deps: NodeShellDeps = {}): WritableShell {
  return new SshNodeShell(cluster, settings, deps)
}

/**
 * Wraps a shell so that it accepts Proxmox node names. The wrapper translates each node name to its configured host
 * name, because SSH addresses are looked up by host name.
 */
export function withNodeNameLookup(
  shell: WritableShell,
  findHostName: (node: string) => string | undefined,
): WritableShell {
  const toHostName = (node: string) => findHostName(node) ?? `node ${node}`
  return {
    cluster: shell.cluster,
    hasAccess: (node) => shell.hasAccess(toHostName(node)),
    inspect: (node, signal) => shell.inspect(toHostName(node), signal),
    runCommand: (node, command, signal) => shell.runCommand(toHostName(node), command, signal),
  }
}

class SshNodeShell implements WritableShell {
  readonly cluster: string
  readonly #settings: SshSettings
  readonly #deps: NodeShellDeps

  constructor(cluster: string, settings: SshSettings, deps: NodeShellDeps) {
    this.cluster = cluster
    this.#settings = settings
    this.#deps = deps
  }

  hasAccess(node: string): boolean {
    return findSshAddress(this.#settings, node) !== undefined
  }

  async inspect(node: string, signal?: AbortSignal) {
    const outcome = await runScript(
      this.#settings,
      node,
      INSPECT_NODE_SCRIPT,
      this.#options(INSPECT_TIMEOUT_MS, signal),
    )
    if (!outcome.ok) return { ...outcome, mayHaveRun: false }
    const facts = parseInspection(outcome.stdout)
    return facts === undefined ? unexpectedOutputFailure(node) : { ok: true as const, facts }
  }

  async runCommand(node: string, command: NodeCommand, signal?: AbortSignal) {
    const run = command === 'shut-down' ? openSession : runScript
    const outcome = await run(
      this.#settings,
      node,
      NODE_COMMAND_SCRIPTS[command],
      this.#options(ACTION_TIMEOUT_MS, signal),
    )
    if (!outcome.ok) return outcome
    return outcome.stdout.trimEnd().endsWith('done') ? { ok: true as const } : unexpectedOutputFailure(node)
  }

  #options(defaultTimeoutMs: number, signal: AbortSignal | undefined) {
    const { program, timeoutMs = defaultTimeoutMs } = this.#deps
    return { program, timeoutMs, signal }
  }
}
