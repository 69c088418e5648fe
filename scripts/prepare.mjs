// npm runs this script before it packs a checkout, both for `npm pack` and for `npm install git+https://...`.
import { spawnSync } from 'node:child_process'
import { cpSync, lstatSync, mkdirSync, readdirSync, realpathSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const { env } = process

/** `npm install` in a clone needs no build, because the program runs from source there. */
const isLocalInstall =
  ['install', 'ci'].includes(env.npm_command) &&
  env.npm_config_global !== 'true' &&
  root === join(env.npm_config_local_prefix ?? '', '/')

/** Whether this is a temporary clone that npm packs and then deletes. */
const isTemporaryClone = /\/_cacache\/tmp\/git-clone/.test(root)

// When installing from a Git URL, npm also runs this script while it installs the dependencies of its temporary clone.
// Skip that run, because the build is needed only once, before packing.
if (env._PACOTE_NO_PREPARE_ === undefined && !isLocalInstall) await prepare()

async function prepare() {
  const wasLinked = isTemporaryClone && env.npm_config_global === 'true' && removeGlobalSymlink()
  await import('./setup.mjs')
  if (process.exitCode) return
  if (wasLinked) bundleNodeBinary()
  const { status } = spawnSync(join(root, 'bin/node'), [join(root, 'scripts/build.ts')], { stdio: 'inherit' })
  process.exitCode = status ?? 1
}

/**
 * Works around an npm bug (github.com/npm/cli/issues/6984). During `npm install -g` from a Git URL, npm also uses `-g`
 * to install the dependencies of its temporary clone. This leaves a symlink to the clone in the global package
 * directory. This function replaces the symlink with an empty directory.
 */
function removeGlobalSymlink() {
  const globalPath = join(
    env.npm_config_global_prefix ?? env.npm_config_prefix ?? '',
    'lib/node_modules/proxmox-watchdog',
  )
  const isLink = lstatSync(globalPath, { throwIfNoEntry: false })?.isSymbolicLink() ?? false
  if (!isLink || realpathSync(globalPath) !== realpathSync(root)) return false
  rmSync(globalPath)
  mkdirSync(globalPath)
  return true
}

/**
 * Copies the Node binary from node_modules into bin/, because npm deletes node_modules along with its temporary clone.
 */
function bundleNodeBinary() {
  const modules = join(root, 'node_modules')
  const nodePackage = readdirSync(modules).find((name) => name.startsWith('node-linux-'))
  if (nodePackage !== undefined) cpSync(join(modules, nodePackage, 'bin/node'), join(root, 'bin/node-here'))
}
