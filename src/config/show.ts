import { Document, isCollection, isMap, isScalar, isSeq, type Node, visit } from 'yaml'
import { isRecord } from '../core/json.ts'
import type { Configuration } from './configuration.ts'
import { configurationJsonSchema, type JsonSchema, matchingAlternatives } from './json-schema.ts'
import type { RawConfiguration } from './load.ts'
import type { Path } from './path.ts'
import type { Registries } from './registry.ts'
import { formatDuration } from './values.ts'

const MAX_FLOW_ITEMS = 4

/**
 * Renders the effective configuration as YAML that can be loaded again. Defaults are written out, and comments mark the
 * values that did not come from the file. Secrets remain references.
 */
export function showConfiguration(
  configuration: Configuration,
  rawConfiguration: RawConfiguration,
  registries: Registries,
): string {
  const { data, annotations } = fillDefaults(configuration, rawConfiguration, configurationJsonSchema(registries))
  const document = new Document(data, { aliasDuplicateObjects: false })
  const origin = configuration.file === undefined ? 'the environment' : configuration.file
  document.commentBefore = ` The effective configuration, loaded from ${origin}.`
  const annotatedNodes = annotations.map(({ path, annotation }) => ({
    node: document.getIn(path, true) as Node | undefined,
    annotation,
  }))
  for (const { node, annotation } of annotatedNodes) if (isScalar(node)) node.comment = ` ${annotation}`
  visit(document, { Collection: (_key, node) => useFlowStyleIfShort(node) })
  for (const { node, annotation } of annotatedNodes) {
    if (!isCollection(node)) continue
    if (node.flow === true) node.comment = ` ${annotation}`
    else node.commentBefore = ` ${annotation}`
  }
  return document.toString({ lineWidth: 0, flowCollectionPadding: true })
}

/** Puts short collections, such as an outlet or a secret, on one line unless they contain a comment. */
function useFlowStyleIfShort(node: Node): void {
  if (isMap(node)) node.flow = isShortMap(node)
  if (isSeq(node)) node.flow = node.items.length <= MAX_FLOW_ITEMS && node.items.every(isFlowItem)
}

const isPlainScalar = (node: unknown) => isScalar(node) && !node.comment

function isShortMap(node: unknown): boolean {
  return isMap(node) && node.items.length <= 2 && node.items.every((pair) => isPlainScalar(pair.value))
}

function isFlowItem(node: unknown): boolean {
  return isPlainScalar(node) || isShortMap(node)
}

export type DataWithDefaults = {
  /** The data as it would appear in a file, with durations as strings and secrets as references. */
  readonly data: Record<string, unknown>
  /** The origin of each value that did not come from the file. */
  readonly annotations: readonly { readonly path: Path; readonly annotation: string }[]
}

/** Fills in all defaults, so that the data describes the whole effective configuration. */
function fillDefaults(
  configuration: Configuration,
  rawConfiguration: RawConfiguration,
  schema: JsonSchema,
): DataWithDefaults {
  const annotations: { path: Path; annotation: string }[] = []
  const walk = (value: unknown, valueSchema: JsonSchema, path: Path): unknown => {
    const variable = rawConfiguration.origins.variableAtExactPath(path)
    if (variable !== undefined) annotations.push({ path, annotation: `from ${variable}` })
    const items = valueSchema.items
    if (Array.isArray(value)) return value.map((item, index) => (items ? walk(item, items, [...path, index]) : item))
    if (!isRecord(value)) return value
    const alternatives = matchingAlternatives(valueSchema, value)
    const properties = alternatives.length === 1 ? (alternatives[0]?.properties ?? {}) : {}
    const result: Record<string, unknown> = {}
    for (const key of keysInOrder(value, properties, path)) {
      const propertySchema = Object.hasOwn(properties, key) ? properties[key] : undefined
      const childPath = [...path, key]
      if (Object.hasOwn(value, key))
        result[key] = propertySchema === undefined ? value[key] : walk(value[key], propertySchema, childPath)
      else if (propertySchema !== undefined && !hasEmptyDefault(propertySchema)) {
        const value = resolveDefault(propertySchema, childPath)
        // A section that contains only empty lists is omitted.
        if (!isRecord(value) || Object.keys(value).length > 0) result[key] = value
      }
    }
    return result
  }
  const resolveDefault = (valueSchema: JsonSchema, path: Path): unknown => {
    if (isRecord(valueSchema.default)) return walk(valueSchema.default, valueSchema, path)
    annotations.push({ path, annotation: 'default' })
    return valueSchema.default
  }
  const data = walk(rawConfiguration.data, schema, []) as Record<string, unknown>
  addComputedDefaults(data, configuration, annotations)
  if (configuration.runsIn !== undefined) data.runsIn = configuration.runsIn
  return { data, annotations }
}

/**
 * Orders the keys of a section as in the schema. In a list entry, the keys that the user wrote come first, followed by
 * the keys that have default values.
 */
function keysInOrder(value: Record<string, unknown>, properties: Record<string, JsonSchema>, path: Path): string[] {
  const explicitKeys = Object.keys(value)
  const schemaKeys = Object.keys(properties)
  return [
    ...new Set(
      path.some((segment) => typeof segment === 'number')
        ? [...explicitKeys, ...schemaKeys]
        : [...schemaKeys, ...explicitKeys],
    ),
  ]
}

/**
 * Reports whether a setting has no default, or defaults to `[]` or `{}`. A default of `{}` is not treated as empty if
 * the schema defines nested settings.
 */
function hasEmptyDefault(schema: JsonSchema): boolean {
  if (schema.default === undefined) return true
  if (Array.isArray(schema.default)) return schema.default.length === 0
  return isRecord(schema.default) && Object.keys(schema.default).length === 0 && schema.properties === undefined
}

/** Adds the defaults that the schema does not have, such as those that depend on other settings. */
function addComputedDefaults(
  data: Record<string, unknown>,
  { recovery, stateDirectory, pair, http, alerting, ups }: Configuration,
  remarks: { path: Path; annotation: string }[],
): void {
  const section = data.recovery as Record<string, unknown>
  const computedDefaults = { bootGrace: recovery.bootGraceMs, startupGrace: recovery.startupGraceMs }
  for (const [key, ms] of Object.entries(computedDefaults)) {
    if (section[key] !== undefined) continue
    section[key] = formatDuration(ms)
    const annotation =
      key === 'bootGrace' ? 'default: offHold, and at least 10m' : 'default: interval multiplied by failureThreshold'
    remarks.push({ path: ['recovery', key], annotation })
  }
  if (alerting.alerts.ring === undefined && isRecord(data.alerts)) {
    data.alerts.ring = 'when-needed'
    remarks.push({ path: ['alerts', 'ring'], annotation: 'default' })
  }
  // With written stages, `false` is not filled in, because it would accept the risk that the site stays off.
  if (ups?.staysUpByDefault && isRecord(data.ups)) {
    data.ups.stayUp = true
    remarks.push({ path: ['ups', 'stayUp'], annotation: 'default without stages' })
  }
  // Paths are made absolute, because the output may be saved in a different directory than the original file.
  data.stateDirectory = stateDirectory
  if (http.tls !== undefined && isRecord(data.http)) data.http.tls = http.tls
  if (pair?.tls !== undefined && isRecord(data.pair)) data.pair.tls = pair.tls
}
