import { existsSync, readFileSync } from 'node:fs'
import { request } from 'node:http'
import { dirname, join, resolve } from 'node:path'
import type { z } from 'zod'
import { apiErrorSchema } from '../api/errors.ts'
import { loadRoute } from '../api/load-route.ts'
import type { Route } from '../api/route.ts'
import type { ROUTES, RouteName } from '../api/routes.ts'
import { SOCKET_NAME } from '../api/socket-name.ts'
import { DEFAULT_CONFIG_FILES, DEFAULT_STATE_DIRECTORY, locateConfigFile } from '../config/locate.ts'
import { formatRootCommand } from '../core/format.ts'
import { parseJson } from '../core/json.ts'
import type { Failure, Result } from '../core/result.ts'
import { exchange } from '../io/http-client/exchange.ts'
import { lacksSudo } from '../io/process/in-path.ts'
import type { Cli } from './cli.ts'
import type { ExitStatus } from './exit-codes.ts'
import { isUnreadable, unreadableReplyFailure, withOrderOutcome } from './unreadable-reply.ts'

export type CliFailure = Failure<{ exit: ExitStatus }>
export type Reply<T> = Result<{ value: T }, CliFailure>

type RouteResponse<Name extends RouteName> = z.output<(typeof ROUTES)[Name]['response']>

export type CallOptions = {
  /** Replaces `:host` in the route's path. */
  readonly host?: string
  /** Replaces `:cluster` in the route's path. */
  readonly cluster?: string
  /** Replaces `:node` in the route's path. */
  readonly node?: string
  /** Replaces `:id` in the route's path. */
  readonly id?: number | string
  readonly query?: Readonly<Record<string, string | number | undefined>>
  readonly body?: unknown
  readonly timeoutMs?: number
}

const TIMEOUT_MS = 15_000
const MAX_RESPONSE_BYTES = 256 * 1024 * 1024
/** These routes use POST, but change nothing. */
const PREVIEW_ROUTES: readonly RouteName[] = ['planUpdate', 'planProof', 'rehearseUps']

/**
 * A client for the watchdog's control socket. Expected failures are returned as results with an error message instead
 * of being thrown.
 */
export class Client {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  async call<Name extends RouteName>(name: Name, options: CallOptions = {}): Promise<Reply<RouteResponse<Name>>> {
    const route = await loadRoute(name)
    const response = await this.#send(route.method, buildRequestPath(route.path, options), options)
    if (!response.ok) return response
    const { status, text } = response.value
    const body = parseJson(text)
    const reply = this.#parseReply(route, status, body) as Reply<RouteResponse<Name>>
    const isOrder = route.method === 'POST' && !PREVIEW_ROUTES.includes(name)
    return isOrder && isUnreadable(reply) ? withOrderOutcome(reply, route, status, body) : reply
  }

  #parseReply(route: Route, status: number, body: unknown): Reply<unknown> {
    if (body === undefined) return unreadableReplyFailure(this.path, 'its response is not JSON')
    if (status >= 400 && status !== route.refusalStatus) return this.#failureFromResponse(status, body)
    // Zod would compile a parser for each object, which takes longer than the one response that it is used for.
    const parsed = route.response.safeParse(body, { jitless: true })
    if (parsed.success) return { ok: true, value: parsed.data }
    const issue = parsed.error.issues[0]
    return unreadableReplyFailure(
      this.path,
      `${issue?.path.join('.') ?? ''}: ${issue?.message ?? 'unexpected response'}`,
    )
  }

  #failureFromResponse(status: number, body: unknown): CliFailure {
    const error = apiErrorSchema.safeParse(body)
    if (!error.success) return unreadableReplyFailure(this.path, `it returned status ${status}`)
    const exit = status === 503 ? 'unavailable' : status >= 500 ? 'software' : 'no'
    return { ok: false, exit, sentence: error.data.error.sentence }
  }

  async #send(method: string, path: string, options: CallOptions): Promise<Reply<{ status: number; text: string }>> {
    const body = options.body === undefined ? undefined : JSON.stringify(options.body)
    const headers = body === undefined ? {} : { 'content-type': 'application/json' }
    const open = () => request({ socketPath: this.path, method, path, headers, agent: false })
    const result = await exchange(open, {
      body,
      timeoutMs: options.timeoutMs ?? TIMEOUT_MS,
      maxBytes: MAX_RESPONSE_BYTES,
    })
    if (result.ok) return { ok: true, value: { status: result.incoming.statusCode ?? 0, text: result.text } }
    const code = result.cause === 'timeout' ? 'ETIMEDOUT' : result.cause === 'too-large' ? 'EMSGSIZE' : result.detail
    return connectionFailure(this.path, { code, message: result.cause })
  }
}

export function buildRequestPath(path: string, { host, cluster, node, id, query = {} }: CallOptions): string {
  const resolvedPath = path
    .replace(':host', encodeURIComponent(host ?? ''))
    .replace(':cluster', encodeURIComponent(cluster ?? ''))
    .replace(':node', encodeURIComponent(node ?? ''))
    .replace(':id', encodeURIComponent(id ?? ''))
  const queryParams = Object.entries(query).flatMap(([key, value]) => (value === undefined ? [] : [[key, `${value}`]]))
  return queryParams.length === 0
    ? resolvedPath
    : `${resolvedPath}?${new URLSearchParams(queryParams as [string, string][])}`
}

/**
 * Returns a client for the watchdog's control socket. If `allowLab` is false, it never falls back to the socket of a
 * running simulation (`lab`).
 */
