import type { ChannelEmulator, ChannelReply, ChannelRequest } from '../channels/channel-server.ts'

export type LabCheckIn = { readonly ok: boolean; readonly message: string }

const MAX_MESSAGE = 256

/**
 * Emulates Dead Man's Snitch. Clients check in at `/<token>?m=MESSAGE&s=STATUS`; a missing, empty or zero status means
 * success.
 */
export class DeadMansSnitchEmulator implements ChannelEmulator {
  readonly name = 'dead-mans-snitch'
  readonly snitches = new Map<string, LabCheckIn[]>()

  reply({ path, query }: ChannelRequest): ChannelReply {
    const checkIns = this.snitches.get(path.slice(1))
    if (checkIns === undefined) return plain(404, 'Not Found')
    const status = query.get('s') ?? ''
    checkIns.push({ ok: status === '' || status === '0', message: (query.get('m') ?? '').slice(0, MAX_MESSAGE) })
    return plain(202, 'Got it, thanks!')
  }

  rateLimited(): ChannelReply {
    return { ...plain(429, 'Too Many Requests'), headers: { 'content-type': 'text/plain', 'retry-after': '30' } }
  }
}

function plain(status: number, body: string): ChannelReply {
  return { status, headers: { 'content-type': 'text/plain' }, body }
}
