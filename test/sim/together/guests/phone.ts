import { lookUpDriver, REGISTRIES } from '../../../../src/app/registry.ts'
import { isCriticalOrWorse } from '../../../../src/core/alert-catalog/severity.ts'
import { plainText } from '../../../../src/drivers/channels/format.ts'
import type { PressReader, PrivacyResult } from '../../../../src/ports/buttons.ts'
import type { SendRequest } from '../../../../src/ports/notifier.ts'
import { fakeSendFailure } from '../../../support/engine/alert-channel.ts'
import type { Site } from '../site.ts'

type PhoneStep = 'sending' | 'sent' | 'checking' | 'answering'

/** A channel with buttons, and its owner's thumb. Like ntfy, it gives each new reader all earlier presses again. */
export class Phone {
  readonly requests: SendRequest[] = []
  readonly answers: string[] = []
  reads = 0
  /** When the first message with a button arrived, in the site's time. */
  firstButtonMs: number | undefined
  readFailure: { sentence: string; isFinal?: boolean } | undefined
  isUnreachable = false
  isPrivate = true
  isPrivacyUnknown = false
  losesAnswers = false
  /** Like Telegram, it then gives a new reader only the presses that no reader has had. */
  forgetsReadPresses = false
  #readCount = 0
  #killingStep: PhoneStep | undefined
  readonly #site: Site
  readonly #presses: { id: string; key: string; atMs: number }[] = []

  /** With `hasAudience`, the messages also go on to the audience that already listens on this channel. */
  constructor(site: Site, type: 'ntfy' | 'telegram', { hasAudience = false } = {}) {
    this.#site = site
    const create = site.watchdog.replace(lookUpDriver(REGISTRIES.channels, type), 'create', async (name, ...rest) => {
      const audience = hasAudience ? await create(name, ...rest) : undefined
      return {
        ...{ name, type, edits: type === 'telegram' || 'end' },
        presses: this.#createReader(type === 'telegram' ? '42' : undefined),
        send: async (request, signal) => {
          if (this.#killingStep === 'sending') return this.#kill()
          if (this.isUnreachable) return fakeSendFailure('unreachable')
          this.requests.push(request)
          if (request.buttons !== undefined) this.firstButtonMs ??= site.time.nowMs
          if (this.#killingStep === 'sent') return this.#kill()
          const ref = (request.isSilentEdit && request.edit) || String(this.requests.length)
          return audience?.send(request, signal) ?? { ok: true, ref }
        },
        close: async () => {},
      }
    })
  }

  get posts() {
    const posts = this.requests.filter(({ isSilentEdit }) => !isSilentEdit)
    return posts.map(({ message, buttons = [] }) => ({
      ...message,
      text: `${message.title}\n${plainText(message)}`,
      labels: buttons.map(({ label }) => label),
    }))
  }

  /** This repeats the product's `isRinging`, because `compare` loads this file with releases that lack it. */
  get rings() {
    return this.posts.filter(
      ({ severity, status, isSilent }) => isCriticalOrWorse(severity) && status !== 'resolved' && !isSilent,
    )
  }

  get buttons() {
    return this.requests.flatMap(({ buttons = [] }) => buttons)
  }

  /** Presses the newest button with this label. */
  press(label: string, agoMs = 0): void {
    const button = this.buttons.findLast((each) => each.label === label)
    if (button === undefined) throw new Error(`No message has the button “${label}”.`)
    this.send(button.key, agoMs)
  }

  send(key: string, agoMs = 0): void {
    this.#presses.push({ id: String(this.#presses.length), key, atMs: this.#site.time.nowMs - agoMs })
  }

  /** Kills the watchdog when it next reaches this step of its exchange with the phone. */
  killAt(step: PhoneStep): void {
    this.#killingStep = step
  }

  #kill(): Promise<never> {
    this.#killingStep = undefined
    this.#site.kill(10_000)
    return new Promise(() => {})
  }

  async #checkPrivacy(): Promise<PrivacyResult> {
    if (this.#killingStep === 'checking') return this.#kill()
    if (this.isPrivacyUnknown) return { ok: false, sentence: 'The topic could not be checked.', isUnknown: true }
    return this.isPrivate ? { ok: true } : { ok: false, sentence: 'Anyone can read the topic.' }
  }

  #createReader(user: string | undefined): PressReader {
    let seen = this.forgetsReadPresses ? this.#readCount : 0
    const answer = async (text: string) => {
      if (this.#killingStep === 'answering') return this.#kill()
      if (this.losesAnswers) return { ok: false, sentence: 'No route.' } as const
      this.answers.push(text)
      this.#site.note(`PHONE answer: ${text}`)
      return { ok: true } as const
    }
    return {
      minIntervalMs: 5_000,
      checkPrivacy: () => this.#checkPrivacy(),
      read: async () => {
        this.reads += 1
        if (this.readFailure) return { ok: false, ...this.readFailure }
        const presses = this.#presses.slice(seen).map(({ id, key, atMs }) => ({
          ...{ id, key, user, answer },
          ageMs: this.#site.time.nowMs - atMs,
          confirmReceipt: async () => {},
        }))
        seen = this.#presses.length
        this.#readCount = seen
        return { ok: true, presses }
      },
    }
  }
}
