import { isRecord } from '../core/json.ts'
import { append } from '../core/large-arrays.ts'
import type { ConfigFinding } from './checks/finding.ts'
import { findInlineSecrets } from './checks/inline-secrets.ts'
import {
  checkAlertingReferences,
  checkApplicationGuests,
  checkClustersHaveHosts,
  checkDuplicateNames,
} from './checks/names.ts'
import { checkOutletMapping } from './checks/outlet-mapping.ts'
import { buildConfigOutline } from './checks/outline.ts'
import type { Configuration } from './configuration.ts'
import { resolveConfiguration } from './configuration.ts'
import { overlayEnvironment } from './environment/overlay.ts'
import { type Environment, findVariablesInUse } from './environment/variables.ts'
import { collectSchemaKeys, configurationJsonSchema, type JsonSchema } from './json-schema.ts'
import { type ConfigurationProblem, sortProblems, type Warning } from './problem.ts'
import { applyCorrections } from './problems/corrections.ts'
import { defaultIssueMessage } from './problems/issue-messages.ts'
import { issuesToProblems } from './problems/issues.ts'
import { createProblemAtPath, describeLocation, type ValueSources, type VariableOrigins } from './problems/origins.ts'
import type { Registries } from './registry.ts'
import { configurationSchema } from './schema/configuration.ts'
import { explainMistakes } from './typos/explain.ts'
import { normalizePastedText } from './typos/normalize.ts'
import type { TextChecker } from './typos/repair.ts'
import { readDocument, type SourceDocument } from './yaml/document.ts'

/**
 * The merged settings from the file and the environment, before defaults are applied. Secrets are references, not
 * values.
 */
export type RawConfiguration = { readonly data: Record<string, unknown>; readonly origins: VariableOrigins }

export type LoadResult =
  | {
      readonly ok: true
      readonly configuration: Configuration
      readonly warnings: readonly Warning[]
      readonly rawConfiguration: RawConfiguration
    }
  | { readonly ok: false; readonly problems: readonly ConfigurationProblem[] }

export type ConfigurationSource = {
  /** The file name, used in messages and to resolve relative paths. It is undefined if there is no file. */
  readonly file?: string
  /** The content of the file. It is undefined if there is no file. */
  readonly text?: string
  readonly env: Environment
}

/** Files longer than this are not searched for typos, since they are unlikely to have been written by hand. */
const MAX_TYPO_CHECK_LENGTH = 64 * 1024

/**
 * Parses and validates a configuration. Returns either the whole configuration or all of its problems. It does no I/O,
 * does not read secrets, and never throws on bad input.
 *
 * A valid file is used exactly as written. If the file is invalid, copy-and-paste artifacts such as invisible
 * characters and code fences are removed. If it is still invalid, it is checked for typos.
 */
export function parseConfiguration(source: ConfigurationSource, registries: Registries): LoadResult {
  const { text, file = 'configuration' } = source
  const initialResult = parseAndValidate(source, registries)
  if (initialResult.ok || text === undefined) return initialResult
  const normalizedText = normalizePastedText(text)
  const normalizedResult =
    normalizedText === text.replaceAll('\r\n', '\n')
      ? initialResult
      : parseAndValidate({ ...source, text: normalizedText }, registries)
  if (normalizedResult.ok || normalizedText.length > MAX_TYPO_CHECK_LENGTH) return normalizedResult
  const checker: TextChecker = {
    parse(editedText) {
      const { document, problems } = readDocument(editedText, file)
      return { readable: document !== undefined, problems }
    },
    load(editedText) {
      const parsed = this.parse(editedText)
      if (!parsed.readable) return parsed
      const result = parseAndValidate({ ...source, text: editedText }, registries)
      return { readable: true, problems: result.ok ? [] : result.problems }
    },
  }
  const knownKeys = getSchemas(registries).keys()
  return {
    ok: false,
    problems: sortProblems(explainMistakes(normalizedText, { file, textChecker: checker, knownKeys })),
  }
}

