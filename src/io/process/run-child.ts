import { type ChildProcess, spawn } from 'node:child_process'
import { isProgramInPath } from './in-path.ts'

export type ChildRequest = {
  /** A path, or a name that is looked up in the child's PATH. It is never run through a shell. */
  readonly command: string
  readonly args: readonly string[]
  /** The data to write to standard input, which is then closed. By default the input is empty. */
  readonly stdin?: string | Uint8Array
  /**
   * The time limit. When it expires, the child's process group is sent SIGTERM, followed by SIGKILL after
   * `killGraceMs`.
   */
  readonly timeoutMs: number
  readonly signal?: AbortSignal
  /** Stops a program that does not exit by itself, once this returns true for its error output so far. */
  readonly isFinished?: (stderr: string) => boolean
  /** The number of bytes to keep from each of stdout and stderr, 1 MiB by default. The rest is read and discarded. */
  readonly maxOutputBytes?: number
  /** Extra environment variables. They override the few variables that a child inherits. */
  readonly env?: Readonly<Record<string, string>>
  /** The user to run the program as. Setting this requires root privileges. */
  readonly user?: { readonly uid: number; readonly gid: number }
  /** The delay between SIGTERM and SIGKILL, 500 ms by default. */
  readonly killGraceMs?: number
  /** How long to wait after SIGKILL before reporting the child as `unkillable`, 1 s by default. */
  readonly reapTimeoutMs?: number
}

/**
 * How a child process terminated.
 * - `not-started`: the program never ran. `code` is a system error (`ENOENT`, `EACCES`, `EMFILE`, ...) or `ABORTED`.
 * - `unkillable`: the process is stuck in the kernel and did not exit after SIGKILL. It may still have side effects
 *   later.
 */
export type ChildTermination =
  | { readonly kind: 'exited'; readonly exitCode: number }
  | { readonly kind: 'signalled'; readonly signal: NodeJS.Signals }
  | { readonly kind: 'not-started'; readonly code: string; readonly sentence: string }
  | { readonly kind: 'unkillable' }

export type ChildOutcome = {
  readonly termination: ChildTermination
  readonly stdout: string
  readonly stderr: string
  readonly durationMs: number
  /** Whether the child was killed because `timeoutMs` expired. */
  readonly timedOut: boolean
  /** Whether the child was killed because `signal` aborted. */
  readonly aborted: boolean
  /** Whether some output was discarded. */
  readonly truncated: boolean
}

/**
 * The environment variables that a child inherits. All other variables are removed because they may contain the
 * watchdog's secrets. In addition, LC_ALL is set to C so that the child's output can be parsed.
 */
const INHERITED_VARIABLES = ['PATH', 'HOME', 'TZ', 'TMPDIR', 'LD_LIBRARY_PATH', 'PYTHONPATH', 'PERL5LIB']
const DEFAULT_MAX_OUTPUT_BYTES = 1024 * 1024
const DEFAULT_KILL_GRACE_MS = 500
const DEFAULT_REAP_TIMEOUT_MS = 1_000
/**
 * How long to keep reading output after the program exits, in case its background processes still hold the pipes open.
 */
const PIPE_DRAIN_MS = 250

/**
 * Runs a program to completion and returns the outcome. The promise never rejects, and always resolves within
 * `timeoutMs` + `killGraceMs` + `reapTimeoutMs`. The program runs in its own process group, and a timeout kills the
 * whole group, including the program's children. If the watchdog is killed, the program keeps running, so that a
 * power-on command that is in progress can complete.
 */
export function runChild(request: ChildRequest): Promise<ChildOutcome> {
  const startedMs = performance.now()
  if (request.signal?.aborted) {
    return Promise.resolve(notStartedOutcome(request, 'ABORTED', startedMs))
  }
  let child: ChildProcess
  try {
    child = spawn(request.command, request.args, {
      detached: true,
      uid: request.user?.uid,
      gid: request.user?.gid,
      env: childEnvironment(request.env),
      stdio: ['pipe', 'pipe', 'pipe'],
    })
  } catch (error) {
    return Promise.resolve(notStartedOutcome(request, errorCode(error), startedMs))
  }
  return new Promise((resolve) => supervise(child, request, startedMs, resolve))
}

type StopReason = 'timeout' | 'abort' | 'finished'

