import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Alerting, WebhookAuth } from '../../ports/alerting.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { RawHandler } from '../listen.ts'
import { alertHook } from './alert-hook.ts'
import { fromAlertmanager } from './alertmanager.ts'
import { fromGeneric } from './generic.ts'
import { heartbeatHook } from './heartbeat-hook.ts'
import {
  errorReply,
  type Hook,
  type HookCall,
  type HookReply,
  type OversizedBody,
  sendReply,
  unavailableReply,
} from './hook.ts'
import { fromProxmox } from './proxmox.ts'
import { readBody } from './read-body.ts'
import { relayHook } from './relay-hook.ts'

export type HookServerOptions = {
  readonly daemon: Daemon
  /**
   * Returns the current webhook credentials and limits. It is called for each request, so that a reload takes effect.
   */
  readonly gate: () => WebhookAuth
  /** Called with each internal error that caused an HTTP 500 response. */
  readonly onFault?: ((error: unknown) => void) | undefined
  /** Called with a log message that names a rejected client. */
  readonly onNotice?: ((sentence: string) => void) | undefined
}

const HEARTBEAT_PATH_PREFIX = '/heartbeats/'
const HOOK_PATH_PREFIXES = ['/hooks/', HEARTBEAT_PATH_PREFIX, '/relay/']
const HOOKS = new Map<string, Hook>([
  ['/hooks/alertmanager', alertHook('alertmanager', fromAlertmanager, { comesAgain: true })],
  ['/hooks/proxmox', alertHook('proxmox', fromProxmox, { comesAgain: false })],
  ['/hooks/generic', alertHook('generic', fromGeneric, { comesAgain: false })],
  ['/relay/states', relayHook],
])
/** These HTTP methods never carry a payload. */
const BODYLESS_METHODS = ['HEAD', 'OPTIONS']
const AUTH_CHALLENGE = 'Bearer realm="proxmox-watchdog", Basic realm="proxmox-watchdog"'

/**
 * Serves the hooks directly on Node's HTTP server. Alertmanager can send thousands of requests per second, and a web
 * framework would spend more time on each than the disk does. Hooks never redirect, and no body is read before its
 * sender is authenticated.
 */
export function serveHooks(parts: HookServerOptions): RawHandler {
  const refused = new RejectedClientLog(parts.onNotice)
  return (incoming, outgoing) => {
    if (!isHookRequest(incoming)) return false
    void serve(parts, refused, incoming, outgoing)
    return true
  }
}

export function isHookRequest({ url = '' }: IncomingMessage): boolean {
  return HOOK_PATH_PREFIXES.some((prefix) => url.startsWith(prefix))
}

async function serve(
  parts: HookServerOptions,
  refused: RejectedClientLog,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
): Promise<void> {
  let reply: HookReply | undefined
  try {
    const { hook, call } = routeHookRequest(incoming.url ?? '', incoming)
    if (hook === undefined) reply = errorReply('not-found', 'There is no such hook; see docs/hooks.md for the list.')
    else {
      reply = await handleHookRequest(parts, hook, call, incoming)
      for (const result of reply?.counts ?? []) parts.daemon.alerting?.countHook(hook.label, result)
      const why = reply?.refusesCaller
      if (why !== undefined) refused.note(hook.label, call, why, parts.daemon.now().monoMs)
    }
  } catch (error) {
    parts.onFault?.(error)
    reply = errorReply('internal', 'Internal error; the watchdog’s log has the details.')
  }
  if (reply !== undefined) sendReply(outgoing, reply)
}

