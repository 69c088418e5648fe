import { quoteLine } from '../escape.ts'
import { asRows, asText, maybeLine, maybeNumber, maybeText, numberOrZero, optional } from '../lenient-parse.ts'
import type { BackupCommand, Task, TaskLog } from './types.ts'

/** Parses `GET /cluster/tasks`, which lists the most recent tasks of each node, including running ones. */
export function parseTaskList(data: unknown): readonly Task[] | undefined {
  return asRows(data)?.flatMap((row) => {
    const upid = maybeText(row.upid)
    if (upid === undefined) return []
    const endS = maybeNumber(row.endtime)
    const status = maybeLine(row.status)
    const task: Task = {
      upid,
      node: asText(row.node),
      type: asText(row.type),
      id: asText(row.id),
      user: asText(row.user),
      startS: numberOrZero(row.starttime),
      ...optional('endS', endS),
      // A running task has either no status or the status `RUNNING`.
      ...optional('status', endS === undefined && /^running$/i.test(status ?? '') ? undefined : status),
    }
    return [task]
  })
}

/** Parses `GET /nodes/{node}/tasks/{upid}/log` into lines of text. */
export function parseTaskLogLines(data: unknown): readonly string[] | undefined {
  return asRows(data)?.map(({ t }) => asText(t))
}

/**
 * Matches the task log lines that describe a guest or the result of the task. It does not match backup progress lines,
 * which are logged once per percent.
 */
const RELEVANT_LOG_LINE =
  /^(?:INFO: (?:(?:Starting|Finished) Backup of VM \d|starting new backup job|skip external VMs)|ERROR: |TASK |Starting (?:VM|CT) \d|received interrupt)/

export function isRelevantLogLine(line: string): boolean {
  return RELEVANT_LOG_LINE.test(line)
}

type OutcomesByGuest = Record<string, TaskLog['guests'][string]>

/**
 * Extracts the result for each guest from a task log.
 *
 * A backup job (PVE/VZDump.pm, pve-manager 7.4 to 9.2) first logs its command. It then logs these lines per guest:
 * - `INFO: Starting Backup of VM 100 (qemu)`, which may be missing if the backup fails.
 * - `INFO: Finished Backup of VM 100 (00:00:20)` on success.
 * - `ERROR: Backup of VM 100 failed - ...` on failure.
 *
 * The startall task (PVE/API2/Nodes.pm) logs these lines per guest:
 * - `Starting VM 100` or `Starting CT 101`.
 * - `Starting VM 100 failed: ...` on failure.
 */
export function parseTaskLog(lines: readonly string[], whole: boolean): TaskLog {
  const guests: OutcomesByGuest = {}
  const startedVmids = new Set<string>()
  let command: BackupCommand | undefined
  let externalVmids: readonly string[] = []
  for (const line of lines) {
    const [, startedVmid] = /^INFO: Starting Backup of VM (\d+) /.exec(line) ?? []
    if (startedVmid !== undefined) startedVmids.add(startedVmid)
    const [, finishedVmid] = /^INFO: Finished Backup of VM (\d+) /.exec(line) ?? []
    if (finishedVmid !== undefined) guests[finishedVmid] = { ok: true }
    const [, failedVmid, why = ''] = /^ERROR: Backup of VM (\d+) failed - (.*)$/.exec(line) ?? []
    if (failedVmid !== undefined) guests[failedVmid] = { ok: false, why: quoteLine(why) }
    command ??= parseBackupCommand(line)
    const [, skippedList] = /^INFO: skip external VMs: ([\d, ]+)$/.exec(line) ?? []
    if (skippedList !== undefined) externalVmids = skippedList.split(/, */)
    const [, bootedVmid, startError] = /^Starting (?:VM|CT) (\d+)(?: failed: (.*))?$/.exec(line) ?? []
    if (bootedVmid !== undefined)
      guests[bootedVmid] = startError === undefined ? { ok: true } : { ok: false, why: quoteLine(startError) }
  }
  // If the complete log shows that a guest's backup started but never finished, treat it as failed. This happens when
  // the node loses power or the job is killed.
  if (whole) for (const vmid of startedVmids) guests[vmid] ??= { ok: false }
  const unreached = command?.vmids
    ?.map(String)
    .filter((vmid) => guests[vmid] === undefined && !externalVmids.includes(vmid))
  return {
    whole,
    guests,
    ...optional('command', command),
    ...optional('unreached', whole ? unreached : undefined),
    ...(lines.includes('received interrupt') && { wasInterrupted: true }),
    ...optional('end', parseFinalTaskStatus(lines)),
  }
}

