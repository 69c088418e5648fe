import { parseEnv } from 'node:util'
import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseAllDocuments, visit } from 'yaml'
import type { Result } from '../../core/result.ts'
import { joined, split } from '../reference.ts'
import { expand, type Use, useOf } from './use.ts'

/** An entry of `images` in a kustomization: it changes the references of that name in the resources. */
export type Override = Readonly<Record<'name' | 'newName' | 'newTag' | 'digest', string>> & { readonly line: number }
export type Kustomization = { readonly resources: readonly string[]; readonly overrides: readonly Override[] }

export type YamlFile = {
  readonly name: string
  readonly text: string
  /** The text of another file in its folder; empty where there is none. */
  readonly beside: (name: string) => string
}

export const KUSTOMIZATION = /^kustomization\.ya?ml$/

/** What people fill with keys of their own, and what describes fields instead of setting them. */
const NOT_IMAGES = new Set([
  'metadata',
  'labels',
  'annotations',
  'podLabels',
  'podAnnotations',
  'selector',
  'nodeSelector',
  'env',
  'data',
  'stringData',
  'openAPIV3Schema',
  'status',
])
const MAX_MERGE_DEPTH = 4

/** The images of Kubernetes objects, Compose files, Helm values and GitHub workflows. `image` in other YAML is a picture. */
export function imagesInYaml(file: YamlFile): Result<{ uses: Use[]; kustomization?: Kustomization }> {
  const read = documentsOf(file.text)
  if (!read.ok) {
    if (!/(?<!\$)\{[{%]/.test(file.text)) return read
    return { ok: true, uses: [{ text: file.name, line: 1, skip: 'is a template' }] }
  }
  const [first] = read.documents
  if (first !== undefined && KUSTOMIZATION.test(file.name))
    return { ok: true, uses: [], kustomization: kustomizationOf(first) }
  const uses = read.documents.flatMap((root) => {
    if (root.at('apiVersion').text && root.at('kind').text) return inValues(root, { isChart: false })
    if (/values/i.test(file.name)) return inValues(root, chartOf(root, file))
    return [...inCompose(root, file), ...inWorkflow(root)]
  })
  return { ok: true, uses }
}

function inCompose(root: Value, { beside }: YamlFile): Use[] {
  const services = root
    .at('services')
    .values()
    .filter((service) => service.at('image').text)
  const variables = new Map(
    Object.entries(parseEnv(services.length > 0 ? beside('.env') : '') as Record<string, string>),
  )
  const built = new Set(services.filter((service) => service.at('build').exists).map((each) => each.at('image').text))
  return services.map((service) => {
    const { text, line } = service.at('image')
    const isLocal = built.has(text) || service.at('pull_policy').text === 'never'
    return useOf(expand(text, variables), line, isLocal ? 'is built locally' : undefined)
  })
}

function inWorkflow(root: Value): Use[] {
  const [jobs, action] = [root.at('jobs').values(), root.at('runs')]
  const containers = jobs.flatMap((job) => [job.at('container'), ...job.at('services').values()])
  const steps = [...jobs, action].flatMap((each) => each.at('steps').values())
  return [
    ...containers.flatMap((each) => [each, each.at('image')]).filter(({ text }) => text),
    ...[action.at('image'), ...steps.map((step) => step.at('uses'))].filter(({ text }) => text.startsWith('docker://')),
  ].map(({ text, line }) => useOf(text.replace('docker://', ''), line))
}

/** In the values of a chart a missing tag is the chart's to choose; elsewhere it is `latest`. */
type Defaults = { readonly isChart: boolean; readonly tag?: string; readonly registry?: string }

function chartOf(values: Value, { beside }: YamlFile): Defaults {
  const chart = documentsOf(beside('Chart.yaml'))
  const tag = chart.ok ? chart.documents[0]?.at('appVersion').text : undefined
  return { isChart: true, tag, registry: values.at('global').at('imageRegistry').text }
}

/** Anywhere in an object: operators, Flux and Argo CD keep images and whole Helm values in fields of their own. */
function inValues(holder: Value, defaults: Defaults, isList = false): Use[] {
  return holder.entries().flatMap(([key, value]) => {
    if (NOT_IMAGES.has(key)) return []
    if (key === 'image' && value.text) return [inParts(value, holder, defaults)]
    const repository = value.at('repository')
    if ((isList || /image$/i.test(key)) && repository.text)
      return [inParts(repository, value, { ...defaults, isChart: true })]
    // An alias is looked at where its anchor is. A chart's version is that of its main image only.
    const isChart = defaults.isChart || key.startsWith('values')
    return value.isAlias ? [] : inValues(value, { isChart, registry: defaults.registry }, key === 'images')
  })
}

function inParts(named: Value, parts: Value, defaults: Defaults): Use {
  if (parts.at('imagePullPolicy').text === 'Never') return useOf(named.text, named.line, 'is never pulled')
  // Policies, such as Kyverno's, match images under the same key.
  if (/[*?]|^!/.test(named.text)) return useOf(named.text, named.line, 'is a pattern')
  if (!defaults.isChart) return useOf(named.text, named.line)
  const written = split(named.text)
  const registry = parts.at('registry').text && (defaults.registry || parts.at('registry').text)
  const digest = written.digest || parts.at('digest').text
  const tag = written.tag || parts.at('tag').text || parts.at('imageTag').text || (digest ? '' : defaults.tag)
  const text = joined({ name: registry ? `${registry}/${written.name}` : written.name, tag, digest })
  return useOf(text, named.line, tag || digest ? undefined : 'gets its tag from the chart')
}

function kustomizationOf(root: Value): Kustomization {
  return {
    resources: ['resources', 'bases', 'components'].flatMap((key) => root.at(key).values()).map(({ text }) => text),
    overrides: root
      .at('images')
      .values()
      .map((each) => ({
        name: each.at('name').text,
        newName: each.at('newName').text,
        newTag: each.at('newTag').text,
        digest: each.at('digest').text,
        line: each.line,
      })),
  }
}

function documentsOf(text: string): Result<{ documents: Value[] }> {
  const lines = new LineCounter()
  // `failsafe` keeps the tag 1.10 from becoming 1.1. The check for duplicate keys is quadratic.
  const documents = parseAllDocuments(text, {
    schema: 'failsafe',
    uniqueKeys: false,
    prettyErrors: false,
    lineCounter: lines,
  })
  const [error] = documents.flatMap(({ errors }) => errors)
  // The library's own message may quote the file, which may hold secrets.
  if (error !== undefined) return { ok: false, sentence: `Line ${lines.linePos(error.pos[0]).line} is not valid YAML.` }
  const [anchors, targets] = [new Map<string, unknown>(), new Map<unknown, unknown>()]
  for (const document of documents) {
    visit(document, {
      Alias: (_, alias) => void targets.set(alias, anchors.get(alias.source)),
      Value: (_, node) => void (node.anchor && anchors.set(node.anchor, node)),
    })
  }
  return { ok: true, documents: documents.map(({ contents }) => new Value(contents, { lines, targets })) }
}

type Parsed = { readonly lines: LineCounter; readonly targets: ReadonlyMap<unknown, unknown> }

/** A YAML value of any shape, with its line. What is not there is an empty value. */
class Value {
  readonly #node: unknown
  readonly #parsed: Parsed
  readonly isAlias: boolean

  constructor(node: unknown, parsed: Parsed) {
    this.isAlias = isAlias(node)
    this.#node = this.isAlias ? parsed.targets.get(node) : node
    this.#parsed = parsed
  }

  get exists(): boolean {
    return isNode(this.#node)
  }

  get text(): string {
    const text = isScalar(this.#node) ? String(this.#node.value ?? '').trim() : ''
    return ['null', '~', 'true', 'false'].includes(text) ? '' : text
  }

  get line(): number {
    return this.#parsed.lines.linePos((isNode(this.#node) && this.#node.range?.[0]) || 0).line
  }

  /** Of a map; of a list with empty keys. */
  entries(): [key: string, value: Value][] {
    const inner = (node: unknown) => new Value(node, this.#parsed)
    if (isMap(this.#node)) return this.#node.items.map(({ key, value }) => [inner(key).text, inner(value)])
    return isSeq(this.#node) ? this.#node.items.map((item) => ['', inner(item)]) : []
  }

  values(): Value[] {
    return this.entries().map(([, value]) => value)
  }

  /** Also from the maps that `<<` merges in. */
  at(key: string, depth = 0): Value {
    const own = new Value(isMap(this.#node) ? this.#node.get(key, true) : undefined, this.#parsed)
    if (own.exists || key === '<<' || depth === MAX_MERGE_DEPTH || !isMap(this.#node)) return own
    const merged = this.at('<<')
    const maps = isSeq(merged.#node) ? merged.values() : [merged]
    return maps.map((map) => map.at(key, depth + 1)).find(({ exists }) => exists) ?? own
  }
}
