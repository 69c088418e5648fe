import { createHash } from 'node:crypto'
import {
  accessSync,
  constants,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { Apt, runCommand } from './apt.ts'
import { fetchCondaPackage } from './conda.ts'
import { buildDerivedRootfs, debootstrap } from './debootstrap.ts'
import type { Recipe } from './recipes.ts'

export type ProgramInstallResult = { readonly path: string } | { readonly reason: string }

// The directories to search for a program. Package-specific directories come first, so that a real binary is preferred
// over a wrapper script of the same name.
const PROGRAM_DIRS = ['lib/nut', 'usr/lib/chromium', 'usr/bin', 'usr/sbin', 'bin', 'sbin', 'usr/libexec']

/** Pages use Roboto, as on an Android phone, and DejaVu for the symbols that Roboto lacks. */
const FONTS_CONF = `<fontconfig>
  <dir prefix="relative">usr/share/fonts</dir>
  <cachedir prefix="xdg">fontconfig</cachedir>
  <alias><family>monospace</family><prefer><family>DejaVu Sans Mono</family></prefer></alias>
  <match><edit name="family" mode="append_last"><string>Roboto</string></edit></match>
</fontconfig>
`

/**
 * Unpacks one third-party program into `cache/NAME/`, and writes a wrapper `cache/NAME/run/PROGRAM` that sets its
 * library path. Nothing outside `cache` is changed. The work is skipped if the stamp file shows that the recipe and the
 * system are unchanged.
 */
export async function unpackRecipe(
  recipe: Recipe,
  cache: string,
  apt: Apt,
  signal: AbortSignal,
  report: (line: string) => void,
): Promise<ProgramInstallResult> {
  const installDir = join(cache, recipe.name)
  const stamp = recipeFingerprint(recipe)
  const wrapper = join(installDir, 'run', recipe.name)
  if (readFileIfExists(join(installDir, 'stamp')) === stamp) {
    const failureReason = readFileIfExists(join(installDir, 'broken'))
    return failureReason === undefined ? { path: wrapper } : { reason: failureReason }
  }
  const { condaPackage } = recipe
  const hasApt = isExecutable('/usr/bin/apt-get') && isExecutable('/usr/bin/dpkg-deb')
  if (condaPackage === undefined && !hasApt) {
    return { reason: `${recipe.name} is not installed, and cannot be downloaded without apt` }
  }
  report(`test peers: unpacking ${recipe.name} into the cache (once)`)
  const workDir = mkdtempSync(join(cache, 'unpacking-'))
  try {
    const fetchFailure =
      condaPackage === undefined
        ? await fetchDebs(recipe, apt, workDir)
        : await fetchCondaPackage(condaPackage, workDir, signal)
    if (fetchFailure) return fetchFailure
    const installFailure = await installAndVerify(recipe, workDir, signal)
    // Failures are cached too, so that a program that cannot run here is not downloaded again each time.
    if (installFailure) writeFileSync(join(workDir, 'broken'), installFailure.reason)
    writeFileSync(join(workDir, 'stamp'), stamp)
    rmSync(installDir, { recursive: true, force: true })
    renameSync(workDir, installDir)
    return installFailure ?? { path: wrapper }
  } catch (error) {
    // A concurrent run may have unpacked the program in the meantime.
    if (existsSync(wrapper)) return { path: wrapper }
    return { reason: `${recipe.name} could not be unpacked: ${(error as Error).message}` }
  } finally {
    rmSync(workDir, { recursive: true, force: true })
  }
}

/**
 * Downloads the recipe's packages. It tries the system's apt package lists first. If those are missing or stale, it
 * downloads fresh lists into a private directory.
 */
async function fetchDebs(recipe: Recipe, apt: Apt, targetDir: string): Promise<{ reason: string } | null> {
  let reason = 'apt has no package lists'
  const base = baseRootPath(recipe, targetDir)
  const status = base ? join(base, 'var/lib/dpkg/status') : recipe.needsRootFilesystem && '/dev/null'
  if (status && !existsSync(status)) return { reason: `it needs the root of ${recipe.baseRecipe}, which is missing` }
  for (const lists of ['system', 'own'] as const) {
    if (lists === 'system' && !Apt.systemHasPackageLists()) continue
    if (lists === 'own' && !(await apt.updatePrivateLists())) return { reason: 'apt could not fetch its package lists' }
    for (const group of recipe.packages.length > 0 ? recipe.packages : [[]]) {
      const missingPackages = group.length > 0 ? await apt.listMissingPackages(lists, group, status) : []
      if ('reason' in missingPackages) {
        reason = missingPackages.reason
        continue
      }
      // Download the group's first package even if it is installed, because `PEERS_UNPACK=1` needs an unpacked copy.
      const mainPackage = group
        .slice(0, 1)
        .filter((name) => !missingPackages.some((packageSpec) => packageSpec.startsWith(`${name}=`)))
      const failure = await apt.download(
        lists,
        [...mainPackage, ...missingPackages, ...(recipe.packagesWithoutDeps ?? [])],
        targetDir,
      )
      if (!failure) return null
      reason = failure.reason
    }
  }
  return { reason }
}

function baseRootPath(recipe: Recipe, workDir: string): string | undefined {
  return recipe.baseRecipe && join(workDir, '..', recipe.baseRecipe, 'root')
}

async function installAndVerify(
  recipe: Recipe,
  workDir: string,
  signal: AbortSignal,
): Promise<{ reason: string } | null> {
  const root = join(workDir, 'root')
  const base = baseRootPath(recipe, workDir)
  const failure = base
    ? await buildDerivedRootfs(base, workDir, root, signal)
    : await (recipe.needsRootFilesystem ? debootstrap : extractDebs)(workDir, root, signal)
  if (failure) return failure
  rmSync(join(root, 'usr/share/doc'), { recursive: true, force: true })
  rmSync(join(root, 'usr/share/man'), { recursive: true, force: true })
  for (const path of globSync([...(recipe.excludedGlobs ?? [])], { cwd: root }))
    rmSync(join(root, path), { recursive: true })
  if (recipe.usesBundledFonts) writeFileSync(join(root, 'fonts.conf'), FONTS_CONF)
  mkdirSync(join(workDir, 'run'))
  for (const name of [recipe.name, ...(recipe.extraPrograms ?? [])]) {
    const program = PROGRAM_DIRS.map((dir) => join(dir, name)).find((path) => existsSync(join(root, path)))
    if (program === undefined) return { reason: `the packages do not contain the program ${name}` }
    writeFileSync(join(workDir, 'run', name), renderWrapperScript(recipe, program, root), { mode: 0o755 })
  }
  const wrapper = join(workDir, 'run', recipe.name)
  const result = await runCommand(wrapper, recipe.check.args, { signal })
  if (recipe.check.expectedOutput.test(result.stdout + result.stderr)) return null
  const lines = (result.stderr || result.stdout).trim().split('\n')
  return { reason: `${recipe.name} was unpacked but does not run here: ${lines.at(-1)}` }
}

/** Extracts all packages in `workDir` into `root` without running their maintainer scripts. */
async function extractDebs(workDir: string, root: string, signal: AbortSignal): Promise<{ reason: string } | null> {
  for (const deb of readdirSync(workDir).filter((name) => name.endsWith('.deb'))) {
    const result = await runCommand('dpkg-deb', ['-x', join(workDir, deb), root], { signal })
    if (!result.ok) return { reason: `dpkg-deb: ${result.stderr.trim()}` }
    rmSync(join(workDir, deb))
  }
  return null
}

/** Returns a wrapper script that uses paths relative to itself, so that the checkout can be moved. */
function renderWrapperScript(recipe: Recipe, program: string, root: string): string {
  const libraries = ['usr/lib', 'lib'].flatMap((dir) => {
    const folders = existsSync(join(root, dir)) ? readdirSync(join(root, dir)) : []
    const multiarchDirs = folders.filter((name) => name.includes('-linux-gnu'))
    // Add the pulseaudio directory to the library path, because libpulse otherwise looks for one of its own libraries
    // at an absolute path.
    const pulseaudioDirs = multiarchDirs
      .map((name) => join(name, 'pulseaudio'))
      .filter((name) => existsSync(join(root, dir, name)))
    return [...multiarchDirs, ...pulseaudioDirs, ''].map((name) => join('$root', dir, name).replace(/\/$/, ''))
  })
  const lines = [
    '#!/bin/sh',
    'root=$(CDPATH= cd -- "$(dirname -- "$(readlink -f -- "$0")")/../root" && pwd)',
    `export LD_LIBRARY_PATH="${libraries.join(':')}\${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"`,
  ]
  if (recipe.usesBundledFonts) lines.push('export FONTCONFIG_FILE="$root/fonts.conf"')
  if (recipe.usesSystemPython) {
    lines.push(
      'export PYTHONDONTWRITEBYTECODE= PYTHONPYCACHEPREFIX="$root/../compiled"',
      'export PYTHONPATH="$root/usr/share/fence:$root/usr/lib/python3/dist-packages"',
      'python=/usr/bin/python3',
      '[ -x "$python" ] || { python="$root/usr/bin/python3"; export PYTHONHOME="$root/usr"; }',
      `exec "$python" "$root/${program}" "$@"`,
    )
  } else {
    lines.push(`exec "$root/${program}" "$@"`)
  }
  return `${lines.join('\n')}\n`
}

function recipeFingerprint(recipe: Recipe): string {
  // The fingerprint records whether the user is root, because a program that needs a raw socket works only for root.
  const user = process.getuid?.() === 0 ? 'root' : 'user'
  const inputs = [
    JSON.stringify(recipe),
    recipe.check.expectedOutput.source,
    process.arch,
    readFileIfExists('/etc/os-release'),
    user,
  ]
  return createHash('sha256').update(inputs.join('\n')).digest('hex')
}

function readFileIfExists(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
  }
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}
