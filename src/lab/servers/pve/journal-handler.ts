import { fnvHash } from '../../world/cluster/journal.ts'
import type { Boot, JournalEntry } from '../../world/cluster/types.ts'
import { type ApiCall, ResultWithExtraFields, type RouteHandler } from './api-call.ts'
import { PveHttpError } from './http-error.ts'

type JournalLine = { readonly entry: JournalEntry; readonly boot: Boot }

/**
 * Returns the requested journal lines, with `-- Reboot --` between boots. The first and last elements of the result are
 * cursors. If no lines match, the result contains only a cursor. The `since` and `startcursor` parameters are mutually
 * exclusive.
 */
export const getJournal: RouteHandler = (call) => {
  const { since, until, lastentries, startcursor, endcursor } = call.parameters
  if (startcursor !== undefined && since !== undefined) {
    throw new PveHttpError(500, 'cannot use startcursor together with since')
  }
  if (lastentries !== undefined && (since !== undefined || startcursor !== undefined)) {
    throw new PveHttpError(500, 'cannot use lastentries together with a range')
  }
  const allLines = allJournalLines(call)
  let lines = allLines
  const { wallClock, node } = call
  if (since !== undefined)
    lines = lines.filter(({ entry }) => wallClock.toUnixSeconds(entry.atMs, node) >= Number(since))
  if (until !== undefined)
    lines = lines.filter(({ entry }) => wallClock.toUnixSeconds(entry.atMs, node) <= Number(until))
  if (startcursor !== undefined) lines = lines.filter(({ entry }) => entry.serial > parseCursorSerial(startcursor))
  if (endcursor !== undefined) lines = lines.filter(({ entry }) => entry.serial <= parseCursorSerial(endcursor))
  if (lastentries !== undefined && Number(lastentries) > 0) lines = lines.slice(-Number(lastentries))
  const [first, last] = [lines[0], lines.at(-1)]
  if (first === undefined || last === undefined) {
    const end = allLines.at(-1)
    return journalResult(
      startcursor !== undefined ? [startcursor] : end === undefined ? [] : [journalCursor(call, end)],
    )
  }
  return journalResult([journalCursor(call, first), ...formatLines(call, lines), journalCursor(call, last)])
}

/** Adds a `success` field to the response, as Proxmox does when it streams the output of another program. */
function journalResult(lines: readonly string[]): ResultWithExtraFields {
  return new ResultWithExtraFields(lines, { success: 1 })
}

function allJournalLines({ node, world, faults }: ApiCall): JournalLine[] {
  const lines = node.boots.flatMap((boot) => boot.lines.map((entry) => ({ entry, boot })))
  const [first] = lines
  if (faults.journalPaddingLines === 0 || first === undefined) return lines
  const text = `${'a line of a very long journal, '.repeat(6)}of which there is no end`
  const entry = { serial: 0, atMs: Math.min(first.entry.atMs, world.nowMs), source: 'pvestatd[128]', text }
  return [...Array.from({ length: faults.journalPaddingLines }, () => ({ entry, boot: first.boot })), ...lines]
}

function formatLines({ wallClock, node }: ApiCall, lines: readonly JournalLine[]): string[] {
  let boot = lines[0]?.boot
  return lines.flatMap((line) => {
    const { atMs, source, text } = line.entry
    const formattedLine = `${wallClock.formatSyslog(atMs, node)} ${node.name} ${source}: ${text}`
    if (line.boot === boot) return [formattedLine]
    boot = line.boot
    return ['-- Reboot --', formattedLine]
  })
}

function journalCursor({ wallClock, node }: ApiCall, { entry, boot }: JournalLine): string {
  const fileId = [0, 1, 2, 3]
    .map((part) => fnvHash(`${node.name}/journal/${part}`).toString(16).padStart(8, '0'))
    .join('')
  const monotonicUs = Math.max(
    0,
    Math.floor((wallClock.toUnixMs(entry.atMs) - wallClock.toUnixMs(boot.startMs)) * 1000),
  )
  const realtimeUs = Math.floor(wallClock.toUnixMs(entry.atMs, node) * 1000)
  const checksum = fnvHash(`${node.name}/${entry.serial}`).toString(16)
  const parts = {
    s: fileId,
    i: toHex(entry.serial),
    b: boot.id,
    m: toHex(monotonicUs),
    t: toHex(realtimeUs),
    x: checksum,
  }
  return Object.entries(parts)
    .map(([name, value]) => `${name}=${value}`)
    .join(';')
}

function parseCursorSerial(cursor: string): number {
  const serial = /(?:^|;)i=([0-9a-f]+)(?:;|$)/.exec(cursor)?.[1]
  if (serial === undefined) throw new PveHttpError(500, `failed to seek to cursor: ${cursor}`)
  return Number.parseInt(serial, 16)
}

function toHex(value: number): string {
  return value.toString(16)
}