function parseAndValidate({ file, text, env }: ConfigurationSource, registries: Registries): LoadResult {
  const readResult = text === undefined ? { problems: [] } : readDocument(text, file ?? 'configuration')
  const document: SourceDocument | undefined = 'document' in readResult ? readResult.document : undefined
  if (text !== undefined && document === undefined) return { ok: false, problems: sortProblems(readResult.problems) }
  const overlaid = overlayEnvironment(withoutEmptySections(document?.data), env)
  const sources: ValueSources = { document, origins: overlaid.origins }
  const { parsed, data } = validateWithCorrections(overlaid.data, getSchemas(registries).schema)
  const findings = checkConsistency(data, registries)
  const problems = [...readResult.problems, ...overlaid.problems]
  if (parsed.success) {
    const variables = findVariablesInUse(env, text !== undefined)
    const resolved = resolveConfiguration(parsed.data, data, registries, file, variables)
    append(findings, resolved.findings)
    if (findings.length + problems.length === 0) {
      const rawConfiguration = { data: data as Record<string, unknown>, origins: overlaid.origins }
      return { ok: true, configuration: resolved.configuration, warnings: overlaid.warnings, rawConfiguration }
    }
  } else {
    append(
      problems,
      issuesToProblems(parsed.error.issues, data, sources, () => getSchemas(registries).getJsonSchema()),
    )
  }
  append(
    problems,
    findings.map((finding) => findingToProblem(finding, sources)),
  )
  return { ok: false, problems: sortProblems(problems) }
}

const MAX_CORRECTIONS = 3

/**
 * Validates the data, and corrects invalid values whose meaning is unambiguous. It repeats both steps, because
 * correcting one error can reveal another.
 */
function validateWithCorrections(input: unknown, schema: Schemas['schema']) {
  let data = input
  let parsed = schema.safeParse(data, { error: defaultIssueMessage })
  for (let pass = 0; !parsed.success && pass < MAX_CORRECTIONS; pass += 1) {
    const correctedData = applyCorrections(data, parsed.error.issues)
    if (correctedData === undefined) break
    data = correctedData
    parsed = schema.safeParse(data, { error: defaultIssueMessage })
  }
  return { parsed, data }
}

/** Drops empty sections, such as `hosts:` with only comments under it. */
function withoutEmptySections(data: unknown): unknown {
  if (!isRecord(data)) return data
  return Object.fromEntries(Object.entries(data).filter(([, value]) => value !== null))
}

function checkConsistency(data: unknown, registries: Registries): ConfigFinding[] {
  const outline = buildConfigOutline(data)
  return [
    ...checkDuplicateNames(outline),
    ...checkAlertingReferences(outline),
    ...checkClustersHaveHosts(outline),
    ...checkApplicationGuests(outline),
    ...checkOutletMapping(outline, registries),
    ...findInlineSecrets(data),
  ]
}

function findingToProblem(finding: ConfigFinding, sources: ValueSources): ConfigurationProblem {
  const { path, conflictingPath, message, ...rest } = finding
  const firstLocation = conflictingPath === undefined ? undefined : describeLocation(sources, conflictingPath)
  return createProblemAtPath(sources, path, {
    ...rest,
    message: firstLocation === undefined ? message : `${message} (${firstLocation})`,
  })
}

type Schemas = {
  readonly schema: ReturnType<typeof configurationSchema>
  readonly getJsonSchema: () => JsonSchema
  /** Returns every key that can appear anywhere in the file. */
  readonly keys: () => ReadonlySet<string>
}

const schemaCache = new WeakMap<Registries, Schemas>()

/**
 * Returns the schemas for the registries. They are cached because building them takes milliseconds. The JSON Schema is
 * only needed for suggestions, so it is built lazily.
 */
function getSchemas(registries: Registries): Schemas {
  const cachedSchemas = schemaCache.get(registries)
  if (cachedSchemas !== undefined) return cachedSchemas
  let jsonSchema: JsonSchema | undefined
  const schemas: Schemas = {
    schema: configurationSchema(registries),
    getJsonSchema: () => {
      jsonSchema ??= configurationJsonSchema(registries)
      return jsonSchema
    },
    keys: () => collectSchemaKeys(schemas.getJsonSchema()),
  }
  schemaCache.set(registries, schemas)
  return schemas
}
