import { Command } from 'commander'
import type { Event, EventsResponse } from '../../api/events.ts'
import { createIntegerParser } from '../arguments.ts'
import { type Cli, fail } from '../cli.ts'
import type { Client, CliFailure, Reply } from '../client.ts'
import type { ExitStatus } from '../exit-codes.ts'

type Options = {
  readonly host?: string
  readonly code?: string
  readonly since?: string
  readonly limit: number
  readonly follow?: boolean
  readonly json?: boolean
}

const MAX_EVENTS = 1000
const RETRY_MS = 1_000

export function eventsCommand(cli: Cli): Command {
  return new Command('events')
    .description('show the event history, even while the watchdog is stopped')
    .option(
      '--host <host>',
      'only for this host, including the disks, pools and cluster membership of its node, and its guests',
    )
    .option('--code <code>', 'only events with this code, such as cycle-begun (see docs/codes.md)')
    .option(
      '--since <time>',
      'only events since this time: 2h, "yesterday 22:00" or 2025-03-01T12:00 (same formats as `history`)',
    )
    .option('--limit <count>', 'the maximum number of events to show', createIntegerParser(1, MAX_EVENTS), 50)
    .option('-f, --follow', 'keep printing new events, until Ctrl-C')
    .option('--json', 'one JSON object per line')
    .addHelpText(
      'after',
      '\nExamples:\n  proxmox-watchdog events --host pve2 --since 2h\n  proxmox-watchdog events --follow',
    )
    .action(async (options: Options) => cli.setExitStatus(await showEvents(cli, options)))
}

async function showEvents(cli: Cli, options: Options): Promise<ExitStatus> {
  const since = await parseSinceOption(options.since)
  if (!since.ok) return fail(cli, since)
  const { resolveClient } = await import('../client.ts')
  const found = await resolveClient(cli)
  if (!found.ok) return fail(cli, found)
  const printEvent = await loadEventPrinter(cli, options)
  const { code, limit } = options
  const { canonicalName } = await import('../names.ts')
  const host = await canonicalName(found.client, 'host', options.host)
  const query = { host, code, limit, since: since.at }
  const live = await found.client.call('events', { query })
  const reply = live.ok ? live : await readStoredEvents(cli, found.client, live, query)
  if (!reply.ok) return fail(cli, reply)
  for (const event of reply.value.events) printEvent(event)
  return options.follow === true
    ? followEvents(cli, found.client, { ...options, host }, reply.value.events.at(-1)?.id, printEvent)
    : 'ok'
}

/** Reads the events from the state file, for when the watchdog is stopped. */
async function readStoredEvents(
  cli: Cli,
  client: Client,
  requestFailure: CliFailure,
  query: Pick<Options, 'host' | 'code' | 'since' | 'limit'>,
): Promise<Reply<EventsResponse>> {
  const { readStoppedWatchdog } = await import('../stored-state.ts')
  const { toEventQuery, toEventsView } = await import('../../http/views/events.ts')
  const { findName } = await import('../../core/find-name.ts')
  const stored = readStoppedWatchdog(client, requestFailure, (state) => {
    const known = state.eventHosts()
    if (!known.ok) return known
    return state.events(
      toEventQuery({ ...query, host: query.host && (findName(known.hosts, query.host) ?? query.host) }),
    )
  })
  if (!stored.ok) return stored
  cli.terminal.err('The watchdog is not running, so the events are read from its state file.')
  return { ok: true, value: toEventsView(stored.events) }
}

async function loadEventPrinter(cli: Cli, options: Options): Promise<(event: Event) => void> {
  const { terminal } = cli
  if (options.json === true) return (event) => terminal.out(JSON.stringify(event))
  const { eventLine } = await import('../render/events.ts')
  const { createCanvas } = await import('../text/canvas.ts')
  return (event) => terminal.out(eventLine(event, createCanvas(terminal)))
}

/**
 * Prints new events until interrupted. It keeps reconnecting, and catches up on the events it missed during a restart.
 */
async function followEvents(
  cli: Cli,
  client: Client,
  { host, code }: Options,
  lastEventId: number | undefined,
  printEvent: (event: Event) => void,
): Promise<ExitStatus> {
  const { readEvents } = await import('../event-reader.ts')
  const { interruptSignal, pause } = await import('../interruption.ts')
  const signal = interruptSignal()
  let after = lastEventId ?? (await fetchNewestEventId(client))
  let warned = false
  const handlers = {
    onOpen: () => {
      warned = false
    },
    onEvent: (event: Event) => {
      after = event.id ?? after
      printEvent(event)
    },
  }
  while (!signal.aborted) {
    const result = await readEvents(client.path, { host, code, after }, handlers, signal)
    if (signal.aborted) break
    if (!result.ok && result.exit === 'protocol') return fail(cli, result)
    if (!warned && !result.ok) cli.terminal.err(`${result.sentence} Retrying.`)
    warned = warned || !result.ok
    await pause(RETRY_MS, signal)
  }
  return 'ok'
}

/** Returns the ID of the newest event. `--follow` starts from this ID if the filter has not matched any event yet. */
async function fetchNewestEventId(client: Client): Promise<number | undefined> {
  const reply = await client.call('events', { query: { limit: 1 } })
  return reply.ok ? (reply.value.events[0]?.id ?? 0) : undefined
}

async function parseSinceOption(text: string | undefined) {
  if (text === undefined) return { ok: true as const, at: undefined }
  const { INVALID_TIME_HINT, parsePastTime } = await import('../../core/history/parse-time.ts')
  const { localCalendar } = await import('../arguments.ts')
  const moment = parsePastTime(text, Date.now(), localCalendar)
  if (moment !== undefined) return { ok: true as const, at: new Date(moment.wallMs).toISOString() }
  return { ok: false as const, exit: 'usage' as const, sentence: `--since ${text}: ${INVALID_TIME_HINT}.` }
}
