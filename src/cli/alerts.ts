import type { DrillChannelResult } from '../api/alerts.ts'
import { wrap } from '../core/layout.ts'
import { parseDurationOption } from './arguments.ts'
import { type Cli, fail } from './cli.ts'
import { type Reply, resolveClient } from './client.ts'
import type { ExitStatus } from './exit-codes.ts'
import { canonicalName } from './names.ts'
import { requesterName } from './orders.ts'
import { alertsTable, deadLettersTable, drillResultsTable, renderAlert, silencesTable } from './render/alerts.ts'
import { resolveMatchers } from './silence-matchers.ts'
import { type Canvas, createCanvas } from './text/canvas.ts'
import { sanitizeLine } from './text/paint.ts'
import { toUnsentFailure } from './unreadable-reply.ts'

type OutputOptions = { readonly json?: boolean }

export async function listAlerts(
  cli: Cli,
  options: OutputOptions & { readonly all?: boolean; readonly limit: number },
): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { all, limit } = options
  const query = { limit, status: all === true ? undefined : 'firing' }
  return printReply(cli, await found.client.call('alerts', { query }), options, ({ alerts }, canvas) => {
    if (alerts.length === 0) return all === true ? 'No alerts have been recorded.' : 'No alerts are firing.'
    return alertsTable(alerts, canvas).join('\n')
  })
}

export async function showAlert(cli: Cli, id: number, options: OutputOptions): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('alert', { id })
  return printReply(cli, reply, options, renderAlert)
}

export async function listSilences(cli: Cli, options: OutputOptions): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  return printReply(cli, await found.client.call('silences'), options, ({ silences, ignored }, canvas) =>
    silences.length === 0 && !ignored ? 'Nothing is silenced.' : silencesTable(silences, canvas, ignored).join('\n'),
  )
}

export async function listDeadLetters(
  cli: Cli,
  options: OutputOptions & { readonly channel?: string; readonly limit: number },
): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { limit } = options
  const channel = await canonicalName(found.client, 'channel', options.channel)
  const query = { state: 'dead', channel, limit }
  return printReply(cli, await found.client.call('deliveries', { query }), options, ({ deliveries }, canvas) =>
    deliveries.length === 0 ? 'There are no undelivered messages.' : deadLettersTable(deliveries, canvas).join('\n'),
  )
}

function printReply<Value>(
  cli: Cli,
  reply: Reply<Value>,
  { json }: OutputOptions,
  render: (value: Value, canvas: Canvas) => string,
): ExitStatus {
  if (!reply.ok) return fail(cli, reply)
  const { terminal } = cli
  terminal.out(json === true ? JSON.stringify(reply.value, null, 2) : render(reply.value, createCanvas(terminal)))
  return 'ok'
}

type ActionResult = { readonly ok: boolean; readonly sentence: string }

export async function acknowledgeAlert(
  cli: Cli,
  id: number,
  options: { readonly comment?: string },
): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  return printActionResult(
    cli,
    await found.client.call('acknowledge', { id, body: { by: requesterName(cli.env), comment: options.comment } }),
  )
}

export async function unacknowledgeAlert(cli: Cli, id: number): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  return printActionResult(cli, await found.client.call('unacknowledge', { id, body: { by: requesterName(cli.env) } }))
}

export async function createSilence(
  cli: Cli,
  texts: readonly string[],
  options: { readonly for: string; readonly comment?: string },
): Promise<ExitStatus> {
  const duration = await parseDurationOption('--for', options.for)
  if (!duration.ok) return fail(cli, duration)
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { client } = found
  const body = { by: requesterName(cli.env), forMs: duration.ms, comment: options.comment }
  const warn = (text: string) => cli.terminal.err(`Warning: ${sanitizeLine(text)}`)
  const reply = /^[1-9]\d{0,14}$/.test(texts.join(' '))
    ? await client.call('silenceProblem', { id: Number(texts[0]), body })
    : await client.call('silence', { body: { ...body, matchers: await resolveMatchers(client, texts, warn) } })
  const id = reply.ok && reply.value.ok ? reply.value.id : undefined
  return printActionResult(
    cli,
    reply,
    id === undefined ? '' : ` To end the silence early, run \`proxmox-watchdog alerts unsilence ${id}\`.`,
  )
}

const CODES_BY_REMOVED_RISK_CODE: ReadonlyMap<unknown, string> = new Map([
  ['ups-phase-fences', 'ha-stays-armed'],
  ['acting-untold', 'no-channel'],
  ['nothing-to-cycle', 'no-power-device'],
  ['no-way-back', 'no-way-up'],
])

function refuseRemovedRiskCode(cli: Cli, name: number | string): ExitStatus | undefined {
  const code = CODES_BY_REMOVED_RISK_CODE.get(name)
  return code === undefined ? undefined : fail(cli, { exit: 'no', sentence: `The risk ${name} is now called ${code}.` })
}

