import type {
  ChannelEmulator,
  ChannelReply,
  ChannelRequest,
} from '../../../../src/lab/servers/channels/channel-server.ts'

export type LabPush = { readonly up: boolean; readonly msg: string; readonly ping: number | undefined }

const MAX_PING_MS = 86_400_000

const GRACE_PERIOD_MS = 1_000

/**
 * Reports whether a monitor would have gone down between the first push and `untilMs`, assuming no retries. `pushesMs`
 * holds the times of the successful pushes. A monitor goes down if no push arrives within its interval plus one second
 * (`bufferTime` in server/model/monitor.js of Uptime Kuma 2.5.3).
 */
export function hasMissedPushDeadline(pushesMs: readonly number[], intervalMs: number, untilMs: number): boolean {
  return pushesMs.some((atMs, index) => (pushesMs[index + 1] ?? untilMs) - atMs > intervalMs + GRACE_PERIOD_MS)
}

/** Emulates the push monitors of Uptime Kuma 2 (`/api/push/<token>`). */
export class UptimeKumaEmulator implements ChannelEmulator {
  readonly name = 'uptime-kuma'
  /**
   * The monitors, keyed by push token. A push to a paused monitor gets the same response as a push with an unknown
   * token.
   */
  readonly monitors = new Map<string, { active: boolean; readonly pushes: LabPush[] }>()
  /** The HTTP status of every error of a push. It is normally 404, but some versions return 500. */
  errorStatus = 404
  isDatabaseBusy = false

  reply({ path, query }: ChannelRequest): ChannelReply {
    const token = /^\/api\/push\/([^/]+)$/.exec(path)?.[1]
    if (token === undefined) return { status: 404, headers: { 'content-type': 'text/html' }, body: '<html></html>' }
    if (this.isDatabaseBusy) return jsonReply(this.errorStatus, { ok: false, msg: 'SQLITE_BUSY: database is locked' })
    const monitor = this.monitors.get(token)
    if (!monitor?.active) return jsonReply(this.errorStatus, { ok: false, msg: 'Monitor not found or not active.' })
    const ping = query.get('ping') || undefined
    const pingMs = ping === undefined ? undefined : Number(ping)
    if (pingMs !== undefined && !(pingMs >= 0 && pingMs <= MAX_PING_MS)) {
      return jsonReply(400, { ok: false, msg: `Invalid ping value: ${ping}` })
    }
    monitor.pushes.push({ up: (query.get('status') || 'up') === 'up', msg: query.get('msg') || 'OK', ping: pingMs })
    return jsonReply(200, { ok: true })
  }

  rateLimitReply(): ChannelReply {
    return jsonReply(429, { ok: false, msg: 'Too many requests, try again later.' })
  }
}

function jsonReply(status: number, value: unknown): ChannelReply {
  return { status, headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) }
}
