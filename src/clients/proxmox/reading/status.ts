import type { ClusterStatus, CorosyncMember } from '../../../core/cluster/types.ts'
import {
  asBoolean,
  asRows,
  asText,
  maybeNumber,
  maybeText,
  numberOrZero,
  optional,
} from '../../../core/lenient-parse.ts'

/** Parses `GET /cluster/status`. A standalone node returns no cluster row and is treated as quorate. */
export function readClusterStatus(data: unknown): ClusterStatus | undefined {
  const statusRows = asRows(data)
  if (statusRows === undefined) return undefined
  const cluster = statusRows.find((row) => row.type === 'cluster')
  const members = statusRows
    .filter((row) => row.type === 'node' && maybeText(row.name) !== undefined)
    .map(
      (row): CorosyncMember => ({
        name: asText(row.name),
        nodeId: numberOrZero(row.nodeid),
        online: asBoolean(row.online),
        local: asBoolean(row.local),
        ...optional('ip', maybeText(row.ip)),
      }),
    )
  if (members.length === 0) return undefined
  return {
    quorate: cluster === undefined || asBoolean(cluster.quorate),
    members,
    ...optional('name', maybeText(cluster?.name)),
    ...optional('configVersion', maybeNumber(cluster?.version)),
  }
}
