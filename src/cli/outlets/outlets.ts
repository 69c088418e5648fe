import type { OrderRequest } from '../../api/power.ts'
import type { Status } from '../../api/status.ts'
import { describeSwitchedOutlets, switchSentence } from '../../api/words/actions.ts'
import { durationOf } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import { type Client, clientOf, type Reply } from '../client.ts'
import { confirm } from '../confirm.ts'
import type { Exit } from '../exit-codes.ts'
import { requesterName } from '../orders.ts'
import { deviceLines, outletsTable } from '../render/power.ts'
import { canvasOf } from '../text/canvas.ts'
import { followSwitchRequest } from './follow.ts'
import { findSwitchTarget, type SwitchAction, type SwitchTarget } from './progress.ts'

export async function listOutlets(cli: Cli, options: { readonly json?: boolean }): Promise<Exit> {
  const found = await clientOf(cli)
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
  const canvas = canvasOf(terminal)
  terminal.out([...outletsTable(outlets, canvas), '', ...deviceLines(devices, canvas)].join('\n'))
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

/** Asks for confirmation, sends the power request, and prints each step until it ends. */
export async function switchOutlet(
  cli: Cli,
  wanted: SwitchAction,
  target: string,
  options: SwitchOptions,
): Promise<Exit> {
  const times = await parseSwitchDurations(wanted, options)
  if (!times.ok) return fail(cli, times)
  const found = await clientOf(cli)
  if (!found.ok) return fail(cli, found)
  const { client } = found
  const status = await client.call('status')
  if (!status.ok) return fail(cli, status)
  const subject = findSwitchTarget(status.value, target)
  if (subject === undefined) return fail(cli, { exit: 'no', sentence: unknownTargetMessage(status.value, target) })
  const agreed = await confirm(
    cli,
    describeSwitch(status.value, subject, wanted, { ...times.value, protected: options.protected }),
    options.yes === true,
  )
  if (!agreed.ok) return fail(cli, agreed)
  const afterId = await newestEventId(client)
  if (!afterId.ok) return fail(cli, afterId)
  const reply = await client.call('orders', {
    body: buildSwitchRequest(cli, wanted, subject.target, options, times.value),
  })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: `Refused: ${reply.value.sentence}` })
  cli.terminal.out(reply.value.sentence)
  return followSwitchRequest(cli, client, { subject, wanted, operation: reply.value.operation, afterId: afterId.value })
}

async function parseSwitchDurations(wanted: SwitchAction, options: SwitchOptions): Promise<Reply<SwitchDurations>> {
  const wrong = (sentence: string) => ({ ok: false as const, exit: 'usage' as const, sentence })
  if (wanted === 'off') {
    if ((options.for === undefined) === (options.untilReleased !== true)) {
      return wrong('Specify how long the power should stay off: either --for 2h or --until-released.')
    }
    if (options.for === undefined) return { ok: true, value: { untilMs: 'release' } }
    const lasting = await durationOf('--for', options.for)
    return lasting.ok ? { ok: true, value: { untilMs: lasting.ms } } : lasting
  }
  if (options.hold === undefined) return { ok: true, value: {} }
  const hold = await durationOf('--hold', options.hold)
  return hold.ok ? { ok: true, value: { holdMs: hold.ms } } : hold
}

function buildSwitchRequest(
  cli: Cli,
  wanted: SwitchAction,
  target: string,
  options: SwitchOptions,
  times: SwitchDurations,
): OrderRequest {
  return {
    by: requesterName(cli.env),
    order: 'switch',
    target,
    goal: wanted === 'verify' ? 'cycle' : wanted,
    reason: options.reason,
    protected: options.protected === true,
    verify: wanted === 'verify' ? true : undefined,
    ...times,
  }
}

function unknownTargetMessage(status: Status, target: string): string {
  const hosts = status.hosts.filter(({ watchedOnly }) => !watchedOnly).map(({ name }) => name)
  const known =
    hosts.length === 0 ? 'no host has a power device' : `hosts with a power device: ${hosts.slice(0, 20).join(', ')}`
  return `There is no host or outlet (DEVICE/OUTLET) called ${target}; ${known}. \`outlets list\` shows all outlets.`
}

async function newestEventId(client: Client): Promise<Reply<number>> {
  const reply = await client.call('events', { query: { limit: 1 } })
  return reply.ok ? { ok: true, value: reply.value.events[0]?.id ?? 0 } : reply
}

type SwitchDetails = { readonly protected?: boolean; readonly untilMs?: number | 'release'; readonly holdMs?: number }

/** Describes what a request will do, for the confirmation prompt. */
function describeSwitch(status: Status, subject: SwitchTarget, wanted: SwitchAction, times: SwitchDetails): string {
  const host = status.hosts.find(({ name }) => name === subject.host)
  const lines = describeSwitchedOutlets(subject.outlets, host, wanted)
  for (const { sentence } of host?.mapping.doubts ?? []) lines.push(`WARNING: ${sentence} Check the cabling first.`)
  if (subject.outlets.some((outlet) => outlet.protected)) {
    lines.push(
      times.protected === true
        ? 'The outlet is protected, but will be switched anyway.'
        : 'The outlet is protected: pass --protected to switch it.',
    )
  }
  return [...lines, switchSentence(wanted, times, '`outlets on`')].join('\n')
}
