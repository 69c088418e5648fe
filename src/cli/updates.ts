import { MAX_EVENTS } from '../api/events.ts'
import { formatClockTime } from '../api/text/format.ts'
import {
  countUpdateBlockers,
  describeUpdateAbort,
  formatUpdateStartWarning,
  isTestRun,
  UPDATES_NOT_CONFIGURED_MESSAGE,
} from '../api/text/updates.ts'
import { formatList } from '../core/format.ts'
import type { DrainOptions } from '../core/state/features/updates.ts'
import { type Cli, fail, wordSetupAdvice } from './cli.ts'
import type { Client, Reply } from './client.ts'
import { confirm } from './confirm.ts'
import type { ExitStatus } from './exit-codes.ts'
import { interruptSignal, pause as sleep, watch } from './interruption.ts'
import { canonicalName } from './names.ts'
import { requesterName } from './orders.ts'
import { renderUpdateHistory, renderUpdatePlan, renderUpdateRun, renderUpdates } from './render/updates.ts'
import { type Canvas, createCanvas } from './text/canvas.ts'
import { sanitizeLine } from './text/paint.ts'
import { isUnreadable, toUnfollowedFailure, toUnsentFailure } from './unreadable-reply.ts'

type BooleanFlag = 'securityOnly' | 'now' | 'force' | 'yes' | 'wait' | 'watch' | 'packages' | 'json'
export type UpdateFlags = { readonly only?: readonly string[] } & { readonly [Name in BooleanFlag]?: boolean }

const PLAN_TIMEOUT_MS = 900_000
const DRAIN_CHECK_TIMEOUT_MS = 150_000
const FOLLOWED_EVENTS = ['update-progress', 'outlets-off', 'cycle-cut-short', 'cycle-done', 'cycle-abandoned']
const POLL_INTERVAL_MS = 1_000
/**
 * How long to wait for an unreachable watchdog. The watchdog is unreachable while its own host reboots, but a script
 * must not wait forever.
 */
const MAX_UNREACHABLE_MS = 1_800_000

export async function status(cli: Cli, client: Client, flags: UpdateFlags): Promise<ExitStatus> {
  const fetchUpdates = () => client.call('updates')
  const render: typeof renderUpdates = (updates, canvas) => wordSetupAdvice(cli, renderUpdates(updates, canvas))
  return flags.watch === true
    ? watch(cli, fetchUpdates, flags, render)
    : printReply(cli, await fetchUpdates(), flags, render)
}

export async function history(cli: Cli, client: Client, flags: UpdateFlags): Promise<ExitStatus> {
  return printReply(cli, await client.call('updateHistory'), flags, ({ runs }, canvas) =>
    renderUpdateHistory(runs, canvas),
  )
}

export async function plan(cli: Cli, client: Client, flags: UpdateFlags): Promise<ExitStatus> {
  if (cli.terminal.interactive) cli.terminal.err('Running apt-get update on the hosts...')
  const reply = await client.call('planUpdate', {
    body: await buildUpdateOptions(client, flags),
    timeoutMs: PLAN_TIMEOUT_MS,
  })
  const exit = printReply(cli, reply, flags, (value, canvas) =>
    renderUpdatePlan(value, flags.packages === true, canvas),
  )
  return reply.ok && countUpdateBlockers(reply.value) > 0 ? 'no' : exit
}

export async function run(cli: Cli, client: Client, flags: UpdateFlags): Promise<ExitStatus> {
  const reply = await client.call('updates')
  if (!reply.ok) return fail(cli, toUnsentFailure(reply))
  if (reply.value.schedule === undefined) return fail(cli, { exit: 'no', sentence: UPDATES_NOT_CONFIGURED_MESSAGE })
  const options = await buildUpdateOptions(client, flags)
  const confirmation = await confirm(
    cli,
    formatUpdateStartWarning(formatList(options.only ?? reply.value.schedule.hosts)),
    flags.yes === true,
  )
  return confirmation.ok ? sendUpdateRequest(cli, client, 'runUpdate', options, flags.wait) : fail(cli, confirmation)
}

export function pause(cli: Cli, client: Client): Promise<ExitStatus> {
  return sendUpdateRequest(cli, client, 'pauseUpdate', {})
}

export function resume(cli: Cli, client: Client, { now, wait }: UpdateFlags): Promise<ExitStatus> {
  return sendUpdateRequest(cli, client, 'resumeUpdate', { now }, wait)
}

export async function abort(cli: Cli, client: Client, { force, yes }: UpdateFlags): Promise<ExitStatus> {
  const confirmation = force === true ? await confirm(cli, describeUpdateAbort(true), yes === true) : undefined
  return confirmation?.ok === false ? fail(cli, confirmation) : sendUpdateRequest(cli, client, 'abortUpdate', { force })
}

