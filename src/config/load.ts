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

/** What was written, file and environment merged, in the form of a file; secrets are references in it too. */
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
  /** Name of the file, for messages and for relative paths; missing where the environment must be enough. */
  readonly file?: string
  /** Content of the file; missing together with `file`. */
  readonly text?: string
  readonly env: Environment
}

/** Longer files are not searched for slips: whoever has one did not type it. */
const MAX_EXPLAINED = 64 * 1024

/**
 * Loads a configuration: everything wrong with it at once, or all of it. Pure: the text is given, and secrets are not
 * looked at. Never throws for what a file or the environment may hold.
 *
 * What is accepted as it is written means what it always meant. Only what is not is read as it looks, and then searched
 * for the line that was meant otherwise.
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

/** With values that are clear beyond doubt in the form that is expected; one may only show once another is right. */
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

/** `hosts:` with nothing but comments under it means none, as in any file that is being written. */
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
  /** Every key that there is, at whatever place. */
  readonly keys: () => ReadonlySet<string>
}

const composed = new WeakMap<Registries, Composed>()

/** Composing takes milliseconds and is the same each time. The JSON Schema serves suggestions: only when needed. */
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
