// This script makes node_modules match the lock file. It runs before any dependency is installed, also on the old
// Node of Debian, so it imports only built-in modules.
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { constants } from 'node:os'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const stampFile = `${root}node_modules/.lock-installed`
const lock = readFileSync(`${root}package-lock.json`, 'utf8')
const lockHash = createHash('sha256').update(lock).update(process.arch).digest('hex')

/**
 * During `npm install -g` from a Git URL, this script inherits npm's settings. These flags override them, so that all
 * dependencies are installed into the checkout.
 */
const LOCAL_INSTALL_FLAGS = [
  '--no-global',
  `--prefix=${root}`,
  '--include=dev',
  '--include=optional',
  '--no-fund',
  '--no-audit',
]

const isInstalled =
  existsSync(stampFile) && readFileSync(stampFile, 'utf8') === lockHash && findMissingPackages().length === 0
if (!isInstalled) process.exitCode = await install()

/**
 * Returns the platform-specific packages that are missing, such as Node. npm treats them as optional, so it reports
 * success even if their download failed or was interrupted.
 */
function findMissingPackages() {
  const hostLibc = process.report.getReport().header.glibcVersionRuntime === undefined ? 'musl' : 'glibc'
  const has = (values, value) => [values].flat().includes(value)
  return Object.entries(JSON.parse(lock).packages)
    .filter(
      ([, { os, cpu, libc = hostLibc }]) => has(os, process.platform) && has(cpu, process.arch) && has(libc, hostLibc),
    )
    .filter(([path]) => !existsSync(`${root}${path}/package.json`))
    .map(([path]) => path.replace('node_modules/', ''))
}

/** Runs `npm ci` and returns the exit code. It waits for npm even if interrupted, so that no process is left behind. */
async function install() {
  console.error('Setting up: installing the locked dependencies. This is done once.')
  const npm = spawn('npm', ['ci', ...LOCAL_INSTALL_FLAGS, '--ignore-scripts', '--loglevel=error'], {
    cwd: root,
    stdio: ['ignore', 2, 2],
  })
  let interruptedBy
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      if (interruptedBy === undefined) console.error('\nInterrupted; waiting for npm to clean up.')
      interruptedBy = signal
      // A terminal already sends SIGINT to npm on Ctrl-C, so it is not forwarded a second time.
      if (signal !== 'SIGINT' || !process.stdin.isTTY) npm.kill(signal)
    })
  }
  const failureReason = await new Promise((resolve) => {
    npm.once('error', (error) => resolve(error.message))
    npm.once('close', (code, signal) => resolve(code === 0 ? undefined : (signal ?? `exit code ${code}`)))
  })
  if (interruptedBy !== undefined) {
    console.error('Setup did not finish. Run the same command to try again.')
    return 128 + constants.signals[interruptedBy]
  }
  if (failureReason !== undefined) {
    console.error(
      `Setup failed: 'npm ci' ended with ${failureReason}. Check the network and the lines above, then run the same command again.`,
    )
    return 1
  }
  const missing = findMissingPackages()
  if (missing.length > 0) {
    console.error(
      `Setup failed: npm could not install ${missing.join(', ')}. Check the network and the free disk space, then run the same command again.`,
    )
    return 1
  }
  writeFileSync(stampFile, lockHash)
  return 0
}
