import type { EventCode } from '../codes.ts'
import { stripFinalPeriod } from '../format.ts'
import { parseJournalLine } from '../reboots/journal-line.ts'
import { API_SERVICES } from './types.ts'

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
 * Converts the journal messages of the proxmox-watchdog-node package to events. Returns one event for each code, in
 * journal order. It has only the newest message, or the newest about each service.
 */
export function parseNodeReports(node: string, lines: readonly string[]): { code: EventCode; sentence: string }[] {
  const newest = new Map<EventCode, Record<string, string>>()
  for (const text of lines) {
    const line = text.includes(NODE_PACKAGE_NAME) ? parseJournalLine(text) : undefined
    if (line?.identifier !== NODE_PACKAGE_NAME) continue
    const code = EVENT_CODES_BY_PREFIX.find(([prefix]) => prefix.test(line.message))?.[1]
    if (code === undefined) continue
    const service = API_SERVICES.find((name) => line.message.includes(name)) ?? ''
    const sentence = `On ${node}, the ${stripFinalPeriod(line.message.slice(0, MAX_MESSAGE_LENGTH).replace(':', ''))}.`
    const sentences = { ...newest.get(code), [service]: sentence }
    newest.delete(code)
    newest.set(code, sentences)
  }
  return [...newest].map(([code, sentences]) => ({ code, sentence: Object.values(sentences).join(' ') }))
}

/** Reports whether the node package was purged after it was last installed. Its maintainer scripts log both. */
export function showsPackagePurge(lines: readonly string[]): boolean {
  const messages = lines.flatMap((text) => {
    const line = text.includes(NODE_PACKAGE_NAME) ? parseJournalLine(text) : undefined
    return line?.identifier === NODE_PACKAGE_NAME ? line.message : []
  })
  // Any later message comes from a package that has been installed again.
  return messages.at(-1) === 'package: purged'
}
