import { dirname, join, resolve } from 'node:path'
import { parseEnv } from 'node:util'
import { createImageUse, expandVariables, type ImageUse, unsetVariables } from './use.ts'

export type Service = {
  readonly name: string
  readonly image: string
  readonly line: number
  /** Whether Compose builds the service's image or is configured never to pull it. */
  readonly isLocal: boolean
  /** The service that this one extends. An empty `file` means the same file. */
  readonly base?: { readonly file: string; readonly service: string }
}
export type Include = { readonly path: string; readonly envFiles: readonly string[] }
export type Compose = { readonly services: readonly Service[]; readonly includes: readonly Include[] }

const MAX_DEPTH = 8

/**
 * Returns the images of each Compose file, keyed by the file's path. In an included or extended file, the variables of
 * the including project take precedence over the file's own. `read` returns the text of a file, or an empty string if
 * the file does not exist.
 */
export function imagesInCompose(
  files: ReadonlyMap<string, Compose>,
  read: (path: string) => string,
): Map<string, ImageUse[]> {
  const users = new Map<string, { path: string; envFiles: readonly string[] }[]>()
  for (const [path, { includes, services }] of files) {
    const extended = services.flatMap(({ base }) => (base?.file ? [{ path: base.file, envFiles: [] }] : []))
    for (const used of [...includes, ...extended]) {
      const target = resolve(path, '..', used.path)
      const envFiles = used.envFiles.map((name) => resolve(path, '..', name))
      users.set(target, [...(users.get(target) ?? []), { path, envFiles }])
    }
  }
  const variablesOf = (paths: readonly string[]) =>
    paths.flatMap((path) => Object.entries(parseEnv(read(path)) as Record<string, string>))
  const known = new Map<string, Map<string, string>[]>()
  const environmentsOf = (path: string): Map<string, string>[] => {
    const done = known.get(path)
    if (done !== undefined) return done
    const own = variablesOf([join(dirname(path), '.env')])
    // The file's own variables are cached before recursing, so that an include cycle terminates.
    known.set(path, [new Map(own)])
    const inherited = (users.get(path) ?? []).flatMap(({ path: user, envFiles }) =>
      environmentsOf(user)
        .slice(0, MAX_DEPTH)
        .map((outer) => new Map([...(envFiles.length > 0 ? variablesOf(envFiles) : own), ...outer])),
    )
    if (inherited.length > 0) known.set(path, inherited)
    return environmentsOf(path)
  }
  const isLocal = (path: string, service: Service | undefined, depth = 0): boolean => {
    if (service?.base === undefined || service.isLocal || depth === MAX_DEPTH) return service?.isLocal === true
    const { file, service: name } = service.base
    const other = file === '' ? path : resolve(path, '..', file)
    const base = files.get(other)?.services.find((each) => each.name === name)
    return isLocal(other, base, depth + 1)
  }
  const all = [...files].flatMap(([path, { services }]) => services.map((service) => ({ path, service })))
  const built = new Set(all.filter(({ path, service }) => isLocal(path, service)).map(({ service }) => service.image))
  // Compose files in the same folder are often merged, with `-f` or as compose.override.yaml.
  const merged = Map.groupBy(all, ({ path, service }) => join(dirname(path), service.name))
  const doubtOf = (path: string, { name, image, base }: Service) => {
    if (base?.file && !files.has(resolve(path, '..', base.file))) return `${base.file} may build it`
    const others = merged.get(join(dirname(path), name))?.filter((other) => other.path !== path) ?? []
    const replaces = (other: (typeof all)[number]) =>
      isLocal(other.path, other.service) || (!/\.override\./.test(path) && ![image, ''].includes(other.service.image))
    return others.some(replaces) ? 'another Compose file in its folder builds or replaces it' : undefined
  }
  const usesOf = (path: string, service: Service): ImageUse[] => {
    const skip = built.has(service.image) ? 'is built locally' : undefined
    const uses = environmentsOf(path).map((variables) => ({
      ...createImageUse(expandVariables(service.image, variables), service.line, skip),
      doubt: doubtOf(path, service),
      defaulted: unsetVariables(service.image, variables),
    }))
    return [...new Map(uses.map((use) => [use.text, use])).values()]
  }
  return new Map(
    [...files].map(([path, { services }]) => [
      path,
      services.flatMap((each) => (each.image ? usesOf(path, each) : [])),
    ]),
  )
}