function supervise(
  child: ChildProcess,
  request: ChildRequest,
  startedMs: number,
  resolve: (outcome: ChildOutcome) => void,
): void {
  const maxBytes = request.maxOutputBytes ?? DEFAULT_MAX_OUTPUT_BYTES
  const stdout = new BoundedTextBuffer(maxBytes)
  const stderr = new BoundedTextBuffer(maxBytes)
  const timers = new Set<NodeJS.Timeout>()
  let endedBy: StopReason | undefined
  let exit: ChildTermination | undefined

  const schedule = (ms: number, callback: () => void) => timers.add(setTimeout(callback, ms))
  const finish = (termination: ChildTermination) => {
    for (const timer of timers) clearTimeout(timer)
    request.signal?.removeEventListener('abort', onAbort)
    child.removeAllListeners()
    // A late error from a destroyed pipe or an abandoned child would otherwise be unhandled.
    child.on('error', ignore)
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream?.destroy()
    child.unref()
    resolve({
      termination,
      stdout: stdout.text(),
      stderr: stderr.text(),
      durationMs: performance.now() - startedMs,
      timedOut: endedBy === 'timeout',
      aborted: endedBy === 'abort',
      truncated: stdout.truncated || stderr.truncated,
    })
  }
  const stop = (reason: StopReason) => {
    if (endedBy !== undefined || exit !== undefined) return
    endedBy = reason
    signalGroup(child, 'SIGTERM')
    schedule(request.killGraceMs ?? DEFAULT_KILL_GRACE_MS, () => {
      signalGroup(child, 'SIGKILL')
      schedule(request.reapTimeoutMs ?? DEFAULT_REAP_TIMEOUT_MS, () => finish(exit ?? { kind: 'unkillable' }))
    })
  }
  const onAbort = () => stop('abort')
  const onErrorOutput = (chunk: Buffer) => {
    stderr.add(chunk)
    if (request.isFinished?.(stderr.text())) stop('finished')
  }

  child.on('error', (error) => {
    // The `error` event is also emitted if a signal could not be sent. It indicates a failed spawn only if the child
    // has no PID.
    if (child.pid === undefined) finish(notStartedOutcome(request, errorCode(error), startedMs).termination)
  })
  child.on('exit', (exitCode, signal) => {
    exit = signal === null ? { kind: 'exited', exitCode: exitCode ?? 0 } : { kind: 'signalled', signal }
    if (endedBy !== undefined) signalGroup(child, 'SIGKILL')
    schedule(PIPE_DRAIN_MS, () => {
      signalGroup(child, 'SIGKILL')
      finish(exit as ChildTermination)
    })
  })
  child.on('close', () => exit && finish(exit))
  child.stdout?.on('data', (chunk: Buffer) => stdout.add(chunk)).on('error', ignore)
  child.stderr?.on('data', onErrorOutput).on('error', ignore)
  // EPIPE is ignored, because a program may exit without reading all of its input.
  child.stdin?.on('error', ignore)
  child.stdin?.end(request.stdin)
  request.signal?.addEventListener('abort', onAbort, { once: true })
  schedule(request.timeoutMs, () => stop('timeout'))
}

function childEnvironment(extraEnv: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  const env: NodeJS.ProcessEnv = { LC_ALL: 'C' }
  for (const name of INHERITED_VARIABLES) {
    if (process.env[name] !== undefined) env[name] = process.env[name]
  }
  return { ...env, ...extraEnv }
}

function signalGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  if (child.pid === undefined) return
  try {
    process.kill(-child.pid, signal)
  } catch {
    // The error is ignored. It is normally ESRCH, which means that every process in the group has already exited.
  }
}

function notStartedOutcome(request: ChildRequest, originalCode: string, startedMs: number): ChildOutcome {
  const code = originalCode === 'EACCES' && isMissingFromPath(request) ? 'ENOENT' : originalCode
  return {
    termination: { kind: 'not-started', code, sentence: notStartedMessage(request.command, code) },
    stdout: '',
    stderr: '',
    durationMs: performance.now() - startedMs,
    timedOut: false,
    aborted: code === 'ABORTED',
    truncated: false,
  }
}

function isMissingFromPath({ command, env }: ChildRequest): boolean {
  return !command.includes('/') && !isProgramInPath(command, childEnvironment(env).PATH ?? '')
}

function notStartedMessage(command: string, code: string): string {
  if (code === 'ENOENT') return `${command} is not installed or not in the PATH`
  if (code === 'EACCES' || code === 'EPERM') return `${command} cannot be executed by this user`
  if (code === 'ABORTED') return `${command} was cancelled before it started`
  return `${command} could not be started (${code})`
}

function errorCode(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? 'UNKNOWN'
}

function ignore(): void {}

/**
 * Collects a stream's bytes up to a limit and discards the rest, so that a program cannot exhaust the watchdog's
 * memory.
 */
class BoundedTextBuffer {
  #chunks: Buffer[] = []
  #bytes = 0
  readonly #maxBytes: number
  truncated = false

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  add(chunk: Buffer): void {
    const remainingBytes = this.#maxBytes - this.#bytes
    if (chunk.length > remainingBytes) this.truncated = true
    if (remainingBytes <= 0) return
    const slice = chunk.length > remainingBytes ? chunk.subarray(0, remainingBytes) : chunk
    this.#chunks.push(slice)
    this.#bytes += slice.length
  }

  /** Decodes all collected bytes as UTF-8 at once, so that characters split across chunks stay intact. */
  text(): string {
    return Buffer.concat(this.#chunks).toString('utf8')
  }
}
