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
import { debootstrap, extendRoot } from './debootstrap.ts'
import type { Recipe } from './recipes.ts'

export type PeerLocation = { readonly path: string } | { readonly reason: string }

// The private directories of packages come first, so that real binaries are preferred over wrapper scripts of the same
// name.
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
): Promise<PeerLocation> {
  const home = join(cache, recipe.name)
  const stamp = recipeFingerprint(recipe)
  const wrapper = join(home, 'run', recipe.name)
  if (readFileIfExists(join(home, 'stamp')) === stamp) {
    const broken = readFileIfExists(join(home, 'broken'))
    return broken === undefined ? { path: wrapper } : { reason: broken }
  }
  if (!isExecutable('/usr/bin/apt-get') || !isExecutable('/usr/bin/dpkg-deb')) {
    return { reason: `${recipe.name} is not installed, and cannot be downloaded without apt` }
  }
  report(`test peers: unpacking ${recipe.name} into the cache (once)`)
  const work = mkdtempSync(join(cache, 'unpacking-'))
  try {
    const fetched = await fetchDebs(recipe, apt, work)
    if (fetched) return fetched
    const made = await installAndVerify(recipe, work, signal)
    // Failures are cached too, so that a program that cannot run here is not downloaded again each time.
    if (made) writeFileSync(join(work, 'broken'), made.reason)
    writeFileSync(join(work, 'stamp'), stamp)
    rmSync(home, { recursive: true, force: true })
    renameSync(work, home)
    return made ?? { path: wrapper }
  } catch (error) {
    // A concurrent run may have unpacked the program in the meantime.
    if (existsSync(wrapper)) return { path: wrapper }
    return { reason: `${recipe.name} could not be unpacked: ${(error as Error).message}` }
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** Downloads the packages using the system's package lists, or private lists if those are missing or stale. */
async function fetchDebs(recipe: Recipe, apt: Apt, into: string): Promise<{ reason: string } | null> {
  let reason = 'apt has no package lists'
  const base = baseRootPath(recipe, into)
  const status = base ? join(base, 'var/lib/dpkg/status') : recipe.ownRoot && '/dev/null'
  if (status && !existsSync(status)) return { reason: `it needs the root of ${recipe.basedOn}, which is missing` }
  for (const lists of ['system', 'own'] as const) {
    if (lists === 'system' && !Apt.systemHasPackageLists()) continue
    if (lists === 'own' && !(await apt.updatePrivateLists())) return { reason: 'apt could not fetch its package lists' }
    for (const group of recipe.packages.length > 0 ? recipe.packages : [[]]) {
      const wanted = group.length > 0 ? await apt.missing(lists, group, status) : []
      if ('reason' in wanted) {
        reason = wanted.reason
        continue
      }
      // The first package of the group is downloaded even if it is installed, as `PEERS_UNPACK=1` requires.
      const first = group.slice(0, 1).filter((name) => !wanted.some((known) => known.startsWith(`${name}=`)))
      const failed = await apt.download(lists, [...first, ...wanted, ...(recipe.bare ?? [])], into)
      if (!failed) return null
      reason = failed.reason
    }
  }
  return { reason }
}

function baseRootPath(recipe: Recipe, work: string): string | undefined {
  return recipe.basedOn && join(work, '..', recipe.basedOn, 'root')
}

async function installAndVerify(recipe: Recipe, work: string, signal: AbortSignal): Promise<{ reason: string } | null> {
  const root = join(work, 'root')
  const base = baseRootPath(recipe, work)
  const failed = base
    ? await extendRoot(base, work, root, signal)
    : await (recipe.ownRoot ? debootstrap : extractDebs)(work, root, signal)
  if (failed) return failed
  rmSync(join(root, 'usr/share/doc'), { recursive: true, force: true })
  rmSync(join(root, 'usr/share/man'), { recursive: true, force: true })
  for (const path of globSync([...(recipe.without ?? [])], { cwd: root })) rmSync(join(root, path), { recursive: true })
  if (recipe.fonts) writeFileSync(join(root, 'fonts.conf'), FONTS_CONF)
  mkdirSync(join(work, 'run'))
  for (const name of [recipe.name, ...(recipe.also ?? [])]) {
    const program = PROGRAM_DIRS.map((dir) => join(dir, name)).find((path) => existsSync(join(root, path)))
    if (program === undefined) return { reason: `the packages do not contain the program ${name}` }
    writeFileSync(join(work, 'run', name), wrapperScript(recipe, program, root), { mode: 0o755 })
  }
  const wrapper = join(work, 'run', recipe.name)
  const ran = await runCommand(wrapper, recipe.check.args, { signal })
  if (recipe.check.says.test(ran.stdout + ran.stderr)) return null
  const lines = (ran.stderr || ran.stdout).trim().split('\n')
  return { reason: `${recipe.name} was unpacked but does not run here: ${lines.at(-1)}` }
}

/** Extracts all packages in `work` into `root` without running their maintainer scripts. */
async function extractDebs(work: string, root: string, signal: AbortSignal): Promise<{ reason: string } | null> {
  for (const deb of readdirSync(work).filter((name) => name.endsWith('.deb'))) {
    const ran = await runCommand('dpkg-deb', ['-x', join(work, deb), root], { signal })
    if (!ran.ok) return { reason: `dpkg-deb: ${ran.stderr.trim()}` }
    rmSync(join(work, deb))
  }
  return null
}

/** Returns a wrapper script that uses paths relative to itself, so that the checkout can be moved. */
function wrapperScript(recipe: Recipe, program: string, root: string): string {
  const libraries = ['usr/lib', 'lib'].flatMap((dir) => {
    const folders = existsSync(join(root, dir)) ? readdirSync(join(root, dir)) : []
    const native = folders.filter((name) => name.includes('-linux-gnu'))
    // Add the pulseaudio directory to the library path, because libpulse otherwise looks for one of its own libraries
    // at an absolute path.
    const pulse = native.map((name) => join(name, 'pulseaudio')).filter((name) => existsSync(join(root, dir, name)))
    return [...native, ...pulse, ''].map((name) => join('$root', dir, name).replace(/\/$/, ''))
  })
  const lines = [
    '#!/bin/sh',
    'root=$(CDPATH= cd -- "$(dirname -- "$(readlink -f -- "$0")")/../root" && pwd)',
    `export LD_LIBRARY_PATH="${libraries.join(':')}\${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"`,
  ]
  if (recipe.fonts) lines.push('export FONTCONFIG_FILE="$root/fonts.conf"')
  if (recipe.python) {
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
  // The fingerprint includes the kind of user, because a program that needs a raw socket works only for root.
  const user = process.getuid?.() === 0 ? 'root' : 'user'
  const inputs = [
    JSON.stringify(recipe),
    recipe.check.says.source,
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
