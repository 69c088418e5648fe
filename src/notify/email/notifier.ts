import type { Notifier, SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { withSecrets } from '../outcome.ts'
import { compose } from './compose.ts'
import { converse, type Login } from './conversation.ts'
import { isForNow, noteOf, outcomeOf } from './outcome.ts'
import type { EmailSettings } from './settings.ts'
import { idsOf } from './thread.ts'
import type { Trouble } from './trouble.ts'

/** Mails a message to all recipients at once, on a connection of its own. Every try of a message has one Message-ID. */
export class EmailNotifier implements Notifier {
  readonly name: string
  readonly type = 'email'
  readonly edits = false
  readonly #settings: EmailSettings

  constructor(name: string, settings: EmailSettings) {
    this.name = name
    this.#settings = settings
  }

  /** `ref` is the Message-ID; nothing can be done with it. `progress` names the recipients that have nothing yet. */
  send({ message, plain, progress }: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return withSecrets(async () => {
      const settings = this.#settings
      const left = leftIn(progress)
      const to = settings.to.filter((address) => left?.includes(address) ?? true)
      if (to.length === 0) return { ok: true }
      const login = loginOf(settings)
      const bytes = await compose(message, settings, plain)
      const ended = await converse({ ...settings, to }, login, bytes, signal)
      const secrets = login === undefined ? [] : spellings(login)
      // That nobody is left who takes it is a failure only where nobody has it.
      const refused = ended.ok || left !== undefined ? ended.refused : undefined
      if (refused === undefined) return outcomeOf(ended as Trouble, { plain, timeoutMs: settings.timeout, secrets })
      const note = noteOf(refused, settings.to.length, secrets)
      const again = refused.filter(({ reply }) => isForNow(reply)).map(({ recipient }) => recipient)
      const { messageId } = idsOf(message, settings.from)
      return {
        ok: true,
        ref: messageId,
        note,
        ...(again.length === 0 ? {} : { rest: JSON.stringify(again) }),
      }
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

/** Undefined where the message is for everybody. */
function leftIn(progress: string | undefined): readonly string[] | undefined {
  try {
    const found: unknown = JSON.parse(progress ?? '')
    return Array.isArray(found) ? found : undefined
  } catch {
    return undefined
  }
}

function loginOf({ user, password }: EmailSettings): Login | undefined {
  return user === undefined || password === undefined ? undefined : { user, pass: password.reveal() }
}

/** Every form in which the password goes over the wire, since a server may repeat what it was told. */
function spellings({ user, pass }: Login): string[] {
  const base64 = (text: string) => Buffer.from(text).toString('base64')
  return [pass, base64(pass), base64(`\0${user}\0${pass}`)]
}
