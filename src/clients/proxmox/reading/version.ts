import type { ApiVersion } from '../../../core/cluster/types.ts'
import { maybeText, row, text } from '../../../core/loose.ts'

/** Parses `GET /version`. The version looks like `9.2.11` for release `9.2`, or like `7.4-17` for release `7.4`. */
export function readVersion(data: unknown): ApiVersion | undefined {
  const given = row(data)
  const version = maybeText(given?.version)
  if (version === undefined) return undefined
  const release = maybeText(given?.release) ?? /^\d+\.\d+/.exec(version)?.[0] ?? version
  return { version, release, repoId: text(given?.repoid) }
}
