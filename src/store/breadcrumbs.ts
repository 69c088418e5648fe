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
import { toStoreFailure } from './failure.ts'
import { replaceOldDeviceIds } from './migration/secrets.ts'
import { ensureDirectory, syncDirectory } from './state-directory.ts'

const breadcrumbSchema = z
  .looseObject({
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
  .transform(({ intent, ...fields }) => ({ operation: intent, ...fields }))

/** The file calls the operation `intent`. Its format never changes, so that any release can turn the outlet on. */
export function formatBreadcrumb({ operation, ...fields }: Breadcrumb): string {
  return `${JSON.stringify({ intent: operation, ...fields })}\n`
}

/** The maximum size of a valid breadcrumb file. A breadcrumb records an outlet that must be switched back on. */
const MAX_BREADCRUMB_BYTES = 64 * 1024
/**
 * The maximum number of files to read in one scan of the directory. If the directory has more files, the scan relies on
 * their names and does not read their content.
 */
const MAX_FILES_TO_READ = 1_000

/** Gives access to individual breadcrumb files, so that a caller can process a large directory in batches. */
export interface BreadcrumbFolder extends Breadcrumbs {
  readonly folder: string
  /** Returns the names of all breadcrumb files, without checking their content. */
  names(): readonly string[]
  /** Reads one breadcrumb. Returns undefined if the file is missing or unreadable. */
  read(name: string): Breadcrumb | undefined
  /**
   * Parses the power operation's sequence number from each file name and returns the highest, or 0 if there is none.
   */
  lastId(names: readonly string[]): number
  /**
   * Reports whether any outlet still has to be switched on. Returns true without reading the files if there are more
   * than `MAX_FILES_TO_READ`.
   */
  hasOutletsLeftOff(): boolean
}

/**
 * Opens the `breadcrumbs/` directory, which records the outlets that must be switched back on. It holds one JSON file
 * per power operation and outlet, and does not depend on the database.
 *
 * Files are written atomically, and an outlet is switched off only after its file is complete. It is therefore safe to
 * ignore temporary files left by a crash.
 */
export function openBreadcrumbFolder(stateDirectory: string): BreadcrumbFolder {
  const folder = join(stateDirectory, 'breadcrumbs')
  /** The names of the files that `read` has loaded, keyed by power operation ID. */
  const fileNamesByOperation = new Map<string, Set<string>>()
  return {
    folder,
    put: (breadcrumb) => writeBreadcrumb(stateDirectory, folder, breadcrumb),
    remove(operation) {
      const fileNames = fileNamesByOperation.get(operation)
      fileNamesByOperation.delete(operation)
      return fileNames === undefined
        ? removeBreadcrumbs(folder, operation)
        : removeFiles(folder, operation, [...fileNames])
    },
    list: () => listBreadcrumbs(folder),
    names: () => listBreadcrumbFiles(folder) ?? [],
    read(name) {
      const breadcrumb = readBreadcrumb(folder, name)
      if (breadcrumb !== undefined)
        fileNamesByOperation.set(
          breadcrumb.operation,
          (fileNamesByOperation.get(breadcrumb.operation) ?? new Set()).add(name),
        )
      return breadcrumb
    },
    lastId: (names) =>
      names.reduce((last, name) => Math.max(last, Number(/^i-.*-(\d{1,15})\./.exec(name)?.[1] ?? 0)), 0),
    hasOutletsLeftOff() {
      const names = listBreadcrumbFiles(folder) ?? []
      return names.length > MAX_FILES_TO_READ || names.some((name) => readBreadcrumb(folder, name) !== undefined)
    },
  }
}

/**
 * Returns the file name prefix for a power operation. An ID that is too long or contains unsafe characters is hashed.
 * The prefix ends with `.`, so that it never matches the files of another operation.
 */
function operationFilePrefix(operation: string): string {
  return /^[A-Za-z0-9_-]{1,80}$/.test(operation) ? `i-${operation}.` : `h-${digest(operation)}.`
}

function breadcrumbFileName(breadcrumb: Breadcrumb): string {
  return `${operationFilePrefix(breadcrumb.operation)}${digest(JSON.stringify([breadcrumb.device, breadcrumb.outlet]))}.json`
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32)
}

/**
 * Writes a breadcrumb file. If the write fails, an existing file with the same name is left intact, because the outlet
 * that it records may already be off.
 */
function writeBreadcrumb(stateDirectory: string, folder: string, breadcrumb: Breadcrumb): CommitOutcome {
  const errorPrefix = `Could not write the power-off record for outlet ${breadcrumb.outlet} on ${breadcrumb.device}`
  const text = formatBreadcrumb(breadcrumb)
  if (!breadcrumbSchema.safeParse(JSON.parse(text)).success)
    return failure('invalid', `${errorPrefix}: its content is invalid.`)
  const name = breadcrumbFileName(breadcrumb)
  const tempFile = join(folder, `.${name}.draft`)
  try {
    ensureDirectory(folder)
    // Sync the parent directory even if `folder` already existed. An earlier process may have been killed between
    // creating `folder` and syncing the parent.
    syncDirectory(stateDirectory)
    const fd = openSync(tempFile, 'w', 0o640)
    try {
      writeFileSync(fd, text)
      fsyncSync(fd)
    } finally {
      closeSync(fd)
    }
    renameSync(tempFile, join(folder, name))
    syncDirectory(folder)
    return { ok: true }
  } catch (error) {
    tryRemove(tempFile)
    return toStoreFailure(error, errorPrefix)
  }
}

function tryRemove(file: string): void {
  try {
    rmSync(file, { force: true })
  } catch {
    // Ignore the error. A leftover temporary file is harmless and is overwritten when the breadcrumb is written again.
  }
}

/**
 * Removes the breadcrumb files of a power operation. Files are matched by name, and also by content in case they were
 * renamed.
 */
function removeBreadcrumbs(folder: string, operation: string): CommitOutcome {
  const prefix = operationFilePrefix(operation)
  try {
    const entries = listDirectoryEntries(folder)
    const matchingEntries = entries.filter(({ name }) => {
      if (name.startsWith(prefix) || name.startsWith(`.${prefix}`)) return true
      return (
        entries.length <= MAX_FILES_TO_READ &&
        !name.startsWith('.') &&
        readBreadcrumb(folder, name)?.operation === operation
      )
    })
    return removeFiles(
      folder,
      operation,
      matchingEntries.map(({ name }) => name),
    )
  } catch (error) {
    return toStoreFailure(error, `Could not delete the power-off records for power operation ${operation}`)
  }
}

function removeFiles(folder: string, operation: string, names: readonly string[]): CommitOutcome {
  try {
    for (const name of names) rmSync(join(folder, name), { force: true })
    if (names.length > 0) syncDirectory(folder)
    return { ok: true }
  } catch (error) {
    return toStoreFailure(error, `Could not delete the power-off records for power operation ${operation}`)
  }
}

function listBreadcrumbs(folder: string): ReturnType<Breadcrumbs['list']> {
  const breadcrumbs: Breadcrumb[] = []
  const unreadable: string[] = []
  const names = listBreadcrumbFiles(folder)
  if (names === undefined) return { breadcrumbs, unreadable: [folder] }
  for (const name of names) {
    const breadcrumb = readBreadcrumb(folder, name)
    if (breadcrumb === undefined) unreadable.push(name)
    else breadcrumbs.push(breadcrumb)
  }
  return { breadcrumbs, unreadable }
}

/** Returns the file names, or undefined if the directory cannot be read. */
function listBreadcrumbFiles(folder: string): string[] | undefined {
  try {
    const names = listDirectoryEntries(folder).map(({ name }) => name)
    return names.filter((name) => !name.startsWith('.')).sort()
  } catch {
    return undefined
  }
}

function listDirectoryEntries(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}

/**
 * Rewrites a breadcrumb to remove an old device ID. A failure is ignored, because the breadcrumb stays valid either
 * way.
 */
function tryReplaceFile(file: string, tempFile: string, text: string): void {
  try {
    writeFileSync(tempFile, text, { mode: 0o640, flush: true })
    renameSync(tempFile, file)
  } catch {
    tryRemove(tempFile)
  }
}

/**
 * Reads a breadcrumb. Returns undefined if the file is corrupt, too large, or not a regular file (a pipe would block
 * forever).
 */
function readBreadcrumb(folder: string, name: string): Breadcrumb | undefined {
  const file = join(folder, name)
  try {
    const stat = statSync(file)
    if (!stat.isFile() || stat.size > MAX_BREADCRUMB_BYTES) return undefined
    const text = readFileSync(file, 'utf8')
    const migratedText = replaceOldDeviceIds(text)
    if (migratedText !== text) tryReplaceFile(file, join(folder, `.${name}.draft`), migratedText)
    const parsed = breadcrumbSchema.safeParse(JSON.parse(migratedText))
    return parsed.success ? parsed.data : undefined
  } catch {
    return undefined
  }
}
