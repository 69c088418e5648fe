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
  readonly foreign: readonly string[]
}

/**
 * Finds the current user's labs that accept connections on the given socket. It never connects to a socket that another
 * user could have planted.
 */
export async function runningLabs(
  env: NodeJS.ProcessEnv,
  socketOf: (paths: LabPaths) => string = ({ socket }) => socket,
): Promise<RunningLabs> {
  const running: number[] = []
  const foreign: string[] = []
  for (let number = 1; number <= MAX_LABS; number++) {
    const paths = labPaths(labDirectory(env, number))
    const found = checkLabSocket(paths, socketOf(paths))
    if (!found.there) continue
    if (found.foreign !== undefined) foreign.push(found.foreign)
    else if (await acceptsConnections(socketOf(paths))) running.push(number)
  }
  return { running, foreign }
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
  readonly apiToken: string
  readonly pbsToken: string
  readonly upsPassword: string
  readonly configuration: string
  readonly socket: string
}

export function labPaths(directory: string): LabPaths {
  return {
    directory,
    state: join(directory, 'state'),
    password: join(directory, 'strip-password'),
    webhook: join(directory, 'discord-webhook'),
    apiToken: join(directory, 'proxmox-token'),
    pbsToken: join(directory, 'pbs-token'),
    upsPassword: join(directory, 'ups-password'),
    configuration: join(directory, 'proxmox-watchdog.yaml'),
    socket: join(directory, 'lab.sock'),
  }
}

/** Whether a lab's socket exists. If it cannot be trusted, `foreign` is a sentence that explains why. */
export type LabSocketCheck = { readonly there: false } | { readonly there: true; readonly foreign?: string }

const GROUP_OR_OTHER_WRITE = 0o022
const STICKY = 0o1000

/**
 * Checks a lab's socket before it is used. The directory name is predictable, and under /tmp any user can create it
 * first. The socket is therefore trusted only if the current user owns it, the lab directory and every directory
 * between them.
 */
export function checkLabSocket({ directory }: LabPaths, socket: string): LabSocketCheck {
  const open = isReplaceableByOthers(dirname(directory))
  const steps = relative(directory, socket).split(sep)
  let path = directory
  for (const [index, step] of ['', ...steps].entries()) {
    path = join(path, step)
    const found = lstatOrUndefined(path)
    if (found === undefined) return { there: false }
    const isLast = index === steps.length
    const trouble = open ? `any user can write to ${dirname(directory)}` : distrustReason(found, isLast)
    if (trouble !== undefined) return { there: true, foreign: distrustMessage(directory, path, trouble) }
  }
  return { there: true }
}

/** Reports whether other users could replace an entry of the directory. In /tmp, the sticky bit prevents that. */
function isReplaceableByOthers(directory: string): boolean {
  const found = lstatOrUndefined(directory)
  return found !== undefined && (found.mode & GROUP_OR_OTHER_WRITE) !== 0 && (found.mode & STICKY) === 0
}

function lstatOrUndefined(path: string): Stats | undefined {
  try {
    return lstatSync(path)
  } catch {
    return undefined
  }
}

function distrustReason(found: Stats, isSocket: boolean): string | undefined {
  if (found.isSymbolicLink()) return 'it is a symbolic link'
  if (found.uid !== currentUid()) return `it belongs to another user (${found.uid})`
  if (isSocket) return found.isSocket() ? undefined : 'it is not a socket'
  if (!found.isDirectory()) return 'it is not a folder'
  return (found.mode & GROUP_OR_OTHER_WRITE) === 0 ? undefined : 'others can write to it'
}

function distrustMessage(directory: string, path: string, trouble: string): string {
  const where = path === directory ? directory : `${path} in the lab's folder`
  return `${where} cannot be trusted: ${trouble}. It will be ignored.`
}

/** Returns an error message if the lab directory is a symbolic link or belongs to another user. */
export function directoryConflict({ directory }: LabPaths): string | undefined {
  const found = lstatOrUndefined(directory)
  if (found === undefined || (!found.isSymbolicLink() && found.uid === currentUid())) return undefined
  return `${directory} cannot be used: ${distrustReason(found, false)}.`
}

/**
 * Creates an empty lab directory that only the current user can read, or returns an error message. A directory that
 * belongs to another user is neither removed nor written to.
 */
export function prepareLabDirectory(paths: LabPaths, password: string): string | undefined {
  const found = lstatOrUndefined(paths.directory)
  if (found !== undefined) {
    const trouble = found.isSymbolicLink() || found.uid !== currentUid() ? distrustReason(found, false) : undefined
    if (trouble !== undefined)
      return `${paths.directory} cannot be trusted: ${trouble}. Remove it, or set XDG_RUNTIME_DIR.`
    removeLabDirectory(paths)
  }
  const above = dirname(paths.directory)
  if (isReplaceableByOthers(above))
    return `any user can write to ${above}. Set XDG_RUNTIME_DIR to a folder that you own.`
  try {
    mkdirSync(above, { recursive: true, mode: 0o700 })
    // A recursive mkdir would accept a directory that another user has created since the check.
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