/**
 * Parses the `vzdump` command in the first line of a backup task's log. The options may appear in any order, and
 * free-text values are enclosed in single quotes.
 */
function parseBackupCommand(line: string): BackupCommand | undefined {
  const [, vmids, rest] = /^INFO: starting new backup job: vzdump((?: \d+)*)( .*|$)/.exec(line) ?? []
  if (rest === undefined) return undefined
  const pairs = rest.matchAll(/ --([\w-]+) ((?:'[^']*'|\\'|[^\s'])+)/g)
  const options = new Map([...pairs].map(([, name, value = '']) => [name, value.replaceAll("'", '')]))
  const parseNumbers = (list = '') => list.match(/\d+/g)?.map(Number)
  return {
    isAll: options.get('all') === '1',
    isScheduled: options.get('quiet') === '1',
    ...optional('vmids', parseNumbers(vmids)),
    ...optional('exclude', parseNumbers(options.get('exclude'))),
    ...optional('pool', options.get('pool')),
    ...optional('storage', options.get('storage')),
  }
}

/**
 * Returns the mode in which a running backup saves its current guest. It can differ from that of the command, because a
 * container whose storage has no snapshots is suspended instead (PVE/VZDump.pm).
 */
export function parseBackupMode(lines: readonly string[]): string | undefined {
  const modes = lines.flatMap(
    (line) => /^INFO: (?:backup mode:|starting new backup job: .* --mode) (\w+)/.exec(line)?.[1] ?? [],
  )
  return modes.at(-1)
}

/**
 * Parses the task status from the last log line. The result has the same format as a status in `GET /cluster/tasks`
 * (see `upid_read_status` in PVE/Tools.pm, pve-common).
 */
function parseFinalTaskStatus(lines: readonly string[]): string | undefined {
  const [, outcome, rest = ''] = /^TASK (OK|ERROR|WARNINGS)(?:: (.*))?$/.exec(lines.at(-1) ?? '') ?? []
  if (outcome === undefined) return undefined
  return outcome === 'OK' ? 'OK' : outcome === 'ERROR' ? quoteLine(rest) : `WARNINGS: ${rest}`
}

const ERROR_LINE =
  /^\[[\w.-]+\] |^(?:kvm|qemu[\w-]*):|error|fail|can't|cannot|could not|unable|denied|refused|no space|no such/i
/** Matches log lines that do not explain a failure, such as messages that successful migrations also log. */
const HARMLESS_LINE =
  /^(?:checking\/canceling old backup job|conntrack state migration|TASK |no content$|unable to open file)/
const LINES_BEFORE_ERROR = 8
const MAX_QUOTED_LINES = 3

/**
 * Returns the log lines that explain why a task failed. Returns undefined if the log adds nothing to `status`.
 *
 * The root cause is in the first `ERROR:` line or just before it. Later errors come from the task's cleanup
 * (PVE/AbstractMigrate.pm). If there is no `ERROR:` line, the end of the log is used, because it holds the output of
 * the failed program.
 */
export function extractFailureReason(log: readonly string[], status: string): string | undefined {
  const lines = log
    .map((line) => line.replace(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d /, '').trim())
    .filter((line) => line !== '' && !HARMLESS_LINE.test(line) && !status.includes(line))
  const firstErrorIndex = lines.findIndex((line) => line.startsWith('ERROR:'))
  const nearbyLines = (firstErrorIndex < 0 ? lines : lines.slice(0, firstErrorIndex + 1)).slice(-LINES_BEFORE_ERROR)
  const errorLines = nearbyLines.filter((line) => ERROR_LINE.test(line))
  const quotedLines = errorLines.length > 0 ? [...new Set(errorLines)].slice(-MAX_QUOTED_LINES) : nearbyLines.slice(-1)
  if (quotedLines.length === 0) return undefined
  return quotedLines.map((line) => quoteLine(line.replace(/^ERROR: /, ''))).join('; ')
}
