import { lstatSync, mkdirSync, rmSync, type Stats, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join, relative, sep } from 'node:path'

/** The maximum number of labs on one machine, across all users. Each lab has its own loopback subnet. */
export const MAX_LABS = 9

/** Returns the directory of the current user's lab with the given number. */
export function labDirectory(env: NodeJS.ProcessEnv = process.env, number = 1): string {
  const base = env.XDG_RUNTIME_DIR
  const suffix = number === 1 ? '' : `-${number}`
  return base === undefined || base === ''
    ? join(tmpdir(), `proxmox-watchdog-lab-${currentUid()}${suffix}`)
    : join(base, `proxmox-watchdog-lab${suffix}`)
}

export type RunningLabs = {
  /** The numbers of the current user's running labs, in ascending order. */
  readonly running: readonly number[]
  /** One warning for each lab directory that cannot be trusted. */
  readonly warnings: readonly string[]
}

/**
 * Finds the current user's labs that accept connections on the given socket. It never connects to a socket that another
 * user could have planted.
 */
export async function findRunningLabs(
  env: NodeJS.ProcessEnv,
  getSocketPath: (paths: LabPaths) => string = ({ socket }) => socket,
): Promise<RunningLabs> {
  const running: number[] = []
  const warnings: string[] = []
  for (let number = 1; number <= MAX_LABS; number++) {
    const paths = labPaths(labDirectory(env, number))
    const found = checkLabSocket(paths, getSocketPath(paths))
    if (!found.exists) continue
    if (found.untrustedReason !== undefined) warnings.push(found.untrustedReason)
    else if (await acceptsConnections(getSocketPath(paths))) running.push(number)
  }
  return { running, warnings }
}

function acceptsConnections(socket: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = connect(socket)
    probe.once('connect', () => {
      probe.destroy()
      resolve(true)
    })
    probe.once('error', () => resolve(false))
  })
}

function currentUid(): number {
  return process.geteuid?.() ?? 0
}

export type LabPaths = {
  readonly directory: string
  readonly state: string
  readonly password: string
  readonly webhook: string
  readonly apiTokenFile: string
  readonly pbsTokenFile: string
  readonly upsPasswordFile: string
  readonly configuration: string
  readonly installerOptions: string
  readonly socket: string
}

export function labPaths(directory: string): LabPaths {
  return {
    directory,
    state: join(directory, 'state'),
    password: join(directory, 'strip-password'),
    webhook: join(directory, 'discord-webhook'),
    apiTokenFile: join(directory, 'proxmox-token'),
    pbsTokenFile: join(directory, 'pbs-token'),
    upsPasswordFile: join(directory, 'ups-password'),
    configuration: join(directory, 'proxmox-watchdog.yaml'),
    installerOptions: join(directory, 'installer-options.json'),
    socket: join(directory, 'lab.sock'),
  }
}

/**
 * The result of checking a lab's socket. If the socket exists but cannot be trusted, `untrustedReason` explains why.
 */
export type LabSocketCheck = { readonly exists: false } | { readonly exists: true; readonly untrustedReason?: string }

const GROUP_OR_OTHER_WRITE = 0o022
const STICKY_BIT = 0o1000

/**
 * Checks whether a lab's socket can be trusted. The lab directory has a predictable name, so another user could create
 * it first under /tmp. The current user must therefore own the lab directory, the socket and every directory in
 * between.
 */
export function checkLabSocket({ directory }: LabPaths, socket: string): LabSocketCheck {
  const isParentWritable = isReplaceableByOthers(dirname(directory))
  const segments = relative(directory, socket).split(sep)
  let path = directory
  for (const [index, segment] of ['', ...segments].entries()) {
    path = join(path, segment)
    const stats = lstatOrUndefined(path)
    if (stats === undefined) return { exists: false }
    const isLast = index === segments.length
    const reason = isParentWritable
      ? `any user can write to ${dirname(directory)}`
      : findUnsafePathReason(stats, isLast)
    if (reason !== undefined) return { exists: true, untrustedReason: formatUnsafePathWarning(directory, path, reason) }
  }
  return { exists: true }
}

/** Reports whether other users could replace files in the directory. The sticky bit, as on /tmp, prevents this. */
function isReplaceableByOthers(directory: string): boolean {
  const stats = lstatOrUndefined(directory)
  return stats !== undefined && (stats.mode & GROUP_OR_OTHER_WRITE) !== 0 && (stats.mode & STICKY_BIT) === 0
}

function lstatOrUndefined(path: string): Stats | undefined {
  try {
    return lstatSync(path)
  } catch {
    return undefined
  }
}

function findUnsafePathReason(stats: Stats, isSocket: boolean): string | undefined {
  if (stats.isSymbolicLink()) return 'it is a symbolic link'
  if (stats.uid !== currentUid()) return `it belongs to another user (${stats.uid})`
  if (isSocket) return stats.isSocket() ? undefined : 'it is not a socket'
  if (!stats.isDirectory()) return 'it is not a folder'
  return (stats.mode & GROUP_OR_OTHER_WRITE) === 0 ? undefined : 'others can write to it'
}

function formatUnsafePathWarning(directory: string, path: string, reason: string): string {
  const where = path === directory ? directory : `${path} in the lab's folder`
  return `${where} cannot be trusted: ${reason}. It will be ignored.`
}

/** Returns an error message if the lab directory is a symbolic link or belongs to another user. */
export function checkDirectoryOwnership({ directory }: LabPaths): string | undefined {
  const stats = lstatOrUndefined(directory)
  if (stats === undefined || (!stats.isSymbolicLink() && stats.uid === currentUid())) return undefined
  return `${directory} cannot be used: ${findUnsafePathReason(stats, false)}.`
}

/**
 * Creates an empty lab directory that only the current user can read, or returns an error message. A directory that
 * belongs to another user is neither removed nor written to.
 */
export function prepareLabDirectory(paths: LabPaths, password: string): string | undefined {
  const stats = lstatOrUndefined(paths.directory)
  if (stats !== undefined) {
    const reason = stats.isSymbolicLink() || stats.uid !== currentUid() ? findUnsafePathReason(stats, false) : undefined
    if (reason !== undefined)
      return `${paths.directory} cannot be trusted: ${reason}. Remove it, or set XDG_RUNTIME_DIR.`
    removeLabDirectory(paths)
  }
  const parentDirectory = dirname(paths.directory)
  if (isReplaceableByOthers(parentDirectory))
    return `any user can write to ${parentDirectory}. Set XDG_RUNTIME_DIR to a folder that you own.`
  try {
    mkdirSync(parentDirectory, { recursive: true, mode: 0o700 })
    // This mkdir is not recursive, so that it fails if another user has created the directory since the ownership check
    // above.
    mkdirSync(paths.directory, { mode: 0o700 })
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return `${paths.directory} cannot be created (${code}). Set XDG_RUNTIME_DIR to a folder that you own, or unset it.`
  }
  writeFileSync(paths.password, `${password}\n`, { mode: 0o600 })
  return undefined
}

/** Removes the lab directory, but only if it belongs to the current user. */
export function removeLabDirectory(paths: LabPaths): void {
  if (lstatOrUndefined(paths.directory)?.uid === currentUid()) rmSync(paths.directory, { recursive: true, force: true })
}
