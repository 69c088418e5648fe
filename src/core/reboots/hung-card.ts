import { type BootLogTail, toEvidenceLines } from './boot-log-tail.ts'
import { msBetweenLines } from './journal-line.ts'
import { findUnrecoveredQuorumLoss } from './journal-rules.ts'
import { findLastMatch, type LogMatch } from './log-matches.ts'
import type { RebootDiagnosis } from './types.ts'

/**
 * A driver reports a hung network card every few seconds, until a shutdown takes the network down. Reports at most this
 * far apart belong to the same hang. The same limit applies between the last report and the end of the log.
 */
const HANG_EVIDENCE_WINDOW_MS = 120_000
/**
 * How long the link must stay up before a hung network card is considered recovered. If the driver's reset did not
 * help, the driver reports another hang within this time.
 */
const HANG_RECURRENCE_WINDOW_MS = 30_000
/**
 * The number of hang reports that indicates a persistent hang. Many network cards hang once or twice and then recover.
 */
const MIN_PERSISTENT_HANG_REPORTS = 3

/** Detects a network card that was hung when the node went down. The returned `sentence` names the card. */
export function detectHungNetworkCard(tail: BootLogTail): { diagnosis: RebootDiagnosis; sentence: string } | undefined {
  const lastHang = findLastMatch(tail.evidence, 'card-hang')
  if (lastHang === undefined) return undefined
  const { port, driver } = parseNetworkCard(lastHang)
  const isAboutPort = ({ line }: LogMatch) => line.message.split(/:? /).includes(port)
  const linkUp = tail.evidence.find(
    (match) => match.kind === 'link-up' && match.index > lastHang.index && isAboutPort(match),
  )
  if (linkUp !== undefined && (tail.getTimeToLogEndMs(linkUp) ?? Infinity) > HANG_RECURRENCE_WINDOW_MS) return undefined
  // Older kernels log `NETDEV WATCHDOG` only once per boot. On those kernels, a lasting loss of quorum is the only
  // evidence that the hang continued.
  const quorumLoss = findUnrecoveredQuorumLoss(tail)
  const isCutOff =
    quorumLoss !== undefined && Math.abs(msBetweenLines(lastHang.line, quorumLoss.line)) < HANG_RECURRENCE_WINDOW_MS
  if (!isCutOff && (tail.getTimeToLogEndMs(lastHang) ?? Infinity) > HANG_EVIDENCE_WINDOW_MS) return undefined

  const reports = tail.evidence.filter((match) => match.kind === 'card-hang' && isAboutPort(match))
  const start = reports.findLastIndex((match, index) => {
    const previous = reports[index - 1]
    return previous === undefined || msBetweenLines(previous.line, match.line) > HANG_EVIDENCE_WINDOW_MS
  })
  const count = reports.length - start
  const isPersistent = isCutOff || count >= MIN_PERSISTENT_HANG_REPORTS
  return {
    diagnosis: {
      cause: 'network-card-hang',
      confidence: isPersistent && !tail.endMissing ? 'probable' : 'possible',
      lines: toEvidenceLines(tail, count > 1 ? reports[start] : undefined, lastHang),
    },
    sentence: `The kernel reported ${count === 1 ? 'a hang' : `${count} hangs`} on ${port}${driver ? ` (${driver})` : ''}.`,
  }
}

/**
 * Extracts the port and the driver from messages such as `e1000e 0000:00:1f.6 eno1: ...`, `igb 0000:01:00.0: ...` and
 * `NETDEV WATCHDOG: eno1 (e1000e): ...`.
 */
function parseNetworkCard({ line }: LogMatch): { port: string; driver?: string } {
  const [, port, driver] = /^NETDEV WATCHDOG: (\S+) \((\S+)\)/.exec(line.message) ?? []
  if (port !== undefined) return { port, driver }
  const words = line.message.slice(0, line.message.search(/: (?:Detected|NETDEV)/)).split(/:? /)
  return { port: words.at(-1) ?? '', driver: words.length > 1 ? words[0] : undefined }
}
