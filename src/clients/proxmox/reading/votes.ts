import type { NodeVotes } from '../../../core/cluster/types.ts'
import { asRows, maybeNumber, maybeText, numberOrZero } from '../../../core/lenient-parse.ts'

/** Parses `GET /cluster/config/nodes`, which lists the nodes in corosync.conf. The API returns numbers as strings. */
export function readVotes(data: unknown): readonly NodeVotes[] | undefined {
  return asRows(data)?.flatMap((row) => {
    const node = maybeText(row.name) ?? maybeText(row.node)
    if (node === undefined) return []
    return [{ node, nodeId: numberOrZero(row.nodeid), votes: maybeNumber(row.quorum_votes) ?? 1 }]
  })
}
