import { isRecord } from '../../core/json.ts'
import { listOf, type Path } from '../path.ts'
import { suggestSecretReference, yamlLine } from '../problems/written-otherwise.ts'
import { SECRET_EXPECTED } from '../values.ts'
import type { ConfigFinding } from './finding.ts'

const SECRET_OPTION = /(?:password|passwd|passphrase|secret|token|community|credentials?|_kg)$/i

/**
 * Finds plain-text passwords in free-form options, such as fence agent options and HTTP headers, which the driver's
 * schema cannot check. The findings never include the value.
 */
export function findInlineSecrets(data: unknown): ConfigFinding[] {
  if (!isRecord(data)) return []
  return ['powerDevices', 'channels', 'heartbeats'].flatMap((section) =>
    listOf(data[section]).flatMap((entry, index) => (isRecord(entry) ? findSecretsIn(entry, [section, index]) : [])),
  )
}

function findSecretsIn(map: Record<string, unknown>, path: Path): ConfigFinding[] {
  return Object.entries(map).flatMap(([key, value]) => {
    if (isRecord(value)) return findSecretsIn(value, [...path, key])
    const plain = typeof value === 'string' || typeof value === 'number'
    if (!plain || !SECRET_OPTION.test(key)) return []
    const meant = suggestSecretReference(value)
    const instead = meant === undefined ? {} : { instead: [yamlLine([key], meant)] }
    return [{ path: [...path, key], message: SECRET_EXPECTED, ...instead }]
  })
}
