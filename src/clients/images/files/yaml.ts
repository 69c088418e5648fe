import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseAllDocuments, visit } from 'yaml'
import type { Result } from '../../../core/result.ts'
import { joinReference, splitReference } from '../reference.ts'
import type { ComposeFile } from './compose.ts'
import { createImageOccurrence, type ImageOccurrence } from './image-use.ts'

/** An entry of `images` in a kustomization. It changes the name, tag or digest of every image called `name`. */
export type ImageOverride = Readonly<Record<'name' | 'newName' | 'newTag' | 'digest', string>> & {
  readonly line: number
}
export type Kustomization = {
  readonly resources: readonly string[]
  readonly overrides: readonly ImageOverride[]
  /** Files that patch the resources. */
  readonly patches: readonly string[]
  /** Whether a patch or replacement in the file itself sets an image. */
  readonly hasImagePatch: boolean
}

export type YamlFile = {
  readonly name: string
  readonly text: string
  /** Returns the text of another file in the same folder, or an empty string if it does not exist. */
  readonly readSiblingFile: (name: string) => string
  /**
   * Checks whether the Helm chart in the same folder might override this file's images. Returns the reason if so, and
   * undefined otherwise.
   */
  readonly findChartOverrideReason: () => string | undefined
}

export const KUSTOMIZATION_FILE_PATTERN = /^kustomization\.ya?ml$|^Kustomization$/

/**
 * The content of these keys is user-defined data or a schema, so an `image` key below them is not an image reference.
 */
