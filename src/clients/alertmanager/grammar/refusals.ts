import type { YamlEntry } from '../entry.ts'
import { type AlertmanagerFinding, finding } from '../finding.ts'
import { entryDisplayName, FindingCollector, hasValue, type VersionRequirement } from './notes.ts'
import { CROSS_FIELD_RULES } from './rules.ts'
import { SECTION_SCHEMAS, type SectionSchema } from './structures.ts'
import { VALUE_VALIDATORS } from './values.ts'

/**
 * Finds the structural errors for which Alertmanager rejects a configuration: unknown keys, values of the wrong type,
 * missing keys and mutually exclusive keys. References to other parts of the file are validated in checks/.
 */
export function validateGrammar(root: YamlEntry): FindingCollector {
  const notes = new FindingCollector(root)
  validateStructure(root, 'file', notes)
  return notes
}

/** Reports only the highest Alertmanager version that any setting requires, because it satisfies all the others. */
export function versionFindings(needs: readonly VersionRequirement[]): AlertmanagerFinding[] {
  const newest = [...needs].sort((a, b) => b.version.localeCompare(a.version, 'en', { numeric: true }))[0]
  if (newest === undefined) return []
  const { entry, version } = newest
  return [
    finding(
      'note',
      'newer-needed',
      entry,
      {
        sentence: `${entryDisplayName(entry)} needs Alertmanager ${version} or newer.`,
        why: 'Older versions reject the whole file or interpret this setting differently.',
        remedy: 'Check your version with `alertmanager --version`.',
      },
      'key',
    ),
  ]
}

function validateValue(entry: YamlEntry, type: string, notes: FindingCollector): void {
  if (entry.value === null || entry.value === undefined || type === 'any' || type === 'matchers') return
  const inner = type.slice(1, -1)
  if (type.startsWith('[')) return validateList(entry, inner, notes)
  if (type.startsWith('{')) return validateMap(entry, inner, notes)
  if (type === 'regexps' || type === 'details') return validateMap(entry, type === 'details' ? 'detail' : 'text', notes)
  if (Object.hasOwn(SECTION_SCHEMAS, type)) return validateStructure(entry, type, notes)
  const text = entry.text()
  if (text === undefined) {
    return notes.addError(
      entry,
      'malformed',
      `${entryDisplayName(entry)} is not a single value.`,
      'Set the key to a single value.',
    )
  }
  const trouble = VALUE_VALIDATORS[type]?.(text, entry)
  if (trouble === undefined) return
  if (trouble.since !== undefined) return notes.requireVersion(entry, trouble.since, type !== 'templateUrl')
  notes.addError(entry, trouble.code ?? 'malformed', `${entryDisplayName(entry)} ${trouble.words}.`, trouble.remedy)
}

function validateList(list: YamlEntry, type: string, notes: FindingCollector): void {
  if (!Array.isArray(list.value)) {
    const remedy = 'Put each list entry on its own line, starting with a dash.'
    return notes.addError(list, 'malformed', `${entryDisplayName(list)} is not a list.`, remedy)
  }
  for (const item of list.items()) {
    const isEmpty = item.value === null && Object.hasOwn(SECTION_SCHEMAS, type)
    if (isEmpty)
      notes.addError(
        item,
        'malformed',
        `An entry of ${entryDisplayName(list)} is empty.`,
        'Fill in the entry or remove it.',
      )
    else validateValue(item, type, notes)
  }
}

function validateMap(map: YamlEntry, type: string, notes: FindingCollector): void {
  if (!map.isMap) {
    return notes.addError(
      map,
      'malformed',
      `${entryDisplayName(map)} is not a map.`,
      'Add `name: value` pairs under this key.',
    )
  }
  for (const [, value] of map.fields()) {
    // Since Alertmanager 0.30, PagerDuty details may be nested.
    if (type === 'detail' && value.text() === undefined && value.value !== null) notes.requireVersion(value, '0.30')
    else validateValue(value, type === 'detail' ? 'text' : type, notes)
  }
}

function validateStructure(entry: YamlEntry, name: string, notes: FindingCollector): void {
  const structure = SECTION_SCHEMAS[name] as SectionSchema
  if (!entry.isMap) {
    const keys = Object.values(structure.keys).join(' ').replace(/@\S+/g, '').split(' ').slice(0, 3).join(', ')
    return notes.addError(
      entry,
      'malformed',
      `${entryDisplayName(entry)} is not a map.`,
      `Add nested keys such as ${keys}.`,
    )
  }
  const known = keyTypesOf(structure)
  for (const [key, value] of entry.fields()) {
    const found = known.get(key)
    if (found === undefined) {
      const remedy = 'Check the key’s spelling and indentation, or remove the key.'
      notes.addError(value, 'key-unknown', `The key \`${key}\` is not recognized in this section.`, remedy, 'key')
      continue
    }
    if (found.since !== undefined) notes.requireVersion(value, found.since)
    validateValue(value, found.type, notes)
  }
  for (const group of structure.needs ?? []) requireOneOf(entry, group.split(' '), notes)
  for (const group of structure.onlyOne ?? []) checkMutuallyExclusive(entry, group.split(' '), notes)
  CROSS_FIELD_RULES[name]?.(entry, notes)
}

type KnownKey = { readonly type: string; readonly since?: string }
const KNOWN_KEYS = new WeakMap<SectionSchema, ReadonlyMap<string, KnownKey>>()

function keyTypesOf(structure: SectionSchema): ReadonlyMap<string, KnownKey> {
  const read = KNOWN_KEYS.get(structure)
  if (read !== undefined) return read
  const made = new Map(
    Object.entries(structure.keys).flatMap(([type, keys]) =>
      keys.split(' ').map((word): [string, KnownKey] => {
        const [key = '', since] = word.split('@')
        return [key, { type, since }]
      }),
    ),
  )
  KNOWN_KEYS.set(structure, made)
  return made
}

function requireOneOf(entry: YamlEntry, keys: readonly string[], notes: FindingCollector): void {
  const global = notes.root.get('global')
  const isThere = keys.some((key) =>
    key.startsWith('global.') ? hasValue(global, key.slice('global.'.length)) : hasValue(entry, key),
  )
  if (isThere) return
  const own = keys.filter((key) => !key.startsWith('global.'))
  const elsewhere = keys.find((key) => key.startsWith('global.'))?.slice('global.'.length)
  const remedy = `Set \`${own[0]}\`${elsewhere === undefined ? '' : ` here, or \`${elsewhere}\` in \`global\``}.`
  const missing = own.map((key) => `\`${key}\``).join(' nor ')
  const words = own.length > 1 ? `has neither ${missing}` : `has no ${missing}`
  notes.addError(entry, 'key-missing', `${entryDisplayName(entry)} ${words}.`, remedy)
}

function checkMutuallyExclusive(entry: YamlEntry, keys: readonly string[], notes: FindingCollector): void {
  const [first, second] = keys.filter((key) => hasValue(entry, key))
  if (first === undefined || second === undefined) return
  const sentence = `\`${first}\` and \`${second}\` are mutually exclusive.`
  notes.addError(entry.get(second), 'keys-conflict', sentence, 'Remove one of the two keys.', 'key')
}
