import type { TaskLog } from '../../core/cluster/types.ts'
import { optional, rows, text } from './loose.ts'

/** `GET /nodes/{node}/tasks/{upid}/log`: the text of each line. */
export function readLogLines(data: unknown): readonly string[] | undefined {
  return rows(data)?.map(({ t }) => text(t))
}

/** Lines about guests or about the end: a backup also writes one for each percent. */
const RELEVANT =
  /^(?:INFO: (?:(?:Starting|Finished) Backup of VM \d|starting new backup job|skip external VMs)|ERROR: |TASK |Starting (?:VM|CT) \d)/

export function isRelevant(line: string): boolean {
  return RELEVANT.test(line)
}

type Outcomes = Record<string, TaskLog['guests'][string]>

/**
 * What a log reports of guests. A backup job (pve-manager, PVE/VZDump.pm, the same from 7.4 to 9.2) begins with its
 * command, then has `INFO: Starting Backup of VM 100 (qemu)` and `INFO: Finished Backup of VM 100 (00:00:20)` or
 * `ERROR: Backup of VM 100 failed - ...` for each guest, the last one without a start where it cannot even begin. The
 * start of a node's guests (PVE/API2/Nodes.pm, startall) has `Starting VM 100`, `Starting CT 101`, and `Starting VM 100
 * failed: ...` later.
 */
export function readTaskLog(lines: readonly string[], whole: boolean): TaskLog {
  const guests: Outcomes = {}
  const begun = new Set<string>()
  let named: readonly string[] | undefined
  let elsewhere: readonly string[] = []
  for (const line of lines) {
    const [, started] = /^INFO: Starting Backup of VM (\d+) /.exec(line) ?? []
    if (started !== undefined) begun.add(started)
    const [, finished] = /^INFO: Finished Backup of VM (\d+) /.exec(line) ?? []
    if (finished !== undefined) guests[finished] = { ok: true }
    const [, failed, why = ''] = /^ERROR: Backup of VM (\d+) failed - (.*)$/.exec(line) ?? []
    if (failed !== undefined) guests[failed] = { ok: false, why }
    const [, vmids] = /^INFO: starting new backup job: vzdump((?: \d+)+)(?: |$)/.exec(line) ?? []
    if (vmids !== undefined) named = vmids.trim().split(' ')
    const [, skipped] = /^INFO: skip external VMs: ([\d, ]+)$/.exec(line) ?? []
    if (skipped !== undefined) elsewhere = skipped.split(/, */)
    const [, booted, trouble] = /^Starting (?:VM|CT) (\d+)(?: failed: (.*))?$/.exec(line) ?? []
    if (booted !== undefined) guests[booted] = trouble === undefined ? { ok: true } : { ok: false, why: trouble }
  }
  // The log ends in the middle of it: the node lost its power, or somebody killed the job.
  if (whole) for (const vmid of begun) guests[vmid] ??= { ok: false }
  const unreached = named?.filter((vmid) => guests[vmid] === undefined && !elsewhere.includes(vmid))
  return { whole, guests, ...optional('unreached', whole ? unreached : undefined), ...optional('end', endOf(lines)) }
}

/** As in the list of tasks: the last line of its log, if that is one (pve-common, PVE/Tools.pm, upid_read_status). */
function endOf(lines: readonly string[]): string | undefined {
  const [, word, rest = ''] = /^TASK (OK|ERROR|WARNINGS)(?:: (.*))?$/.exec(lines.at(-1) ?? '') ?? []
  if (word === undefined) return undefined
  return word === 'OK' ? 'OK' : word === 'ERROR' ? rest : `WARNINGS: ${rest}`
}

const COMPLAINT =
  /^\[[\w.-]+\] |^(?:kvm|qemu[\w-]*):|error|fail|can't|cannot|could not|unable|denied|refused|no space|no such/i
/** Migrations that succeed log these, too. */
const HARMLESS =
  /^(?:checking\/canceling old backup job|conntrack state migration|TASK |no content$|unable to open file)/
const LINES_BEFORE_ERROR = 8
const MAX_QUOTED_LINES = 3
const MAX_QUOTED_LENGTH = 240

/**
 * Returns the lines of a failed task's log that say why it failed, or undefined if they add nothing to its status.
 * The cause stands in the first `ERROR:` line or just before it; later ones are about cleaning up (PVE/AbstractMigrate.pm).
 * Tasks that write no such line end with the output of the program that failed.
 */
export function readFailure(log: readonly string[], status: string): string | undefined {
  const lines = log
    .map((line) => line.replace(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d /, '').trim())
    .filter((line) => line !== '' && !HARMLESS.test(line) && !status.includes(line))
  const first = lines.findIndex((line) => line.startsWith('ERROR:'))
  const near = (first < 0 ? lines : lines.slice(0, first + 1)).slice(-LINES_BEFORE_ERROR)
  const complaints = near.filter((line) => COMPLAINT.test(line))
  const quoted = complaints.length > 0 ? [...new Set(complaints)].slice(-MAX_QUOTED_LINES) : near.slice(-1)
  if (quoted.length === 0) return undefined
  return quoted.map((line) => line.replace(/^ERROR: /, '').slice(0, MAX_QUOTED_LENGTH)).join('; ')
}
