import { spawnSync } from 'node:child_process'
import {
  accessSync,
  chmodSync,
  chownSync,
  constants,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { DEFAULT_CONFIG_FILES, locateConfigFile, SERVICE_CONFIG_FILE } from '../../config/locate.ts'
import { decodeText, decodeTextStrictly, encodeLike } from '../../config/text-encoding.ts'
import { readDocument } from '../../config/yaml/document.ts'
import { failure } from '../../core/result.ts'
import { lacksSudo } from '../../io/process/in-path.ts'
import { runChild } from '../../io/process/run-child.ts'
import { readConfigurationBytes, readConfigurationFile } from '../configuration/read-file.ts'
import { lookUpServiceUser } from '../configuration/systemd-service.ts'
import { findUnusedName } from './draft.ts'

export const SYSTEMD_UNIT = 'proxmox-watchdog'
const UNIT_DIRECTORIES = ['/etc/systemd/system', '/usr/lib/systemd/system', '/lib/systemd/system']
/** A restart may take as long as the unit's stop timeout and start timeout combined. */
const SYSTEMCTL_TIMEOUT_MS = 400_000

export type Owner = { readonly uid: number; readonly gid: number }

/**
 * How the watchdog is run:
 * - `service`: by systemd.
 * - `container`: in a container, as the user that owns /etc/proxmox-watchdog.
 * - `manual`: started directly by the user.
 */
export type InstallationKind = 'service' | 'container' | 'manual'

/** Runs `systemctl VERB` on the service, and reports whether it succeeded. */
export async function systemctl(verb: 'enable' | 'restart'): Promise<boolean> {
  const { termination } = await runChild({
    command: 'systemctl',
    args: [verb, SYSTEMD_UNIT],
    timeoutMs: SYSTEMCTL_TIMEOUT_MS,
  })
  return termination.kind === 'exited' && termination.exitCode === 0
}

/** Determines which configuration file `setup` edits, and checks that editing it is allowed. */
export function findInstallation(explicitFile: string | undefined, env: NodeJS.ProcessEnv) {
  const located = locateConfigFile(explicitFile, env, existsSync)
  const found = located.kind === 'none' ? undefined : resolve(located.file)
  const kind = found === undefined || found === SERVICE_CONFIG_FILE ? detectInstallationKind() : 'manual'
  const file = found ?? (kind === 'manual' ? resolve(DEFAULT_CONFIG_FILES[0]) : SERVICE_CONFIG_FILE)
  if (kind === 'service' && process.geteuid?.() !== 0) {
    const remedy = lacksSudo() ? 'Log in as root, and run it again.' : 'Run: sudo proxmox-watchdog setup'
    return failure('permission', `Only root can set up the service. ${remedy}`)
  }
  const readResult = existsSync(file) ? readConfigurationBytes(file) : undefined
  if (readResult?.ok === false) return failure('permission', `Could not read ${file}: ${readResult.sentence}.`)
  if (readResult && !statSync(file).isFile()) return failure('permission', `${file} is not a file that setup can edit.`)
  // The comments are checked too, because writing the file would destroy their invalid bytes.
  const decoded = readResult && decodeTextStrictly(readResult.bytes)
  if (decoded?.ok === false) return failure('configuration', `Could not edit ${file}: ${decoded.sentence}.`)
  const installation = new Installation(kind, file, readResult?.bytes)
  const error = installation.prepare()
  return error === undefined ? ({ ok: true, installation } as const) : failure('permission', error)
}

function detectInstallationKind(): InstallationKind {
  const user = lookUpServiceUser()
  if (user === undefined) return 'manual'
  // Check for the unit file instead of running systemctl. For a non-root user, systemctl requires D-Bus, which a
  // minimal container does not have.
  const hasUnit = UNIT_DIRECTORIES.some((directory) => existsSync(`${directory}/${SYSTEMD_UNIT}.service`))
  if (hasUnit && existsSync('/run/systemd/system')) return 'service'
  return user.uid === process.geteuid?.() ? 'container' : 'manual'
}

/**
 * Manages the configuration file and the secret files of one installation.
 *
 * New secrets never overwrite existing files. They take effect when `commit` atomically replaces the configuration
 * file. Until then, the running watchdog is unaffected and `discard` can remove the new files.
 */
export class Installation {
  readonly kind: InstallationKind
  readonly file: string
  /** The text of the configuration before `setup`, or undefined if there was none. */
  readonly original: string | undefined
  /** The service user. It is set only if root is running `setup` for the service. */
  readonly owner: Owner | undefined
  readonly secretsDirectory: string
  readonly #originalBytes: Buffer | undefined
  readonly #addedFiles: string[] = []
  /** The new text of the configuration, once it has been written. */
  #writtenText: string | undefined

  constructor(kind: InstallationKind, file: string, bytes: Buffer | undefined) {
    const isServiceConfig = file === SERVICE_CONFIG_FILE
    const user = isServiceConfig && process.geteuid?.() === 0 ? lookUpServiceUser() : undefined
    this.kind = kind
    this.file = file
    this.original = bytes && decodeText(bytes)
    this.#originalBytes = bytes
    this.owner = user && { uid: user.uid, gid: user.gids[0] ?? user.uid }
    this.secretsDirectory = join(dirname(file), isServiceConfig ? 'secrets' : `${basename(file, '.yaml')}-secrets`)
  }

  get isWritten(): boolean {
    return this.#writtenText !== undefined
  }

  /** Creates the configuration directory. Returns an error message if the directory is not writable. */
  prepare(): string | undefined {
    const folder = dirname(this.file)
    try {
      if (mkdirSync(folder, { recursive: true }) !== undefined && this.kind === 'service') chmodSync(folder, 0o755)
      accessSync(folder, constants.W_OK)
      return undefined
    } catch (error) {
      const remedy =
        this.kind === 'container'
          ? 'Mount a writable volume there, or edit the file manually'
          : 'Use sudo, or choose another file with --config'
      return `Could not write to ${folder} (${(error as NodeJS.ErrnoException).code}). ${remedy}.`
    }
  }

  /**
   * Stores a secret or certificate and returns its path. A file with this content is reused if this run has added it or
   * the configuration refers to it. Any other may belong to a run that has not saved yet, and that would delete it.
   */
  addFile(name: string, content: string): string {
    const text = `${content.replace(/\n+$/, '')}\n`
    const [, stem = name, extension = ''] = /^(.*)(\.pem)$/.exec(name) ?? []
    this.ensureSecretsDirectory()
    const secretPath = (file: string) => join(this.secretsDirectory, file)
    const files = readdirSync(this.secretsDirectory)
    const candidates = files.filter((file) => file.startsWith(stem)).map(secretPath)
    const existingFile = [
      ...this.#selectReferenced(candidates, this.original ?? ''),
      ...candidates.filter((path) => this.#addedFiles.includes(path)),
    ].find((path) => readFileSync(path, 'utf8') === text)
    if (existingFile !== undefined) return existingFile
    const path = secretPath(findUnusedName(stem, (candidate) => files.includes(candidate + extension)) + extension)
    this.#addedFiles.push(path)
    writeFileSync(path, text, { flag: 'wx', mode: 0o600, flush: true })
    this.#shareWithService(path, 0o640)
    return path
  }

  /** Returns a rollback function, which deletes the files that `addFile` has created since this checkpoint. */
  checkpoint(): () => void {
    const { length } = this.#addedFiles
    return () => this.#removeUnused(this.#addedFiles.splice(length))
  }

  ensureSecretsDirectory(): void {
    if (mkdirSync(this.secretsDirectory, { recursive: true, mode: 0o700 }))
      this.#shareWithService(this.secretsDirectory, 0o750)
  }

  /**
   * Creates the state directory with the owner and mode that the service would use, so that a login or a host key can
   * be stored before the service starts.
   */
  ensureStateDirectory(directory: string): void {
    if (mkdirSync(directory, { recursive: true, mode: 0o750 }) !== undefined && this.owner !== undefined) {
      chownSync(directory, this.owner.uid, this.owner.gid)
    }
  }

  /** Returns the files added by `addFile` whose paths appear in the given configuration text. */
  listReferencedFiles(text: string): readonly string[] {
    return this.#selectReferenced(this.#addedFiles, text)
  }

  /** Lists the files in the secrets directory that the original configuration refers to, and `text` does not. */
  listAbandonedFiles(text: string): readonly string[] {
    const [before, after] = [this.#serialize(this.original ?? ''), this.#serialize(text)]
    // Only the names are compared, because the owner may have written a path in another way.
    return globSync('*', { cwd: this.secretsDirectory })
      .filter((name) => before.includes(`/${name}"`) && !after.includes(`${name}"`))
      .sort()
      .map((name) => join(this.secretsDirectory, name))
  }

  /** Reports whether the configuration file has been modified since it was read. */
  hasChanged(): boolean {
    return !isDeepStrictEqual(existsSync(this.file) ? readFileSync(this.file) : undefined, this.#originalBytes)
  }

  /** Returns what replacing the configuration file would lose, which it finds out with an empty file. */
  listLostAttributes(): string[] {
    if (this.original === undefined) return []
    return this.#withTemporaryFile((path) => {
      const isCopied = this.#writeWithConfigPermissions(path, '')
      const [before, after] = [statSync(this.file), statSync(path)]
      return [
        ...(isCopied ? [] : ['its ACL, if it has one']),
        ...(before.uid === after.uid && before.gid === after.gid ? [] : ['its owner or group']),
        ...(before.nlink > 1 ? ['its other hard links'] : []),
      ]
    })
  }

  /** Replaces the configuration. Returns the path of the backup, if there was a file before. */
  commit(text: string): string | undefined {
    const timestamp = new Date().toISOString().replaceAll(/[-:]|\..*/g, '')
    const backup =
      this.original === undefined ? undefined : findUnusedName(`${this.file}.before-${timestamp}`, existsSync)
    if (backup !== undefined) this.#writeWithConfigPermissions(backup, readFileSync(this.file))
    this.#replaceConfiguration(encodeLike(this.#originalBytes ?? Buffer.alloc(0), text))
    this.#writtenText = text
    return backup
  }

  /** Restores the configuration from a backup. */
  restore(backup: string): void {
    this.#replaceConfiguration(readFileSync(backup))
    this.#writtenText = undefined
  }

  /** Removes the files created by `addFile`, except those that a saved configuration refers to. */
  discard(): void {
    this.#removeUnused(this.#addedFiles.splice(0))
    if (existsSync(this.secretsDirectory) && readdirSync(this.secretsDirectory).length === 0)
      rmdirSync(this.secretsDirectory)
  }

  #selectReferenced(paths: readonly string[], text: string): readonly string[] {
    const json = this.#serialize(text)
    return paths.filter((path) => json.includes(JSON.stringify(path)))
  }

  #serialize(text: string): string {
    return JSON.stringify(readDocument(text, this.file).document?.data ?? null)
  }

  /** Someone else may have saved the configuration meanwhile. If it cannot be read, it may need any of the files. */
  #removeUnused(paths: readonly string[]): void {
    if (paths.length === 0) return
    const saved = existsSync(this.file) ? readConfigurationFile(this.file) : undefined
    if (saved?.ok === false) return
    const used = [saved?.text, this.#writtenText].flatMap((text) => this.#selectReferenced(paths, text ?? ''))
    for (const path of paths) if (!used.includes(path)) rmSync(path, { force: true })
  }

  #replaceConfiguration(content: Buffer): void {
    this.#withTemporaryFile((path, target) => {
      this.#writeWithConfigPermissions(path, content)
      renameSync(path, target)
    })
  }

  #withTemporaryFile<Value>(use: (path: string, target: string) => Value): Value {
    const target = existsSync(this.file) ? realpathSync(this.file) : this.file
    const tempFile = `${target}.${process.pid}.new`
    try {
      return use(tempFile, target)
    } finally {
      rmSync(tempFile, { force: true })
    }
  }

  /**
   * Writes a new file with the owner and mode of the existing configuration file. If there is none, the file is
   * world-readable, which is safe because a newly generated configuration contains no secrets. Returns whether the ACL
   * was copied too, for which Node has no function.
   */
  #writeWithConfigPermissions(path: string, content: string | Buffer): boolean {
    const configStats = statSync(this.file, { throwIfNoEntry: false })
    writeFileSync(path, content, { flag: 'wx', mode: 0o600, flush: true })
    if (configStats !== undefined && process.geteuid?.() === 0) chownSync(path, configStats.uid, configStats.gid)
    chmodSync(path, configStats === undefined ? 0o644 : configStats.mode & 0o777)
    const args = ['--attributes-only', '--preserve=all', '--no-preserve=timestamps', this.file, path]
    return configStats === undefined || spawnSync('cp', args, { stdio: 'ignore' }).status === 0
  }

  /** Makes a file readable by the service and writable only by root. */
  #shareWithService(path: string, mode: number): void {
    if (this.owner === undefined) return
    chownSync(path, 0, this.owner.gid)
    chmodSync(path, mode)
  }
}
