import { generateTopic } from '../../../drivers/channels/ntfy/topics.ts'
import { type Dialogue, SetupAbortedError } from '../dialogue.ts'
import { findGuessableAddress, type NtfyAddress, replaceTopic } from './ntfy-address.ts'
import { helpSubscribe } from './subscribe.ts'
import { findTelegramChat } from './telegram.ts'

const ADDRESS_QUESTION = 'Discord webhook, Slack webhook or ntfy URL'
const PUBLIC_NTFY_SERVER = 'https://ntfy.sh'
const RANDOM_TOPIC_NEEDED =
  'Without a login, an ntfy channel needs a random topic, because whoever guesses its name can read every message. Make one with `echo watchdog-$(openssl rand -hex 16)`, subscribe to it on your phone, and end the URL with it. Or run setup in a terminal without --yes, which makes one and shows its QR code.'
const WEB_SERVICES = [
  { value: 'ntfy', label: 'ntfy' },
  { value: 'discord', label: 'Discord' },
  { value: 'slack', label: 'Slack or a Slack-compatible service' },
  { value: 'webhook', label: 'A custom webhook', hint: 'receives JSON' },
] as const
const OTHER_CHANNELS = [
  { value: 'none', label: 'No, skip this' },
  { value: 'ntfy', label: 'ntfy', hint: 'an app for your phone; setup makes the topic' },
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
  /** The topics that are configured already. They stay, because the owner's phones have subscribed to them. */
  readonly ntfyAddresses?: readonly NtfyAddress[]
}

/** Asks for a channel, and keeps the answers so that they can be corrected. */
export class ChannelForm {
  /** Set if the owner has said that another program reads the Telegram bot's updates. */
  isBotShared = false
  readonly #dialogue: Dialogue
  readonly #servers: KnownServers
  readonly #answersByQuestion = new Map<string, string>()
  /** There is one for all attempts, so that a phone has to subscribe only once. */
  readonly #newTopic = generateTopic()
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
    const input = await this.#dialogue.secret(`${ADDRESS_QUESTION} (Enter for a list of channels)`, {
      option: 'channelFile',
      unattendedDefault: isOptional ? '' : undefined,
    })
    this.#answersByQuestion.set(ADDRESS_QUESTION, input)
    if (input.trim() !== '' || !this.#dialogue.canPrompt) return this.#readAddress(input)
    this.#otherChannel = await this.#dialogue.select('Another channel?', OTHER_CHANNELS)
    return this.edit()
  }

  /** Asks the questions of the chosen channel, with the previous answers as defaults. */
  async edit(): Promise<ChannelAnswer> {
    if (this.#otherChannel === 'ntfy') return this.#askForNtfy()
    if (this.#otherChannel !== undefined) return { address: await this.#askForSettings(this.#otherChannel) }
    return this.#readAddress(await this.#askSecret(ADDRESS_QUESTION))
  }

  /** Replaces an ntfy topic that could be guessed. A script is refused, because nobody would subscribe to the new one. */
  async #readAddress(input: string): Promise<ChannelAnswer> {
    const answer = await this.#identifyService(input)
    const guessable = findGuessableAddress(answer)
    if (guessable === undefined) return answer
    const { server, topic } = guessable
    const isKnown = (known: NtfyAddress) => known.server === server && known.topic === topic
    if (topic !== undefined && this.#servers.ntfyAddresses?.some(isKnown)) return answer
    if (!this.#dialogue.isAttended) throw new SetupAbortedError('usage', RANDOM_TOPIC_NEEDED)
    if (topic !== undefined)
      this.#dialogue.print('plain', 'Whoever guessed that topic could read every message, so it is not used.')
    await helpSubscribe(this.#dialogue, server, this.#newTopic)
    return { ...answer, address: replaceTopic(answer.address, server, this.#newTopic) }
  }

  async #askForNtfy(): Promise<ChannelAnswer> {
    const text = await this.#askText('ntfy server', this.#servers.ntfyServer ?? PUBLIC_NTFY_SERVER)
    const url = URL.parse(text.includes('://') ? text : `https://${text}`)
    if (url === null || !/^https?:$/.test(url.protocol)) {
      this.#dialogue.print('error', `That is not the URL of a server, such as ${PUBLIC_NTFY_SERVER}.`)
      return this.#askForNtfy()
    }
    const server = url.origin + url.pathname.replace(/\/$/, '')
    await helpSubscribe(this.#dialogue, server, this.#newTopic)
    return { address: replaceTopic(url.href, server, this.#newTopic), type: 'ntfy' }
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
  async #askForSettings(kind: Exclude<OtherChannel, 'ntfy'>): Promise<string> {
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

  async #askText(question: string, proposal?: string): Promise<string> {
    const initialValue = this.#answersByQuestion.get(question) ?? proposal
    const answer = await this.#dialogue.text(question, { initialValue })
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
