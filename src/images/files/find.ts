import { existsSync, lstatSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { decodeText } from '../../config/saved-text.ts'
import type { Remark } from '../../core/images/types.ts'
import { readWithin } from '../../process/read-within.ts'
import { joined, split } from '../reference.ts'
import { imagesInDockerfile } from './dockerfile.ts'
import { type Use, useOf } from './use.ts'
import { imagesInYaml, KUSTOMIZATION, type Kustomization } from './yaml.ts'

/** A file or folder, and how to call it in messages. */
export type Source = { readonly path: string; readonly name: string }
export type Found = Use & { readonly file: string }

export const MAX_FILE_BYTES = 8 * 1024 * 1024
const YAML = /\.ya?ml$/i
const DOCKERFILE = /^(?:Docker|Container)file(?:[-._].+)?$|(?:^|\.)(?:[Dd]ocker|[Cc]ontainer)file$/
const NOT_A_DOCKERFILE = /\.(?:dockerignore|md|ya?ml)$/
const NOT_SEARCHED = new Set(['.git', '.cache', '.terraform', '.venv', 'node_modules'])

type File = Source & { readonly uses: readonly Use[]; readonly kustomization?: Kustomization }

/** Every image reference in the sources. Symbolic links inside them are not followed. */
export function findImages(
  sources: readonly Source[],
  isIgnored: (name: string) => boolean,
): { found: Found[]; unread: Remark[] } {
  const files = new Map<string, File>()
  const unread: Remark[] = []
  const search = ({ path, name }: Source) => {
    if (isIgnored(name)) return
    try {
      if (statSync(path).isDirectory()) {
        for (const entry of entriesOf(path)) search({ path: join(path, entry), name: join(name, entry) })
      } else if (isDockerfile(basename(path))) files.set(path, { path, name, uses: imagesInDockerfile(textOf(path)) })
      else {
        const read = readYaml(path)
        if (read.ok) files.set(path, { ...read, path, name })
        else unread.push({ place: name, why: read.sentence })
      }
    } catch (error) {
      const { code = 'nested too deeply' } = error as NodeJS.ErrnoException
      if (!(error instanceof RangeError) && !Object.hasOwn(error as Error, 'code')) throw error
      const why =
        code === 'EFBIG' ? `It is larger than ${MAX_FILE_BYTES / 1024 ** 2} MiB.` : `It cannot be read (${code}).`
      unread.push({ place: name, why })
    }
  }
  for (const { path, name } of sources) search({ path: resolve(path), name })
  return { found: kustomized(files), unread }
}

function entriesOf(folder: string): string[] {
  const entries = readdirSync(folder, { withFileTypes: true }).filter((entry) => {
    if (entry.isFile()) return YAML.test(entry.name) || isDockerfile(entry.name)
    const isOfChart = entry.name === 'templates' && existsSync(join(folder, 'Chart.yaml'))
    return entry.isDirectory() && !NOT_SEARCHED.has(entry.name) && !isOfChart
  })
  return entries.map(({ name }) => name).sort()
}

function isDockerfile(name: string): boolean {
  return DOCKERFILE.test(name) && !NOT_A_DOCKERFILE.test(name)
}

function readYaml(path: string): ReturnType<typeof imagesInYaml> {
  const [name, text] = [basename(path), textOf(path)]
  if (!/image|container|services|docker:/i.test(text) && !KUSTOMIZATION.test(name)) return { ok: true, uses: [] }
  const beside = (other: string) => {
    const file = join(dirname(path), other)
    // A link in a cloned repository could point to the watchdog's own secrets.
    return lstatSync(file, { throwIfNoEntry: false })?.isFile() ? textOf(file) : ''
  }
  return imagesInYaml({ name, text, beside })
}

function textOf(path: string): string {
  return decodeText(readWithin(path, MAX_FILE_BYTES)).replace(/\r\n?/g, '\n')
}

/** A base often names an image that does not exist, for its overlays to replace: only what comes out on top is used. */
function kustomized(files: ReadonlyMap<string, File>): Found[] {
  const resourcesOf = ({ path, kustomization }: File) =>
    (kustomization?.resources ?? []).flatMap((resource) =>
      ['', 'kustomization.yaml', 'kustomization.yml'].flatMap(
        (name) => files.get(resolve(path, '..', resource, name)) ?? [],
      ),
    )
  const built = new Map<File, Found[]>()
  const build = (file: File): Found[] => {
    const known = built.get(file)
    if (known !== undefined) return known
    // Ends a cycle.
    built.set(file, [])
    const own = file.uses.map((use) => ({ ...use, file: file.name }))
    built.set(file, overridden([...new Set([...own, ...resourcesOf(file).flatMap(build)])], file))
    return build(file)
  }
  const included = new Set([...files.values()].flatMap(resourcesOf))
  const tops = [...files.values()].filter((file) => !included.has(file)).flatMap(build)
  const inCycles = [...included].flatMap((file) => (built.has(file) ? [] : build(file)))
  return [...new Set([...tops, ...inCycles])]
}

function overridden(found: Found[], { name: file, kustomization }: File): Found[] {
  return (kustomization?.overrides ?? []).reduce((uses, { name, newName, newTag, digest, line }) => {
    const change = (text: string) => {
      const version = newTag || digest ? { tag: newTag, digest } : split(text)
      return { ...useOf(joined({ ...version, name: newName || name }), line), file }
    }
    const others = uses.filter(({ text }) => split(text).name !== name)
    const matching = new Set(uses.map(({ text }) => text).filter((text) => split(text).name === name))
    // With a version of its own it also counts for a remote base, which is not read.
    return [...others, ...(newTag || digest ? [name] : [...matching]).map(change)]
  }, found)
}
