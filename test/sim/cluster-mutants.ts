import { edit, type Mutant } from './mutant.ts'

/** Bugs in how the words of a cluster's nodes are judged. */
export const CLUSTER_MUTANTS: readonly Mutant[] = [
  {
    name: 'the word of a node without quorum is taken',
    edits: edit(
      'cluster/peers-word.ts',
      'const heard = quorate.length > 0 ? quorate',
      'const heard = quorate.length === 0 ? quorate',
    ),
    first: 'cluster: a node without quorum',
  },
  {
    name: 'old views believed',
    edits: [
      ...edit(
        'cluster/freshness.ts',
        'return read !== undefined && elapsedMs',
        'return read !== undefined || elapsedMs',
      ),
      ...edit('guards/cluster.ts', 'VIEW_FRESH_MS = 60_000', 'VIEW_FRESH_MS = 60_000_000'),
    ],
    first: 'cluster: all endpoints unresponsive',
  },
  {
    name: 'the first view is enough, whatever the others say',
    edits: [
      ...edit('cluster/feeds.ts', 'viewsDisagree: doubt,', 'viewsDisagree: undefined,'),
      ...edit('cluster/peers-word.ts', 'seenBy: heard.filter(', 'seenBy: heard.slice(0, 1).filter('),
    ],
    first: 'cluster: old words',
  },
  {
    name: 'HA that deals with a dead node holds the node itself',
    edits: edit(
      'cluster/feeds.ts',
      'fencedNodes: toHosts(fenced),',
      'fencedNodes: toHosts(fenced.slice(fenced.length)),',
    ),
    first: 'cluster: the fence of a hung node',
  },
  {
    name: 'storage that is gone is not minded',
    edits: edit('cluster/feeds.ts', 'storageTrouble: storageTrouble(model),', 'storageTrouble: undefined,'),
    first: 'cluster: a shared storage',
  },
  {
    name: 'a clean stop is forgotten with the node',
    edits: edit('cluster/feeds.ts', '!there.has(node)))', 'there.has(node)))'),
    first: 'cluster: a clean stop',
  },
  {
    name: 'the way into a reboot counts as maintenance for ever',
    edits: edit(
      'cluster/judge-nodes.ts',
      'maintenanceWanted === undefined || isThere === true',
      'maintenanceWanted === undefined || isThere !== undefined',
    ),
    first: 'cluster: a reboot with the policy to migrate',
  },
  {
    name: 'nodes that do not see each other are believed about a third',
    edits: edit('cluster/peers-word.ts', 'heard.every(', 'heard.some('),
    first: 'cluster: with quorum nowhere',
  },
]