/** Handles a hook request and returns its reply, or undefined if the client disconnected. */
async function handleHookRequest(
  { daemon, gate }: HookServerOptions,
  hook: Hook,
  call: HookCall,
  incoming: IncomingMessage,
): Promise<HookReply | undefined> {
  const currentGate = gate()
  const admitted = hook.admits(currentGate, call)
  if (admitted === undefined) return { ...errorReply('not-found', hook.closed), refusesCaller: hook.closed }
  const { alerting } = daemon
  const taking = (bytes: Buffer, excess?: OversizedBody) => {
    return { alerting: alerting as Alerting, nowMs: daemon.now().wallMs, call, bytes, excess }
  }
  const method = incoming.method ?? ''
  if (!hook.methods.includes(method)) {
    if (admitted && alerting !== undefined && !BODYLESS_METHODS.includes(method)) {
      const why = `The request used ${method}, so its body was not read: the method is wrong, or a redirect changed it`
      await hook.lost?.(taking(Buffer.alloc(0)), why, true)
    }
    const allow = hook.methods.join(', ')
    return errorReply('method-not-allowed', `Only ${allow} is allowed here.`, 'invalid', { allow })
  }
  if (!admitted) {
    const sentence = 'The token or password is missing or wrong.'
    const reply = errorReply('unauthorized', sentence, 'unauthorized', { 'www-authenticate': AUTH_CHALLENGE })
    return { ...reply, refusesCaller: sentence }
  }
  if (alerting === undefined) return unavailableReply('Alerting is not running in this watchdog.')
  const maxBytes = hook.maxBodyBytes ?? currentGate.maxBodyBytes
  const { kind, bytes, size, skipped } = await readBody(incoming, maxBytes)
  if (kind === 'gone') {
    if (bytes.length > 0) await hook.lost?.(taking(bytes), 'The request was cut off', false)
    return undefined
  }
  return hook.take(taking(bytes, kind === 'too-large' ? { size, maxBytes, skipped } : undefined))
}

function routeHookRequest(
  url: string,
  { headers, socket }: IncomingMessage,
): { readonly hook: Hook | undefined; readonly call: HookCall } {
  const mark = url.indexOf('?')
  const whole = mark < 0 ? url : url.slice(0, mark)
  // A trailing slash is ignored, because a redirect to the canonical path would lose the body.
  const path = whole.endsWith('/') ? whole.slice(0, -1) : whole
  const name = path.startsWith(HEARTBEAT_PATH_PREFIX)
    ? decodeSegment(path.slice(HEARTBEAT_PATH_PREFIX.length))
    : undefined
  const token = mark < 0 ? undefined : (new URLSearchParams(url.slice(mark + 1)).get('token') ?? undefined)
  return {
    hook: name === undefined ? HOOKS.get(path) : heartbeatHook,
    call: {
      name: name ?? '',
      authorization: headers.authorization,
      token,
      form: { type: headers['content-type'] },
      from: socket.remoteAddress?.replace('::ffff:', ''),
      agent: headers['user-agent'],
    },
  }
}

/** Decodes one path segment. Returns undefined if it is empty, contains a slash or is malformed. */
function decodeSegment(part: string): string | undefined {
  if (part === '' || part.includes('/')) return undefined
  try {
    return decodeURIComponent(part)
  } catch {
    return undefined
  }
}

const HOUR_MS = 3_600_000
/** Anyone who can reach the port can cause a rejection, so the number of log messages is limited. */
const MAX_LOGS_PER_HOUR = 50

/**
 * Logs each rejected hook client once an hour. The rejected payload is lost, and most senders never show the response
 * to a person.
 */
class RejectedClientLog {
  readonly #onNotice: ((sentence: string) => void) | undefined
  #loggedClients = new Set<string>()
  #windowStartMs = Number.NEGATIVE_INFINITY

  constructor(onNotice: ((sentence: string) => void) | undefined) {
    this.#onNotice = onNotice
  }

  note(hook: string, { from = 'an unknown client' }: HookCall, why: string, nowMs: number): void {
    if (nowMs - this.#windowStartMs >= HOUR_MS) {
      this.#loggedClients = new Set()
      this.#windowStartMs = nowMs
    }
    const caller = `${hook} ${from} ${why}`
    if (this.#loggedClients.has(caller) || this.#loggedClients.size >= MAX_LOGS_PER_HOUR) return
    this.#loggedClients.add(caller)
    this.#onNotice?.(`Rejected a request from ${from} to the ${hook} hook: ${why}`)
  }
}
