import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { parseInside } from '../core/node-watchdog/inside.ts'
import { spell } from '../core/phrase.ts'
import type { Result } from '../core/result.ts'
import type { NodeAct, NodeShell, ShellFailure, ShellFailureCode } from '../ports/node-shell.ts'
import { type ChildOutcome, runChild } from '../process/run-child.ts'
import { ACT_SCRIPTS } from './act-scripts.ts'
import { isAddress, sshArguments } from './arguments.ts'
import { LOOK_SCRIPT } from './look-script.ts'
import type { SshSettings } from './settings.ts'

export type ShellParts = {
  /** Of OpenSSH: a path, or a name in the PATH. */
  readonly program?: string
  readonly timeoutMs?: number
}

const LOOK_MS = 20_000
/** systemd itself gives a unit 90 s to stop. */
const ACT_MS = 120_000
const MAX_OUTPUT_BYTES = 256 * 1024
const REFUSED = 3
const CONNECTION_FAILED = 255

/** OpenSSH as a supervised child: one connection a question. */
export function createNodeShell(cluster: string, settings: SshSettings, parts: ShellParts = {}): NodeShell {
  return new Shell(cluster, settings, parts)
}

class Shell implements NodeShell {
  readonly cluster: string
  readonly #settings: SshSettings
  readonly #parts: ShellParts

  constructor(cluster: string, settings: SshSettings, parts: ShellParts) {
    this.cluster = cluster
    this.#settings = settings
    this.#parts = parts
  }

  reaches(node: string): boolean {
    return this.#addressOf(node) !== undefined
  }

  async look(node: string, signal?: AbortSignal) {
    const outcome = await this.#run(node, LOOK_SCRIPT, LOOK_MS, signal)
    if (!outcome.ok) return { ...outcome, mayHaveHappened: false }
    const facts = parseInside(outcome.stdout)
    return facts === undefined ? strange(node) : { ok: true as const, facts }
  }

  async act(node: string, act: NodeAct, signal?: AbortSignal) {
    const outcome = await this.#run(node, ACT_SCRIPTS[act], ACT_MS, signal)
    if (!outcome.ok) return outcome
    return outcome.stdout.trimEnd().endsWith('done') ? { ok: true as const } : strange(node)
  }

  #addressOf(node: string): string | undefined {
    const address = Object.hasOwn(this.#settings.addresses, node) ? this.#settings.addresses[node] : undefined
    return address !== undefined && isAddress(address) ? address : undefined
  }

  async #run(
    node: string,
    script: string,
    limitMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Result<{ stdout: string }, ShellFailure>> {
    const address = this.#addressOf(node)
    if (address === undefined) {
      const sentence = `No SSH address is configured for ${node}.`
      return { ok: false, code: 'not-configured', sentence, mayHaveHappened: false }
    }
    const trouble = keepKnownHosts(this.#settings.knownHostsFile)
    if (trouble !== undefined) return { ok: false, code: 'failed', sentence: trouble, mayHaveHappened: false }
    const timeoutMs = this.#parts.timeoutMs ?? limitMs
    const outcome = await runChild({
      command: this.#parts.program ?? 'ssh',
      args: sshArguments(this.#settings, address),
      stdin: script,
      timeoutMs,
      maxOutputBytes: MAX_OUTPUT_BYTES,
      signal,
    })
    return outcome.end.kind === 'exited' && outcome.end.exitCode === 0 && !outcome.timedOut && !outcome.aborted
      ? { ok: true, stdout: outcome.stdout }
      : failureOf(node, address, outcome, timeoutMs)
  }
}

function failureOf(node: string, address: string, outcome: ChildOutcome, timeoutMs: number): ShellFailure {
  const { end, stdout, stderr } = outcome
  const place = `${node} (${address})`
  if (end.kind === 'not-started') {
    const code = end.code === 'ENOENT' ? 'not-installed' : end.code === 'ABORTED' ? 'aborted' : 'failed'
    return { ok: false, code, sentence: `Cannot run SSH to ${place}: ${end.sentence}.`, mayHaveHappened: false }
  }
  if (outcome.aborted) {
    return { ok: false, code: 'aborted', sentence: `The SSH command on ${place} was cancelled.`, mayHaveHappened: true }
  }
  if (outcome.timedOut) {
    const sentence = `The SSH command on ${place} did not finish within ${spell(timeoutMs)}.`
    return { ok: false, code: 'timeout', sentence, mayHaveHappened: true }
  }
  if (end.kind === 'exited' && end.exitCode === REFUSED) {
    const why = /^refused (.{1,200})$/m.exec(stdout)?.[1] ?? 'no reason given'
    return { ok: false, code: 'refused', sentence: `${place} refused: ${plain(why)}.`, mayHaveHappened: false }
  }
  if (end.kind === 'exited' && end.exitCode === CONNECTION_FAILED) return connectionTrouble(place, plain(stderr))
  const how =
    end.kind === 'exited'
      ? `exited with status ${end.exitCode}`
      : end.kind === 'signalled'
        ? `was killed by ${end.signal}`
        : 'did not exit'
  const words = plain(stderr)
  const sentence = `The SSH command on ${place} ${how}${words === '' ? '' : `: ${words}`}.`
  return { ok: false, code: 'failed', sentence, mayHaveHappened: true }
}

function strange(node: string): ShellFailure {
  const sentence = `Unexpected SSH output from ${node}. Check whether its login shell prints anything.`
  return { ok: false, code: 'malformed-answer', sentence, mayHaveHappened: true }
}

/** ssh does not make the folder, and would take an unknown host again each time. */
function keepKnownHosts(file: string): string | undefined {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    return undefined
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? 'unknown'
    return `Cannot create the directory of the known hosts file ${file} (${code}).`
  }
}

/** From outside: the last words, on one line, of bounded length. */
function plain(text: string): string {
  return text
    .replaceAll(/[\p{Cc}\p{Cf}\s]+/gu, ' ')
    .trim()
    .replace(/\.$/, '')
    .slice(-300)
}

/** Words of OpenSSH 8 to 10 on standard error, with LC_ALL=C. */
const KNOWN: readonly (readonly [RegExp, ShellFailureCode, string])[] = [
  [
    /REMOTE HOST IDENTIFICATION HAS CHANGED|Host key verification failed/i,
    'host-key',
    'presented a different host key. If it was reinstalled, remove its lines from the known hosts file',
  ],
  [
    /UNPROTECTED PRIVATE KEY|bad permissions/i,
    'unauthorized',
    'cannot be logged in to: other users can read the private key file. Restrict it with chmod 600',
  ],
  [/Permission denied|Too many authentication failures|no mutual signature/i, 'unauthorized', 'rejected the SSH key'],
  [
    /Connection refused|timed out|No route to host|Network is unreachable|Could not resolve|Connection (?:closed|reset)|Connection to .* closed/i,
    'unreachable',
    'cannot be reached by SSH',
  ],
]

/** ssh ends with 255 for all that is its own. `place`: the node with its address. */
function connectionTrouble(place: string, words: string): ShellFailure {
  for (const [pattern, code, sentence] of KNOWN) {
    // A connection may also break in the middle of what was asked.
    if (pattern.test(words)) {
      const detail = code === 'unreachable' && words !== '' ? ` (${words})` : ''
      return { ok: false, code, sentence: `${place} ${sentence}${detail}.`, mayHaveHappened: code === 'unreachable' }
    }
  }
  const sentence = `SSH to ${place} failed${words === '' ? '' : `: ${words}`}.`
  return { ok: false, code: 'failed', sentence, mayHaveHappened: true }
}
