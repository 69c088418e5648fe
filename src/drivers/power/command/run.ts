import { MissingSecretError, Secret } from '../../../config/secret.ts'
import { formatDurationText } from '../../../core/format.ts'
import { reportExchange } from '../../../io/device-exchanges.ts'
import { secretArguments } from '../../../io/process/command-secrets.ts'
import { lastOutputLine } from '../../../io/process/last-output-line.ts'
import { type ChildOutcome, runChild } from '../../../io/process/run-child.ts'
import type { DeviceError, DeviceErrorCode } from '../../../ports/power-device.ts'
import type { CommandSettings } from './driver.ts'

export type CommandAction = 'status' | 'off' | 'on' | 'identify'

/** The output of a successful run, or the error. */
export type CommandRunResult = { readonly stdout: string } | { readonly error: DeviceError }

const MAX_OUTPUT_BYTES = 64 * 1024
const KILL_GRACE_MS = 1000

/** Scripts can use the exit codes EX_UNAVAILABLE and EX_NOPERM from sysexits.h. */
const ERROR_BY_EXIT_CODE: Readonly<Record<number, DeviceErrorCode>> = { 69: 'unreachable', 77: 'credentials-refused' }

/**
 * Runs the program for one action. If an on or off command starts and then fails, it may still have switched the
 * outlet.
 */
export async function runCommand(
  device: string,
  settings: CommandSettings,
  action: CommandAction,
  outlet: string,
  signal: AbortSignal,
): Promise<CommandRunResult> {
  const env: Record<string, string> = {}
  const secrets: string[] = []
  for (const [name, value] of Object.entries(settings.env)) {
    try {
      env[name] = value instanceof Secret ? value.reveal() : value
    } catch (error) {
      if (!(error instanceof MissingSecretError)) throw error
      return commandRefusedResult(
        `the ${action} command was not run: could not set the variable ${name}: ${error.message}`,
      )
    }
    if (env[name].includes('\0'))
      return commandRefusedResult(`the ${action} command was not run: the variable ${name} contains a NUL byte`)
    if (value instanceof Secret) secrets.push(env[name])
  }
  const [program = '', ...args] = buildArgv(settings.command, action, outlet)
  const outcome = await runChild({
    command: program,
    args,
    timeoutMs: settings.timeout,
    killGraceMs: KILL_GRACE_MS,
    maxOutputBytes: MAX_OUTPUT_BYTES,
    signal,
    env: { ...env, WATCHDOG_ACTION: action, WATCHDOG_OUTLET: outlet, WATCHDOG_DEVICE: device },
  })
  secrets.push(...secretArguments(configuredArgv(settings.command, action).slice(1)))
  reportExchange(() => ({ kind: 'program', program: 'command', action, outlet, outcome, secrets }))
  return classifyRun(outcome, action, secrets)
}

function buildArgv(command: CommandSettings['command'], action: CommandAction, outlet: string): readonly string[] {
  if (Array.isArray(command)) return [...command, action, outlet]
  const [program = '', ...args] = configuredArgv(command, action)
  return [program, ...args.map((argument) => argument.replaceAll('{outlet}', () => outlet))]
}

const configuredArgv = (command: CommandSettings['command'], action: CommandAction): readonly string[] =>
  Array.isArray(command) ? command : (command[action] ?? [])

function classifyRun(outcome: ChildOutcome, action: CommandAction, secrets: readonly string[]): CommandRunResult {
  const { termination } = outcome
  const started = termination.kind !== 'not-started'
  const mayHaveTakenEffect = started && (action === 'off' || action === 'on')
  const error = (code: DeviceErrorCode, sentence: string): CommandRunResult => {
    const lastLine = lastOutputLine(outcome, secrets)
    return { error: { code, sentence: lastLine === '' ? sentence : `${sentence}: ${lastLine}`, mayHaveTakenEffect } }
  }
  if (outcome.aborted) return error('aborted', `the ${action} command was stopped before it finished`)
  if (!started) return error('agent-failed', termination.sentence)
  if (outcome.timedOut) {
    return error('timeout', `the ${action} command timed out after ${formatDurationText(outcome.durationMs)}`)
  }
  if (termination.kind !== 'exited') {
    return error(
      'agent-failed',
      `the ${action} command was killed${termination.kind === 'signalled' ? ` by ${termination.signal}` : ''}`,
    )
  }
  if (termination.exitCode !== 0) {
    const code = ERROR_BY_EXIT_CODE[termination.exitCode] ?? 'agent-failed'
    return error(code, `the ${action} command failed with exit code ${termination.exitCode}`)
  }
  if (outcome.truncated)
    return error(
      'malformed-answer',
      `the ${action} command printed more than ${MAX_OUTPUT_BYTES / 1024} KiB; expected a single line`,
    )
  return { stdout: outcome.stdout }
}

function commandRefusedResult(sentence: string): CommandRunResult {
  return { error: { code: 'refused', sentence, mayHaveTakenEffect: false } }
}