/** Starts to drain a host, and follows the drain until the host can be shut down. */
export async function drain(cli: Cli, client: Client, options: DrainOptions): Promise<ExitStatus> {
  const host = await canonicalName(client, 'host', options.host)
  return sendUpdateRequest(cli, client, 'drainHost', { ...options, host }, true)
}

function printReply<T>(
  cli: Cli,
  reply: Reply<T>,
  { json }: UpdateFlags,
  render: (value: T, canvas: Canvas) => string,
): ExitStatus {
  if (!reply.ok) return fail(cli, reply)
  cli.terminal.out(
    json === true ? JSON.stringify(reply.value, null, 2) : render(reply.value, createCanvas(cli.terminal)),
  )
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
  route: `${'run' | 'pause' | 'resume' | 'abort'}Update` | 'drainHost',
  body: object,
  shouldFollow = false,
): Promise<ExitStatus> {
  const latestEventReply = shouldFollow ? await client.call('events', { query: { limit: 1 } }) : undefined
  if (latestEventReply?.ok === false && !isUnreadable(latestEventReply)) return fail(cli, latestEventReply)
  const reply = await client.call(route, {
    body: { ...body, by: requesterName(cli.env) },
    timeoutMs: route === 'drainHost' ? DRAIN_CHECK_TIMEOUT_MS : undefined,
  })
  if (!reply.ok) return fail(cli, reply)
  if (!reply.value.ok) return fail(cli, { exit: 'no', sentence: `Refused: ${reply.value.sentence}` })
  if (reply.value.code === 'not-stored') return fail(cli, { exit: 'state', sentence: reply.value.sentence })
  cli.terminal.out(reply.value.sentence)
  if (latestEventReply === undefined) return 'ok'
  if (!latestEventReply.ok) return fail(cli, toUnfollowedFailure(latestEventReply))
  return followUpdate(cli, client, latestEventReply.value.events.at(-1)?.id ?? 0)
}

/** Prints each step of a rolling update until the update finishes or needs manual action. */
export async function followUpdate(cli: Cli, client: Client, afterId: number): Promise<ExitStatus> {
  const signal = interruptSignal()
  const print = (at: string, sentence: string) => cli.terminal.out(`${formatClockTime(at)}  ${sanitizeLine(sentence)}`)
  let after = afterId
  let lastWaitCode: string | undefined
  let unreachableSinceMs: number | undefined
  for (; !signal.aborted; await sleep(POLL_INTERVAL_MS, signal)) {
    // Fetch the state of the update before the events, so that the events include everything that led to that state.
    const reply = await client.call('updates')
    const eventsReply = await client.call('events', { query: { after, limit: MAX_EVENTS } })
    const unreadable = [reply, eventsReply].find(isUnreadable)
    if (unreadable !== undefined) return fail(cli, toUnfollowedFailure(unreadable))
    const currentRun = reply.ok ? reply.value.run : undefined
    if (currentRun === undefined || !eventsReply.ok) {
      if (unreachableSinceMs === undefined)
        cli.terminal.err('The watchdog is not responding. The update will resume once the watchdog is running again.')
      unreachableSinceMs ??= performance.now()
      if (performance.now() - unreachableSinceMs > MAX_UNREACHABLE_MS) break
      continue
    }
    unreachableSinceMs = undefined
    const { events } = eventsReply.value
    after = events.at(-1)?.id ?? after
    for (const { at, sentence } of events.filter(({ code }) => FOLLOWED_EVENTS.includes(code))) print(at, sentence)
    const host = currentRun.hosts[0]?.host
    if (currentRun.code === 'drained') {
      cli.terminal.out(`\nTo move the guests back, run \`proxmox-watchdog maintenance ${host} --end\`.`)
      return 'ok'
    }
    if (currentRun.code === 'host-away') return fail(cli, { exit: 'no', sentence: currentRun.sentence })
    if (!['running', 'waiting', 'aborting'].includes(currentRun.state)) {
      cli.terminal.out(`\n${renderUpdateRun(currentRun, createCanvas(cli.terminal))}`)
      // A drain that has finished is no success, because the host is back in service and must not be shut down.
      if (currentRun.kind === 'drain') return 'no'
      const hasFailed = isTestRun(currentRun) && currentRun.hosts[0]?.test?.passed !== true
      return currentRun.state !== 'finished' ? 'no' : hasFailed ? 'unproven' : 'ok'
    }
    // Use the watchdog's clock so that the time matches the event timestamps. In a simulation, that clock runs faster
    // than real time.
    const now = new Date(Date.parse(currentRun.started.at) + currentRun.started.agoMs).toISOString()
    if (currentRun.code !== undefined && currentRun.code !== lastWaitCode) print(now, currentRun.sentence)
    lastWaitCode = currentRun.code
  }
  const sentence =
    'Stopped following the update, but did not abort it. Run `proxmox-watchdog updates status` to see its progress.'
  return fail(cli, { exit: signal.aborted ? 'interrupted' : 'unknownOutcome', sentence })
}
