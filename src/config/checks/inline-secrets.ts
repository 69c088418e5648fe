import { isRecord } from '../../core/json.ts'
import { arrayOrEmpty, type Path } from '../path.ts'
import { formatYamlLine, suggestSecretReference } from '../problems/suggest-values.ts'
import { INLINE_SECRET_MESSAGE } from '../values.ts'
import type { ConfigFinding } from './finding.ts'

const SECRET_KEY_PATTERN = /(?:password|passwd|passphrase|secret|token|community|credentials?|_kg)$/i

/**
 * Finds plain-text passwords in free-form options, such as fence agent options and HTTP headers. Driver schemas cannot
 * check these options. The findings never include the password.
 */
export function findInlineSecrets(data: unknown): ConfigFinding[] {
  if (!isRecord(data)) return []
  return ['powerDevices', 'channels', 'heartbeats'].flatMap((section) =>
    arrayOrEmpty(data[section]).flatMap((entry, index) =>
      isRecord(entry) ? findSecretsInMap(entry, [section, index]) : [],
    ),
  )
}

function findSecretsInMap(map: Record<string, unknown>, path: Path): ConfigFinding[] {
  return Object.entries(map).flatMap(([key, value]) => {
    if (isRecord(value)) return findSecretsInMap(value, [...path, key])
    const isScalar = typeof value === 'string' || typeof value === 'number'
    if (!isScalar || !SECRET_KEY_PATTERN.test(key)) return []
    const suggestion = suggestSecretReference(value)
    const instead = suggestion === undefined ? {} : { replacementLines: [formatYamlLine([key], suggestion)] }
    return [{ path: [...path, key], message: INLINE_SECRET_MESSAGE, ...instead }]
  })
}
