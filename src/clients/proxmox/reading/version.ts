import type { ApiVersion } from '../../../core/cluster/types.ts'
import { asRow, asText, maybeText } from '../../../core/lenient-parse.ts'

/** Parses `GET /version`. The version looks like `9.2.11` for release `9.2`, or like `7.4-17` for release `7.4`. */
export function readVersion(data: unknown): ApiVersion | undefined {
  const fields = asRow(data)
  const version = maybeText(fields?.version)
  if (version === undefined) return undefined
  const release = maybeText(fields?.release) ?? /^\d+\.\d+/.exec(version)?.[0] ?? version
  return { version, release, repoId: asText(fields?.repoid) }
}
