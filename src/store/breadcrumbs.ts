import { createHash } from 'node:crypto'
import {
  closeSync,
  type Dirent,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { failure } from '../core/result.ts'
import type { Breadcrumb, Breadcrumbs, CommitOutcome } from '../ports/journal.ts'
import { failureOf } from './failure.ts'
import { renewIds } from './former-ids.ts'
import { ensureDirectory, syncDirectory } from './state-directory.ts'

const breadcrumbSchema = z.looseObject({
  intent: z.string(),
  target: z.string(),
  device: z.string(),
  outlet: z.string(),
  deviceId: z.string().optional(),
  reason: z.string(),
  offAtWallMs: z.number(),
  bootId: z.string(),
  offAtMonoMs: z.number(),
  holdMs: z.number(),
})

/** More than any breadcrumb takes. */
const MAX_BREADCRUMB_BYTES = 64 * 1024
/** In a folder of more, a breadcrumb that is paid is looked for by its name only, and not in each file. */
const MAX_SEARCHED = 1_000

/** The folder itself, for whoever finds more in it than can be read in one go. */
export interface BreadcrumbFolder extends Breadcrumbs {
  readonly folder: string
  /** Of all that should be a breadcrumb. */
  names(): readonly string[]
  /** Undefined where it is gone or cannot be read. */
  read(name: string): Breadcrumb | undefined
  /** The highest number in the ids of the power operations of these names. */
  lastId(names: readonly string[]): number
  /** Whether something is owed; where there are very many files, that is taken for granted. */
  owes(): boolean
}

/**
 * The breadcrumbs in `breadcrumbs/` of the state directory: one JSON file for each operation and outlet, independent of the
 * database. A breadcrumb is complete under its name or not there at all; what a power cut left of one that was being written
 * bears a temporary name and means nothing, because no OFF was sent.
 */
export function breadcrumbsIn(stateDirectory: string): BreadcrumbFolder {
  const folder = join(stateDirectory, 'breadcrumbs')
  /** Where those lie that were read one by one. */
  const places = new Map<string, Set<string>>()
  return {
    folder,
    put: (breadcrumb) => put(stateDirectory, folder, breadcrumb),
    remove(operation) {
      const known = places.get(operation)
      places.delete(operation)
      return known === undefined ? remove(folder, operation) : removeFiles(folder, operation, [...known])
    },
    list: () => list(folder),
    names: () => namesIn(folder) ?? [],
    read(name) {
      const breadcrumb = read(folder, name)
      if (breadcrumb !== undefined)
        places.set(breadcrumb.intent, (places.get(breadcrumb.intent) ?? new Set()).add(name))
      return breadcrumb
    },
    lastId: (names) =>
      names.reduce((last, name) => Math.max(last, Number(/^i-.*-(\d{1,15})\./.exec(name)?.[1] ?? 0)), 0),
    owes() {
      const names = namesIn(folder) ?? []
      return names.length > MAX_SEARCHED || names.some((name) => read(folder, name) !== undefined)
    },
  }
}

/**
 * Names made of letters and digits only, whatever the configuration calls its devices; `.` ends the operation's part, so
 * that no operation's name begins with another's.
 */
function operationPart(operation: string): string {
  return /^[A-Za-z0-9_-]{1,80}$/.test(operation) ? `i-${operation}.` : `h-${digest(operation)}.`
}

function fileName(breadcrumb: Breadcrumb): string {
  return `${operationPart(breadcrumb.intent)}${digest(JSON.stringify([breadcrumb.device, breadcrumb.outlet]))}.json`
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32)
}

/** A breadcrumb that was there stays whole if the new one cannot be written: it may stand for an OFF that was sent. */
function put(stateDirectory: string, folder: string, breadcrumb: Breadcrumb): CommitOutcome {
  const what = `The breadcrumb of ${breadcrumb.device} outlet ${breadcrumb.outlet} cannot be written`
  if (!breadcrumbSchema.safeParse(breadcrumb).success) return failure('invalid', `${what}: it could not be read back.`)
  const name = fileName(breadcrumb)
  const draft = join(folder, `.${name}.draft`)
  try {
    ensureDirectory(folder)
    // Each time: we may have been killed between creating the folder and syncing its name.
    syncDirectory(stateDirectory)
    const fd = openSync(draft, 'w', 0o640)
    try {
      writeFileSync(fd, `${JSON.stringify(breadcrumb)}\n`)
      fsyncSync(fd)
    } finally {
      closeSync(fd)
    }
    renameSync(draft, join(folder, name))
    syncDirectory(folder)
    return { ok: true }
  } catch (error) {
    tryRemove(draft)
    return failureOf(error, what)
  }
}

function tryRemove(file: string): void {
  try {
    rmSync(file, { force: true })
  } catch {
    // Drafts mean nothing; the next breadcrumb of this name replaces it.
  }
}

/** By name, and by content where somebody renamed the file. */
function remove(folder: string, operation: string): CommitOutcome {
  const part = operationPart(operation)
  try {
    const found = entries(folder)
    const ours = found.filter(({ name }) => {
      if (name.startsWith(part) || name.startsWith(`.${part}`)) return true
      return found.length <= MAX_SEARCHED && !name.startsWith('.') && read(folder, name)?.intent === operation
    })
    return removeFiles(
      folder,
      operation,
      ours.map(({ name }) => name),
    )
  } catch (error) {
    return failureOf(error, `The breadcrumbs of power operation ${operation} cannot be removed`)
  }
}

function removeFiles(folder: string, operation: string, names: readonly string[]): CommitOutcome {
  try {
    for (const name of names) rmSync(join(folder, name), { force: true })
    if (names.length > 0) syncDirectory(folder)
    return { ok: true }
  } catch (error) {
    return failureOf(error, `The breadcrumbs of power operation ${operation} cannot be removed`)
  }
}

function list(folder: string): ReturnType<Breadcrumbs['list']> {
  const marks: Breadcrumb[] = []
  const unreadable: string[] = []
  const names = namesIn(folder)
  if (names === undefined) return { marks, unreadable: [folder] }
  for (const name of names) {
    const breadcrumb = read(folder, name)
    if (breadcrumb === undefined) unreadable.push(name)
    else marks.push(breadcrumb)
  }
  return { marks, unreadable }
}

/** Undefined where the folder cannot be read. */
function namesIn(folder: string): string[] | undefined {
  try {
    const names = entries(folder).map(({ name }) => name)
    return names.filter((name) => !name.startsWith('.')).sort()
  } catch {
    return undefined
  }
}

function entries(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}

/** The former id in a breadcrumb is not to stay there; what it means does not depend on that. */
function tryToReplace(file: string, draft: string, text: string): void {
  try {
    writeFileSync(draft, text, { mode: 0o640, flush: true })
    renameSync(draft, file)
  } catch {
    tryRemove(draft)
  }
}

/** Undefined where it is not a breadcrumb: damaged, too long, or (a pipe would wait for ever) not a plain file. */
function read(folder: string, name: string): Breadcrumb | undefined {
  const file = join(folder, name)
  try {
    const stat = statSync(file)
    if (!stat.isFile() || stat.size > MAX_BREADCRUMB_BYTES) return undefined
    const text = readFileSync(file, 'utf8')
    const renewed = renewIds(text)
    if (renewed !== text) tryToReplace(file, join(folder, `.${name}.draft`), renewed)
    const parsed = breadcrumbSchema.safeParse(JSON.parse(renewed))
    return parsed.success ? parsed.data : undefined
  } catch {
    return undefined
  }
}
