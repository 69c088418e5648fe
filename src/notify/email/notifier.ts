import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Readable } from 'node:stream'
import { TLSSocket } from 'node:tls'
import SMTPConnection from 'nodemailer/lib/smtp-connection'
import { parseJson } from '../../core/json.ts'
import type { Notifier, SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { loadPin, type Pin } from '../../tls/pinning.ts'
import { fewWords, refused, withSecrets } from '../outcome.ts'
import { compose, idsOf } from './compose.ts'
import type { SmtpSettings } from './driver.ts'

/** Mails a message to all recipients at once, on a connection of its own. Every try of a message has one Message-ID. */
export class EmailNotifier implements Notifier {
  readonly name: string
  readonly type = 'email'
  readonly edits = false
  readonly #settings: SmtpSettings

  constructor(name: string, settings: SmtpSettings) {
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
  const found = parseJson(progress ?? '')
  return Array.isArray(found) ? found : undefined
}

function loginOf({ user, password }: SmtpSettings): Login | undefined {
  return user === undefined || password === undefined ? undefined : { user, pass: password.reveal() }
}

/** Every form in which the password goes over the wire, since a server may repeat what it received. */
function spellings({ user, pass }: Login): string[] {
  const base64 = (text: string) => Buffer.from(text).toString('base64')
  return [pass, base64(pass), base64(`\0${user}\0${pass}`)]
}

const CLOSING_MS = 1_000

type Login = { readonly user: string; readonly pass: string }

/**
 * One conversation with the mail server about one message, on a connection of its own. Never throws for what a network
 * or a server can do, and leaves no connection behind but one that is closing.
 */
async function converse(
  settings: SmtpSettings,
  login: Login | undefined,
  message: Buffer,
  signal: AbortSignal,
): Promise<Taken | Trouble> {
  const at = { stage: 'connect' as Stage, handed: false }
  const pin = settings.tls === undefined || settings.security === 'none' ? undefined : loadPin(settings.tls)
  if (pin?.ok === false) return { ok: false, ...at, why: 'untrusted', sentence: pin.sentence }
  const late = new AbortController()
  const clock = setTimeout(() => late.abort(), settings.timeout)
  const stop = AbortSignal.any([signal, late.signal])
  let socket: Socket | undefined
  let server: Server | undefined
  try {
    // Nothing may be awaited between the socket's connection and the library's taking it over.
    socket = connect({ host: settings.host, port: settings.port })
    await once(socket, 'connect', { signal: stop })
    at.stage = 'greeting'
    server = new Server(socket, settings, pin?.pin, stop)
    await server.greet()
    const refusal = server.refusal()
    if (refusal !== undefined) return { ok: false, ...at, why: 'untrusted', sentence: refusal }
    if (login !== undefined) {
      at.stage = 'login'
      await server.login(login)
    }
    at.stage = 'envelope'
    const taken = await server.send(settings, message, () => {
      at.stage = 'body'
      at.handed = true
    })
    server.leave()
    return taken
  } catch (error) {
    if (signal.aborted) return { ok: false, ...at, why: 'stopped' }
    if (late.signal.aborted) return { ok: false, ...at, why: 'timeout' }
    return troubleOf(error, at)
  } finally {
    clearTimeout(clock)
    if (server === undefined) socket?.destroy()
    else server.close()
  }
}

/** The SMTP library's connection with each step as a promise, which also fails where the connection does. */
class Server {
  readonly #connection: SMTPConnection
  readonly #pin: Pin | undefined
  readonly #encrypted: boolean
  readonly #failure = Promise.withResolvers<never>()
  #left = false

  constructor(socket: Socket, settings: SmtpSettings, pin: Pin | undefined, stop: AbortSignal) {
    const { host, helo, timeout, security } = settings
    this.#encrypted = security !== 'none'
    this.#pin = pin
    this.#connection = new SMTPConnection({
      host,
      connection: socket,
      secure: security === 'tls',
      requireTLS: security === 'starttls',
      ignoreTLS: security === 'none',
      ...(helo === undefined ? {} : { name: helo }),
      // The certificate is looked at before anything is sent: `refusal`.
      tls: pin === undefined ? {} : { secureContext: pin.context, rejectUnauthorized: false },
      connectionTimeout: timeout,
      greetingTimeout: timeout,
      socketTimeout: timeout,
      socketCloseTimeout: CLOSING_MS,
    })
    const { promise, reject } = this.#failure
    promise.catch(() => {})
    this.#connection.on('error', reject)
    // The end comes just before the error that a 421 makes of the step at hand, which says more.
    this.#connection.once('end', () => setImmediate(() => reject(Object.assign(new Error(), { code: 'ECONNECTION' }))))
    stop.addEventListener('abort', () => reject(stop.reason), { once: true })
  }

  /** Up to the answer to EHLO, within TLS where that is wanted. Nothing secret has been said then. */
  async greet(): Promise<void> {
    await this.#step((done) => this.#connection.connect((error) => done(error)))
  }

  /** Why nothing may be sent to this server; undefined where it may. */
  refusal(): string | undefined {
    if (!this.#encrypted) return undefined
    const socket = this.#connection._socket
    return socket instanceof TLSSocket ? this.#pin?.refusal(socket) : 'the connection is not encrypted'
  }

  async login(login: Login): Promise<void> {
    const connection = this.#connection
    if (!connection.allowsAuth) throw Object.assign(new Error(), { code: 'ENOAUTH' })
    await this.#step((done) => connection.login({ user: login.user, pass: login.pass }, (error) => done(error)))
  }

  /** `begun` is called when the server has taken the envelope and the message leaves, all of it at once. */
  async send({ from, to }: SmtpSettings, message: Buffer, begun: () => void): Promise<Taken> {
    const body = Readable.from(lastMoment(message, begun), { objectMode: false })
    const envelope = { from, to: [...to], size: message.length }
    const info = await this.#step<SMTPConnection.SentMessageInfo | undefined>((done) =>
      this.#connection.send(envelope, body, (error, result) => done(error, result)),
    )
    return { ok: true, refused: refusalsOf((info?.rejectedErrors ?? []) as readonly LibraryRefusal[]) }
  }

  /** QUIT, without waiting for what is said to it. */
  leave(): void {
    this.#left = true
    this.#connection.quit()
    this.#connection.close()
  }

  /** At once, unless it is on its way out. The plain socket below TLS is not to be touched: it belongs to that. */
  close(): void {
    if (this.#left) return
    const socket = this.#connection._socket
    this.#connection.close()
    if (socket) socket.destroy()
  }

  #step<T = unknown>(begin: (done: (error: unknown, value?: T) => void) => void): Promise<T | undefined> {
    const step = new Promise<T | undefined>((resolve, reject) =>
      begin((error, value) => (error === null || error === undefined ? resolve(value) : reject(error))),
    )
    return Promise.race([step, this.#failure.promise])
  }
}

function* lastMoment(message: Buffer, begun: () => void): Generator<Buffer> {
  begun()
  yield message
}

/** How far a conversation with a mail server came. */
export const STAGES = ['connect', 'greeting', 'login', 'envelope', 'body'] as const
type Stage = (typeof STAGES)[number]

/** Why a message was not sent: facts for `outcomeOf`. The reply is the server's own and may hold anything. */
type Trouble = {
  readonly ok: false
  readonly stage: Stage
  readonly why: 'stopped' | 'timeout' | 'untrusted' | 'broken'
  /** The whole body had left, with the dot that ends it. */
  readonly handed: boolean
  /** Of the system or of the SMTP library: ECONNREFUSED, EAUTH, ... */
  readonly code?: string
  /** What the server answered last, where an answer is what ended it. */
  readonly reply?: string
  readonly replyCode?: number
  /** The command that it answered. */
  readonly command?: string
  /** Where it was all recipients that were refused: each of them. */
  readonly refused?: readonly Refusal[]
  /** The largest mail that the server takes, where ours is larger. */
  readonly maxBytes?: number
  /** A sentence about the certificate. */
  readonly sentence?: string
}

type Refusal = { readonly recipient: string; readonly reply: string }
type Taken = { readonly ok: true; readonly refused: readonly Refusal[] }

type LibraryRefusal = { readonly recipient?: string; readonly response?: string }

function refusalsOf(errors: readonly LibraryRefusal[]): readonly Refusal[] {
  return errors.map(({ recipient = '', response = '' }) => ({ recipient, reply: response }))
}

/** What the SMTP library throws. */
type LibraryError = {
  readonly message?: string
  readonly code?: string
  readonly originalCode?: string
  readonly response?: string | false
  readonly responseCode?: number | false
  readonly command?: string | false
  readonly rejectedErrors?: readonly LibraryRefusal[]
  /** Only the system's own errors have one. */
  readonly syscall?: string
}

function troubleOf(error: unknown, at: Pick<Trouble, 'stage' | 'handed'>): Trouble {
  const { message, code, originalCode, response, responseCode, command, rejectedErrors, syscall } =
    error as LibraryError
  const maxBytes = code === 'EMESSAGE' ? /larger than allowed (\d+)/.exec(message ?? '')?.[1] : undefined
  return {
    ok: false,
    why: code === 'ETIMEDOUT' && syscall === undefined ? 'timeout' : 'broken',
    ...at,
    code: originalCode ?? code,
    ...(typeof response === 'string' ? { reply: response } : {}),
    ...(typeof responseCode === 'number' ? { replyCode: responseCode } : {}),
    ...(maxBytes === undefined ? {} : { maxBytes: Number(maxBytes) }),
    ...(typeof command === 'string' ? { command } : {}),
    ...(rejectedErrors === undefined ? {} : { refused: refusalsOf(rejectedErrors) }),
  }
}

type Refused = Extract<SendOutcome, { ok: false }>

const TLS_CODE = /^(?:ETLS|ERR_TLS|ERR_SSL|CERT_|UNABLE_TO|DEPTH_ZERO|SELF_SIGNED|EPROTO$)/
/** RFC 4954: a login is wanted first, is too weak, or was refused. */
const LOGIN_WANTED = new Set([530, 534, 535, 538])
/** Postfix and Exim in their own words: the name we greeted with, or the address that we call from. */
const ABOUT_US = /\b(?:helo|ehlo|client host)\b/i
const WHILE: Readonly<Record<Stage, string>> = {
  connect: 'while connecting',
  greeting: 'before it said hello',
  login: 'during the login',
  envelope: 'before it took the message',
  body: 'while it took the message',
}

/** What was asked for, and what must not be repeated of an answer. */
export type Tried = { readonly plain: boolean; readonly timeoutMs: number; readonly secrets: readonly string[] }

/**
 * What a failed conversation means. 4yz is another try, 5yz the end of this message (RFC 5321, 4.2.1), but only where it
 * is the message that was refused: a login, a greeting or a certificate can be fixed while messages wait.
 */
function outcomeOf(trouble: Trouble, tried: Tried): Refused {
  const { stage, why, handed, replyCode } = trouble
  const arrived = { mayHaveArrived: handed }
  if (why === 'stopped') return refused('aborted', 'later', 'the call was cancelled', arrived)
  if (why === 'timeout') {
    const sentence = `the mail server was not done in ${tried.timeoutMs} ms, ${WHILE[stage]}`
    return refused('timeout', 'later', sentence, arrived)
  }
  if (why === 'untrusted') return refused('tls', 'later', trouble.sentence ?? 'the mail server cannot be trusted')
  return replyCode === undefined ? broken(trouble, tried) : answered(replyCode, trouble, tried)
}

function broken({ stage, code = 'UNKNOWN', handed, maxBytes }: Trouble, { plain }: Tried): Refused {
  if (TLS_CODE.test(code)) return refused('tls', 'later', `the secure connection to the mail server failed (${code})`)
  if (code === 'ENOAUTH') return refused('credentials-refused', 'later', 'the mail server takes no login')
  if (code === 'EAUTH')
    return refused('credentials-refused', 'later', 'the mail server offers no supported login method')
  if (code === 'EMESSAGE') {
    const max = maxBytes === undefined ? '' : `, which is ${maxBytes.toLocaleString('en')} bytes`
    return refused('too-large', plain ? 'never' : 'plain', `the mail is larger than the mail server takes${max}`)
  }
  if (code === 'EPROTOCOL') {
    return refused('malformed-answer', 'later', 'the mail server does not speak SMTP', { mayHaveArrived: handed })
  }
  const sentence = stage === 'connect' ? 'the mail server was not reached' : 'the mail server broke the connection'
  return refused('unreachable', 'later', `${sentence} (${code}), ${WHILE[stage]}`, { mayHaveArrived: handed })
}

function answered(replyCode: number, { stage, reply = '', command }: Trouble, { plain, secrets }: Tried): Refused {
  const said = `the mail server answered ${fewWords(reply, secrets)}`
  const degrade = plain ? 'never' : 'plain'
  if (command === 'STARTTLS') return refused('tls', 'later', `it offers no STARTTLS: ${said}`)
  if (stage === 'login') return refused(replyCode < 500 ? 'server-error' : 'credentials-refused', 'later', said)
  if (stage === 'connect' || stage === 'greeting' || replyCode < 500) return refused('server-error', 'later', said)
  // A greeting that is refused is reported late: many servers wait for the first recipient with it.
  if (ABOUT_US.test(reply)) return refused('server-error', 'later', said)
  if (LOGIN_WANTED.has(replyCode)) return refused('credentials-refused', 'later', said)
  // The session was in another state than it should be, which a new one is not.
  if (replyCode === 503) return refused('server-error', 'later', said)
  if (replyCode === 552 || /^\d{3}[ -]5\.(?:2\.3|3\.4)\b/.test(reply)) {
    // RFC 5321, 4.5.3.1.10: of a recipient it is the old form of 452.
    if (command === 'RCPT TO' && replyCode === 552) return refused('server-error', 'later', said)
    return refused('too-large', degrade, said)
  }
  // After the body it is what is in it that was refused; before, it is who sends it or who gets it.
  return refused('rejected', stage === 'body' ? degrade : 'never', said)
}

/** Whether a refused recipient is worth another try: 4yz, and 552, which is the old form of 452 (RFC 5321, 4.5.3.1.10). */
function isForNow(reply: string): boolean {
  return /^(?:4\d\d|552)\b/.test(reply) || ABOUT_US.test(reply)
}

/** What is to be said of a message that some of its recipients do not get. */
function noteOf(refusals: readonly Refusal[], all: number, secrets: readonly string[]): string | undefined {
  const [first] = refusals
  if (first === undefined) return undefined
  const whom = refusals.map(({ recipient }) => recipient).join(', ')
  const forNow = refusals.every(({ reply }) => isForNow(reply)) ? ' for now' : ''
  return `${refusals.length} of ${all} ${all === 1 ? 'recipient' : 'recipients'} ${refusals.length === 1 ? 'was' : 'were'} refused${forNow} (${whom}): ${fewWords(first.reply, secrets)}`
}
