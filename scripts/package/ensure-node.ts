import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Returns the directory of the npm package that contains the locked Node version for a CPU (`x64` or `arm64`). If it is
 * not installed, it is downloaded into `.cache/` and verified against the lock file.
 */
export function ensureNode(root: string, cpu: 'x64' | 'arm64'): string {
  const name = `node-linux-${cpu}`
  const installed = join(root, 'node_modules', name)
  if (existsSync(join(installed, 'bin/node'))) return installed
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'))
  const { version, integrity } = lock.packages[`node_modules/${name}`]
  const home = join(root, '.cache/node', `${name}-${version}`)
  if (existsSync(home)) return home
  mkdirSync(join(root, '.cache/node'), { recursive: true })
  const work = mkdtempSync(join(root, '.cache/node/fetching-'))
  try {
    const packed = execFileSync('npm', ['pack', '--silent', '--pack-destination', work, `${name}@${version}`], {
      encoding: 'utf8',
    })
    const file = join(work, packed.trim())
    const found = `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`
    if (found !== integrity) {
      throw new Error(
        `${name} ${version} does not match package-lock.json: its checksum is ${found} instead of ${integrity}.`,
      )
    }
    execFileSync('tar', ['-C', work, '-xzf', file])
    renameSync(join(work, 'package'), home)
    return home
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}
