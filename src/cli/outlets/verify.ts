import { formatEstimate } from '../../api/text/updates.ts'
import type { RecoveryTestPlanResponse } from '../../api/updates.ts'
import { type Cli, fail } from '../cli.ts'
import { resolveClient } from '../client.ts'
import { confirm } from '../confirm.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { canonicalName } from '../names.ts'
import { requesterName } from '../orders.ts'
import { type Canvas, createCanvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'
import { wrap } from '../text/table.ts'
import { isUnreadable, toUnfollowedFailure, toUnsentFailure } from '../unreadable-reply.ts'
import { followUpdate } from '../updates.ts'

export type OutletVerifyOptions = {
  readonly [Flag in 'drain' | 'byLoad' | 'timer' | 'acceptRisk' | 'plan' | 'wait' | 'yes' | 'protected']?: boolean
}

/** The timeout is long because the watchdog logs in to the host and queries Proxmox for each of the host's guests. */
const CHECK_TIMEOUT_MS = 300_000

/**
 * Implements `outlets verify` with `--drain` or `--by-load`, and `node-watchdog test`. It shows the plan, asks for
 * confirmation, and prints the progress.
 */
export async function runOutletVerification(cli: Cli, name: string, flags: OutletVerifyOptions): Promise<ExitStatus> {
  const usageError = findUsageError(flags)
  if (usageError !== undefined) return fail(cli, { exit: 'usage', sentence: usageError })
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { client } = found
  const { drain, byLoad, acceptRisk, timer } = flags
  const body = { host: await canonicalName(client, 'host', name), drain, byLoad, acceptRisk, timer }
  const plan = await client.call('planProof', { body, timeoutMs: CHECK_TIMEOUT_MS })
  if (!plan.ok) return fail(cli, toUnsentFailure(plan))
  cli.terminal.out(renderRecoveryTestPlan(plan.value, createCanvas(cli.terminal)))
  if (plan.value.objections.length > 0) return 'no'
  if (flags.plan) return 'ok'
  cli.terminal.out('')
  const confirmation = await confirmVerification(cli, plan.value, flags.yes === true)
  if (!confirmation.ok) return fail(cli, confirmation)
  const latestEvents = await client.call('events', { query: { limit: 1 } })
  if (!latestEvents.ok && !isUnreadable(latestEvents)) return fail(cli, latestEvents)
  const by = requesterName(cli.env)
  const reply = await client.call('runProof', { body: { ...body, by }, timeoutMs: CHECK_TIMEOUT_MS })
  if (!reply.ok) return fail(cli, reply)
  const { ok, code, sentence } = reply.value
  if (!ok) return fail(cli, { exit: 'no', sentence: `Refused: ${sentence}` })
  if (code === 'not-stored') return fail(cli, { exit: 'state', sentence })
  cli.terminal.out(
    `${sentence} It will continue if you close this terminal. To cancel it, run \`proxmox-watchdog updates abort\`.`,
  )
  if (flags.wait === false) return 'ok'
  if (!latestEvents.ok) return fail(cli, toUnfollowedFailure(latestEvents))
  return followUpdate(cli, client, latestEvents.value.events.at(-1)?.id ?? 0)
}

function findUsageError({
  drain,
  byLoad,
  acceptRisk,
  protected: isProtected,
}: OutletVerifyOptions): string | undefined {
  if (!drain && !byLoad) return '--accept-risk, --plan and --no-wait require --drain or --by-load. Nothing was done.'
  if (byLoad && acceptRisk) return '--accept-risk does not apply to --by-load, because that test does not cut power.'
  return isProtected ? '--protected cannot be combined with --drain or --by-load.' : undefined
}

/**
 * Asks for confirmation. For a power cut, the user must type the host name, so that answering "y" out of habit cannot
 * cut power to the wrong host.
 */
async function confirmVerification(
  cli: Cli,
  { kind, host }: RecoveryTestPlanResponse,
  yes: boolean,
): ReturnType<typeof confirm> {
  if (kind === 'load-test') return confirm(cli, 'No outlet will be switched.', yes)
  const warning = sanitizeLine(
    kind === 'timer-test' ? `${host} will be rebooted and reset.` : `Power to ${host} will be cut.`,
  )
  if (yes || !cli.terminal.canPrompt) return confirm(cli, warning, yes)
  const { promptLine } = await import('../prompt.ts')
  if ((await promptLine(`${warning} Type the host name to continue:`)) === host) return { ok: true }
  return { ok: false, exit: 'no', sentence: `The name does not match ${host}. Nothing was done.` }
}

export function renderRecoveryTestPlan(plan: RecoveryTestPlanResponse, { paint, columns }: Canvas): string {
  const { kind, host, objections, warnings, guests, steps, takesMs } = plan
  const line = (text: string, style?: Style) => paint(style, wrap(`  ${sanitizeLine(text)}`, columns, '     '))
  const title = sanitizeLine(`${kind.replace('-', ' ')} of ${host}`)
  if (objections.length > 0) {
    const reasons = objections.map(({ sentence }) => line(`- ${sentence}`))
    return [paint('red', `The ${title} cannot start now:`), ...reasons].join('\n')
  }
  const sections = [
    [
      paint('bold', `The ${title} will take about ${formatEstimate(takesMs)}:`),
      ...steps.map((step, index) => line(`${index + 1}. ${step}`)),
    ],
    guests.map(({ sentence, way }) => line(sentence, way === 'shut-down' ? 'yellow' : undefined)),
    warnings.map((sentence) => line(`Warning: ${sentence}`, 'yellow')),
  ]
  return sections.flatMap((lines) => (lines.length === 0 ? [] : [lines.join('\n')])).join('\n\n')
}
