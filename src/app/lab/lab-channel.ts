import { writeFileSync } from 'node:fs'
import { ChannelServer } from '../../lab/servers/channels/channel-server.ts'
import { DiscordEmulator } from '../../lab/servers/channels/discord.ts'

/**
 * The commands that control the lab's Discord emulator. Each value is a pair of the emulator mode to set and the
 * confirmation message.
 */
export const CHANNEL_COMMANDS = {
  'discord-down': ['reset', 'Discord is down: it resets every connection.'],
  'discord-ratelimit': ['ratelimit', 'Discord now rejects every message with a rate limit error.'],
  'discord-up': ['up', 'Discord is up again.'],
} as const
export type ChannelCommand = keyof typeof CHANNEL_COMMANDS

/** A message that was posted or edited in the lab's Discord channel. */
export type ChannelUpdate = { readonly kind: 'posted' | 'changed'; readonly text: string; readonly body: string }

/**
 * The lab's main notification channel: a Discord emulator on loopback that validates requests as strictly as the real
 * service.
 */
export class LabChannel {
  readonly #discord: DiscordEmulator
  readonly #server: ChannelServer
  readonly #headlines = new Map<string, string>()

  private constructor(discord: DiscordEmulator, server: ChannelServer) {
    this.#discord = discord
    this.#server = server
  }

  static async open(address: string): Promise<LabChannel> {
    const discord = new DiscordEmulator()
    return new LabChannel(discord, await ChannelServer.open(discord, address))
  }

  /** Writes the webhook URL to a private file, because the URL is a secret. */
  writeWebhookUrlFile(file: string): void {
    writeFileSync(file, `${this.webhookUrl}\n`, { mode: 0o600 })
  }

  get webhookUrl(): string {
    return `${this.#server.url}${this.#discord.path}`
  }

  get address(): string {
    return this.#server.url
  }

  applyCommand(command: ChannelCommand): { readonly ok: true; readonly sentence: string } {
    const [mode, sentence] = CHANNEL_COMMANDS[command]
    this.#server.mode = mode
    return { ok: true, sentence }
  }

  /** Calls `report` for each new or edited message. Returns a function that unsubscribes. */
  onChannelUpdate(report: (update: ChannelUpdate) => void): () => void {
    return this.#server.watch(() => {
      for (const { id, content, embeds } of this.#discord.messages) {
        const previousText = this.#headlines.get(id)
        const text = content === '' ? embeds.map(({ title = '' }) => title).join(' / ') : content.replaceAll('**', '')
        // Skip messages whose headline has not changed, even if other parts were edited.
        if (text === previousText) continue
        this.#headlines.set(id, text)
        const body = embeds.flatMap(({ description }) => description ?? []).join('\n')
        report({ kind: previousText === undefined ? 'posted' : 'changed', text, body })
      }
    })
  }

  stop(): Promise<void> {
    return this.#server.stop()
  }
}
