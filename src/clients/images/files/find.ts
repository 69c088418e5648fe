import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { decodeText, describeNulBytes } from '../../../config/text-encoding.ts'
import type { ProblemWithLocation } from '../../../core/images/types.ts'
import { readFileBounded } from '../../../io/process/read-bounded.ts'
import { joinReference, splitReference } from '../reference.ts'
import { findComposeImages } from './compose.ts'
import { findDockerfileImages } from './dockerfile.ts'
import { BUILT_LOCALLY, createImageOccurrence, type ImageOccurrence } from './image-use.ts'
import { type ImageMentions, scanForImageMentions } from './mentions.ts'
import { findYamlImages, KUSTOMIZATION_FILE_PATTERN, type YamlImages } from './yaml.ts'

/** A file or folder to search, with the name to show in messages. */
export type ImageSource = { readonly path: string; readonly name: string }
export type FoundImage = ImageOccurrence & { readonly file: string }

export const MAX_FILE_BYTES = 8 * 1024 * 1024
const YAML_FILE_PATTERN = /\.ya?ml$/i
const DOCKERFILE_PATTERN = /^(?:Docker|Container)file(?:[-._].+)?$|(?:^|\.)(?:[Dd]ocker|[Cc]ontainer)file$/
const NON_DOCKERFILE_EXTENSION = /\.(?:dockerignore|md|ya?ml)$/
const SKIPPED_DIRECTORIES = new Set(['.git', '.cache', '.terraform', '.venv', 'node_modules'])

/** Matches file types that are not parsed, but are scanned for text that looks like an image reference. */
const SCANNED_FILE_PATTERN =
  /\.(?:json|jsonc|jsonnet|libsonnet|cue|toml|tf|tfvars|hcl|nomad|nix|sh|bash|mk|env|container|image|service|j2|jinja2?|tpl|tmpl|gotmpl|template|bu)$|^\.env|^(?:Make|Jenkins|Tilt|Earth|[Jj]ust)file$/
