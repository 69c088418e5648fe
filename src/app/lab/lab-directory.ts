import { lstatSync, mkdirSync, rmSync, type Stats, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join, relative, sep } from 'node:path'

/** Labs at once on one machine, whoever runs them: each has a network of loopback of its own. */
export const MAX_LABS = 9

/** Where a lab of this user lives, by the number that it has on this machine. */
export function labDirectory(env: NodeJS.ProcessEnv = process.env, number = 1): string {
  const base = env.XDG_RUNTIME_DIR
  const suffix = number === 1 ? '' : `-${number}`
  return base === undefined || base === ''
    ? join(tmpdir(), `proxmox-watchdog-lab-${self()}${suffix}`)
    : join(base, `proxmox-watchdog-lab${suffix}`)
}

export type LabsFound = {
  /** Numbers of this user's labs that run, the lowest first. */
  readonly running: readonly number[]
  /** Why what lies in the place of a lab is not believed. */
  readonly foreign: readonly string[]
}

/**
 * The labs of this user that answer on the socket asked for. Nobody talks to what another user put in the place of one.
 */
export async function runningLabs(
  env: NodeJS.ProcessEnv,
  socketOf: (paths: LabPaths) => string = ({ socket }) => socket,
): Promise<LabsFound> {
  const running: number[] = []
  const foreign: string[] = []
  for (let number = 1; number <= MAX_LABS; number++) {
    const paths = labPaths(labDirectory(env, number))
    const found = lookForLab(paths, socketOf(paths))
    if (!found.there) continue
    if (found.foreign !== undefined) foreign.push(found.foreign)
    else if (await answers(socketOf(paths))) running.push(number)
  }
  return { running, foreign }
}

function answers(socket: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = connect(socket)
    probe.once('connect', () => {
      probe.destroy()
      resolve(true)
    })
    probe.once('error', () => resolve(false))
  })
}

function self(): number {
  return process.geteuid?.() ?? 0
}

export type LabPaths = {
  readonly directory: string
  readonly state: string
  readonly password: string
  readonly webhook: string
  readonly apiToken: string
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
    upsPassword: join(directory, 'ups-password'),
    configuration: join(directory, 'proxmox-watchdog.yaml'),
    socket: join(directory, 'lab.sock'),
  }
}

/** Whether something of a lab is there; `foreign` is why it is not believed, as a sentence. */
export type LabFound = { readonly there: false } | { readonly there: true; readonly foreign?: string }

const OTHERS_WRITE = 0o022
const STICKY = 0o1000

/**
 * Looks at a socket of the lab before anybody talks to it. The name of the folder is no secret, and below /tmp any user can
 * make it first: what answers there is ours only where the folder, all on the way to the socket and the socket itself are.
 */
export function lookForLab({ directory }: LabPaths, socket: string): LabFound {
  const open = isOpen(dirname(directory))
  const steps = relative(directory, socket).split(sep)
  let path = directory
  for (const [index, step] of ['', ...steps].entries()) {
    path = join(path, step)
    const found = look(path)
    if (found === undefined) return { there: false }
    const isLast = index === steps.length
    const trouble = open ? `anybody can write to ${dirname(directory)}` : strangeness(found, isLast)
    if (trouble !== undefined) return { there: true, foreign: foreignSentence(directory, path, trouble) }
  }
  return { there: true }
}

/** Whoever can write there can put another folder in the place of ours; below /tmp the sticky bit keeps them from that. */
function isOpen(directory: string): boolean {
  const found = look(directory)
  return found !== undefined && (found.mode & OTHERS_WRITE) !== 0 && (found.mode & STICKY) === 0
}

function look(path: string): Stats | undefined {
  try {
    return lstatSync(path)
  } catch {
    return undefined
  }
}

function strangeness(found: Stats, isSocket: boolean): string | undefined {
  if (found.isSymbolicLink()) return 'it is a symbolic link'
  if (found.uid !== self()) return `it belongs to another user (${found.uid})`
  if (isSocket) return found.isSocket() ? undefined : 'it is not a socket'
  if (!found.isDirectory()) return 'it is not a folder'
  return (found.mode & OTHERS_WRITE) === 0 ? undefined : 'others can write to it'
}

function foreignSentence(directory: string, path: string, trouble: string): string {
  const where = path === directory ? directory : `${path}, in the folder of the lab,`
  return `${where} cannot be trusted: ${trouble}. It is ignored.`
}

/** Why a lab cannot have this folder: somebody else made it. */
export function inTheWay({ directory }: LabPaths): string | undefined {
  const found = look(directory)
  if (found === undefined || (!found.isSymbolicLink() && found.uid === self())) return undefined
  return `${directory} is in the way: ${strangeness(found, false)}.`
}

/**
 * A fresh directory, readable by this user only. Answers why there can be none: one that somebody else made is neither
 * removed nor written to.
 */
export function prepareLabDirectory(paths: LabPaths, password: string): string | undefined {
  const found = look(paths.directory)
  if (found !== undefined) {
    const trouble = found.isSymbolicLink() || found.uid !== self() ? strangeness(found, false) : undefined
    if (trouble !== undefined)
      return `${paths.directory} cannot be trusted: ${trouble}. Remove it, or set XDG_RUNTIME_DIR.`
    removeLabDirectory(paths)
  }
  const above = dirname(paths.directory)
  if (isOpen(above)) return `anybody can write to ${above}. Set XDG_RUNTIME_DIR to a folder of yours.`
  try {
    mkdirSync(above, { recursive: true, mode: 0o700 })
    // Not recursive: that would take one that was made in between.
    mkdirSync(paths.directory, { mode: 0o700 })
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return `${paths.directory} cannot be made (${code}). Set XDG_RUNTIME_DIR to a folder of yours, or unset it.`
  }
  writeFileSync(paths.password, `${password}\n`, { mode: 0o600 })
  return undefined
}

/** What is not ours stays. */
export function removeLabDirectory(paths: LabPaths): void {
  if (look(paths.directory)?.uid === self()) rmSync(paths.directory, { recursive: true, force: true })
}
