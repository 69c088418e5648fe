import { edit, type Mutant } from './mutant.ts'

/** Bugs in how the views of a cluster's nodes are evaluated. */
export const CLUSTER_MUTANTS: readonly Mutant[] = [
  {
    name: 'the view of a node without quorum is trusted',
    edits: edit(
      'cluster/peer-reports.ts',
      'quorateViews.length > 0 ? quorateViews',
      'quorateViews.length === 0 ? quorateViews',
    ),
    first: 'cluster: the view of a',
  },
  {
    name: 'stale views are trusted',
    edits: [
      ...edit(
        'cluster/freshness.ts',
        'return reading !== undefined && elapsedMs',
        'return reading !== undefined || elapsedMs',
      ),
      ...edit('guards/cluster.ts', 'MAX_CLUSTER_VIEW_AGE_MS = 60_000', 'MAX_CLUSTER_VIEW_AGE_MS = 60_000_000'),
    ],
    first: 'cluster: nothing is cut while',
  },
  {
    name: 'the first view is enough, whatever the others say',
    edits: [
      ...edit('cluster/peer-view.ts', 'viewsDisagree: uncertaintyReason,', 'viewsDisagree: undefined,'),
      ...edit(
        'cluster/peer-reports.ts',
        'seenBy: respondingViews.filter(',
        'seenBy: respondingViews.slice(0, 1).filter(',
      ),
    ],
    first: 'cluster: a stale view from',
  },
  {
    name: 'HA that deals with a dead node holds the node itself',
    edits: edit(
      'cluster/peer-view.ts',
      'fencedNodes: toHosts(fencedNodes),',
      'fencedNodes: toHosts(fencedNodes.slice(fencedNodes.length)),',
    ),
    first: 'cluster: the fence of a hung node',
  },
  {
    name: 'unavailable storage is ignored',
    edits: edit(
      'cluster/peer-view.ts',
      'storageTrouble: findBlockingStorageProblem(storageModel),',
      'storageTrouble: undefined,',
    ),
    first: 'cluster: a shared storage',
  },
  {
    name: 'a clean stop is forgotten with the node',
    edits: edit('cluster/peer-view.ts', '!presentNodes.has(node)))', 'presentNodes.has(node)))'),
    first: 'cluster: a node that was',
  },
  {
    name: 'the shutdown before a reboot counts as maintenance indefinitely',
    edits: edit(
      'cluster/node-models.ts',
      'maintenanceWanted === undefined || isPresent === true',
      'maintenanceWanted === undefined || isPresent !== undefined',
    ),
    first: 'cluster: a reboot with the policy to migrate',
  },
  {
    name: 'nodes that do not see each other are trusted about a third node',
    edits: edit('cluster/peer-reports.ts', 'respondingViews.every(', 'respondingViews.some('),
    first: 'cluster: nothing is cut if',
  },
]