/** Matches an `image:` value in a Helm template that is a literal or uses the chart's values unchanged. */
const PASSTHROUGH_IMAGE_TEMPLATE =
  /^(?:\{\{\.Values[\w.]*\.registry\}\}\/)?\{\{\.Values[\w.]*\.(?:repository|image)\}\}(?::\{\{(?:default\.Chart\.AppVersion)?\.Values[\w.]*\.(?:tag|imageTag)(?:\|default\.Chart\.AppVersion)?\}\})?$|^\w[^{]*$/

type ParsedFile = ImageSource & YamlImages

/** Returns every image reference in the sources. Symbolic links inside them are not followed. */
export function findImages(
  sources: readonly ImageSource[],
  isIgnored: (name: string) => boolean,
): { found: FoundImage[]; readErrors: ProblemWithLocation[] } {
  const files = new Map<string, ParsedFile>()
  const mentions = new Map<string, ImageMentions>()
  const readErrors: ProblemWithLocation[] = []
  const roots = sources.flatMap(({ path }) => {
    if (!existsSync(path)) return []
    return realpathSync(statSync(path).isDirectory() ? path : dirname(path))
  })
  // Never read files outside the paths being searched. A symbolic link or path in a cloned repository could point to
  // the watchdog's secrets.
  const readWithinSources = (path: string) => {
    if (!existsSync(path) || !statSync(path).isFile()) return ''
    const realPath = realpathSync(path)
    return roots.some((root) => !/^\.\.(?:\/|$)/.test(relative(root, realPath))) ? readTextFile(realPath) : ''
  }
  const catchReadErrors = (name: string, work: () => void) => {
    try {
      work()
    } catch (error) {
      const { code = 'nested too deeply' } = error as NodeJS.ErrnoException
      if (!(error instanceof RangeError) && !Object.hasOwn(error as Error, 'code')) throw error
      const why =
        code === 'EFBIG'
          ? `The file is larger than ${MAX_FILE_BYTES / 1024 ** 2} MiB.`
          : `Could not read this path (${code}).`
      readErrors.push({ place: name, why })
    }
  }
  const search = ({ path, name }: ImageSource, isTemplate: boolean, isExplicitSource = false) =>
    catchReadErrors(name, () => {
      if (isIgnored(name)) return
      const [stats, base] = [statSync(path), basename(path)]
      if (stats.isDirectory()) {
        const isChartTemplate = isTemplate || (base === 'templates' && existsSync(join(path, '../Chart.yaml')))
        for (const entry of listSearchableEntries(path))
          search({ path: join(path, entry), name: join(name, entry) }, isChartTemplate)
        return
      }
      const isParsed =
        !isTemplate &&
        (isExplicitSource ||
          YAML_FILE_PATTERN.test(base) ||
          KUSTOMIZATION_FILE_PATTERN.test(base) ||
          isDockerfile(base))
      if (!isParsed && stats.size > MAX_FILE_BYTES) {
        files.set(path, { path, name, uses: [{ text: base, line: 1, skipReason: 'is too large to search' }] })
        return
      }
      const text = isParsed ? readTextFile(path) : readTextOrEmpty(path)
      mentions.set(name, scanForImageMentions(text))
      if (!isParsed) return
      const encodingError = describeNulBytes(text.split('\n'))
      if (encodingError !== undefined) {
        readErrors.push({ place: name, why: `Could not read this file: ${encodingError}.` })
        return
      }
      const parsed = isDockerfile(base)
        ? { ok: true as const, uses: findDockerfileImages(text) }
        : scanYamlFile(path, text, readWithinSources)
      if (parsed.ok) files.set(path, { ...parsed, path, name })
      else readErrors.push({ place: name, why: parsed.sentence })
    })
  for (const { path, name } of sources) search({ path: resolve(path), name }, false, true)
  const projects = [...files].flatMap(([path, { compose }]) =>
    compose?.services.length || compose?.includes.length ? [[path, compose] as const] : [],
  )
  const readEnvFile = (path: string) => {
    let text = ''
    catchReadErrors(path, () => {
      text = readWithinSources(path)
    })
    return text
  }
  for (const [path, uses] of findComposeImages(new Map(projects), readEnvFile)) {
    const file = files.get(path)
    if (file !== undefined) files.set(path, { ...file, uses: [...uses, ...file.uses] })
  }
  const found = markUncertainImages(applyKustomizations(files), files, mentions)
  return { found: [...found, ...findUnparsedImageReferences(found, files, mentions)], readErrors }
}

/**
 * Sets `uncertaintyReason` on image references that might never be pulled as written. This is the case if another file
 * may build the image, replace it, or set a variable that the reference uses.
 */
function markUncertainImages(
  found: FoundImage[],
  files: ReadonlyMap<string, ParsedFile>,
  mentions: ReadonlyMap<string, ImageMentions>,
): FoundImage[] {
  const filesByVariable = new Map<string, string[]>()
  const builderFiles = new Map<string, string>()
  for (const [file, { variables, builtOrReplacedImages }] of mentions) {
    for (const name of new Set(variables))
      filesByVariable.set(name, [file, ...(filesByVariable.get(name) ?? []).slice(0, 1)])
    for (const name of builtOrReplacedImages) builderFiles.set(name, file)
  }
  for (const { name: file, overriddenImages = [] } of files.values())
    for (const name of overriddenImages) builderFiles.set(name, file)
  const builtImages = new Set(found.filter(({ skipReason }) => skipReason === BUILT_LOCALLY).map(({ text }) => text))
  return found.map((use) => {
    const builderFile = builderFiles.get(splitReference(use.text).name)
    const uncertainties = [
      use.uncertaintyReason,
      builderFile && `${builderFile} builds or replaces it`,
      builtImages.has(use.text) ? 'a Compose file builds it locally' : undefined,
      ...(use.defaultedVariables ?? []).map((name) => {
        const definingFile = filesByVariable.get(name)?.find((file) => file !== use.file)
        return definingFile && `${definingFile} sets ${name}`
      }),
    ]
    return { ...use, uncertaintyReason: uncertainties.find(Boolean) }
  })
}

/** Returns the words that look like image references but were not recognised by any parser. */
function findUnparsedImageReferences(
  found: FoundImage[],
  files: ReadonlyMap<string, ParsedFile>,
  mentions: ReadonlyMap<string, ImageMentions>,
): FoundImage[] {
  const checked = new Set(found.map(({ text }) => text))
  const parsed = new Map([...files.values()].map((file) => [file.name, file]))
  return [...mentions].flatMap(([file, { uses }]) => {
    const { uses: parsedUses = [], kustomization } = parsed.get(file) ?? {}
    const byLine = Map.groupBy(parsedUses, ({ line }) => line)
    const overrides = new Set(kustomization?.overrides.flatMap(({ name, newName }) => [name, newName]))
    const isKnown = ({ text, line }: ImageOccurrence) =>
      checked.has(text) ||
      overrides.has(text) ||
      byLine.get(line)?.some((use) => text.includes('$') || use.text.includes(text))
    return uses.filter((use) => !isKnown(use)).map((use) => ({ ...use, file }))
  })
}

function listSearchableEntries(folder: string): string[] {
  const entries = readdirSync(folder, { withFileTypes: true }).filter((entry) => {
    if (entry.isFile())
      return (
        [YAML_FILE_PATTERN, KUSTOMIZATION_FILE_PATTERN, SCANNED_FILE_PATTERN].some((pattern) =>
          pattern.test(entry.name),
        ) || isDockerfile(entry.name)
      )
    return entry.isDirectory() && !SKIPPED_DIRECTORIES.has(entry.name)
  })
  return entries.map(({ name }) => name).sort()
}

function isDockerfile(name: string): boolean {
  return DOCKERFILE_PATTERN.test(name) && !NON_DOCKERFILE_EXTENSION.test(name)
}

function scanYamlFile(path: string, text: string, read: (path: string) => string): ReturnType<typeof findYamlImages> {
  const name = basename(path)
  if (!/image|container|services|docker:|^include:/im.test(text) && !KUSTOMIZATION_FILE_PATTERN.test(name))
    return { ok: true, uses: [] }
  const readSiblingFile = (other: string) => read(join(dirname(path), other))
  return findYamlImages({
    name,
    text,
    readSiblingFile,
    findChartOverrideReason: () => findChartOverrideReason(path, read),
  })
}

/**
 * Checks whether a Helm chart might override the images in the values file at `path`. Returns the reason if so, and
 * undefined otherwise. Templates are not rendered, so any template that modifies an image reference is treated as a
 * possible override.
 */
function findChartOverrideReason(path: string, read: (path: string) => string): string | undefined {
  const folder = dirname(path)
  if (!existsSync(join(folder, 'Chart.yaml'))) return undefined
  if (existsSync(join(folder, '../../Chart.yaml'))) return 'the parent chart may override it'
  const otherValuesFiles = listSearchableEntries(folder).filter(
    (name) => /values/i.test(name) && YAML_FILE_PATTERN.test(name) && name !== 'values.yaml',
  )
  const isDefault = basename(path) === 'values.yaml'
  const overridingFile = otherValuesFiles.find((name) =>
    /\b(?:tag|repository|registry):/.test(read(join(folder, name))),
  )
  if (isDefault && overridingFile !== undefined) return `${overridingFile} may override it`
  if (!isDefault && /registry: *["']?\w/i.test(read(join(folder, 'values.yaml'))))
    return 'values.yaml specifies a registry'
  const templates = join(folder, 'templates')
  const names = existsSync(templates) ? readdirSync(templates, { recursive: true, encoding: 'utf8' }) : []
  const images = names.flatMap((name) => [...read(join(templates, name)).matchAll(/\bimage:(.*)/g)])
  const isPassthrough = images.every(([, image = '']) =>
    PASSTHROUGH_IMAGE_TEMPLATE.test(image.replace(/[\s"']|\| *quote/g, '')),
  )
  return isPassthrough ? undefined : 'the chart’s templates may modify the image reference'
}

/**
 * Reads a file, or returns an empty string if it is unreadable, so that a private .env file does not fail the check.
 */
function readTextOrEmpty(path: string): string {
  try {
    return readTextFile(path)
  } catch {
    return ''
  }
}

function readTextFile(path: string): string {
  return decodeText(readFileBounded(path, MAX_FILE_BYTES)).replace(/\r\n?/g, '\n')
}

/**
 * Applies Kustomize overlays and returns the resulting image references. If an overlay replaces an image, the original
 * is omitted, because a Kustomize base often contains only a placeholder.
 */
function applyKustomizations(files: ReadonlyMap<string, ParsedFile>): FoundImage[] {
  const resolveResources = ({ path, kustomization }: ParsedFile) =>
    (kustomization?.resources ?? []).flatMap((resource) =>
      ['', 'kustomization.yaml', 'kustomization.yml', 'Kustomization'].flatMap(
        (name) => files.get(resolve(path, '..', resource, name)) ?? [],
      ),
    )
  const resolvePatches = ({ path, kustomization }: ParsedFile) =>
    (kustomization?.patches ?? []).flatMap((patch) => files.get(resolve(path, '..', patch)) ?? [])
  // A Kustomize component has no resources of its own, and modifies those of the kustomization that includes it.
  const isImageComponent = ({ kustomization: config }: ParsedFile) =>
    config?.resources.length === 0 && (config.overrides.length > 0 || config.hasImagePatch || config.patches.length > 0)
  const buildCache = new Map<ParsedFile, FoundImage[]>()
  const build = (file: ParsedFile): FoundImage[] => {
    const cached = buildCache.get(file)
    if (cached !== undefined) return cached
    // An empty result is cached before recursing, so that a cycle of kustomizations terminates.
    buildCache.set(file, [])
    const directUses = file.uses.map((use) => ({ ...use, file: file.name }))
    const patches = resolvePatches(file)
    const isPatched =
      file.kustomization?.hasImagePatch ||
      patches.some(({ path }) => /\bimage\b|newTag/.test(readTextOrEmpty(path))) ||
      resolveResources(file).some(isImageComponent)
    const uncertaintyReason = `${file.name} may override it`
    const inherited = resolveResources(file).flatMap((resource) =>
      isPatched && !isImageComponent(resource)
        ? build(resource).map((use) => ({ ...use, uncertaintyReason }))
        : build(resource),
    )
    buildCache.set(
      file,
      applyImageOverrides([...new Set([...directUses, ...inherited, ...patches.flatMap(build)])], file),
    )
    return build(file)
  }
  const included = new Set([...files.values()].flatMap((file) => [...resolveResources(file), ...resolvePatches(file)]))
  const rootImages = [...files.values()].filter((file) => !included.has(file)).flatMap(build)
  const cyclicImages = [...included].flatMap((file) => (buildCache.has(file) ? [] : build(file)))
  return [...new Set([...rootImages, ...cyclicImages])]
}

function applyImageOverrides(found: FoundImage[], { name: file, kustomization }: ParsedFile): FoundImage[] {
  return (kustomization?.overrides ?? []).reduce((uses, { name, newName, newTag, digest, line }) => {
    const applyOverride = (text: string) => {
      const version = newTag || digest ? { tag: newTag, digest } : splitReference(text)
      return { ...createImageOccurrence(joinReference({ ...version, name: newName || name }), line), file }
    }
    const unaffectedUses = uses.filter(({ text }) => splitReference(text).name !== name)
    const matching = new Set(uses.map(({ text }) => text).filter((text) => splitReference(text).name === name))
    // If the override sets a tag or digest, check its image even if no local resource uses it. The override may apply
    // to a remote Kustomize base.
    return [...unaffectedUses, ...(newTag || digest ? [name] : [...matching]).map(applyOverride)]
  }, found)
}
