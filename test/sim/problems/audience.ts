import { lookUpDriver, REGISTRIES } from '../../../src/app/registry.ts'
import type { Message } from '../../../src/core/alerts/message.ts'
import { plainText, titleLine } from '../../../src/drivers/channels/format.ts'
import type { Notifier, SendRequest } from '../../../src/ports/notifier.ts'
import type { Site } from '../together/site.ts'

/** Two channels that can edit, one that cannot, one that can withdraw, and one for programs. */
const EDITS = { discord: true, telegram: true, slack: false, ntfy: 'end', webhook: false } as const
export type ChannelName = keyof typeof EDITS

export type Arrival = {
  readonly channel: ChannelName
  readonly atMs: number
  readonly how: 'post' | 'edit' | 'withdrawal'
  /** The number of the post on its channel, from 1. */
  readonly post: number
  readonly message: Message
  readonly text: string
}

/** Returns the configuration of the channels, with these settings under `alerts`. */
export function settingsWith(alerts: object = {}) {
  return {
    http: { url: 'https://watchdog.example' },
    alerts: { sender: 'watchdog', drill: { every: '0s' }, ...alerts },
    channels: [
      { name: 'discord', type: 'discord', webhook: { env: 'TOKEN' } },
      { name: 'slack', type: 'slack', webhook: { env: 'TOKEN' } },
      { name: 'ntfy', type: 'ntfy', topic: 'lab' },
      { name: 'webhook', type: 'webhook', url: { env: 'TOKEN' } },
    ],
  }
}

/** Stands in for the notification services, and records what their readers see. */
export class Audience {
  readonly arrivals: Arrival[] = []
  /** While this is set, every service fails in a way that is worth a retry. */
  isUnreachable = false

  listen(site: Site): void {
    for (const type of Object.keys(EDITS) as ChannelName[]) {
      const driver = lookUpDriver(REGISTRIES.channels, type)
      const notifier: Notifier = {
        ...{ name: type, type, edits: EDITS[type] },
        send: async (request) => this.#take(type, request, site.time.nowMs),
        close: async () => {},
      }
      site.watchdog.replace(driver, 'create', async () => notifier)
    }
  }

  on(channel: ChannelName, how?: Arrival['how']): readonly Arrival[] {
    return this.arrivals.filter((each) => each.channel === channel && (how ?? each.how) === each.how)
  }

  /** Returns the posts of a channel as they read at a time, after the edits until then. */
  screen(channel: ChannelName, atMs = Number.POSITIVE_INFINITY): readonly Arrival[] {
    const shown = this.on(channel).filter((each) => each.atMs <= atMs && each.how !== 'withdrawal')
    return [...new Map(shown.map((each) => [each.post, each])).values()]
  }

  #take(
    channel: ChannelName,
    { message, edit, isSilentEdit }: SendRequest,
    atMs: number,
  ): Awaited<ReturnType<Notifier['send']>> {
    if (this.isUnreachable)
      return {
        ok: false,
        code: 'unreachable',
        sentence: 'The service does not respond.',
        retryAdvice: 'later',
        mayHaveArrived: false,
      }
    const inUtc = { ...message, timeZone: undefined }
    const common = { channel, atMs, message, text: `${titleLine(inUtc)}\n${plainText(inUtc)}` }
    const edits = EDITS[channel]
    if (edit !== undefined)
      this.arrivals.push({ ...common, how: edits === true ? 'edit' : 'withdrawal', post: Number(edit) })
    if (edit !== undefined && (edits === true || isSilentEdit === true)) return { ok: true, ref: edit }
    const post = this.on(channel, 'post').length + 1
    this.arrivals.push({ ...common, how: 'post', post })
    return { ok: true, ref: edits === false ? undefined : String(post) }
  }
}