export async function ignoreAlert(
  cli: Cli,
  id: number | string,
  { comment }: { readonly comment?: string },
): Promise<ExitStatus> {
  const refused = refuseRemovedRiskCode(cli, id)
  if (refused !== undefined) return refused
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('ignore', { id, body: { by: requesterName(cli.env), comment } })
  return printActionResult(
    cli,
    reply,
    reply.ok
      ? ` To undo this, run \`proxmox-watchdog alerts unignore ${typeof id === 'string' ? id : reply.value.id}\`.`
      : '',
  )
}

export async function removeSilence(cli: Cli, id: number): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  return printActionResult(cli, await found.client.call('endSilence', { id, body: { by: requesterName(cli.env) } }))
}

/** A risk that has grown and was accepted again has several rules. All of them are ended. */
export async function removeAcceptance(cli: Cli, name: string): Promise<ExitStatus> {
  const refused = refuseRemovedRiskCode(cli, name)
  if (refused !== undefined) return refused
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const reply = await found.client.call('silences')
  if (!reply.ok) return fail(cli, toUnsentFailure(reply))
  const rules = reply.value.ignored?.filter(({ risk }) => risk === name) ?? []
  if (rules.length === 0) {
    const sentence = `Found no accepted risk called ${sanitizeLine(name)}. Run \`alerts silences\`, and use an ID from that list.`
    return fail(cli, { exit: 'no', sentence })
  }
  for (const { id } of rules) {
    const status = await removeSilence(cli, id)
    if (status !== 'ok') return status
  }
  return 'ok'
}

export async function replayDeadLetters(
  cli: Cli,
  ids: readonly number[],
  { channel, all }: { readonly channel?: string; readonly all?: boolean },
): Promise<ExitStatus> {
  const selectorCount = [ids.length > 0, channel !== undefined, all === true].filter((isSet) => isSet).length
  if (selectorCount !== 1) {
    const sentence = 'Specify exactly one of: IDs from `alerts dead`, --channel NAME, or --all.'
    return fail(cli, { exit: 'usage', sentence })
  }
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const channelName = await canonicalName(found.client, 'channel', channel)
  const body = { by: requesterName(cli.env), channel: channelName, ids: ids.length > 0 ? ids : undefined }
  return printActionResult(cli, await found.client.call('replay', { body }))
}

/**
 * Prints the watchdog's response. The text is sanitized because it may contain untrusted input, such as an alert name.
 */
function printActionResult(cli: Cli, reply: Reply<ActionResult>, suffix = ''): ExitStatus {
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: `Refused: ${sanitizeLine(reply.value.sentence)}` })
  cli.terminal.out(`${sanitizeLine(reply.value.sentence)}${suffix}`)
  return 'ok'
}

type ChannelTestOptions = { readonly channel?: string; readonly json?: boolean }

/**
 * The timeout is long because Alertmanager waits for its group interval and rate-limited channels queue their messages.
 */
const DRILL_TIMEOUT_MS = 15 * 60_000

export async function testChannels(
  cli: Cli,
  options: ChannelTestOptions & { readonly ring?: boolean },
): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { json, ring } = options
  const channel = await canonicalName(found.client, 'channel', options.channel)
  const reply = await found.client.call('testChannels', { body: { channel, ring }, timeoutMs: DRILL_TIMEOUT_MS })
  const status = printChannelResults(cli, reply, json, 'accepted the message')
  if (!reply.ok || ring !== true || json === true) return status
  for (const result of reply.value.legs.filter(({ ok }) => ok))
    cli.terminal.out(`\n${wrap(sanitizeLine(describeRing(result)), cli.terminal.columns(), '')}`)
  return status
}

function describeRing({ channel, ring }: DrillChannelResult): string {
  return ring === undefined
    ? `${channel} got the ordinary test, because a program could take a ring for a real failure.`
    : `A ring was sent through ${channel}. ${ring.advice}`
}

export async function runAlertDrill(cli: Cli, options: ChannelTestOptions): Promise<ExitStatus> {
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const { json } = options
  const channel = await canonicalName(found.client, 'channel', options.channel)
  if (cli.terminal.interactive && json !== true) {
    cli.terminal.err('Sending the test alert. This can take a few minutes if it goes through Alertmanager.')
  }
  const reply = await found.client.call('drill', { body: { channel }, timeoutMs: DRILL_TIMEOUT_MS })
  return printChannelResults(cli, reply, json, 'worked')
}

function printChannelResults(
  cli: Cli,
  reply: Reply<{ readonly ok: boolean; readonly legs: readonly DrillChannelResult[] }>,
  json: boolean | undefined,
  successText: string,
): ExitStatus {
  if (!reply.ok) return fail(cli, reply)
  const { terminal } = cli
  const { ok, legs } = reply.value
  if (json === true) terminal.out(JSON.stringify(reply.value, null, 2))
  else {
    const failedCount = legs.filter((result) => !result.ok).length
    const subject = legs.length === 1 ? 'The channel' : `All ${legs.length} channels`
    const summary = failedCount === 0 ? `${subject} ${successText}.` : `${failedCount} of ${legs.length} failed.`
    const canvas = createCanvas(terminal)
    terminal.out([...drillResultsTable(legs, canvas), '', canvas.paint(ok ? 'green' : 'red', summary)].join('\n'))
  }
  return ok ? 'ok' : 'no'
}
