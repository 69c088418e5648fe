import { isRecord } from '../core/json.ts'
import { append } from '../core/long-lists.ts'
import type { Finding } from './checks/finding.ts'
import { inlineSecrets } from './checks/inline-secrets.ts'
import { mappingFindings } from './checks/mapping.ts'
import { clustersWithoutHosts, duplicateNames, unknownAlertingNames } from './checks/names.ts'
import { sketch } from './checks/sketch.ts'
import type { Configuration } from './configuration.ts'
import { resolveConfiguration } from './configuration.ts'
import { overlayEnvironment } from './environment/overlay.ts'
import type { Environment } from './environment/variables.ts'
import { allKeys, configurationJsonSchema, type JsonSchema } from './json-schema.ts'
import { type Problem, sortProblems, type Warning } from './problem.ts'
import { corrected } from './problems/corrections.ts'
import { issueProblems } from './problems/issues.ts'
import { type Origins, type Places, placeWords, problemAt } from './problems/origins.ts'
import { sentenceOf } from './problems/sentences.ts'
import type { Registries } from './registry.ts'
import { configurationSchema } from './schema/configuration.ts'
import { asSeen } from './slips/as-seen.ts'
import { explainSlips } from './slips/explain.ts'
import type { Judge } from './slips/find.ts'
import { readDocument, type SourceDocument } from './yaml/document.ts'

/** The file and the environment merged, before defaults are applied. Secrets are still references. */
export type Written = { readonly data: Record<string, unknown>; readonly origins: Origins }

export type Loaded =
  | {
      readonly ok: true
      readonly configuration: Configuration
      readonly warnings: readonly Warning[]
      readonly written: Written
    }
  | { readonly ok: false; readonly problems: readonly Problem[] }

export type Source = {
  /** The file name, used in messages and to resolve relative paths. It is undefined if there is no file. */
  readonly file?: string
  /** The content of the file. It is undefined if there is no file. */
  readonly text?: string
  readonly env: Environment
}

/** Longer files are not searched for typing mistakes, since they are unlikely to be written by hand. */
const MAX_EXPLAINED = 64 * 1024

/**
 * Loads a configuration, and returns either the whole configuration or all of its problems. It does no I/O, does not
 * read secrets, and never throws on bad input.
 *
 * A file that is valid as written is never reinterpreted. An invalid file is first normalized (invisible characters,
 * code fences) and, if it is still invalid, searched for typing mistakes.
 */
export function loadConfiguration(source: Source, registries: Registries): Loaded {
  const { text, file = 'configuration' } = source
  const written = loadText(source, registries)
  if (written.ok || text === undefined) return written
  const seen = asSeen(text)
  const loaded = seen === text.replaceAll('\r\n', '\n') ? written : loadText({ ...source, text: seen }, registries)
  if (loaded.ok || seen.length > MAX_EXPLAINED) return loaded
  const judge: Judge = {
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
  const knownKeys = composedFor(registries).keys()
  return { ok: false, problems: sortProblems(explainSlips(seen, { file, judge, knownKeys })) }
}

function loadText({ file, text, env }: Source, registries: Registries): Loaded {
  const read = text === undefined ? { problems: [] } : readDocument(text, file ?? 'configuration')
  const document: SourceDocument | undefined = 'document' in read ? read.document : undefined
  if (text !== undefined && document === undefined) return { ok: false, problems: sortProblems(read.problems) }
  const overlaid = overlayEnvironment(withoutEmptySections(document?.data), env)
  const places: Places = { document, origins: overlaid.origins }
  const { parsed, data } = validated(overlaid.data, composedFor(registries).schema)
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
      issueProblems(parsed.error.issues, data, places, () => composedFor(registries).described()),
    )
  }
  append(
    problems,
    findings.map((finding) => findingProblem(finding, places)),
  )
  return { ok: false, problems: sortProblems(problems) }
}

const MAX_CORRECTIONS = 3

/** Validates the data and corrects unambiguous values. It takes several passes, because one error can hide another. */
function validated(given: unknown, schema: Composed['schema']) {
  let data = given
  let parsed = schema.safeParse(data, { error: sentenceOf })
  for (let round = 0; !parsed.success && round < MAX_CORRECTIONS; round += 1) {
    const meant = corrected(data, parsed.error.issues)
    if (meant === undefined) break
    data = meant
    parsed = schema.safeParse(data, { error: sentenceOf })
  }
  return { parsed, data }
}

/** Drops empty sections, such as `hosts:` with only comments under it. */
function withoutEmptySections(data: unknown): unknown {
  if (!isRecord(data)) return data
  return Object.fromEntries(Object.entries(data).filter(([, value]) => value !== null))
}

function findContradictions(data: unknown, registries: Registries): Finding[] {
  const drawn = sketch(data)
  return [
    ...duplicateNames(drawn),
    ...unknownAlertingNames(drawn),
    ...clustersWithoutHosts(drawn),
    ...mappingFindings(drawn, registries),
    ...inlineSecrets(data),
  ]
}

function findingProblem(finding: Finding, places: Places): Problem {
  const { path, first, message, ...rest } = finding
  const words = first === undefined ? undefined : placeWords(places, first)
  return problemAt(places, path, { ...rest, message: words === undefined ? message : `${message} (${words})` })
}

type Composed = {
  readonly schema: ReturnType<typeof configurationSchema>
  readonly described: () => JsonSchema
  /** Returns every key that can appear anywhere in the file. */
  readonly keys: () => ReadonlySet<string>
}

const composed = new WeakMap<Registries, Composed>()

/**
 * Returns the schemas for the registries. They are cached because building them takes milliseconds. The JSON Schema is
 * only needed for suggestions, so it is built lazily.
 */
function composedFor(registries: Registries): Composed {
  const known = composed.get(registries)
  if (known !== undefined) return known
  let described: JsonSchema | undefined
  const made: Composed = {
    schema: configurationSchema(registries),
    described: () => {
      described ??= configurationJsonSchema(registries)
      return described
    },
    keys: () => allKeys(made.described()),
  }
  composed.set(registries, made)
  return made
}
