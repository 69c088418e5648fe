import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Apt } from './peers/apt.ts'
import { RECIPES } from './peers/recipes.ts'
import { isExecutable, type ProgramInstallResult, unpackRecipe } from './peers/unpack.ts'

const CACHE_DIR = fileURLToPath(new URL('../.cache/peers', import.meta.url))
const INSTALL_TIMEOUT_MS = 1_200_000

/**
 * Finds or downloads the third-party programs that tests use, such as fping, a BMC simulator, fence agents and
 * promtool. Installed programs are preferred unless `PEERS_UNPACK=1` is set. Downloaded programs are unpacked into
 * `.cache/peers/`.
 *
 * The results are written to `.cache/peers/peers.json`. It maps each program to its absolute path, or to null if the
 * program is unavailable. Tests that need an unavailable program are skipped, and the file's `reasons` field explains
 * why.
 */
export async function installThirdPartyPrograms(report: (line: string) => void): Promise<void> {
  mkdirSync(CACHE_DIR, { recursive: true })
  const signal = AbortSignal.timeout(INSTALL_TIMEOUT_MS)
  const apt = new Apt(join(CACHE_DIR, 'apt'), signal)
  const paths: Record<string, string | null> = {}
  const reasons: Record<string, string> = {}
  // The programs are unpacked one at a time, because they share one download directory and one package cache.
  for (const recipe of RECIPES) {
    const mustUnpack =
      recipe.needsRootFilesystem === true || recipe.forceUnpack === true || process.env.PEERS_UNPACK === '1'
    const installedPath = mustUnpack ? undefined : findInstalledProgram(recipe.name)
    const found: ProgramInstallResult = installedPath
      ? { path: installedPath }
      : recipe.needsRootFilesystem && process.getuid?.() !== 0
        ? { reason: 'only root can run a separate Debian system' }
        : await unpackRecipe(recipe, CACHE_DIR, apt, signal, report)
    for (const name of [recipe.name, ...(recipe.extraPrograms ?? [])]) {
      // The programs in `recipe.also` are always in the same directory as the main program, even if they are installed
      // system-wide.
      paths[name] = 'path' in found ? join(dirname(found.path), name) : null
      if ('reason' in found) reasons[name] = found.reason
    }
    if ('reason' in found) {
      report(`test peers: no ${recipe.name}, its tests will be skipped: ${found.reason}`)
    }
  }
  const tempFile = join(CACHE_DIR, `peers.json.${process.pid}`)
  writeFileSync(tempFile, `${JSON.stringify({ ...paths, reasons }, null, 2)}\n`)
  renameSync(tempFile, join(CACHE_DIR, 'peers.json'))
}

function findInstalledProgram(name: string): string | undefined {
  const folders = [...(process.env.PATH ?? '').split(':'), '/usr/local/sbin', '/usr/sbin', '/sbin']
  return folders
    .filter((folder) => folder.startsWith('/'))
    .map((folder) => join(folder, name))
    .find(isExecutable)
}

if (import.meta.main) await installThirdPartyPrograms((line) => console.error(line))
