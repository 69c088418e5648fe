import type { YamlEntry } from '../entry.ts'
import { type AlertmanagerFinding, buildConfigFinding } from '../finding.ts'
import { entryDisplayName, FindingCollector, hasValue, type VersionRequirement } from './finding-collector.ts'
import { CROSS_FIELD_RULES } from './rules.ts'
import { SECTION_SCHEMAS, type SectionSchema } from './schemas.ts'
import { VALUE_VALIDATORS } from './values.ts'

/**
 * Finds the structural errors for which Alertmanager rejects a configuration: unknown keys, values of the wrong type,
 * missing keys and mutually exclusive keys. References to other parts of the file are validated in checks/.
 */
export function validateGrammar(root: YamlEntry): FindingCollector {
  const collector = new FindingCollector(root)
  validateStructure(root, 'file', collector)
  return collector
}

/**
 * Returns a finding for the setting that requires the newest Alertmanager, or an empty list if there are no
 * requirements. One finding is enough, because upgrading to that version satisfies all other requirements.
 */
export function buildVersionFindings(requirements: readonly VersionRequirement[]): AlertmanagerFinding[] {
  const newest = [...requirements].sort((a, b) => b.version.localeCompare(a.version, 'en', { numeric: true }))[0]
  if (newest === undefined) return []
  const { entry, version } = newest
  return [
    buildConfigFinding(
      'note',
      'newer-needed',
      entry,
      {
        sentence: `${entryDisplayName(entry)} needs Alertmanager ${version} or newer.`,
        impact: 'Older versions reject the whole file or interpret this setting differently.',
        remedy: 'Check your version with `alertmanager --version`.',
      },
      'key',
    ),
  ]
}

function validateValue(entry: YamlEntry, type: string, collector: FindingCollector): void {
  if (entry.value === null || entry.value === undefined || type === 'any' || type === 'matchers') return
  const elementType = type.slice(1, -1)
  if (type.startsWith('[')) return validateList(entry, elementType, collector)
  if (type.startsWith('{')) return validateMap(entry, elementType, collector)
  if (type === 'regexps' || type === 'details')
    return validateMap(entry, type === 'details' ? 'detail' : 'text', collector)
  if (Object.hasOwn(SECTION_SCHEMAS, type)) return validateStructure(entry, type, collector)
  const text = entry.text()
  if (text === undefined) {
    return collector.addError(
      entry,
      'malformed',
      `${entryDisplayName(entry)} must be a single value.`,
      'Replace the list or map with one value.',
    )
  }
  const problem = VALUE_VALIDATORS[type]?.(text, entry)
  if (problem === undefined) return
  if (problem.minVersion !== undefined)
    return collector.requireVersion(entry, problem.minVersion, type !== 'templateUrl')
  collector.addError(
    entry,
    problem.code ?? 'malformed',
    `${entryDisplayName(entry)} ${problem.message}.`,
    problem.remedy,
  )
}

function validateList(list: YamlEntry, type: string, collector: FindingCollector): void {
  if (!Array.isArray(list.value)) {
    const remedy = 'Put each list entry on its own line, starting with a dash.'
    return collector.addError(list, 'malformed', `${entryDisplayName(list)} is not a list.`, remedy)
  }
  for (const item of list.items()) {
    const isEmpty = item.value === null && Object.hasOwn(SECTION_SCHEMAS, type)
    if (isEmpty)
      collector.addError(
        item,
        'malformed',
        `An entry of ${entryDisplayName(list)} is empty.`,
        'Fill in the entry or remove it.',
      )
    else validateValue(item, type, collector)
  }
}

function validateMap(map: YamlEntry, type: string, collector: FindingCollector): void {
  if (!map.isMap) {
    return collector.addError(
      map,
      'malformed',
      `${entryDisplayName(map)} is not a map.`,
      'Add `name: value` pairs under this key.',
    )
  }
  for (const [, value] of map.fields()) {
    // Since Alertmanager 0.30, PagerDuty details may be nested.
    if (type === 'detail' && value.text() === undefined && value.value !== null) collector.requireVersion(value, '0.30')
    else validateValue(value, type === 'detail' ? 'text' : type, collector)
  }
}

function validateStructure(entry: YamlEntry, name: string, collector: FindingCollector): void {
  const schema = SECTION_SCHEMAS[name] as SectionSchema
  if (!entry.isMap) {
    const keys = Object.values(schema.keys).join(' ').replace(/@\S+/g, '').split(' ').slice(0, 3).join(', ')
    return collector.addError(
      entry,
      'malformed',
      `${entryDisplayName(entry)} is not a map.`,
      `Add nested keys such as ${keys}.`,
    )
  }
  const knownKeys = getKeySchemas(schema)
  for (const [key, value] of entry.fields()) {
    const keySchema = knownKeys.get(key)
    if (keySchema === undefined) {
      const remedy = 'Check the key’s spelling and indentation, or remove the key.'
      collector.addError(value, 'key-unknown', `The key \`${key}\` is not recognized in this section.`, remedy, 'key')
      continue
    }
    if (keySchema.minVersion !== undefined) collector.requireVersion(value, keySchema.minVersion)
    validateValue(value, keySchema.type, collector)
  }
  for (const group of schema.needs ?? []) requireOneOf(entry, group.split(' '), collector)
  for (const group of schema.onlyOne ?? []) checkMutuallyExclusive(entry, group.split(' '), collector)
  CROSS_FIELD_RULES[name]?.(entry, collector)
}

type KeySchema = { readonly type: string; readonly minVersion?: string }
const KEY_SCHEMA_CACHE = new WeakMap<SectionSchema, ReadonlyMap<string, KeySchema>>()

function getKeySchemas(schema: SectionSchema): ReadonlyMap<string, KeySchema> {
  const cached = KEY_SCHEMA_CACHE.get(schema)
  if (cached !== undefined) return cached
  const keySchemas = new Map(
    Object.entries(schema.keys).flatMap(([type, keys]) =>
      keys.split(' ').map((keySpec): [string, KeySchema] => {
        const [key = '', minVersion] = keySpec.split('@')
        return [key, { type, minVersion }]
      }),
    ),
  )
  KEY_SCHEMA_CACHE.set(schema, keySchemas)
  return keySchemas
}

function requireOneOf(entry: YamlEntry, keys: readonly string[], collector: FindingCollector): void {
  const global = collector.root.get('global')
  const isPresent = keys.some((key) =>
    key.startsWith('global.') ? hasValue(global, key.slice('global.'.length)) : hasValue(entry, key),
  )
  if (isPresent) return
  const localKeys = keys.filter((key) => !key.startsWith('global.'))
  const globalKey = keys.find((key) => key.startsWith('global.'))?.slice('global.'.length)
  const remedy = `Set \`${localKeys[0]}\`${globalKey === undefined ? '' : ` here, or \`${globalKey}\` in \`global\``}.`
  const missing = localKeys.map((key) => `\`${key}\``).join(' nor ')
  const description = localKeys.length > 1 ? `has neither ${missing}` : `has no ${missing}`
  collector.addError(entry, 'key-missing', `${entryDisplayName(entry)} ${description}.`, remedy)
}

function checkMutuallyExclusive(entry: YamlEntry, keys: readonly string[], collector: FindingCollector): void {
  const [first, second] = keys.filter((key) => hasValue(entry, key))
  if (first === undefined || second === undefined) return
  const sentence = `\`${first}\` and \`${second}\` are mutually exclusive.`
  collector.addError(entry.get(second), 'keys-conflict', sentence, 'Remove one of the two keys.', 'key')
}
