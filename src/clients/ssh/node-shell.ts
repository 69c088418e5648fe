import { parseInspection } from '../../core/node-watchdog/inspection.ts'
import type { NodeCommand } from '../../ports/node-shell.ts'
import type { WritableShell } from '../../ports/write-access.ts'
import { NODE_COMMAND_SCRIPTS } from './act-scripts.ts'
import { INSPECT_NODE_SCRIPT } from './inspect-script.ts'
import { addressOf, runScript, unexpectedOutput } from './run-script.ts'
import type { SshSettings } from './settings.ts'

export type ShellParts = {
  /** The OpenSSH client, given as a path or as a name in PATH. */
  readonly program?: string
  readonly timeoutMs?: number
}

const INSPECT_TIMEOUT_MS = 20_000
/** The timeout must exceed the 90 s that systemd gives a unit to stop. */
const ACTION_TIMEOUT_MS = 120_000

/** Creates a shell that runs OpenSSH as a child process, with one connection per command. */
export function createNodeShell(cluster: string, settings: SshSettings, parts: ShellParts = {}): WritableShell {
  return new SshNodeShell(cluster, settings, parts)
}

/** Wraps a shell so that it accepts node names, because SSH addresses are keyed by host name. */
export function withNodeNameLookup(shell: WritableShell, hostOf: (node: string) => string | undefined): WritableShell {
  const nameOf = (node: string) => hostOf(node) ?? `node ${node}`
  return {
    cluster: shell.cluster,
    reaches: (node) => shell.reaches(nameOf(node)),
    look: (node, signal) => shell.look(nameOf(node), signal),
    act: (node, act, signal) => shell.act(nameOf(node), act, signal),
  }
}

class SshNodeShell implements WritableShell {
  readonly cluster: string
  readonly #settings: SshSettings
  readonly #parts: ShellParts

  constructor(cluster: string, settings: SshSettings, parts: ShellParts) {
    this.cluster = cluster
    this.#settings = settings
    this.#parts = parts
  }

  reaches(node: string): boolean {
    return addressOf(this.#settings, node) !== undefined
  }

  async look(node: string, signal?: AbortSignal) {
    const outcome = await this.#run(node, INSPECT_NODE_SCRIPT, INSPECT_TIMEOUT_MS, signal)
    if (!outcome.ok) return { ...outcome, mayHaveHappened: false }
    const facts = parseInspection(outcome.stdout)
    return facts === undefined ? unexpectedOutput(node) : { ok: true as const, facts }
  }

  async act(node: string, act: NodeCommand, signal?: AbortSignal) {
    const outcome = await this.#run(node, NODE_COMMAND_SCRIPTS[act], ACTION_TIMEOUT_MS, signal)
    if (!outcome.ok) return outcome
    return outcome.stdout.trimEnd().endsWith('done') ? { ok: true as const } : unexpectedOutput(node)
  }

  #run(node: string, script: string, limitMs: number, signal: AbortSignal | undefined) {
    const { program, timeoutMs = limitMs } = this.#parts
    return runScript(this.#settings, node, script, { program, timeoutMs, signal })
  }
}
