import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Returns the directory of the npm package that provides Node for `cpu`, at the version in the lock file. If the
 * package is not installed, it is downloaded into `.cache/` and verified against the lock file.
 */
export function ensureNode(root: string, cpu: 'x64' | 'arm64'): string {
  const name = `node-linux-${cpu}`
  const installedDir = join(root, 'node_modules', name)
  if (existsSync(join(installedDir, 'bin/node'))) return installedDir
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'))
  const { version, integrity } = lock.packages[`node_modules/${name}`]
  const cacheDir = join(root, '.cache/node', `${name}-${version}`)
  if (existsSync(cacheDir)) return cacheDir
  mkdirSync(join(root, '.cache/node'), { recursive: true })
  const workDir = mkdtempSync(join(root, '.cache/node/fetching-'))
  try {
    const packOutput = execFileSync('npm', ['pack', '--silent', '--pack-destination', workDir, `${name}@${version}`], {
      encoding: 'utf8',
    })
    const file = join(workDir, packOutput.trim())
    const checksum = `sha512-${createHash('sha512').update(readFileSync(file)).digest('base64')}`
    if (checksum !== integrity) {
      throw new Error(
        `${name} ${version} does not match package-lock.json: its checksum is ${checksum} instead of ${integrity}.`,
      )
    }
    execFileSync('tar', ['-C', workDir, '-xzf', file])
    renameSync(join(workDir, 'package'), cacheDir)
    return cacheDir
  } finally {
    rmSync(workDir, { recursive: true, force: true })
  }
}
