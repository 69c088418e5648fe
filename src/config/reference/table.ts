import type { JsonSchema } from '../json-schema.ts'

/** Returns a Markdown table of the keys of a map, in the order of the schema. */
export function renderKeyTable(schema: JsonSchema): string {
  const rows = Object.entries(schema.properties ?? {}).map(([key, property]) => [
    `\`${key}\``,
    describeType(property),
    describeDefault(property, schema.required?.includes(key) ?? false),
    isCertificateCheck(property) ? 'How the certificate is checked.' : (property.description ?? ''),
  ])
  return renderMarkdownTable(['Key', 'Type', 'Default', 'Meaning'], rows)
}

export function renderMarkdownTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const renderRow = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll('\n', ' ')).join(' | ')} |`
  return [renderRow(header), renderRow(header.map(() => '---')), ...rows.map(renderRow)].join('\n')
}

function describeDefault(schema: JsonSchema, required: boolean): string {
  if (required) return 'required'
  const value = schema.default
  if (value === undefined || (Array.isArray(value) && value.length === 0)) return ''
  if (Array.isArray(value)) return `\`[${value.join(', ')}]\``
  if (typeof value === 'object' && value !== null) {
    const entries = Object.entries(value)
    return entries.length === 0 ? '' : `\`{ ${entries.map(([key, item]) => `${key}: ${item}`).join(', ')} }\``
  }
  return `\`${value}\``
}

const MAX_DOCUMENTED_BOUND = 1_000_000_000

/** Describes the type of a key in a few words for a table cell. */
function describeType(schema: JsonSchema): string {
  if (schema.const !== undefined) return `\`${schema.const}\``
  if (schema.enum !== undefined) return schema.enum.map((value) => `\`${value}\``).join(' or ')
  if (isSecret(schema)) return 'secret'
  if (isCertificateCheck(schema)) return '[certificate check](#certificates)'
  const variants = schema.anyOf ?? schema.oneOf
  if (variants !== undefined) return [...new Set(variants.map(describeType))].join(' or ')
  const type = Array.isArray(schema.type) ? schema.type.find((name) => name !== 'null') : schema.type
  switch (type) {
    case 'string':
      return isDuration(schema) ? 'duration' : 'text'
    case 'integer':
      return `whole number${describeRange(schema)}`
    case 'number':
      return 'number'
    case 'boolean':
      return '`true` or `false`'
    case 'array':
      return `list of ${schema.items === undefined ? 'anything' : pluralize(describeType(schema.items))}`
    default:
      return describeMap(schema)
  }
}

function describeMap(schema: JsonSchema): string {
  const keys = Object.keys(schema.properties ?? {})
  if (keys.length === 1) return `\`{ ${keys[0]}: ... }\``
  const values = schema.additionalProperties
  return typeof values === 'object' && keys.length === 0 ? `map of ${pluralize(describeType(values))}` : 'map'
}

export function isDuration({ type, pattern }: JsonSchema): boolean {
  return type === 'string' && pattern !== undefined && pattern.includes('(?:ms|s|m|h|d)')
}

export function isSecret(schema: JsonSchema): boolean {
  return isChoiceOfKeys(schema, ['env', 'file'])
}

/** Many sections have this type as their key `tls`, so the reference describes it once. */
function isCertificateCheck(schema: JsonSchema): boolean {
  return isChoiceOfKeys(schema, ['verify', 'ca', 'fingerprint'])
}

/** Reports whether the schema is a union of maps, each of which has exactly one of these keys. */
function isChoiceOfKeys(schema: JsonSchema, names: readonly string[]): boolean {
  const keys = schema.anyOf?.map((variant) => Object.keys(variant.properties ?? {}).join())
  return keys?.length === names.length && names.every((name) => keys.includes(name))
}

function describeRange({ minimum, maximum }: JsonSchema): string {
  const low = minimum !== undefined && minimum > -MAX_DOCUMENTED_BOUND ? minimum : undefined
  const high = maximum !== undefined && maximum < MAX_DOCUMENTED_BOUND ? maximum : undefined
  if (low !== undefined && high !== undefined) return `, ${low} to ${high}`
  return low === undefined ? '' : `, at least ${low}`
}

function pluralize(typeName: string): string {
  return typeName === 'map' ? 'maps' : typeName
}
