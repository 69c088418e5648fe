import { fork } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import { formatDurationText } from '../../core/format.ts'
import type { Result } from '../../core/result.ts'

export type SubprocessLimits = {
  readonly timeoutMs: number
  readonly heapMib: number
  readonly signal: AbortSignal
  /** SIGKILL by default. SIGTERM lets the subprocess end the programs that it has started. */
  readonly killSignal?: 'SIGKILL' | 'SIGTERM'
}

/**
 * Sends one request to a new subprocess and returns its response. Using a subprocess keeps heavy work from blocking the
 * probes, and frees the memory afterwards. Error messages have no subject, as in "took longer than 1 min". The caller
 * prepends the name of the task.
 */
export function runInSubprocess<Reply>(
  program: URL,
  request: object,
  limits: SubprocessLimits,
): Promise<Result<{ response: Reply }>> {
  const { promise, resolve } = Promise.withResolvers<Result<{ response: Reply }>>()
  const fail = (sentence: string) => resolve({ ok: false, sentence })
  const { killSignal = 'SIGKILL' } = limits
  const child = fork(program, {
    execArgv: ['--disable-warning=ExperimentalWarning', `--max-old-space-size=${limits.heapMib}`],
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    signal: limits.signal,
    killSignal,
  })
  const timer = setTimeout(() => fail(`took longer than ${formatDurationText(limits.timeoutMs)}`), limits.timeoutMs)
  child.on('message', (answer) => resolve({ ok: true, response: answer as Reply }))
  child.on('error', ({ message }) => fail(`could not be run (${message})`))
  child.on('close', () => fail(`failed or used more than ${limits.heapMib} MiB of memory`))
  child.on('spawn', () => child.send(request))
  return promise.finally(() => {
    clearTimeout(timer)
    child.kill(killSignal)
  })
}

/** Runs in the subprocess and handles the request from the parent process. */
export function serveParentRequest<Input>(handler: (request: Input) => unknown): void {
  try {
    setPriority(constants.priority.PRIORITY_BELOW_NORMAL)
    writeFileSync('/proc/self/oom_score_adj', '900')
  } catch {
    // Lowering the CPU priority and raising the OOM score are best effort, because not every system allows them.
  }
  process.on('disconnect', () => process.exit())
  process.on('message', async (request: Input) => process.send?.(await handler(request)))
}
