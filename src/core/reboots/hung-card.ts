import { type Clue, lastClue } from './clues.ts'
import { msBetweenLines } from './journal-line.ts'
import { findUnrecoveredQuorumLoss } from './journal-rules.ts'
import { type BootLogTail, evidenceLinesOf } from './one-record.ts'
import type { RebootDiagnosis } from './types.ts'

/**
 * The maximum time between two reports of the same hang, or between the last report and the end of the boot. Drivers
 * repeat the report every few seconds, but stop when a shutdown takes the network down.
 */
const HANG_EVIDENCE_WINDOW_MS = 120_000
/**
 * If the driver's own reset does not fix the card, the next hang is reported within this time after the link comes up.
 */
const RELAPSE_WINDOW_MS = 30_000
/** Fewer reports do not indicate a lasting hang, because many cards hang once or twice and then recover. */
const MIN_REPORTS_OF_LASTING_HANG = 3

/** Detects a network card that was hung when the boot ended. `sentence` names the card. */
export function detectHungCard(end: BootLogTail): { diagnosis: RebootDiagnosis; sentence: string } | undefined {
  const last = lastClue(end.clues, 'card-hang')
  if (last === undefined) return undefined
  const { port, driver } = cardOf(last)
  const isAboutPort = ({ line }: Clue) => line.message.split(/:? /).includes(port)
  const linkUp = end.clues.find((clue) => clue.kind === 'link-up' && clue.index > last.index && isAboutPort(clue))
  if (linkUp !== undefined && (end.beforeEndMs(linkUp) ?? Infinity) > RELAPSE_WINDOW_MS) return undefined
  // Older kernels log `NETDEV WATCHDOG` only once per boot. On those kernels, a lasting loss of quorum is the only
  // evidence that the hang continued.
  const quorum = findUnrecoveredQuorumLoss(end)
  const isCutOff = quorum !== undefined && Math.abs(msBetweenLines(last.line, quorum.line)) < RELAPSE_WINDOW_MS
  if (!isCutOff && (end.beforeEndMs(last) ?? Infinity) > HANG_EVIDENCE_WINDOW_MS) return undefined

  const reports = end.clues.filter((clue) => clue.kind === 'card-hang' && isAboutPort(clue))
  const start = reports.findLastIndex((clue, index) => {
    const previous = reports[index - 1]
    return previous === undefined || msBetweenLines(previous.line, clue.line) > HANG_EVIDENCE_WINDOW_MS
  })
  const count = reports.length - start
  const isLasting = isCutOff || count >= MIN_REPORTS_OF_LASTING_HANG
  return {
    diagnosis: {
      cause: 'network-card-hang',
      confidence: isLasting && !end.endMissing ? 'probable' : 'possible',
      lines: evidenceLinesOf(end, count > 1 ? reports[start] : undefined, last),
    },
    sentence: `The kernel reported ${count === 1 ? 'a hang' : `${count} hangs`} on ${port}${driver ? ` (${driver})` : ''}.`,
  }
}

/**
 * Extracts the port and the driver from messages such as `e1000e 0000:00:1f.6 eno1: ...`, `igb 0000:01:00.0: ...` and
 * `NETDEV WATCHDOG: eno1 (e1000e): ...`.
 */
function cardOf({ line }: Clue): { port: string; driver?: string } {
  const [, port, driver] = /^NETDEV WATCHDOG: (\S+) \((\S+)\)/.exec(line.message) ?? []
  if (port !== undefined) return { port, driver }
  const words = line.message.slice(0, line.message.search(/: (?:Detected|NETDEV)/)).split(/:? /)
  return { port: words.at(-1) ?? '', driver: words.length > 1 ? words[0] : undefined }
}
