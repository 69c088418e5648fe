import { parseWatchdogMuxJournal } from '../../core/audit/mux-journal.ts'
import type { NodeFacts } from '../../core/audit/types.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { Result } from '../../core/result.ts'
import type { ClusterWatch, JournalQuery } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'

export type NodeFactsDeps = {
  readonly watch: ClusterWatch
  readonly shell?: NodeShell
  readonly model: ClusterModel
  /** The current wall clock time in seconds. */
  readonly nowS: number
  readonly signal?: AbortSignal
}

/**
 * How many seconds of the journal to read, starting at boot. This window covers the startup messages of watchdog-mux
 * and softdog.
 */
const BOOT_LOG_WINDOW_S = 600
/** How many recent journal lines to read. HA logs a message whenever it acquires or releases the watchdog. */
const TAIL_LINES = 2_000
const MAX_BYTES = 1024 * 1024

/** Collects the facts about one node's watchdog from its journal since boot, and over SSH if that is configured. */
export async function collectNodeFacts(node: string, deps: NodeFactsDeps): Promise<NodeFacts> {
  const { model, shell, signal } = deps
  const nodeModel = model.nodes.find(({ name }) => name === node)
  const base = {
    node,
    master: model.ha?.value.master?.node === node && model.ha.value.armed !== 'disarmed',
    online: nodeModel?.online,
    lrm: nodeModel?.lrm,
  }
  if (nodeModel?.online === false) return base
  const [journal, inspection] = await Promise.all([
    readJournalLines(node, nodeModel?.uptimeS, deps),
    shell?.hasAccess(node) === true ? shell.inspect(node, signal) : undefined,
  ])
  return {
    ...base,
    ...(journal.ok ? { journal: parseWatchdogMuxJournal(node, journal.lines) } : { journalError: journal.sentence }),
    ...(inspection === undefined
      ? {}
      : inspection.ok
        ? { inside: inspection.facts }
        : { inspectionError: inspection.sentence }),
  }
}

type JournalLinesResult = Result<{ lines: readonly string[] }>

async function readJournalLines(
  node: string,
  uptimeS: number | undefined,
  { watch, nowS, signal }: NodeFactsDeps,
): Promise<JournalLinesResult> {
  const queryJournal = (query: JournalQuery) => watch.journal(node, { ...query, maxBytes: MAX_BYTES }, signal)
  const bootS = uptimeS === undefined ? undefined : Math.floor(nowS - uptimeS)
  const bootLog =
    bootS === undefined ? undefined : await queryJournal({ sinceS: bootS - 30, untilS: bootS + BOOT_LOG_WINDOW_S })
  if (bootLog?.ok === false) return bootLog
  const tail = await queryJournal({ lastEntries: TAIL_LINES })
  if (!tail.ok) return tail
  const bootLines = bootLog?.value.lines ?? []
  // If the node booted recently, the two journal queries overlap, so the duplicate lines are dropped.
  const lastBootLine = bootLines.at(-1)
  const overlapIndex = lastBootLine === undefined ? -1 : tail.value.lines.lastIndexOf(lastBootLine)
  return { ok: true, lines: [...bootLines, ...tail.value.lines.slice(overlapIndex + 1)] }
}
