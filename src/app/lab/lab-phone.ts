import { generateTopic } from '../../drivers/channels/ntfy/driver.ts'
import { ChannelServer } from '../../lab/servers/channels/channel-server.ts'
import { NtfyEmulator } from '../../lab/servers/channels/ntfy.ts'
import type { NtfyMessage } from '../../lab/servers/channels/ntfy-publish-request.ts'

const listButtons = ({ actions = [] }: NtfyMessage) =>
  actions.filter(({ action }) => action === 'http').map(({ label }) => label)

/** The lab prints the text of alerts for Discord already. The answer to a press has no tags, and comes only here. */
function describeMessage(message: NtfyMessage): string {
  const text = message.tags === undefined ? message.message : message.title
  return [text, ...listButtons(message).map((label) => `[${label}]`)].join(' ')
}

/** An ntfy emulator on loopback, and the phone that shows its messages and presses their buttons. */
export class LabPhone {
  readonly #ntfy: NtfyEmulator
  readonly #server: ChannelServer
  readonly #topic = generateTopic()
  readonly #answerTopic = generateTopic()

  private constructor(ntfy: NtfyEmulator, server: ChannelServer) {
    this.#ntfy = ntfy
    this.#server = server
  }

  static async open(address: string, pace: number): Promise<LabPhone> {
    const ntfy = new NtfyEmulator({ refillMs: 5_000 / pace })
    return new LabPhone(ntfy, await ChannelServer.open(ntfy, address))
  }

  /** The entry under `channels` that leads to this phone. */
  get channel() {
    const topics = { topic: this.#topic, answerTopic: this.#answerTopic }
    return { name: 'phone', type: 'ntfy', server: this.#server.url, ...topics, buttons: 'repair' }
  }

  /** Presses the newest button whose label begins with `word`. */
  press(word: string): { readonly ok: boolean; readonly sentence: string } {
    for (const message of this.#ntfy.messages.toReversed()) {
      const label = listButtons(message).find((each) => each.toLowerCase().startsWith(word))
      if (label === undefined) continue
      const status = this.#ntfy.press(message, label)
      if (status !== 200) return { ok: false, sentence: `ntfy has refused the press with status ${status}.` }
      return { ok: true, sentence: `You pressed "${label}" under "${message.title}".` }
    }
    const sentence =
      'No message has that button. In `lab --single-node`, run `lab guest hass hang` and wait for the ring.'
    return { ok: false, sentence }
  }

  /** Calls `report` with one line for each new message. */
  onMessage(report: (line: string) => void): void {
    let reportedCount = 0
    this.#server.watch(() => {
      const messages = this.#ntfy.messages.filter(({ topic }) => topic === this.#topic)
      for (const message of messages.slice(reportedCount)) report(describeMessage(message))
      reportedCount = messages.length
    })
  }

  stop(): Promise<void> {
    return this.#server.stop()
  }
}
