import type { OrderRequest } from '../../api/power.ts'
import type { Status } from '../../api/status.ts'
import { describeAffectedOutlets, describeSwitchAction } from '../../api/text/actions.ts'
import { parseDurationOption } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import { type Client, type CliFailure, type Reply, resolveClient } from '../client.ts'
import { confirm } from '../confirm.ts'
import type { ExitStatus } from '../exit-codes.ts'
import { requesterName } from '../orders.ts'
import { deviceLines, renderOutletTable } from '../render/power.ts'
import { createCanvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'
import { isUnreadable, toUnfollowedFailure, toUnsentFailure } from '../unreadable-reply.ts'
import { followSwitchRequest } from './follow.ts'
import { findSwitchTarget, type SwitchAction, type SwitchTarget } from './progress.ts'

export async function listOutlets(cli: Cli, options: { readonly json?: boolean }): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('outlets')
  if (!reply.ok) return fail(cli, reply)
  const { terminal } = cli
  if (options.json === true) {
    terminal.out(JSON.stringify(reply.value, null, 2))
    return 'ok'
  }
  const { outlets, devices } = reply.value
  if (devices.length === 0) {
    terminal.out('No power device is configured.')
    return 'ok'
  }
  const canvas = createCanvas(terminal)
  terminal.out([...renderOutletTable(outlets, canvas), '', ...deviceLines(devices, canvas)].join('\n'))
  return 'ok'
}

export type SwitchOptions = {
  readonly yes?: boolean
  readonly protected?: boolean
  readonly reason: string
  readonly for?: string
  readonly untilReleased?: boolean
  readonly hold?: string
}

type SwitchDurations = { readonly untilMs?: number | 'release'; readonly holdMs?: number }

/** Asks for confirmation, sends the request to switch power, and prints the progress until the operation finishes. */
export async function switchOutlet(
  cli: Cli,
  action: SwitchAction,
  target: string,
  options: SwitchOptions,
): Promise<ExitStatus> {
  const durations = await parseSwitchDurations(action, options)
  if (!durations.ok) return fail(cli, durations)
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { client } = found
  const status = await client.call('status')
  // No cut is ordered without the warnings of its confirmation, which come from the status.
  if (!status.ok)
    return action === 'on' && status.exit === 'protocol'
      ? turnOnWithoutStatus(cli, client, target, options, status)
      : fail(cli, toUnsentFailure(status))
  const switchTarget = findSwitchTarget(status.value, target)
  if (switchTarget === undefined) return fail(cli, { exit: 'no', sentence: unknownTargetMessage(status.value, target) })
  const warnings = await fetchCutWarnings(client, switchTarget, action)
  const confirmation = await confirm(
    cli,
    describeSwitch(status.value, switchTarget, action, { ...durations.value, protected: options.protected, warnings }),
    options.yes === true,
  )
  if (!confirmation.ok) return fail(cli, confirmation)
  const afterId = await fetchLatestEventId(client)
  if (!afterId.ok && !isUnreadable(afterId)) return fail(cli, afterId)
  const reply = await client.call('orders', {
    body: buildSwitchRequest(cli, action, switchTarget.target, options, durations.value),
  })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: `Refused: ${reply.value.sentence}` })
  cli.terminal.out(reply.value.sentence)
  if (!afterId.ok) return fail(cli, toUnfollowedFailure(afterId))
  return followSwitchRequest(cli, client, {
    subject: switchTarget,
    action,
    operation: reply.value.operation,
    afterId: afterId.value,
  })
}

