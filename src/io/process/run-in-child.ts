import { fork } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import { durationText } from '../../core/phrase.ts'
import type { Result } from '../../core/result.ts'

export type SubprocessLimits = { readonly timeoutMs: number; readonly heapMib: number; readonly signal: AbortSignal }

/**
 * Sends one request to a new subprocess and returns its response, so that the work does not block probing and its
 * memory is freed afterwards. Error messages omit the subject, as in "took longer than 1 min", so that the caller can
 * prepend it.
 */
export function runInSubprocess<Answer>(
  program: URL,
  question: object,
  bounds: SubprocessLimits,
): Promise<Result<{ answer: Answer }>> {
  const { promise, resolve } = Promise.withResolvers<Result<{ answer: Answer }>>()
  const fail = (sentence: string) => resolve({ ok: false, sentence })
  const child = fork(program, {
    execArgv: ['--disable-warning=ExperimentalWarning', `--max-old-space-size=${bounds.heapMib}`],
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    signal: bounds.signal,
    killSignal: 'SIGKILL',
  })
  const late = setTimeout(() => fail(`took longer than ${durationText(bounds.timeoutMs)}`), bounds.timeoutMs)
  child.on('message', (answer) => resolve({ ok: true, answer: answer as Answer }))
  child.on('error', ({ message }) => fail(`could not be run (${message})`))
  child.on('close', () => fail(`failed or used more than ${bounds.heapMib} MiB of memory`))
  child.on('spawn', () => child.send(question))
  return promise.finally(() => {
    clearTimeout(late)
    child.kill('SIGKILL')
  })
}

/** Runs in the subprocess and handles the request from the parent process. */
export function serveParentRequest<Question>(answer: (question: Question) => unknown): void {
  try {
    setPriority(constants.priority.PRIORITY_BELOW_NORMAL)
    writeFileSync('/proc/self/oom_score_adj', '900')
  } catch {
    // Lowering the CPU priority and raising the OOM score are best effort, because not every system allows them.
  }
  process.on('disconnect', () => process.exit())
  process.on('message', async (question: Question) => process.send?.(await answer(question)))
}
