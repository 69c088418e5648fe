import type { EventCode } from '../codes.ts'
import { stripFinalPeriod } from '../format.ts'
import { parseJournalLine } from '../reboots/journal-line.ts'

const NODE_PACKAGE_NAME = 'proxmox-watchdog-node'
const MAX_MESSAGE_LENGTH = 500

/**
 * Maps journal message prefixes to event codes. The scripts in deploy/node/lib/ log these messages. Do not remove
 * entries, because nodes may still run an older version of the proxmox-watchdog-node package.
 */
const EVENT_CODES_BY_PREFIX: readonly (readonly [RegExp, EventCode])[] = [
  [/^boot gate: gave up /, 'boot-gate-timed-out'],
  [/^network rescue: failed to /, 'network-rescue-failed'],
  [/^network rescue: restored /, 'network-rescued'],
  [/^service retry: started /, 'service-started'],
  [/^service retry: failed to /, 'service-start-failed'],
  [/^network card: \S+ hung and works again /, 'network-card-reset'],
  [/^network card: \S+ still hangs/, 'network-card-reset-failed'],
]

/**
 * Converts the journal messages of the proxmox-watchdog-node package to events. Returns only the newest message for
 * each event code, in journal order.
 */
export function parseNodeReports(node: string, lines: readonly string[]): { code: EventCode; sentence: string }[] {
  const newest = new Map<EventCode, string>()
  for (const text of lines) {
    const line = text.includes(NODE_PACKAGE_NAME) ? parseJournalLine(text) : undefined
    if (line?.identifier !== NODE_PACKAGE_NAME) continue
    const code = EVENT_CODES_BY_PREFIX.find(([prefix]) => prefix.test(line.message))?.[1]
    if (code === undefined) continue
    newest.delete(code)
    newest.set(code, `On ${node}, the ${stripFinalPeriod(line.message.slice(0, MAX_MESSAGE_LENGTH).replace(':', ''))}.`)
  }
  return [...newest].map(([code, sentence]) => ({ code, sentence }))
}
