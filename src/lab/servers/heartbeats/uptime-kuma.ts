import type { ChannelEmulator, ChannelReply, ChannelRequest } from '../channels/channel-server.ts'

export type LabPush = { readonly up: boolean; readonly msg: string; readonly ping: number | undefined }

const MAX_PING_MS = 86_400_000

const BUFFER_MS = 1_000

/**
 * Reports whether a monitor without retries would have been marked as down between the first of these successful pushes
 * and `untilMs`. That happens if no push arrives for its interval plus one second (`bufferTime` in
 * server/model/monitor.js of Uptime Kuma 2.5.3).
 */
export function wasDown(pushesMs: readonly number[], intervalMs: number, untilMs: number): boolean {
  return pushesMs.some((atMs, index) => (pushesMs[index + 1] ?? untilMs) - atMs > intervalMs + BUFFER_MS)
}

/** Emulates the push monitors of Uptime Kuma 2 (`/api/push/<token>`). */
export class UptimeKumaEmulator implements ChannelEmulator {
  readonly name = 'uptime-kuma'
  /** The monitors by token. A paused monitor responds as if it did not exist. */
  readonly monitors = new Map<string, { active: boolean; readonly pushes: LabPush[] }>()
  /** The HTTP status for an unknown token. It is normally 404, but some versions return 500. */
  unknownStatus = 404

  reply({ path, query }: ChannelRequest): ChannelReply {
    const token = /^\/api\/push\/([^/]+)$/.exec(path)?.[1]
    if (token === undefined) return { status: 404, headers: { 'content-type': 'text/html' }, body: '<html></html>' }
    const monitor = this.monitors.get(token)
    if (!monitor?.active) return json(this.unknownStatus, { ok: false, msg: 'Monitor not found or not active.' })
    const ping = query.get('ping') || undefined
    const pingMs = ping === undefined ? undefined : Number(ping)
    if (pingMs !== undefined && !(pingMs >= 0 && pingMs <= MAX_PING_MS)) {
      return json(400, { ok: false, msg: `Invalid ping value: ${ping}` })
    }
    monitor.pushes.push({ up: (query.get('status') || 'up') === 'up', msg: query.get('msg') || 'OK', ping: pingMs })
    return json(200, { ok: true })
  }

  rateLimited(): ChannelReply {
    return json(429, { ok: false, msg: 'Too many requests, try again later.' })
  }
}

function json(status: number, value: unknown): ChannelReply {
  return { status, headers: { 'content-type': 'application/json' }, body: JSON.stringify(value) }
}