const SKIPPED_KEYS = new Set([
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

export type YamlImages = {
  readonly uses: readonly ImageOccurrence[]
  readonly kustomization?: Kustomization
  readonly compose?: ComposeFile
  /** Names of images that Flux or Argo CD replaces. */
  readonly overriddenImages?: readonly string[]
}

/**
 * Returns the container images in Kubernetes objects, Compose files, Helm values and GitHub workflows. In other YAML
 * files, an `image` key is ignored because it is assumed to refer to a picture.
 */
export function findYamlImages(file: YamlFile): Result<YamlImages> {
  const parsed = parseYamlDocuments(file.text)
  if (!parsed.ok) {
    if (!/(?<!\$)\{[{%]/.test(file.text)) return parsed
    return { ok: true, uses: [{ text: file.name, line: 1, skipReason: 'is a template' }] }
  }
  const [first] = parsed.documents
  if (first !== undefined && KUSTOMIZATION_FILE_PATTERN.test(file.name))
    return { ok: true, uses: [], kustomization: parseKustomization(first, file.text) }
  const uses = parsed.documents.flatMap((root) => {
    if (root.at('apiVersion').text && root.at('kind').text) {
      const isCustom = root.at('apiVersion').text.includes('.')
      return findNestedImages(root, { isChart: false, isCustom })
    }
    if (/values/i.test(file.name)) return findNestedImages(root, readChartDefaults(root, file))
    return findWorkflowImages(root)
  })
  const isCompose = first !== undefined && !first.at('kind').text && !/values/i.test(file.name)
  const overriddenImages = parsed.documents
    .flatMap((root) => [root.at('spec'), root.at('spec').at('source').at('kustomize')])
    .flatMap((node) => node.at('images').values())
    .map((node) => splitReference(node.at('name').text || node.text.replace(/=.*/, '')).name)
  return { ok: true, uses, overriddenImages, compose: isCompose ? parseCompose(first) : undefined }
}

function parseCompose(root: YamlValue): ComposeFile {
  const toStrings = (value: YamlValue) => [value, ...value.values()].map(({ text }) => text).filter(Boolean)
  const services = root
    .at('services')
    .entries()
    .map(([name, service]) => {
      const [image, base] = [service.at('image'), service.at('extends')]
      const isLocal = service.at('build').exists || ['never', 'build'].includes(service.at('pull_policy').text)
      const extended = { file: base.at('file').text, service: base.text || base.at('service').text }
      return { name, image: image.text, line: image.line, isLocal, base: base.exists ? extended : undefined }
    })
  const includes = root
    .at('include')
    .values()
    .flatMap((node) => {
      const folder = node.at('project_directory').text
      const envFiles = [...(folder ? [`${folder}/.env`] : []), ...toStrings(node.at('env_file'))]
      return (node.text ? [node.text] : toStrings(node.at('path'))).map((path) => ({ path, envFiles }))
    })
  return { services, includes }
}

function findWorkflowImages(root: YamlValue): ImageOccurrence[] {
  const [jobs, action] = [root.at('jobs').values(), root.at('runs')]
  const containers = jobs.flatMap((job) => [job.at('container'), ...job.at('services').values()])
  const steps = [...jobs, action].flatMap((node) => node.at('steps').values())
  return [
    ...containers.flatMap((node) => [node, node.at('image')]).filter(({ text }) => text),
    ...[action.at('image'), ...steps.map((step) => step.at('uses'))].filter(({ text }) => text.startsWith('docker://')),
  ].map(({ text, line }) => createImageOccurrence(text.replace('docker://', ''), line))
}

/**
 * The defaults for incomplete image references. In Helm values, a missing tag is supplied by the chart. Elsewhere it
 * defaults to `latest`.
 */
type ImageDefaults = {
  readonly isChart: boolean
  readonly tag?: string
  readonly registry?: string
  readonly isCustom?: boolean
  readonly uncertaintyReason?: string
}

function readChartDefaults(
  values: YamlValue,
  { name, readSiblingFile, findChartOverrideReason }: YamlFile,
): ImageDefaults {
  const chart = parseYamlDocuments(readSiblingFile('Chart.yaml'))
  const version = chart.ok ? chart.documents[0]?.at('appVersion').text : undefined
  // Only values.yaml uses `appVersion` as the default tag. Other values files inherit an omitted tag from values.yaml.
  const tag = /^values\.ya?ml$/.test(name) ? version : undefined
  const global = values.at('global')
  const hasRegistry = global.at('image').at('registry').text || global.at('registry').text || global.at('hub').text
  const uncertaintyReason = findChartOverrideReason() ?? (hasRegistry ? 'the chart has a global registry' : undefined)
  return { isChart: true, tag, registry: global.at('imageRegistry').text, uncertaintyReason }
}

/**
 * Searches all fields of an object recursively for images, because Kubernetes operators, Flux and Argo CD keep images
 * and Helm values in custom fields.
 */
function findNestedImages(parent: YamlValue, parentDefaults: ImageDefaults, isList = false): ImageOccurrence[] {
  const defaults = parent.at('enabled').isFalse
    ? { ...parentDefaults, uncertaintyReason: 'the chart component that uses it is disabled' }
    : parentDefaults
  return parent.entries().flatMap(([key, value]) => {
    if (SKIPPED_KEYS.has(key)) return []
    if (key === 'image' && value.text) return [buildImageFromYamlFields(value, parent, defaults)]
    const [repository, tag] = [value.at('repository'), value.at('tag')]
    if ((isList || /image$/i.test(key)) && repository.text)
      return [buildImageFromYamlFields(repository, value, { ...defaults, isChart: true })]
    if (/image$/i.test(key) && tag.text && !value.at('image').text)
      return [
        createImageOccurrence(`The tag ${tag.text}`, tag.line, 'belongs to an image whose name is set by the chart'),
      ]
    // Recurse into the value. Skip YAML aliases, because their content is searched where the anchor defines it. Do not
    // pass the default tag down, because `appVersion` applies only to the chart's main image.
    const isChart = defaults.isChart || key.startsWith('values')
    const isCustom = defaults.isCustom && !/containers$/i.test(key)
    return value.isAlias
      ? []
      : findNestedImages(value, { ...defaults, tag: undefined, isChart, isCustom }, key === 'images')
  })
}

function buildImageFromYamlFields(nameValue: YamlValue, fields: YamlValue, defaults: ImageDefaults): ImageOccurrence {
  if (fields.at('imagePullPolicy').text === 'Never')
    return createImageOccurrence(nameValue.text, nameValue.line, 'is never pulled')
  // Policy engines such as Kyverno use the `image` key for wildcard patterns, which are not image references.
  if (/[*?]|^!/.test(nameValue.text))
    return createImageOccurrence(nameValue.text, nameValue.line, 'is a wildcard pattern')
  const reference = splitReference(nameValue.text)
  if (!defaults.isChart) {
    const isPartial = defaults.isCustom && !reference.tag && !reference.digest
    const uncertaintyReason = isPartial
      ? 'a Kubernetes operator may add a tag, or the value may not refer to a container image'
      : defaults.uncertaintyReason
    return { ...createImageOccurrence(nameValue.text, nameValue.line), uncertaintyReason }
  }
  const registry = fields.at('registry').text && (defaults.registry || fields.at('registry').text)
  const digest = reference.digest || fields.at('digest').text
  const tag = reference.tag || fields.at('tag').text || fields.at('imageTag').text || (digest ? '' : defaults.tag)
  const text = joinReference({ name: registry ? `${registry}/${reference.name}` : reference.name, tag, digest })
  const mayUseGlobalRegistry = defaults.registry && !registry
  const uncertaintyReason =
    defaults.uncertaintyReason ?? (mayUseGlobalRegistry ? 'the chart has a global registry' : undefined)
  return {
    ...createImageOccurrence(text, nameValue.line, tag || digest ? undefined : 'gets its tag from the chart'),
    uncertaintyReason,
  }
}

function parseKustomization(root: YamlValue, text: string): Kustomization {
  const listPaths = (...keys: string[]) =>
    keys
      .flatMap((key) => root.at(key).values())
      .map((node) => node.text || node.at('path').text)
      .filter(Boolean)
  return {
    resources: listPaths('resources', 'bases', 'components'),
    patches: listPaths('patches', 'patchesStrategicMerge', 'patchesJson6902', 'replacements', 'transformers'),
    hasImagePatch: /\bimage["']?:|[/.]image\b(?![-/.:])/.test(text),
    overrides: root
      .at('images')
      .values()
      .map((node) => ({
        name: node.at('name').text,
        newName: node.at('newName').text,
        newTag: node.at('newTag').text,
        digest: node.at('digest').text,
        line: node.line,
      })),
  }
}

function parseYamlDocuments(text: string): Result<{ documents: YamlValue[] }> {
  const lineCounter = new LineCounter()
  // The `failsafe` schema reads all scalars as strings, so that the image tag 1.10 does not become the number 1.1. The
  // check for duplicate keys is disabled because it takes quadratic time.
  const documents = parseAllDocuments(text, {
    schema: 'failsafe',
    uniqueKeys: false,
    prettyErrors: false,
    lineCounter,
  })
  const [error] = documents.flatMap(({ errors }) => errors)
  // The library's error message is not used, because it may quote secrets from the file.
  if (error !== undefined)
    return { ok: false, sentence: `Line ${lineCounter.linePos(error.pos[0]).line} is not valid YAML.` }
  const [anchors, aliasTargets] = [new Map<string, unknown>(), new Map<unknown, unknown>()]
  for (const document of documents) {
    visit(document, {
      Alias: (_, alias) => void aliasTargets.set(alias, anchors.get(alias.source)),
      Value: (_, node) => void (node.anchor && anchors.set(node.anchor, node)),
    })
  }
  return {
    ok: true,
    documents: documents.map(({ contents }) => new YamlValue(contents, { lineCounter, aliasTargets })),
  }
}

type YamlParseContext = { readonly lineCounter: LineCounter; readonly aliasTargets: ReadonlyMap<unknown, unknown> }

/** A YAML value of any type, with its line number. A missing value behaves like an empty one. */
class YamlValue {
  readonly #node: unknown
  readonly #parseContext: YamlParseContext
  readonly isAlias: boolean

  constructor(node: unknown, context: YamlParseContext) {
    this.isAlias = isAlias(node)
    this.#node = this.isAlias ? context.aliasTargets.get(node) : node
    this.#parseContext = context
  }

  get exists(): boolean {
    return isNode(this.#node)
  }

  get text(): string {
    const text = isScalar(this.#node) ? String(this.#node.value ?? '').trim() : ''
    return ['null', '~', 'true', 'false'].includes(text) ? '' : text
  }

  get isFalse(): boolean {
    return isScalar(this.#node) && this.#node.value === 'false'
  }

  get line(): number {
    return this.#parseContext.lineCounter.linePos((isNode(this.#node) && this.#node.range?.[0]) || 0).line
  }

  /** Returns the key-value pairs of a map. For a list, it returns each item with an empty string as the key. */
  entries(): [key: string, value: YamlValue][] {
    const wrap = (node: unknown) => new YamlValue(node, this.#parseContext)
    if (isMap(this.#node)) return this.#node.items.map(({ key, value }) => [wrap(key).text, wrap(value)])
    return isSeq(this.#node) ? this.#node.items.map((item) => ['', wrap(item)]) : []
  }

  values(): YamlValue[] {
    return this.entries().map(([, value]) => value)
  }

  /** Looks up a key in this map and in the maps that `<<` merges into it. */
  at(key: string, depth = 0): YamlValue {
    const directValue = new YamlValue(isMap(this.#node) ? this.#node.get(key, true) : undefined, this.#parseContext)
    if (directValue.exists || key === '<<' || depth === MAX_MERGE_DEPTH || !isMap(this.#node)) return directValue
    const merged = this.at('<<')
    const maps = isSeq(merged.#node) ? merged.values() : [merged]
    return maps.map((map) => map.at(key, depth + 1)).find(({ exists }) => exists) ?? directValue
  }
}
