import { dirname, join } from 'node:path'
import { SOCKET_NAME } from '../api/socket-name.ts'
import { parseSupportFile, type SupportFile } from '../api/support-file.ts'
import { buildSupportFile, MAX_SUPPORT_EVENTS } from '../app/support/support-file.ts'
import { formatCount, formatList } from '../core/format.ts'
import { markIfNotReplayable } from '../core/support/replay.ts'
import { RecordingFolder } from '../store/recordings.ts'
import { VERSION } from '../version.ts'
import { parseDurationOption } from './arguments.ts'
import { type Cli, fail } from './cli.ts'
import { Client, type CliFailure, type Reply, resolveStateDirectory } from './client.ts'
import { loadCliConfiguration } from './configuration.ts'
import type { ExitStatus } from './exit-codes.ts'
import { readStoppedWatchdog } from './stored-state.ts'
import { describeSentences, formatTextWarning } from './support-warnings.ts'
import { writeNewFile } from './write-new-file.ts'

export type NightOptions = { readonly since?: string; readonly journals?: boolean; readonly sentences?: boolean }

const DEFAULT_PERIOD = '24h'
/** The watchdog builds the file in short slices, which takes a while for thousands of hosts. */
const BUILD_TIMEOUT_MS = 5 * 60_000

/** Writes the support file of the recent past, and says what it holds. */
export async function reportNight(cli: Cli, path: string, options: NightOptions): Promise<ExitStatus> {
  const { since = DEFAULT_PERIOD, journals = false, sentences = false } = options
  const period = await parseDurationOption('--since', since)
  if (!period.ok) return fail(cli, period)
  const found = await resolveStateDirectory(cli)
  if (!found.ok) return fail(cli, found)
  const query = { periodMs: String(period.ms), journals: String(journals), sentences: String(sentences) }
  const client = new Client(join(found.directory, SOCKET_NAME))
  const online = await client.call('support', { query, timeoutMs: BUILD_TIMEOUT_MS })
  const reply = online.ok ? online : await buildOffline(cli, client, online, period.ms, sentences)
  if (!reply.ok) return fail(cli, reply)
  const parsed = parseSupportFile(reply.value)
  if (!parsed.ok) return fail(cli, { exit: 'no', sentence: parsed.sentence })
  if (parsed.file.hasSentences && !sentences) {
    const sentence = `The running watchdog (${parsed.file.watchdogVersion}) cannot leave out private text, so no file was written. Restart it to finish the upgrade, and try again.`
    return fail(cli, { exit: 'no', sentence })
  }
  const file = checkReplays(parsed.file)
  const written = writeNewFile(
    path,
    formatSupportFile({ ...(reply.value as object), decisions: file.decisions }),
    0o644,
  )
  if (!written.ok) return fail(cli, written)
  cli.terminal.out([`Wrote ${path}, which covers the last ${since}.`, ...describeFile(file, journals)].join('\n'))
  return 'ok'
}

/** The watchdog has replayed only the small decisions. The file of another version is left as it is. */
function checkReplays(file: SupportFile): SupportFile {
  return file.watchdogVersion === VERSION ? { ...file, decisions: file.decisions.map(markIfNotReplayable) } : file
}

async function buildOffline(
  cli: Cli,
  client: Client,
  failure: CliFailure,
  periodMs: number,
  withSentences: boolean,
): Promise<Reply<unknown>> {
  const untilMs = Date.now()
  const sinceMs = untilMs - periodMs
  const query = { sinceWallMs: sinceMs, limit: MAX_SUPPORT_EVENTS }
  const history = readStoppedWatchdog(client, failure, (state) => state.events(query))
  if (!history.ok) return history
  const stored = readStoppedWatchdog(client, failure, (state) => state.load())
  const directory = dirname(client.path)
  const loaded = loadCliConfiguration(cli)
  const sources = {
    recordings: new RecordingFolder(directory),
    events: history.events.toReversed(),
    snapshot: stored.ok ? stored.snapshot : undefined,
    configuration: loaded.ok ? loaded.configuration : undefined,
  }
  cli.terminal.err('The watchdog is not running, so the file has no current state and no journals.')
  try {
    return { ok: true, value: JSON.parse(String(await buildSupportFile(sources, { sinceMs, untilMs, withSentences }))) }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
    return { ok: false, exit: 'noPermission', sentence: `Could not read the recordings in ${directory}: use sudo.` }
  }
}

/** Puts each event, message and decision on a line of its own, so that the owner can read and search the file. */
export function formatSupportFile(file: object): string {
  const formatValue = (value: unknown) =>
    Array.isArray(value) ? `[${value.map((item) => `\n${JSON.stringify(item)}`).join(',')}]` : JSON.stringify(value)
  const fields = Object.entries(file).map(([key, value]) => `"${key}":${formatValue(value)}`)
  return `{${fields.join(',\n')}}\n`
}

function describeFile(file: SupportFile, wantsJournals: boolean): string[] {
  const contents = [
    `the version (${file.watchdogVersion})`,
    ...(file.configuration.length > 0 ? ['the configuration'] : []),
    ...(file.current.length > 0 ? ['the current state'] : []),
    formatCount(file.events.length, 'event'),
    formatCount(file.messages.length, 'message'),
    `the state at ${formatCount(file.decisions.length, 'decision')} about power`,
  ]
  const leftOut = Object.entries(file.leftOut).map(([section, count]) => `${section} (${count})`)
  const markedCount = file.decisions.filter(({ isReplayable }) => isReplayable === false).length
  return [
    `It holds ${formatList(contents)}.`,
    markedCount > 0 &&
      `${formatCount(markedCount, 'decision')} cannot be replayed from the file, so describe in your report what happened.`,
    leftOut.length > 0 && `Left out because they were too large or unreadable: ${leftOut.join(', ')}.`,
    file.events.length === MAX_SUPPORT_EVENTS && 'Older events of the period did not fit.',
    'It has no secrets from the configuration. Names, addresses, serial numbers and URLs are replaced.',
    file.keptNames.length > 0 && `These names are small numbers, and were kept: ${file.keptNames.join(', ')}.`,
    describeSentences(file.hasSentences),
    describeJournals(file, wantsJournals),
    'Nothing was sent anywhere. Attach the file to your report.',
  ].filter((line) => line !== false)
}

function describeJournals({ journals }: SupportFile, wantsJournals: boolean): string {
  if (journals.length > 0) return formatTextWarning(formatCount(journals.length, 'journal'))
  return wantsJournals ? 'No journals were available.' : 'The nodes’ journals are left out; --journals adds them.'
}
