import type { StorageStatus } from '../../../core/cluster/types.ts'
import { asBoolean, asRows, asText, maybeText, numberOrZero } from '../../../core/lenient-parse.ts'

/** Parses `GET /nodes/{node}/storage`. */
export function readStorage(data: unknown): readonly StorageStatus[] | undefined {
  return asRows(data)?.flatMap((row) => {
    const storage = maybeText(row.storage)
    if (storage === undefined) return []
    return [
      {
        storage,
        type: asText(row.type),
        content: asText(row.content),
        enabled: row.enabled === undefined || asBoolean(row.enabled),
        active: asBoolean(row.active),
        shared: asBoolean(row.shared),
        usedBytes: numberOrZero(row.used),
        totalBytes: numberOrZero(row.total),
      },
    ]
  })
}
