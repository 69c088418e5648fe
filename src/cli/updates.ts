import { MAX_EVENTS } from '../api/events.ts'
import { clockTime } from '../api/words/format.ts'
import {
  describeUpdateAbort,
  describeUpdateStart,
  isTestRun,
  NOT_CONFIGURED,
  objectionCount,
} from '../api/words/updates.ts'
import { list } from '../core/phrase.ts'
import { type Cli, fail } from './cli.ts'
import type { Client, Reply } from './client.ts'
import { confirm } from './confirm.ts'
import type { Exit } from './exit-codes.ts'
import { interruptSignal, pause as sleep, watch } from './interruption.ts'
import { canonicalName } from './names.ts'
import { requesterName } from './orders.ts'
import { renderUpdateHistory, renderUpdatePlan, renderUpdateRun, renderUpdates } from './render/updates.ts'
import { type Canvas, canvasOf } from './text/canvas.ts'
import { sanitizeLine } from './text/paint.ts'

type BooleanFlag = 'securityOnly' | 'now' | 'force' | 'yes' | 'wait' | 'watch' | 'packages' | 'json'
export type UpdateFlags = { readonly only?: readonly string[] } & { readonly [Name in BooleanFlag]?: boolean }

const PLAN_TIMEOUT_MS = 900_000
const FOLLOWED_EVENTS = ['update-progress', 'outlets-off', 'cycle-cut-short', 'cycle-done', 'cycle-abandoned']
const POLL_INTERVAL_MS = 1_000
/**
 * How long to wait for an unreachable watchdog. The watchdog is unreachable while its own host reboots, but a script
 * must not wait forever.
 */
const MAX_UNREACHABLE_MS = 1_800_000

export async function status(cli: Cli, client: Client, flags: UpdateFlags): Promise<Exit> {
  const ask = () => client.call('updates')
  return flags.watch === true
    ? watch(cli, ask, flags, renderUpdates)
    : printReply(cli, await ask(), flags, renderUpdates)
}

export async function history(cli: Cli, client: Client, flags: UpdateFlags): Promise<Exit> {
  return printReply(cli, await client.call('updateHistory'), flags, ({ runs }, canvas) =>
    renderUpdateHistory(runs, canvas),
  )
}

export async function plan(cli: Cli, client: Client, flags: UpdateFlags): Promise<Exit> {
  if (cli.terminal.interactive) cli.terminal.err('Running apt-get update on the hosts...')
  const reply = await client.call('planUpdate', {
    body: await buildUpdateOptions(client, flags),
    timeoutMs: PLAN_TIMEOUT_MS,
  })
  const exit = printReply(cli, reply, flags, (value, canvas) =>
    renderUpdatePlan(value, flags.packages === true, canvas),
  )
  return reply.ok && objectionCount(reply.value) > 0 ? 'no' : exit
}

export async function run(cli: Cli, client: Client, flags: UpdateFlags): Promise<Exit> {
  const known = await client.call('updates')
  if (!known.ok) return fail(cli, known)
  if (known.value.schedule === undefined) return fail(cli, { exit: 'no', sentence: NOT_CONFIGURED })
  const options = await buildUpdateOptions(client, flags)
  const agreed = await confirm(
    cli,
    describeUpdateStart(list(options.only ?? known.value.schedule.hosts)),
    flags.yes === true,
  )
  return agreed.ok ? sendUpdateRequest(cli, client, 'run', options, flags.wait) : fail(cli, agreed)
}

export function pause(cli: Cli, client: Client): Promise<Exit> {
  return sendUpdateRequest(cli, client, 'pause', {})
}

export function resume(cli: Cli, client: Client, { now, wait }: UpdateFlags): Promise<Exit> {
  return sendUpdateRequest(cli, client, 'resume', { now }, wait)
}

