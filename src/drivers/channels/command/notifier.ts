import type { SendMode } from '../../../core/alerts/policy.ts'
import { formatDurationText } from '../../../core/format.ts'
import { secretArguments } from '../../../io/process/command-secrets.ts'
import { lastOutputLine } from '../../../io/process/last-output-line.ts'
import { type ChildOutcome, runChild } from '../../../io/process/run-child.ts'
import type { Message, Notifier, NotifyFailure, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { plainText, titleLine, truncateBytes } from '../format.ts'
import { catchMissingSecret, sendFailure } from '../outcome.ts'
import { findLoudness, type PayloadLoudness, serializePayload } from '../payload.ts'
import type { CommandSettings } from './driver.ts'

const MAX_OUTPUT_BYTES = 64 * 1024
const KILL_GRACE_MS = 1000

/** These exit codes come from sysexits.h: EX_USAGE, EX_DATAERR, EX_UNAVAILABLE, EX_TEMPFAIL and EX_NOPERM. */
const FAILURE_BY_EXIT_CODE: Readonly<Record<number, readonly [NotifyFailure, 'later' | 'never']>> = {
  64: ['rejected', 'never'],
  65: ['rejected', 'never'],
  69: ['unreachable', 'later'],
  75: ['agent-failed', 'later'],
  77: ['credentials-refused', 'later'],
}

/** Runs a user's program for each message. The exit code determines the outcome. */
export class CommandNotifier implements Notifier {
  readonly name: string
  readonly type = 'command'
  readonly edits = false
  readonly #settings: CommandSettings
  readonly #sends: SendMode | undefined

  constructor(name: string, settings: CommandSettings, sends?: SendMode) {
    this.name = name
    this.#settings = settings
    this.#sends = sends
  }

  send({ message, isPlainText }: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const { command, timeout } = this.#settings
      const [program = '', ...args] = command
      const env: Record<string, string> = {}
      const secrets: string[] = []
      for (const [name, value] of Object.entries(this.#settings.env)) {
        env[name] = typeof value === 'string' ? value : value.reveal()
        if (env[name].includes('\0')) {
          return sendFailure(
            'secret-missing',
            'later',
            `the program was not run: the variable ${name} contains a NUL byte`,
          )
        }
        if (typeof value !== 'string') secrets.push(env[name])
      }
      const loudness = findLoudness(message, this.#sends)
      const outcome = await runChild({
        command: program,
        args,
        stdin: `${serializePayload(message, isPlainText, loudness)}\n`,
        timeoutMs: timeout,
        killGraceMs: KILL_GRACE_MS,
        maxOutputBytes: MAX_OUTPUT_BYTES,
        signal,
        env: { ...env, ...buildMessageEnv(message, loudness) },
      })
      return classifyExit(outcome, [...secrets, ...secretArguments(args)])
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

function classifyExit(outcome: ChildOutcome, secrets: readonly string[]): SendOutcome {
  const { termination } = outcome
  const buildFailure = (
    code: NotifyFailure,
    advice: 'later' | 'never',
    description: string,
    mayHaveArrived: boolean,
  ) => {
    const lastLine = lastOutputLine(outcome, secrets)
    return sendFailure(code, advice, lastLine === '' ? description : `${description}: ${lastLine}`, { mayHaveArrived })
  }
  if (termination.kind === 'not-started') {
    return sendFailure(outcome.aborted ? 'aborted' : 'agent-failed', 'later', termination.sentence)
  }
  if (outcome.aborted) return buildFailure('aborted', 'later', 'the program was stopped before it finished', true)
  if (outcome.timedOut) {
    return buildFailure(
      'timeout',
      'later',
      `the program timed out after ${formatDurationText(outcome.durationMs)}`,
      true,
    )
  }
  if (termination.kind !== 'exited') {
    const signalSuffix = termination.kind === 'signalled' ? ` by ${termination.signal}` : ''
    return buildFailure('agent-failed', 'later', `the program was killed${signalSuffix}`, true)
  }
  if (termination.exitCode === 0) return { ok: true }
  const [code, advice] = FAILURE_BY_EXIT_CODE[termination.exitCode] ?? ['agent-failed', 'later']
  return buildFailure(code, advice, `the program exited with code ${termination.exitCode}`, false)
}

/**
 * The size limit for `WATCHDOG_ALERT_TEXT`. Linux limits an environment variable to 128 KiB. The full text is available
 * on standard input.
 */
const TEXT_MAX_BYTES = 32 * 1024

/**
 * Returns the environment variables that describe a message. The values never contain NUL bytes, which environment
 * variables cannot hold.
 */
export function buildMessageEnv(message: Message, loudness?: PayloadLoudness): Readonly<Record<string, string>> {
  const { status, severity, kind, key } = message
  return {
    WATCHDOG_ALERT_TITLE: titleLine(message),
    WATCHDOG_ALERT_STATUS: status,
    WATCHDOG_ALERT_SEVERITY: severity,
    ...(loudness && { WATCHDOG_ALERT_LOUDNESS: loudness }),
    WATCHDOG_ALERT_KIND: kind,
    WATCHDOG_ALERT_KEY: key,
    WATCHDOG_ALERT_TEXT: truncateBytes(plainText(message), TEXT_MAX_BYTES),
  }
}
