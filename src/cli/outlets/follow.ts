import type { Status } from '../../api/status.ts'
import { formatClockTime } from '../../api/text/format.ts'
import { describeOperationStep } from '../../api/text/power.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client } from '../client.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { interruptSignal, pause } from '../interruption.ts'
import { createPainter, type Paint, SEVERITY_STYLE, sanitizeLine } from '../text/paint.ts'
import { isUnreadable, toUnfollowedFailure } from '../unreadable-reply.ts'
import { affectsTarget, findSwitchTarget, type SwitchAction, SwitchProgress, type SwitchTarget } from './progress.ts'

const POLL_INTERVAL_MS = 500
/**
 * If the outlet is already in the requested state, the command waits this many polls for a power operation to start. If
 * no operation starts, the command succeeds.
 */
const MIN_IDLE_POLLS = 3
/** If no power operation has appeared after this many polls, the command reports an unknown outcome. */
const MAX_IDLE_POLLS = 20

export type TrackedSwitchRequest = {
  readonly subject: SwitchTarget
  readonly action: SwitchAction
  readonly operation: string | undefined
  /** The ID of the last event before the power request. Only later events can belong to the request. */
  readonly afterId: number
}

/**
 * Prints each step of a power operation until the operation finishes. The event history is polled instead of streamed,
 * so that the output continues after a restart of the watchdog.
 */
export async function followSwitchRequest(
  cli: Cli,
  client: Client,
  request: TrackedSwitchRequest,
): Promise<ExitStatus> {
  const signal = interruptSignal()
  const view = new ProgressView(cli)
  const progress = new SwitchProgress(request.subject, request.action, request.operation)
  let afterId = request.afterId
  let idlePolls = 0
  while (!signal.aborted) {
    const reply = await pollStatusAndEvents(client, afterId)
    if (isUnreadable(reply)) {
      view.clear()
      return fail(cli, toUnfollowedFailure(reply))
    }
    if (!reply.ok) {
      view.markUnreachable()
    } else {
      const { status, history } = reply
      view.markReachable()
      for (const event of history) {
        afterId = Math.max(afterId, event.id ?? 0)
        if (progress.handleEvent(event)) view.report(event.at, event.severity, event.sentence)
      }
      const operation = status.operations.find((candidate) => affectsTarget(candidate, request.subject))
      if (operation !== undefined) progress.trackOperation(operation.id)
      const verifying = isVerifying(status, request)
      if (progress.exit !== undefined && operation === undefined) return view.end(progress.exit)
      idlePolls = operation === undefined && !verifying ? idlePolls + 1 : 0
      if (idlePolls > MIN_IDLE_POLLS && isInRequestedState(status, request)) return view.end('ok')
      if (idlePolls > MAX_IDLE_POLLS)
        return fail(cli, { exit: 'unknownOutcome', sentence: view.formatMissingResult(request.subject.target) })
      view.wait(
        operation === undefined
          ? verifying
            ? 'waiting for the host to respond'
            : ''
          : describeOperationStep(operation),
      )
    }
    await pause(POLL_INTERVAL_MS, signal)
  }
  view.clear()
  return fail(cli, {
    exit: 'interrupted',
    sentence: `The watchdog will continue the operation in the background. To see its progress, run \`proxmox-watchdog status\`.`,
  })
}

/**
 * Fetches the status first and the events second. This order guarantees that if an operation is no longer in the
 * status, its final event is among the fetched events.
 */
async function pollStatusAndEvents(client: Client, after: number) {
  const status = await client.call('status')
  if (!status.ok) return status
  const history = await client.call('events', { query: { after, limit: 500 } })
  return history.ok ? { ok: true as const, status: status.value, history: history.value.events } : history
}

function isVerifying(status: Status, { action, subject }: TrackedSwitchRequest): boolean {
  if (action !== 'verify') return false
  return status.hosts.find(({ name }) => name === subject.host)?.mapping.verifying !== undefined
}

/** Reports whether the outlets are already in the requested state, in which case no power operation is started. */
function isInRequestedState(status: Status, { action, subject }: TrackedSwitchRequest): boolean {
  if (action !== 'on' && action !== 'off') return false
  const outlets = (findSwitchTarget(status, subject.target)?.outlets ?? []).filter(({ level }) => (level ?? 0) === 0)
  return outlets.length > 0 && outlets.every(({ state }) => state === action)
}

/**
 * Prints the steps of a power operation. On a terminal, a status line below the steps shows what the operation is
 * waiting for.
 */
class ProgressView {
  readonly #cli: Cli
  readonly #paint: Paint
  #isUnreachable = false

  constructor(cli: Cli) {
    this.#cli = cli
    this.#paint = createPainter(cli.terminal.colour)
  }

  report(at: string, severity: keyof typeof SEVERITY_STYLE, sentence: string): void {
    this.clear()
    this.#cli.terminal.out(
      `${this.#paint('dim', formatClockTime(at))}  ${this.#paint(SEVERITY_STYLE[severity], sanitizeLine(sentence))}`,
    )
  }

  wait(text: string): void {
    if (this.#cli.terminal.interactive) this.#cli.terminal.writeStatusLine(this.#paint('cyan', text))
  }

  clear(): void {
    if (this.#cli.terminal.interactive) this.#cli.terminal.writeStatusLine('')
  }

  markUnreachable(): void {
    if (!this.#isUnreachable) {
      this.clear()
      this.#cli.terminal.err('The watchdog is not responding. Waiting for it to come back and continue the operation.')
    }
    this.#isUnreachable = true
  }

  markReachable(): void {
    this.#isUnreachable = false
  }

  end(exit: ExitStatus): ExitStatus {
    this.clear()
    return exit
  }

  formatMissingResult(target: string): string {
    this.clear()
    return `No power operation is running for ${target}, and no result was reported. Check \`proxmox-watchdog status\`.`
  }
}
