import type { Configuration } from '../../config/configuration.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { currentClusters } from '../../http/views/cluster-models.ts'
import type { Daemon, SupportRequest } from '../../ports/daemon.ts'
import type { JournalTailStore } from '../../ports/journal-tails.ts'
import { RecordingFolder } from '../../store/recordings.ts'
import { buildSupportFile, type Journal, MAX_SUPPORT_EVENTS } from './support-file.ts'

const MAX_REBOOTS_PER_NODE = 5
const MAX_JOURNAL_LINES = 300

/** Builds the support file of a running watchdog. */
export async function gatherSupportFile(
  daemon: Daemon,
  configuration: Configuration,
  tails: JournalTailStore,
  request: SupportRequest,
): Promise<Buffer> {
  const clusters = currentClusters(daemon).map(({ model }) => model)
  const query = { sinceWallMs: request.sinceMs, untilWallMs: request.untilMs + 1, limit: MAX_SUPPORT_EVENTS }
  const sources = {
    recordings: new RecordingFolder(daemon.info.stateDirectory),
    events: await daemon.events(query),
    current: { at: daemon.now(), state: daemon.state() },
    journals: request.withJournals ? clusters.flatMap((model) => listJournals(tails, model, request)) : [],
    configuration,
    clusters,
  }
  return buildSupportFile(sources, request)
}

/** Returns the last lines of each node's current boot, and of the boots that ended in the period. */
function listJournals(
  tails: JournalTailStore,
  { cluster, nodes }: ClusterModel,
  { sinceMs }: SupportRequest,
): Journal[] {
  return nodes.flatMap(({ name: node }) => {
    const key = { cluster, node }
    const reboots = tails.listReboots(key, MAX_REBOOTS_PER_NODE).filter(({ atMs }) => atMs >= sinceMs)
    return [tails.getObservation(key), ...reboots]
      .flatMap((boot) => boot?.bootId ?? [])
      .map((bootId) => ({ node, lines: tails.tail(key, bootId).slice(-MAX_JOURNAL_LINES) }))
      .filter(({ lines }) => lines.length > 0)
  })
}
