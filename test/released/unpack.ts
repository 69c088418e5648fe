import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = join(import.meta.dirname, '../..')

/** Returns the reason to skip a test that needs a released commit, or undefined if this clone has it. */
export function missingRelease(commit: string): string | undefined {
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT })
  return status === 0 ? undefined : `commit ${commit} is not in this clone`
}

/** Unpacks some paths of a commit into `directory`, where they use today's dependencies. */
export function unpackRelease(commit: string, directory: string, paths: readonly string[]): void {
  const archive = join(directory, 'release.tar')
  mkdirSync(directory, { recursive: true })
  execFileSync('git', ['archive', '-o', archive, commit, 'package.json', ...paths], { cwd: ROOT })
  execFileSync('tar', ['-xf', archive, '-C', directory])
  symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'))
}
