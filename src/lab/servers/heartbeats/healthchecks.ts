import { randomUUID } from 'node:crypto'
import type { ChannelEmulator, ChannelReply, ChannelRequest } from '../channels/channel-server.ts'

export type LabCheck = {
  readonly uuid: string
  readonly slug: string
  /** The status is `new` until the first success or failure ping. */
  status: 'new' | 'up' | 'down'
  /** The run ID (`rid`) of the job run in progress, or an empty string if that run has no ID. */
  startedRun: string | undefined
  readonly pings: LabPing[]
}

export type LabPing = {
  readonly action: 'success' | 'start' | 'fail' | 'log'
  readonly body: string
  readonly rid: string | undefined
  readonly atMs: number
}

export type HealthchecksOptions = {
  readonly pingKey: string
  /** The number of body bytes that the server stores. If it is undefined, the server announces no limit. */
  readonly bodyLimit: number | undefined
  /**
   * Whether errors return 200 with `OK (not found)` or `OK (rate limited)`, as the hosted service and older servers do.
   */
  readonly saysOkAnyway: boolean
  readonly nowMs: () => number
}

const UUID_PATTERN = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/
const MAX_PINGS_PER_MINUTE = 5
const MINUTE_MS = 60_000

/**
 * Emulates the ping API of Healthchecks (https://healthchecks.io/docs/http_api/). It returns 200 on success, 201 if the
 * ping created the check, 400 for a malformed URL, 404 for an unknown check and 409 for an ambiguous slug. It records
 * at most five pings per minute for each check.
 */
export class HealthchecksEmulator implements ChannelEmulator {
  readonly name = 'healthchecks'
  readonly checks: LabCheck[] = []
  readonly #options: HealthchecksOptions

  constructor(options: HealthchecksOptions) {
    this.#options = options
  }

  addCheck(uuid: string, slug: string): LabCheck {
    const check: LabCheck = { uuid, slug, status: 'new', startedRun: undefined, pings: [] }
    this.checks.push(check)
    return check
  }

  reply(request: ChannelRequest): ChannelReply {
    const place = parsePingPath(request.path)
    const rid = request.query.get('rid') ?? undefined
    if (place === undefined) return textReply(400, 'invalid url format')
    if (rid !== undefined && !UUID_PATTERN.test(rid)) return textReply(400, 'invalid uuid format')
    const found = this.#findChecks(place)
    if (found.length > 1) return textReply(409, 'ambiguous slug')
    let [check] = found
    const made = check === undefined && this.#canCreateCheck(place, request)
    if (made) check = this.addCheck(randomUUID(), place.slug ?? '')
    if (check === undefined) return this.#errorReply(404, 'not found')
    const atMs = this.#options.nowMs()
    if (check.pings.filter((ping) => ping.atMs > atMs - MINUTE_MS).length >= MAX_PINGS_PER_MINUTE) {
      return this.rateLimited()
    }
    const body = Buffer.from(request.text).subarray(0, this.#options.bodyLimit).toString('utf8')
    this.#recordPing(check, { action: place.action, body: request.method === 'POST' ? body : '', rid, atMs })
    return { ...textReply(made ? 201 : 200, made ? 'Created' : 'OK'), headers: this.#responseHeaders() }
  }

  rateLimited(): ChannelReply {
    return this.#errorReply(429, 'rate limited')
  }

  #errorReply(status: number, word: string): ChannelReply {
    return this.#options.saysOkAnyway ? textReply(200, `OK (${word})`) : textReply(status, word)
  }

  #responseHeaders(): Record<string, string> {
    const { bodyLimit } = this.#options
    const headers = { 'content-type': 'text/plain', 'access-control-allow-origin': '*' }
    return bodyLimit === undefined ? headers : { ...headers, 'ping-body-limit': String(bodyLimit) }
  }

  #findChecks({ uuid, pingKey, slug }: PingTarget): LabCheck[] {
    if (uuid !== undefined) return this.checks.filter((check) => check.uuid === uuid)
    return pingKey === this.#options.pingKey ? this.checks.filter((check) => check.slug === slug) : []
  }

  #canCreateCheck({ uuid, pingKey }: PingTarget, { query }: ChannelRequest): boolean {
    return uuid === undefined && pingKey === this.#options.pingKey && query.get('create') === '1'
  }

  /**
   * Records a ping. If a success ping has a different run ID than the start ping, the job run stays open, so the real
   * service would mark the check as down after its grace time.
   */
  #recordPing(check: LabCheck, ping: LabPing): void {
    check.pings.push(ping)
    const { action, rid } = ping
    if (action === 'start') check.startedRun = rid ?? ''
    else if (action !== 'log') {
      check.status = action === 'fail' ? 'down' : 'up'
      if (rid === undefined || action === 'fail' || check.startedRun === rid) check.startedRun = undefined
    }
  }
}

type PingTarget = {
  readonly uuid?: string
  readonly pingKey?: string
  readonly slug?: string
  readonly action: LabPing['action']
}

/**
 * Parses `/<uuid>` or `/<ping key>/<slug>`. The path may start with `/ping`, and may end with `/start`, `/fail`, `/log`
 * or an exit status.
 */
function parsePingPath(path: string): PingTarget | undefined {
  const parts = path
    .replace(/^\/ping(?=\/)/, '')
    .split('/')
    .slice(1)
  const [first = '', second = ''] = parts
  const byUuid = UUID_PATTERN.test(first)
  const action = parsePingAction(parts.slice(byUuid ? 1 : 2))
  if (action === undefined) return undefined
  if (byUuid) return { uuid: first, action }
  if (!/^[\w-]{22}$/.test(first) || !/^[a-z0-9_-]+$/.test(second)) return undefined
  return { pingKey: first, slug: second, action }
}

function parsePingAction(rest: readonly string[]): LabPing['action'] | undefined {
  const [word, ...more] = rest
  if (more.length > 0) return undefined
  if (word === undefined) return 'success'
  if (word === 'start' || word === 'fail' || word === 'log') return word
  if (!/^\d{1,3}$/.test(word) || Number(word) > 255) return undefined
  return Number(word) === 0 ? 'success' : 'fail'
}

function textReply(status: number, body: string): ChannelReply {
  return { status, headers: { 'content-type': 'text/plain' }, body }
}