/** Restores power although the status cannot be read. The watchdog checks the target, which is sent as it was typed. */
async function turnOnWithoutStatus(
  cli: Cli,
  client: Client,
  target: string,
  options: SwitchOptions,
  statusFailure: CliFailure,
): Promise<ExitStatus> {
  const confirmation = await confirm(
    cli,
    `The power of ${sanitizeLine(target)} will be turned on.`,
    options.yes === true,
  )
  if (!confirmation.ok) return fail(cli, confirmation)
  const reply = await client.call('orders', { body: buildSwitchRequest(cli, 'on', target, options, {}) })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok)
    return fail(cli, { exit: 'no', sentence: `Refused: ${reply.value.sentence}\n${statusFailure.sentence}` })
  cli.terminal.out(reply.value.sentence)
  return fail(cli, toUnfollowedFailure(statusFailure))
}

async function parseSwitchDurations(action: SwitchAction, options: SwitchOptions): Promise<Reply<SwitchDurations>> {
  const usageError = (sentence: string) => ({ ok: false as const, exit: 'usage' as const, sentence })
  if (action === 'off') {
    if ((options.for === undefined) === (options.untilReleased !== true)) {
      return usageError('Specify how long the power should stay off: either --for 2h or --until-released.')
    }
    if (options.for === undefined) return { ok: true, value: { untilMs: 'release' } }
    const duration = await parseDurationOption('--for', options.for)
    return duration.ok ? { ok: true, value: { untilMs: duration.ms } } : duration
  }
  if (options.hold === undefined) return { ok: true, value: {} }
  const hold = await parseDurationOption('--hold', options.hold)
  return hold.ok ? { ok: true, value: { holdMs: hold.ms } } : hold
}

function buildSwitchRequest(
  cli: Cli,
  action: SwitchAction,
  target: string,
  options: SwitchOptions,
  durations: SwitchDurations,
): OrderRequest {
  return {
    by: requesterName(cli.env),
    order: 'switch',
    target,
    goal: action === 'verify' ? 'cycle' : action,
    reason: options.reason,
    protected: options.protected === true,
    verify: action === 'verify' ? true : undefined,
    ...durations,
  }
}

function unknownTargetMessage(status: Status, target: string): string {
  const hosts = status.hosts.filter(({ watchedOnly }) => !watchedOnly).map(({ name }) => name)
  const hostsHint =
    hosts.length === 0 ? 'no host has a power device' : `hosts with a power device: ${hosts.slice(0, 20).join(', ')}`
  return `There is no host or outlet (DEVICE/OUTLET) called ${target}; ${hostsHint}. \`outlets list\` shows all outlets.`
}

async function fetchCutWarnings(client: Client, { host }: SwitchTarget, action: SwitchAction): Promise<string[]> {
  if (host === undefined || action === 'on') return []
  const reply = await client.call('cutWarnings', { host, query: { test: `${action === 'verify'}` } })
  return reply.ok ? reply.value.warnings.map(sanitizeLine) : [`It is not known which guests run on ${host}.`]
}

async function fetchLatestEventId(client: Client): Promise<Reply<number>> {
  const reply = await client.call('events', { query: { limit: 1 } })
  return reply.ok ? { ok: true, value: reply.value.events[0]?.id ?? 0 } : reply
}

type SwitchDetails = SwitchDurations & { readonly protected?: boolean; readonly warnings: readonly string[] }

/** Describes what a request will do, for the confirmation prompt. */
function describeSwitch(
  status: Status,
  switchTarget: SwitchTarget,
  action: SwitchAction,
  details: SwitchDetails,
): string {
  const host = status.hosts.find(({ name }) => name === switchTarget.host)
  const lines = [...describeAffectedOutlets(switchTarget.outlets, host, action), ...details.warnings]
  for (const { sentence } of host?.mapping.doubts ?? []) lines.push(`WARNING: ${sentence} Check the cabling first.`)
  if (switchTarget.outlets.some((outlet) => outlet.protected)) {
    lines.push(
      details.protected === true
        ? 'The outlet is protected, but will be switched anyway.'
        : 'The outlet is protected: pass --protected to switch it.',
    )
  }
  return [...lines, describeSwitchAction(action, details, '`outlets on`')].join('\n')
}
