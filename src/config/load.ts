import { isRecord } from '../core/json.ts'
import { append } from '../core/long-lists.ts'
import type { ConfigFinding } from './checks/finding.ts'
import { findInlineSecrets } from './checks/inline-secrets.ts'
import { mappingFindings } from './checks/mapping.ts'
import { clustersWithoutHosts, duplicateNames, unknownAlertingNames } from './checks/names.ts'
import { outlineOf } from './checks/sketch.ts'
import type { Configuration } from './configuration.ts'
import { resolveConfiguration } from './configuration.ts'
import { overlayEnvironment } from './environment/overlay.ts'
import type { Environment } from './environment/variables.ts'
import { allKeys, configurationJsonSchema, type JsonSchema } from './json-schema.ts'
import { type Problem, sortProblems, type Warning } from './problem.ts'
import { applyCorrections } from './problems/corrections.ts'
import { issueProblems } from './problems/issues.ts'
import { describeLocation, problemAt, type ValueSources, type VariableOrigins } from './problems/origins.ts'
import { defaultIssueMessage } from './problems/sentences.ts'
import type { Registries } from './registry.ts'
import { configurationSchema } from './schema/configuration.ts'
import { normalizePastedText } from './slips/as-seen.ts'
import { explainMistakes } from './slips/explain.ts'
import type { TextChecker } from './slips/find.ts'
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
      readonly written: RawConfiguration
    }
  | { readonly ok: false; readonly problems: readonly Problem[] }

export type ConfigurationSource = {
  /** The file name, used in messages and to resolve relative paths. It is undefined if there is no file. */
  readonly file?: string
  /** The content of the file. It is undefined if there is no file. */
  readonly text?: string
  readonly env: Environment
}

/** Files longer than this are not searched for typos, since they are unlikely to have been written by hand. */
const MAX_DIAGNOSED_LENGTH = 64 * 1024

/**
 * Loads a configuration, and returns either the whole configuration or all of its problems. It does no I/O, does not
 * read secrets, and never throws on bad input.
 *
 * A file that is valid as written is never reinterpreted. An invalid file is first normalized (invisible characters,
 * code fences) and, if it is still invalid, searched for typing mistakes.
 */
export function loadConfiguration(source: ConfigurationSource, registries: Registries): LoadResult {
  const { text, file = 'configuration' } = source
  const written = loadText(source, registries)
  if (written.ok || text === undefined) return written
  const seen = normalizePastedText(text)
  const loaded = seen === text.replaceAll('\r\n', '\n') ? written : loadText({ ...source, text: seen }, registries)
  if (loaded.ok || seen.length > MAX_DIAGNOSED_LENGTH) return loaded
  const judge: TextChecker = {
    parse(changed) {
      const { document, problems } = readDocument(changed, file)
      return { readable: document !== undefined, problems }
    },
    load(changed) {
      const parsed = this.parse(changed)
      if (!parsed.readable) return parsed
      const tried = loadText({ ...source, text: changed }, registries)
      return { readable: true, problems: tried.ok ? [] : tried.problems }
    },
  }
  const knownKeys = schemasFor(registries).keys()
  return { ok: false, problems: sortProblems(explainMistakes(seen, { file, judge, knownKeys })) }
}

function loadText({ file, text, env }: ConfigurationSource, registries: Registries): LoadResult {
  const read = text === undefined ? { problems: [] } : readDocument(text, file ?? 'configuration')
  const document: SourceDocument | undefined = 'document' in read ? read.document : undefined
  if (text !== undefined && document === undefined) return { ok: false, problems: sortProblems(read.problems) }
  const overlaid = overlayEnvironment(withoutEmptySections(document?.data), env)
  const places: ValueSources = { document, origins: overlaid.origins }
  const { parsed, data } = validateWithCorrections(overlaid.data, schemasFor(registries).schema)
  const findings = findContradictions(data, registries)
  const problems = [...read.problems, ...overlaid.problems]
  if (parsed.success) {
    const resolved = resolveConfiguration(parsed.data, data, registries, file)
    append(findings, resolved.findings)
    if (findings.length + problems.length === 0) {
      const written = { data: data as Record<string, unknown>, origins: overlaid.origins }
      return { ok: true, configuration: resolved.configuration, warnings: overlaid.warnings, written }
    }
  } else {
    append(
      problems,
      issueProblems(parsed.error.issues, data, places, () => schemasFor(registries).described()),
    )
  }
  append(
    problems,
    findings.map((finding) => findingToProblem(finding, places)),
  )
  return { ok: false, problems: sortProblems(problems) }
}

const MAX_CORRECTIONS = 3

/** Validates the data and corrects unambiguous values. It takes several passes, because one error can hide another. */
function validateWithCorrections(given: unknown, schema: Schemas['schema']) {
  let data = given
  let parsed = schema.safeParse(data, { error: defaultIssueMessage })
  for (let round = 0; !parsed.success && round < MAX_CORRECTIONS; round += 1) {
    const meant = applyCorrections(data, parsed.error.issues)
    if (meant === undefined) break
    data = meant
    parsed = schema.safeParse(data, { error: defaultIssueMessage })
  }
  return { parsed, data }
}

/** Drops empty sections, such as `hosts:` with only comments under it. */
function withoutEmptySections(data: unknown): unknown {
  if (!isRecord(data)) return data
  return Object.fromEntries(Object.entries(data).filter(([, value]) => value !== null))
}

function findContradictions(data: unknown, registries: Registries): ConfigFinding[] {
  const drawn = outlineOf(data)
  return [
    ...duplicateNames(drawn),
    ...unknownAlertingNames(drawn),
    ...clustersWithoutHosts(drawn),
    ...mappingFindings(drawn, registries),
    ...findInlineSecrets(data),
  ]
}

function findingToProblem(finding: ConfigFinding, places: ValueSources): Problem {
  const { path, first, message, ...rest } = finding
  const words = first === undefined ? undefined : describeLocation(places, first)
  return problemAt(places, path, { ...rest, message: words === undefined ? message : `${message} (${words})` })
}

type Schemas = {
  readonly schema: ReturnType<typeof configurationSchema>
  readonly described: () => JsonSchema
  /** Returns every key that can appear anywhere in the file. */
  readonly keys: () => ReadonlySet<string>
}

const schemaCache = new WeakMap<Registries, Schemas>()

/**
 * Returns the schemas for the registries. They are cached because building them takes milliseconds. The JSON Schema is
 * only needed for suggestions, so it is built lazily.
 */
function schemasFor(registries: Registries): Schemas {
  const known = schemaCache.get(registries)
  if (known !== undefined) return known
  let described: JsonSchema | undefined
  const made: Schemas = {
    schema: configurationSchema(registries),
    described: () => {
      described ??= configurationJsonSchema(registries)
      return described
    },
    keys: () => allKeys(made.described()),
  }
  schemaCache.set(registries, made)
  return made
}
