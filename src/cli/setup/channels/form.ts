import type { Dialogue } from '../dialogue.ts'
import { findTelegramChat } from './telegram.ts'

const ADDRESS_QUESTION = 'Discord webhook, Slack webhook or ntfy topic URL'
const WEB_SERVICES = [
  { value: 'ntfy', label: 'ntfy' },
  { value: 'discord', label: 'Discord' },
  { value: 'slack', label: 'Slack or a Slack-compatible service' },
  { value: 'webhook', label: 'A custom webhook', hint: 'receives JSON' },
] as const
const OTHER_CHANNELS = [
  { value: 'none', label: 'No, skip this' },
  { value: 'email', label: 'E-mail' },
  { value: 'telegram', label: 'Telegram' },
  { value: 'gotify', label: 'Gotify' },
  { value: 'pushover', label: 'Pushover' },
] as const
type WebService = (typeof WEB_SERVICES)[number]['value']
type OtherChannel = (typeof OTHER_CHANNELS)[number]['value']

export type ChannelAnswer = {
  /** The channel's URL, which is a secret. It is empty if no channel is wanted. */
  readonly address: string
  /** The service behind an HTTP address. Any other address names its service in its scheme. */
  readonly type?: WebService
}

type KnownServers = {
  readonly telegramApiUrl?: string
  /** An address on this server is taken for an ntfy topic. */
  readonly ntfyServer?: string
}

/** Asks for a channel, and keeps the answers so that they can be corrected. */
export class ChannelForm {
  /** Set if the owner has said that another program reads the Telegram bot's updates. */
  isBotShared = false
  readonly #dialogue: Dialogue
  readonly #servers: KnownServers
  readonly #answersByQuestion = new Map<string, string>()
  #otherChannel: OtherChannel | undefined
  #service: WebService | undefined

  constructor(dialogue: Dialogue, servers: KnownServers = {}) {
    this.#servers = servers
    this.#dialogue = dialogue
  }

  /** Starts with an empty form. Unless `isOptional` is set, a script must provide a channel. */
  async ask(isOptional: boolean): Promise<ChannelAnswer> {
    this.#answersByQuestion.clear()
    this.#otherChannel = undefined
    this.#service = undefined
    this.isBotShared = false
    const input = await this.#dialogue.secret(`${ADDRESS_QUESTION} (Enter for other channels)`, {
      option: 'channelFile',
      unattendedDefault: isOptional ? '' : undefined,
    })
    this.#answersByQuestion.set(ADDRESS_QUESTION, input)
    if (input.trim() !== '' || !this.#dialogue.canPrompt) return this.#identifyService(input)
    this.#otherChannel = await this.#dialogue.select('Another channel?', OTHER_CHANNELS)
    return this.edit()
  }

  /** Asks the questions of the chosen channel, with the previous answers as defaults. */
  async edit(): Promise<ChannelAnswer> {
    if (this.#otherChannel !== undefined) return { address: await this.#askForSettings(this.#otherChannel) }
    return this.#identifyService(await this.#askSecret(ADDRESS_QUESTION))
  }

  async #identifyService(input: string): Promise<ChannelAnswer> {
    const text = input.trim()
    const address = /^[\w.-]+(?::\d+)?\//.test(text) ? `https://${text}` : text
    const url = URL.parse(address)
    if (url === null || !/^https?:$/.test(url.protocol)) return { address }
    const isOnNtfyServer =
      url.origin + url.pathname.replace(/\/[\w-]+\/?$/, '') === this.#servers.ntfyServer?.replace(/\/$/, '')
    const likelyType = guessChannelType(url) ?? (isOnNtfyServer ? 'ntfy' : undefined)
    const guessedType = this.#dialogue.has('channelType') ? undefined : likelyType
    const question = { option: 'channelType', initialValue: this.#service } as const
    this.#service =
      guessedType ?? (await this.#dialogue.select('Which service is at this address?', WEB_SERVICES, question))
    return { address, type: this.#service }
  }

  /** Asks for the settings of a channel type that has no URL to paste, such as e-mail, and builds the URL from them. */
  async #askForSettings(kind: OtherChannel): Promise<string> {
    const askSecret = async (message: string) => (await this.#askSecret(message)).trim()
    const askUrlEncoded = async (message: string) => encodeURIComponent(await this.#askText(message))
    switch (kind) {
      case 'none':
        return ''
      case 'telegram':
        return this.#askForTelegram(await askSecret('Bot token from @BotFather'))
      case 'pushover':
        return `pushover://shoutrrr:${await askSecret('Application API token')}@${await askSecret('Your user key')}`
      case 'gotify': {
        const server = await this.#askText('Server URL, such as https://gotify.example.org')
        const token = await askSecret('Application token')
        return `gotify://${server.replace(/^https?:\/\/|\/$/g, '')}/${token}${server.startsWith('http://') ? '?disabletls=yes' : ''}`
      }
      case 'email': {
        const server = await this.#askText('Mail server and port, such as smtp.example.org:587 or relay.lan:25')
        const user = await askUrlEncoded('User name (empty if no login is required)')
        const login = user === '' ? '' : `${user}:${encodeURIComponent(await this.#askSecret('Password'))}@`
        const [from, to] = [await askUrlEncoded('Sender address'), await askUrlEncoded('Recipient address')]
        return `${server.endsWith(':465') ? 'smtps' : 'smtp'}://${login}${server}/?from=${from}&to=${to}`
      }
    }
  }

  async #askForTelegram(token: string): Promise<string> {
    const question = 'Is this bot only for the watchdog? Buttons need that, because a bot has one reader.'
    this.isBotShared = !(await this.#dialogue.confirm(question, !this.isBotShared))
    const found = this.isBotShared
      ? undefined
      : await findTelegramChat(this.#dialogue, { token, apiUrl: this.#servers.telegramApiUrl })
    if (found === undefined)
      this.#dialogue.print(
        'plain',
        'The bot’s other program may have the chat ID in its settings. Otherwise open web.telegram.org/a, and select your group, or "Saved Messages" for a private chat. The ID follows the # in the address.',
      )
    return `telegram://${token}@telegram?chats=${encodeURIComponent(found ?? (await this.#askText('Chat ID')))}`
  }

  async #askText(question: string): Promise<string> {
    const answer = await this.#dialogue.text(question, { initialValue: this.#answersByQuestion.get(question) })
    this.#answersByQuestion.set(question, answer)
    return answer
  }

  async #askSecret(question: string): Promise<string> {
    const previous = this.#answersByQuestion.get(question) ?? ''
    const hint = previous === '' ? '' : ' (Enter keeps it)'
    const answer = (await this.#dialogue.secret(question + hint)) || previous
    this.#answersByQuestion.set(question, answer)
    return answer
  }
}

export function guessChannelType({ hostname, pathname }: URL): 'discord' | 'slack' | 'ntfy' | undefined {
  if (/^\/api(?:\/v\d+)?\/webhooks\/\d+\//.test(pathname)) return 'discord'
  if (hostname === 'hooks.slack.com' || /^\/services\/T\w+\/B\w+\//.test(pathname)) return 'slack'
  return /(?:^|\.)ntfy\./.test(hostname) ? 'ntfy' : undefined
}
