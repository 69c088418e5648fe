import type { EventCode } from '../codes.ts'
import { clause } from '../phrase.ts'
import { parseLine } from '../reboots/journal-line.ts'

const PACKAGE = 'proxmox-watchdog-node'
const MAX_MESSAGE_LENGTH = 500

/** How the alarms of deploy/node/lib/ begin. Nodes may have an older package, so these words must keep working. */
const ALARMS: readonly (readonly [string, EventCode])[] = [
  ['boot gate: gave up ', 'boot-gate-timed-out'],
  ['network rescue: failed to ', 'network-rescue-failed'],
  ['network rescue: restored ', 'network-rescued'],
]

/** What the package on a node reports in these journal lines: the newest of each kind, in their order. */
export function nodeReports(node: string, lines: readonly string[]): { code: EventCode; sentence: string }[] {
  const newest = new Map<EventCode, string>()
  for (const text of lines) {
    const line = text.includes(PACKAGE) ? parseLine(text) : undefined
    if (line?.identifier !== PACKAGE) continue
    const code = ALARMS.find(([start]) => line.message.startsWith(start))?.[1]
    if (code === undefined) continue
    newest.delete(code)
    newest.set(code, `On ${node}, the ${clause(line.message.slice(0, MAX_MESSAGE_LENGTH).replace(':', ''))}.`)
  }
  return [...newest].map(([code, sentence]) => ({ code, sentence }))
}