export async function resolveClient(cli: Cli, allowLab = true): Promise<Result<{ client: Client }, CliFailure>> {
  const found = await resolveStateDirectory(cli, allowLab)
  return found.ok ? { ok: true, client: new Client(join(found.directory, SOCKET_NAME)) } : found
}

/** Turns a connection error on the control socket into a message for the user. */
export function connectionFailure(path: string, error: { code?: string; message: string }): CliFailure {
  switch (error.code) {
    case 'ENOENT':
    case 'ECONNREFUSED':
    case 'ENOTDIR':
      return {
        ok: false,
        exit: 'unavailable',
        sentence: `No watchdog is listening on ${path}: it is not running, or it uses a different state directory (specify --state-directory DIR or --config FILE).${setupHint(path)}`,
      }
    case 'EACCES':
    case 'EPERM':
      return {
        ok: false,
        exit: 'noPermission',
        sentence: `Permission denied for ${path}: use sudo, or add your user to the group that owns it.`,
      }
    case 'ETIMEDOUT':
      return {
        ok: false,
        exit: 'unavailable',
        sentence: `The watchdog on ${path} accepted the connection but is not responding: it is hung or very busy.`,
      }
    case 'ENAMETOOLONG':
    case 'EINVAL':
      return {
        ok: false,
        exit: 'usage',
        sentence: `${path} is too long for a socket path: choose a shorter state directory.`,
      }
    default:
      return {
        ok: false,
        exit: 'unavailable',
        sentence: `The watchdog on ${path} closed the connection in the middle of its response (${error.code ?? error.message}).`,
      }
  }
}

function setupHint(socket: string): string {
  const isUnconfigured = dirname(socket) === DEFAULT_STATE_DIRECTORY && !DEFAULT_CONFIG_FILES.some(existsSync)
  const command = formatRootCommand('proxmox-watchdog setup', lacksSudo())
  return isUnconfigured ? ` If it has no configuration yet, run \`${command}\`.` : ''
}

type StateDirectoryResult = Result<{ directory: string }, CliFailure>

/**
 * Finds the watchdog's state directory. The first available source is used:
 * 1. `--state-directory`.
 * 2. The simulation selected with `--lab`, if `allowLab` is set.
 * 3. `stateDirectory` in the configuration file.
 * 4. The STATE_DIRECTORY environment variable.
 * 5. The default directory, if a configuration file was found or the directory contains a control socket.
 * 6. This user's running simulation, if `allowLab` is set.
 * 7. The default directory.
 *
 * An unreadable configuration file is ignored unless the user specified its path.
 */
export async function resolveStateDirectory(cli: Cli, allowLab = true): Promise<StateDirectoryResult> {
  const { stateDirectory: directoryOption, config, lab } = cli.globalOptions()
  if (directoryOption !== undefined) return { ok: true, directory: resolve(directoryOption) }
  if (lab !== undefined && allowLab) return resolveLabStateDirectory(cli)
  const located = locateConfigFile(config, cli.env, existsSync)
  if (located.kind !== 'none') {
    const result = await readStateDirectory(located.file)
    if ('directory' in result && result.directory !== undefined) return { ok: true, directory: result.directory }
    if ('sentence' in result && located.kind === 'named') {
      return { ok: false, exit: 'configuration', sentence: result.sentence }
    }
  }
  // systemd may pass a colon-separated list. The first entry is used.
  const fromSystemd = cli.env.STATE_DIRECTORY?.split(':')[0]
  if (fromSystemd) return { ok: true, directory: resolve(fromSystemd) }
  if (located.kind !== 'none' || existsSync(join(DEFAULT_STATE_DIRECTORY, SOCKET_NAME))) {
    return { ok: true, directory: DEFAULT_STATE_DIRECTORY }
  }
  if (!allowLab) return { ok: true, directory: DEFAULT_STATE_DIRECTORY }
  const found = await resolveLabStateDirectory(cli)
  return found.ok ? found : { ok: true, directory: DEFAULT_STATE_DIRECTORY }
}

async function resolveLabStateDirectory(cli: Cli): Promise<StateDirectoryResult> {
  const { selectLab } = await import('./select-lab.ts')
  const found = await selectLab(cli, ({ state }) => join(state, SOCKET_NAME))
  return found.ok ? { ok: true, directory: found.paths.state } : found
}

/** Reads only `stateDirectory` from the file, so that errors elsewhere in it do not prevent reaching the watchdog. */
async function readStateDirectory(file: string): Promise<{ directory: string | undefined } | { sentence: string }> {
  const { decodeText, decodeTextStrictly } = await import('../config/text-encoding.ts')
  let bytes: Buffer
  try {
    bytes = readFileSync(file)
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code ?? 'unknown'
    return { sentence: `Could not read the configuration file ${file} (${reason}).` }
  }
  const text = decodeText(bytes)
  // A wrong encoding matters only if it may hide the key or change its value.
  const decoded = /\0|^[^#\n]*stateDirectory[^#\n]*\uFFFD/m.test(text) ? decodeTextStrictly(bytes) : undefined
  if (decoded?.ok === false) return { sentence: `Could not read the configuration file ${file}: ${decoded.sentence}.` }
  // Skip the YAML parser if the file does not mention the key, because loading the parser takes longer than most
  // commands.
  if (!text.includes('stateDirectory')) return { directory: undefined }
  const { parseDocument } = await import('yaml')
  const document = parseDocument(text)
  // If the file is not valid YAML, parse it again without invisible characters, as the daemon does.
  const { normalizePastedText } = await import('../config/typos/normalize.ts')
  const value = (document.errors.length === 0 ? document : parseDocument(normalizePastedText(text))).get(
    'stateDirectory',
  )
  return { directory: typeof value === 'string' && value !== '' ? resolve(dirname(file), value) : undefined }
}
