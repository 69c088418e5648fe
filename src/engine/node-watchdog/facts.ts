import { parseWatchdogMuxJournal } from '../../core/audit/mux-journal.ts'
import type { NodeFacts } from '../../core/audit/types.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { Result } from '../../core/result.ts'
import type { ClusterWatch, JournalQuery } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'

export type NodeFactsParts = {
  readonly watch: ClusterWatch
  readonly shell?: NodeShell
  readonly model: ClusterModel
  /** The current wall clock time in seconds. */
  readonly nowS: number
  readonly signal?: AbortSignal
}

/**
 * The period after boot that is read from the journal. watchdog-mux and softdog log at boot, and HA logs when it
 * acquires or releases the watchdog.
 */
const BOOT_LOG_WINDOW_S = 600
const TAIL_LINES = 2_000
const MAX_BYTES = 1024 * 1024

/** Collects the facts about one node's watchdog from its journal since boot, and over SSH if that is configured. */
export async function nodeFacts(node: string, parts: NodeFactsParts): Promise<NodeFacts> {
  const { model, shell, signal } = parts
  const known = model.nodes.find(({ name }) => name === node)
  const base = {
    node,
    master: model.ha?.value.master?.node === node && model.ha.value.armed !== 'disarmed',
    online: known?.online,
    lrm: known?.lrm,
  }
  if (known?.online === false) return base
  const [journal, inside] = await Promise.all([
    readJournalLines(node, known?.uptimeS, parts),
    shell?.reaches(node) === true ? shell.look(node, signal) : undefined,
  ])
  return {
    ...base,
    ...(journal.ok ? { journal: parseWatchdogMuxJournal(node, journal.lines) } : { journalTrouble: journal.sentence }),
    ...(inside === undefined ? {} : inside.ok ? { inside: inside.facts } : { insideTrouble: inside.sentence }),
  }
}

type JournalLinesResult = Result<{ lines: readonly string[] }>

async function readJournalLines(
  node: string,
  uptimeS: number | undefined,
  { watch, nowS, signal }: NodeFactsParts,
): Promise<JournalLinesResult> {
  const ask = (query: JournalQuery) => watch.journal(node, { ...query, maxBytes: MAX_BYTES }, signal)
  const bootS = uptimeS === undefined ? undefined : Math.floor(nowS - uptimeS)
  const begin = bootS === undefined ? undefined : await ask({ sinceS: bootS - 30, untilS: bootS + BOOT_LOG_WINDOW_S })
  if (begin?.ok === false) return begin
  const tail = await ask({ lastEntries: TAIL_LINES })
  if (!tail.ok) return tail
  const first = begin?.value.lines ?? []
  // If the node booted recently, the two journal queries overlap, so the duplicate lines are dropped.
  const last = first.at(-1)
  const from = last === undefined ? -1 : tail.value.lines.lastIndexOf(last)
  return { ok: true, lines: [...first, ...tail.value.lines.slice(from + 1)] }
}
