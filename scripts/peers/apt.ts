import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

export type RunResult = { readonly ok: boolean; readonly stdout: string; readonly stderr: string }

/** Runs a program until it exits. It never rejects, and reports a failure to start in `stderr`. */
export function runCommand(
  command: string,
  args: readonly string[],
  options: { cwd?: string; signal: AbortSignal; env?: NodeJS.ProcessEnv; timeout?: number },
): Promise<RunResult> {
  return new Promise((resolve) => {
    execFile(
      command,
      args,
      { maxBuffer: 16 * 1024 * 1024, timeout: 120_000, encoding: 'utf8', ...options },
      (error, stdout, stderr) => {
        resolve({ ok: error === null, stdout, stderr: stderr || (error?.message ?? '') })
      },
    ).stdin?.end()
  })
}

/**
 * Runs apt to resolve and download packages without changing the system. It keeps its own caches. It also fetches its
 * own package lists if the system's lists are stale or missing, as they often are in a container.
 */
export class Apt {
  readonly #dir: string
  readonly #signal: AbortSignal
  #listsUpdate: Promise<boolean> | undefined

  constructor(dir: string, signal: AbortSignal) {
    this.#dir = dir
    this.#signal = signal
    for (const subdir of ['lists/partial', 'cache/archives/partial']) mkdirSync(join(dir, subdir), { recursive: true })
  }

  static systemHasPackageLists(): boolean {
    return hasPackageLists('/var/lib/apt/lists')
  }

  /**
   * Runs `apt-get update` into a private directory, at most once. Returns true if any package list is available
   * afterwards.
   */
  updatePrivateLists(): Promise<boolean> {
    this.#listsUpdate ??= this.#runAptGet('own', ['update', '-qq']).then(() =>
      hasPackageLists(join(this.#dir, 'lists')),
    )
    return this.#listsUpdate
  }

  /**
   * Returns the packages that apt would have to install for `packages`, including dependencies. If `status` is given,
   * that dpkg status file is used instead of the system's.
   */
  async listMissingPackages(
    lists: 'system' | 'own',
    packages: readonly string[],
    status?: string,
  ): Promise<string[] | { reason: string }> {
    const statusArgs = status === undefined ? [] : ['-o', `Dir::State::status=${status}`]
    const installArgs = ['install', '--simulate', '--no-install-recommends', ...packages]
    const result = await this.#runAptGet(lists, [...statusArgs, ...installArgs])
    if (!result.ok) return { reason: lastAptError(result.stderr) }
    return [...result.stdout.matchAll(/^Inst (\S+) (?:\[[^\]]*\] )?\((\S+)/gm)].map(([, name, version]) => {
      return `${name}=${version}`
    })
  }

  async download(
    lists: 'system' | 'own',
    packages: readonly string[],
    targetDir: string,
  ): Promise<{ reason: string } | null> {
    const result = await this.#runAptGet(lists, ['download', '-qq', ...packages], targetDir)
    return result.ok ? null : { reason: lastAptError(result.stderr) }
  }

  #runAptGet(lists: 'system' | 'own', args: readonly string[], cwd?: string): Promise<RunResult> {
    const options = ['Acquire::http::Timeout=15', 'Acquire::https::Timeout=15', 'Acquire::Retries=1']
    // Stop apt from dropping root privileges, because its sandbox user cannot write to the download directory.
    options.push('APT::Sandbox::User=root', `Dir::Cache=${this.#dir}/cache`)
    // Enable apt's package caches. Container images disable them, which makes each apt call spend seconds rereading the
    // package lists.
    options.push('Dir::Cache::pkgcache=pkgcache.bin', 'Dir::Cache::srcpkgcache=srcpkgcache.bin')
    if (lists === 'own') options.push(`Dir::State::lists=${this.#dir}/lists`)
    const env = { ...process.env, LC_ALL: 'C', DEBIAN_FRONTEND: 'noninteractive' }
    const optionArgs = options.flatMap((option) => ['-o', option])
    return runCommand('apt-get', [...optionArgs, ...args], { ...(cwd && { cwd }), signal: this.#signal, env })
  }
}

function hasPackageLists(folder: string): boolean {
  try {
    return readdirSync(folder).some((name) => /_Packages(\.\w+)?$/.test(name))
  } catch {
    return false
  }
}

function lastAptError(stderr: string): string {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '')
  const line = lines.findLast((text) => text.startsWith('E: ')) ?? lines.at(-1) ?? 'no reason given'
  return `apt-get: ${line.replace(/^E: /, '').trim()}`
}