export async function abort(cli: Cli, client: Client, { force, yes }: UpdateFlags): Promise<Exit> {
  const agreed = force === true ? await confirm(cli, describeUpdateAbort(true), yes === true) : undefined
  return agreed?.ok === false ? fail(cli, agreed) : sendUpdateRequest(cli, client, 'abort', { force })
}

function printReply<T>(
  cli: Cli,
  reply: Reply<T>,
  { json }: UpdateFlags,
  render: (value: T, canvas: Canvas) => string,
): Exit {
  if (!reply.ok) return fail(cli, reply)
  cli.terminal.out(json === true ? JSON.stringify(reply.value, null, 2) : render(reply.value, canvasOf(cli.terminal)))
  return 'ok'
}

async function buildUpdateOptions(client: Client, { only, securityOnly, now }: UpdateFlags) {
  return {
    only: only && (await Promise.all(only.map((name) => canonicalName(client, 'host', name)))),
    securityOnly,
    now,
  }
}

async function sendUpdateRequest(
  cli: Cli,
  client: Client,
  what: 'run' | 'pause' | 'resume' | 'abort',
  body: object,
  follows = false,
): Promise<Exit> {
  const before = follows ? await client.call('events', { query: { limit: 1 } }) : undefined
  if (before?.ok === false) return fail(cli, before)
  const reply = await client.call(`${what}Update`, { body: { ...body, by: requesterName(cli.env) } })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: `Refused: ${reply.value.sentence}` })
  if (reply.value.code === 'not-stored') return fail(cli, { exit: 'state', sentence: reply.value.sentence })
  cli.terminal.out(reply.value.sentence)
  return before === undefined ? 'ok' : followUpdate(cli, client, before.value.events.at(-1)?.id ?? 0)
}

/** Prints each step of the update until it ends or needs manual action. */
export async function followUpdate(cli: Cli, client: Client, afterId: number): Promise<Exit> {
  const stop = interruptSignal()
  const print = (at: string, sentence: string) => cli.terminal.out(`${clockTime(at)}  ${sanitizeLine(sentence)}`)
  let after = afterId
  let waitsFor: string | undefined
  let awaySinceMs: number | undefined
  for (; !stop.aborted; await sleep(POLL_INTERVAL_MS, stop)) {
    // Fetch the state of the update before the events, so that the events include everything that led to that state.
    const reply = await client.call('updates')
    const news = await client.call('events', { query: { after, limit: MAX_EVENTS } })
    const live = reply.ok ? reply.value.run : undefined
    if (live === undefined || !news.ok) {
      if (awaySinceMs === undefined)
        cli.terminal.err('The watchdog is not responding. The update will continue when it is back.')
      awaySinceMs ??= performance.now()
      if (performance.now() - awaySinceMs > MAX_UNREACHABLE_MS) break
      continue
    }
    awaySinceMs = undefined
    const { events } = news.value
    after = events.at(-1)?.id ?? after
    for (const { at, sentence } of events.filter(({ code }) => FOLLOWED_EVENTS.includes(code))) print(at, sentence)
    if (!['running', 'waiting', 'aborting'].includes(live.state)) {
      cli.terminal.out(`\n${renderUpdateRun(live, canvasOf(cli.terminal))}`)
      const hasFailed = isTestRun(live) && live.hosts[0]?.test?.passed !== true
      return live.state !== 'finished' ? 'no' : hasFailed ? 'unproven' : 'ok'
    }
    // Use the watchdog's clock so that the time matches the event timestamps. In a simulation, that clock runs faster
    // than real time.
    const now = new Date(Date.parse(live.started.at) + live.started.agoMs).toISOString()
    if (live.code !== undefined && live.code !== waitsFor) print(now, live.sentence)
    waitsFor = live.code
  }
  const sentence =
    'Stopped following the update, but did not abort it. Run `proxmox-watchdog updates status` to see its progress.'
  return fail(cli, { exit: stop.aborted ? 'interrupted' : 'unknownOutcome', sentence })
}
