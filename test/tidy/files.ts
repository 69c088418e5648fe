import { execFileSync } from 'node:child_process'
import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('../..', import.meta.url))

/** Returns the paths of the project's files that are tracked, or new and not ignored. Returns undefined without git. */
export function ownFiles(): string[] | undefined {
  try {
    const args = ['-C', root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard']
    const listed = execFileSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] })
    return [...new Set(listed.split('\0'))].filter((path) => path !== '' && isFile(path)).sort()
  } catch {
    return undefined
  }
}

export function text(path: string): string {
  return readFileSync(join(root, path), 'utf8')
}

/** Places where `pattern` occurs, as `path:line`. */
export function places(paths: readonly string[], pattern: RegExp): string[] {
  return paths.flatMap((path) => {
    return text(path)
      .split('\n')
      .flatMap((line, index) => (pattern.test(line) ? [`${path}:${index + 1}`] : []))
  })
}

/** A file that git lists may have been deleted from the working tree. */
function isFile(path: string): boolean {
  return statSync(join(root, path), { throwIfNoEntry: false })?.isFile() ?? false
}
