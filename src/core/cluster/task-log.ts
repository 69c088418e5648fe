import { maybeNumber, maybeText, number, optional, rows, text } from '../loose.ts'
import type { BackupCommand, Task, TaskLog } from './types.ts'

/** Parses `GET /cluster/tasks`, which lists the most recent tasks of each node, including running ones. */
export function readTasks(data: unknown): readonly Task[] | undefined {
  return rows(data)?.flatMap((row) => {
    const upid = maybeText(row.upid)
    if (upid === undefined) return []
    const endS = maybeNumber(row.endtime)
    const status = maybeText(row.status)
    const task: Task = {
      upid,
      node: text(row.node),
      type: text(row.type),
      id: text(row.id),
      user: text(row.user),
      startS: number(row.starttime),
      ...optional('endS', endS),
      // A running task has either no status or the status `RUNNING`.
      ...optional('status', endS === undefined && /^running$/i.test(status ?? '') ? undefined : status),
    }
    return [task]
  })
}

/** Parses `GET /nodes/{node}/tasks/{upid}/log` into lines of text. */
export function readLogLines(data: unknown): readonly string[] | undefined {
  return rows(data)?.map(({ t }) => text(t))
}

/**
 * Matches the lines about guests or the task result, and skips the progress line that a backup writes for each percent.
 */
const RELEVANT_LOG_LINE =
  /^(?:INFO: (?:(?:Starting|Finished) Backup of VM \d|starting new backup job|skip external VMs)|ERROR: |TASK |Starting (?:VM|CT) \d)/

export function isRelevantLogLine(line: string): boolean {
  return RELEVANT_LOG_LINE.test(line)
}

type OutcomesByGuest = Record<string, TaskLog['guests'][string]>

/**
 * Extracts the result for each guest from a task log.
 *
 * A backup job (PVE/VZDump.pm, pve-manager 7.4 to 9.2) logs its command, then for each guest `INFO: Starting Backup of
 * VM 100 (qemu)` and either `INFO: Finished Backup of VM 100 (00:00:20)` or `ERROR: Backup of VM 100 failed - ...`. The
 * error may appear without a start line. The startall task (PVE/API2/Nodes.pm) logs `Starting VM 100` or `Starting CT
 * 101`, and possibly `Starting VM 100 failed: ...` later.
 */
export function readTaskLog(lines: readonly string[], whole: boolean): TaskLog {
  const guests: OutcomesByGuest = {}
  const begun = new Set<string>()
  let command: BackupCommand | undefined
  let elsewhere: readonly string[] = []
  for (const line of lines) {
    const [, started] = /^INFO: Starting Backup of VM (\d+) /.exec(line) ?? []
    if (started !== undefined) begun.add(started)
    const [, finished] = /^INFO: Finished Backup of VM (\d+) /.exec(line) ?? []
    if (finished !== undefined) guests[finished] = { ok: true }
    const [, failed, why = ''] = /^ERROR: Backup of VM (\d+) failed - (.*)$/.exec(line) ?? []
    if (failed !== undefined) guests[failed] = { ok: false, why }
    command ??= readBackupCommand(line)
    const [, skipped] = /^INFO: skip external VMs: ([\d, ]+)$/.exec(line) ?? []
    if (skipped !== undefined) elsewhere = skipped.split(/, */)
    const [, booted, trouble] = /^Starting (?:VM|CT) (\d+)(?: failed: (.*))?$/.exec(line) ?? []
    if (booted !== undefined) guests[booted] = trouble === undefined ? { ok: true } : { ok: false, why: trouble }
  }
  // A backup that started but never finished has failed, because the node lost power or the job was killed.
  if (whole) for (const vmid of begun) guests[vmid] ??= { ok: false }
  const unreached = command?.vmids
    ?.map(String)
    .filter((vmid) => guests[vmid] === undefined && !elsewhere.includes(vmid))
  return {
    whole,
    guests,
    ...optional('command', command),
    ...optional('unreached', whole ? unreached : undefined),
    ...optional('end', finalTaskStatus(lines)),
  }
}

/** Parses the first line of a backup's log. Its options come in any order, and free text is in single quotes. */
function readBackupCommand(line: string): BackupCommand | undefined {
  const [, vmids, rest] = /^INFO: starting new backup job: vzdump((?: \d+)*)( .*|$)/.exec(line) ?? []
  if (rest === undefined) return undefined
  const pairs = rest.matchAll(/ --([\w-]+) ((?:'[^']*'|\\'|[^\s'])+)/g)
  const options = new Map([...pairs].map(([, name, value = '']) => [name, value.replaceAll("'", '')]))
  const numbers = (list = '') => list.match(/\d+/g)?.map(Number)
  return {
    isAll: options.get('all') === '1',
    isScheduled: options.get('quiet') === '1',
    ...optional('vmids', numbers(vmids)),
    ...optional('exclude', numbers(options.get('exclude'))),
    ...optional('pool', options.get('pool')),
    ...optional('storage', options.get('storage')),
  }
}

/**
 * Returns the task status from the last log line, in the format of the task list (upid_read_status in PVE/Tools.pm,
 * pve-common).
 */
function finalTaskStatus(lines: readonly string[]): string | undefined {
  const [, word, rest = ''] = /^TASK (OK|ERROR|WARNINGS)(?:: (.*))?$/.exec(lines.at(-1) ?? '') ?? []
  if (word === undefined) return undefined
  return word === 'OK' ? 'OK' : word === 'ERROR' ? rest : `WARNINGS: ${rest}`
}

const ERROR_LINE =
  /^\[[\w.-]+\] |^(?:kvm|qemu[\w-]*):|error|fail|can't|cannot|could not|unable|denied|refused|no space|no such/i
/** Successful migrations also log these lines. */
const HARMLESS_LINE =
  /^(?:checking\/canceling old backup job|conntrack state migration|TASK |no content$|unable to open file)/
const LINES_BEFORE_ERROR = 8
const MAX_QUOTED_LINES = 3
const MAX_QUOTED_LENGTH = 240

/**
 * Returns the lines of a failed task's log that explain the failure, or undefined if they add nothing to its status.
 * The cause is in the first `ERROR:` line or just before it, and later errors come from the cleanup
 * (PVE/AbstractMigrate.pm). Tasks that write no such line end with the output of the program that failed.
 */
export function extractFailureReason(log: readonly string[], status: string): string | undefined {
  const lines = log
    .map((line) => line.replace(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d /, '').trim())
    .filter((line) => line !== '' && !HARMLESS_LINE.test(line) && !status.includes(line))
  const first = lines.findIndex((line) => line.startsWith('ERROR:'))
  const near = (first < 0 ? lines : lines.slice(0, first + 1)).slice(-LINES_BEFORE_ERROR)
  const complaints = near.filter((line) => ERROR_LINE.test(line))
  const quoted = complaints.length > 0 ? [...new Set(complaints)].slice(-MAX_QUOTED_LINES) : near.slice(-1)
  if (quoted.length === 0) return undefined
  return quoted.map((line) => line.replace(/^ERROR: /, '').slice(0, MAX_QUOTED_LENGTH)).join('; ')
}
