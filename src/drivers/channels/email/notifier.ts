import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Readable } from 'node:stream'
import { TLSSocket } from 'node:tls'
import SMTPConnection from 'nodemailer/lib/smtp-connection'
import { formatDurationText } from '../../../core/format.ts'
import { parseJson } from '../../../core/json.ts'
import { fitAddressAttempts } from '../../../io/address-attempts.ts'
import { lookup } from '../../../io/dns/address-book.ts'
import { loadPin, type Pin } from '../../../io/tls/pinning.ts'
import type { Notifier, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { catchMissingSecret, redactedExcerpt, sendFailure } from '../outcome.ts'
import { buildMessageIds, composeMail } from './compose.ts'
import type { SmtpSettings } from './driver.ts'

/** Sends each message to all recipients over a new SMTP connection. All attempts use the same Message-ID. */
export class EmailNotifier implements Notifier {
  readonly name: string
  readonly type = 'email'
  readonly edits = false
  readonly #settings: SmtpSettings

  constructor(name: string, settings: SmtpSettings) {
    this.name = name
    this.#settings = settings
  }

  /**
   * Sends the message. If `progress` is set, it lists the recipients that still need the message after an earlier
   * attempt. The returned `ref` is the Message-ID, and is only informational.
   */
  send({ message, isPlainText, progress }: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const settings = this.#settings
      const pendingRecipients = remainingRecipients(progress)
      const to = settings.to.filter((address) => pendingRecipients?.includes(address) ?? true)
      if (to.length === 0) return { ok: true }
      const login = toLogin(settings)
      const bytes = await composeMail(message, settings, isPlainText)
      const result = await runSmtpSession({ ...settings, to }, login, bytes, signal)
      const secrets = login === undefined ? [] : passwordEncodings(login)
      // The delivery normally fails if the server rejects all recipients. A retry after a partial delivery does not,
      // because the other recipients already have the message.
      const refused = result.ok || pendingRecipients !== undefined ? result.rejectedRecipients : undefined
      if (refused === undefined)
        return classifySmtpFailure(result as SmtpFailure, { isPlainText, timeoutMs: settings.timeout, secrets })
      const note = describeRejectedRecipients(refused, settings.to.length, secrets)
      const retryRecipients = refused.filter(({ reply }) => isTemporary(reply)).map(({ recipient }) => recipient)
      const { messageId } = buildMessageIds(message, settings.from)
      return {
        ok: true,
        ref: messageId,
        note,
        ...(retryRecipients.length === 0 ? {} : { serializedRetryRecipients: JSON.stringify(retryRecipients) }),
      }
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

/**
 * Parses the recipients that still need the message from `progress`. Returns undefined if it goes to all recipients.
 */
function remainingRecipients(progress: string | undefined): readonly string[] | undefined {
  const found = parseJson(progress ?? '')
  return Array.isArray(found) ? found : undefined
}

function toLogin({ user, password }: SmtpSettings): Login | undefined {
  return user === undefined || password === undefined ? undefined : { user, pass: password.reveal() }
}

/** Returns every encoding in which the password is sent, so that it can be redacted if the server echoes it. */
function passwordEncodings({ user, pass }: Login): string[] {
  const base64 = (text: string) => Buffer.from(text).toString('base64')
  return [pass, base64(pass), base64(`\0${user}\0${pass}`)]
}

const CLOSE_TIMEOUT_MS = 1_000

type Login = { readonly user: string; readonly pass: string }

/**
 * Runs one SMTP session for one message. It never throws for network or server errors, and always closes the
 * connection.
 */
async function runSmtpSession(
  settings: SmtpSettings,
  login: Login | undefined,
  message: Buffer,
  signal: AbortSignal,
): Promise<SmtpSuccess | SmtpFailure> {
  const progress = { stage: 'connect' as SmtpStage, isBodySent: false }
  const pin = settings.tls === undefined || settings.security === 'none' ? undefined : loadPin(settings.tls)
  if (pin?.ok === false) return { ok: false, ...progress, cause: 'untrusted', sentence: pin.sentence }
  const timeoutController = new AbortController()
  const timer = setTimeout(() => timeoutController.abort(), settings.timeout)
  const abortSignal = AbortSignal.any([signal, timeoutController.signal])
  let socket: Socket | undefined
  let session: SmtpSession | undefined
  try {
    // Do not add an `await` between the `connect` event and passing the socket to the SMTP library.
    socket = connect({ host: settings.host, port: settings.port, lookup, ...fitAddressAttempts(settings.timeout) })
    await once(socket, 'connect', { signal: abortSignal })
    progress.stage = 'greeting'
    session = new SmtpSession(socket, settings, pin?.pin, abortSignal)
    await session.performHandshake()
    const refusal = session.getRejectionReason()
    if (refusal !== undefined) return { ok: false, ...progress, cause: 'untrusted', sentence: refusal }
    if (login !== undefined) {
      progress.stage = 'login'
      await session.login(login)
    }
    progress.stage = 'envelope'
    const result = await session.send(settings, message, () => {
      progress.stage = 'body'
      progress.isBodySent = true
    })
    session.sendQuit()
    return result
  } catch (error) {
    if (signal.aborted) return { ok: false, ...progress, cause: 'stopped' }
    if (timeoutController.signal.aborted) return { ok: false, ...progress, cause: 'timeout' }
    return toSmtpFailure(error, progress)
  } finally {
    clearTimeout(timer)
    if (session === undefined) socket?.destroy()
    else session.close()
  }
}

/** Wraps the SMTP library's connection so that each step is a promise, which also rejects if the connection fails. */
class SmtpSession {
  readonly #connection: SMTPConnection
  readonly #pin: Pin | undefined
  readonly #encrypted: boolean
  readonly #failure = Promise.withResolvers<never>()
  #hasQuit = false

  constructor(socket: Socket, settings: SmtpSettings, pin: Pin | undefined, abortSignal: AbortSignal) {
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
      // The pinned certificate is verified separately, before any credentials or mail are sent.
      tls: pin === undefined ? {} : { secureContext: pin.context, rejectUnauthorized: false },
      connectionTimeout: timeout,
      greetingTimeout: timeout,
      socketTimeout: timeout,
      socketCloseTimeout: CLOSE_TIMEOUT_MS,
    })
    const { promise, reject } = this.#failure
    promise.catch(() => {})
    this.#connection.on('error', reject)
    // After a 421 reply, `end` fires just before the current step fails with a more informative error. Defer the
    // rejection so that the step's error is the one reported.
    this.#connection.once('end', () => setImmediate(() => reject(Object.assign(new Error(), { code: 'ECONNECTION' }))))
    abortSignal.addEventListener('abort', () => reject(abortSignal.reason), { once: true })
  }

  /** Runs the session up to the EHLO response, over TLS if configured. No secrets have been sent at that point. */
  async performHandshake(): Promise<void> {
    await this.#runStep((done) => this.#connection.connect((error) => done(error)))
  }

  /** Returns why the connection cannot be trusted, or undefined if it can. */
  getRejectionReason(): string | undefined {
    if (!this.#encrypted) return undefined
    const socket = this.#connection._socket
    return socket instanceof TLSSocket ? this.#pin?.getRejectionReason(socket) : 'the connection is not encrypted'
  }

  async login(login: Login): Promise<void> {
    const connection = this.#connection
    if (!connection.allowsAuth) throw Object.assign(new Error(), { code: 'ENOAUTH' })
    await this.#runStep((done) => connection.login({ user: login.user, pass: login.pass }, (error) => done(error)))
  }

  /**
   * Sends the mail. `onBodyStart` is called when the server has accepted the envelope, just before the body is written.
   */
  async send({ from, to }: SmtpSettings, message: Buffer, onBodyStart: () => void): Promise<SmtpSuccess> {
    const body = Readable.from(streamMessageBody(message, onBodyStart), { objectMode: false })
    const envelope = { from, to: [...to], size: message.length }
    const info = await this.#runStep<SMTPConnection.SentMessageInfo | undefined>((done) =>
      this.#connection.send(envelope, body, (error, result) => done(error, result)),
    )
    return {
      ok: true,
      rejectedRecipients: toRejectedRecipients((info?.rejectedErrors ?? []) as readonly LibraryRecipientError[]),
    }
  }

  /** Sends QUIT without waiting for the reply. */
  sendQuit(): void {
    this.#hasQuit = true
    this.#connection.quit()
    this.#connection.close()
  }

  /**
   * Closes the connection immediately unless QUIT was sent. With TLS, only the TLS socket is destroyed, because it owns
   * the underlying TCP socket.
   */
  close(): void {
    if (this.#hasQuit) return
    const socket = this.#connection._socket
    this.#connection.close()
    if (socket) socket.destroy()
  }

  #runStep<T = unknown>(begin: (done: (error: unknown, value?: T) => void) => void): Promise<T | undefined> {
    const step = new Promise<T | undefined>((resolve, reject) =>
      begin((error, value) => (error === null || error === undefined ? resolve(value) : reject(error))),
    )
    return Promise.race([step, this.#failure.promise])
  }
}

function* streamMessageBody(message: Buffer, onBodyStart: () => void): Generator<Buffer> {
  onBodyStart()
  yield message
}

/** The stages of an SMTP session. */
export const SMTP_STAGES = ['connect', 'greeting', 'login', 'envelope', 'body'] as const
type SmtpStage = (typeof SMTP_STAGES)[number]

/** The details of a failed SMTP session. The reply comes from the server and is untrusted. */
type SmtpFailure = {
  readonly ok: false
  readonly stage: SmtpStage
  readonly cause: 'stopped' | 'timeout' | 'untrusted' | 'broken'
  /** Whether sending the body had begun, in which case the mail may have arrived. */
  readonly isBodySent: boolean
  /** The error code from the system or the SMTP library, such as ECONNREFUSED or EAUTH. */
  readonly code?: string
  /** The server's reply, if a reply ended the session. */
  readonly reply?: string
  readonly replyCode?: number
  /** The command that the server replied to. */
  readonly command?: string
  /** The server's reply for each recipient, if it rejected all recipients. */
  readonly rejectedRecipients?: readonly RejectedRecipient[]
  /** The server's size limit, if the mail exceeds it. */
  readonly maxBytes?: number
  /** The description of a certificate problem. */
  readonly sentence?: string
}

type RejectedRecipient = { readonly recipient: string; readonly reply: string }
type SmtpSuccess = { readonly ok: true; readonly rejectedRecipients: readonly RejectedRecipient[] }

type LibraryRecipientError = { readonly recipient?: string; readonly response?: string }

function toRejectedRecipients(errors: readonly LibraryRecipientError[]): readonly RejectedRecipient[] {
  return errors.map(({ recipient = '', response = '' }) => ({ recipient, reply: response }))
}

/** The shape of the errors that the SMTP library throws. */
type LibraryError = {
  readonly message?: string
  readonly code?: string
  readonly originalCode?: string
  readonly response?: string | false
  readonly responseCode?: number | false
  readonly command?: string | false
  readonly rejectedErrors?: readonly LibraryRecipientError[]
  /** The failed system call. Only system errors have this field. */
  readonly syscall?: string
}

function toSmtpFailure(error: unknown, progress: Pick<SmtpFailure, 'stage' | 'isBodySent'>): SmtpFailure {
  const { message, code, originalCode, response, responseCode, command, rejectedErrors, syscall } =
    error as LibraryError
  const maxBytes = code === 'EMESSAGE' ? /larger than allowed (\d+)/.exec(message ?? '')?.[1] : undefined
  return {
    ok: false,
    cause: code === 'ETIMEDOUT' && syscall === undefined ? 'timeout' : 'broken',
    ...progress,
    code: originalCode ?? code,
    ...(typeof response === 'string' ? { reply: response } : {}),
    ...(typeof responseCode === 'number' ? { replyCode: responseCode } : {}),
    ...(maxBytes === undefined ? {} : { maxBytes: Number(maxBytes) }),
    ...(typeof command === 'string' ? { command } : {}),
    ...(rejectedErrors === undefined ? {} : { rejectedRecipients: toRejectedRecipients(rejectedErrors) }),
  }
}

type SendFailure = Extract<SendOutcome, { ok: false }>

const TLS_ERROR_PATTERN = /^(?:ETLS|ERR_TLS|ERR_SSL|CERT_|UNABLE_TO|DEPTH_ZERO|SELF_SIGNED|EPROTO$)/
/** These reply codes mean that authentication is required, too weak or rejected (RFC 4954). */
const AUTH_REPLY_CODES = new Set([530, 534, 535, 538])
/** Matches Postfix and Exim replies that reject the client's HELO name or IP address rather than the message. */
const CLIENT_REJECTED_PATTERN = /\b(?:helo|ehlo|client host)\b/i
const STAGE_PHRASES: Readonly<Record<SmtpStage, string>> = {
  connect: 'while connecting',
  greeting: 'before the greeting',
  login: 'during login',
  envelope: 'before sending the message',
  body: 'while sending the message',
}

/** The parameters of a delivery attempt, and the secrets to redact from the server's replies. */
export type SmtpAttempt = {
  readonly isPlainText: boolean
  readonly timeoutMs: number
  readonly secrets: readonly string[]
}

/**
 * Classifies a failed session. A 4xx reply is retried. A 5xx reply is permanent (RFC 5321, 4.2.1) if it rejects the
 * message itself. Login, greeting and certificate failures are retried, because the user can fix them while the message
 * is queued.
 */
function classifySmtpFailure(failure: SmtpFailure, attempt: SmtpAttempt): SendFailure {
  const { stage, cause, isBodySent, replyCode } = failure
  const arrival = { mayHaveArrived: isBodySent }
  if (cause === 'stopped') return sendFailure('aborted', 'later', 'sending was cancelled', arrival)
  if (cause === 'timeout') {
    const sentence = `the mail server timed out after ${formatDurationText(attempt.timeoutMs)}, ${STAGE_PHRASES[stage]}`
    return sendFailure('timeout', 'later', sentence, arrival)
  }
  if (cause === 'untrusted')
    return sendFailure('tls', 'later', failure.sentence ?? 'the mail server’s certificate is not trusted')
  return replyCode === undefined
    ? classifyConnectionError(failure, attempt)
    : classifyReply(replyCode, failure, attempt)
}

function classifyConnectionError(
  { stage, code = 'UNKNOWN', isBodySent, maxBytes }: SmtpFailure,
  { isPlainText }: SmtpAttempt,
): SendFailure {
  if (TLS_ERROR_PATTERN.test(code))
    return sendFailure('tls', 'later', `the secure connection to the mail server failed (${code})`)
  if (code === 'ENOAUTH')
    return sendFailure('credentials-refused', 'later', 'the mail server does not support authentication')
  if (code === 'EAUTH')
    return sendFailure('credentials-refused', 'later', 'the mail server offers no supported login method')
  if (code === 'EMESSAGE') {
    const max = maxBytes === undefined ? '' : ` of ${maxBytes.toLocaleString('en')} bytes`
    return sendFailure(
      'too-large',
      isPlainText ? 'never' : 'plain',
      `the message exceeds the mail server’s size limit${max}`,
    )
  }
  if (code === 'EPROTOCOL') {
    return sendFailure('malformed-answer', 'later', 'the mail server does not speak SMTP', {
      mayHaveArrived: isBodySent,
    })
  }
  const sentence = stage === 'connect' ? 'the mail server is unreachable' : 'the mail server closed the connection'
  return sendFailure('unreachable', 'later', `${sentence} (${code}), ${STAGE_PHRASES[stage]}`, {
    mayHaveArrived: isBodySent,
  })
}

function classifyReply(
  replyCode: number,
  { stage, reply = '', command }: SmtpFailure,
  { isPlainText, secrets }: SmtpAttempt,
): SendFailure {
  const message = `the mail server replied ${redactedExcerpt(reply, secrets)}`
  const fallbackAdvice = isPlainText ? 'never' : 'plain'
  if (command === 'STARTTLS') return sendFailure('tls', 'later', `STARTTLS is not available: ${message}`)
  if (stage === 'login') return sendFailure(replyCode < 500 ? 'server-error' : 'credentials-refused', 'later', message)
  if (stage === 'connect' || stage === 'greeting' || replyCode < 500)
    return sendFailure('server-error', 'later', message)
  // Many mail servers do not reject a HELO name until the first RCPT TO command.
  if (CLIENT_REJECTED_PATTERN.test(reply)) return sendFailure('server-error', 'later', message)
  if (AUTH_REPLY_CODES.has(replyCode)) return sendFailure('credentials-refused', 'later', message)
  // A 503 means that the session was in the wrong state, which a new session will fix.
  if (replyCode === 503) return sendFailure('server-error', 'later', message)
  if (replyCode === 552 || /^\d{3}[ -]5\.(?:2\.3|3\.4)\b/.test(reply)) {
    // In reply to RCPT TO, 552 is the obsolete form of 452 (RFC 5321, 4.5.3.1.10).
    if (command === 'RCPT TO' && replyCode === 552) return sendFailure('server-error', 'later', message)
    return sendFailure('too-large', fallbackAdvice, message)
  }
  // A rejection after the body was sent is about the content, so a plain-text retry may succeed. An earlier rejection
  // is about the sender or the recipients, so a retry would not help.
  return sendFailure('rejected', stage === 'body' ? fallbackAdvice : 'never', message)
}

/**
 * Reports whether a recipient's rejection is temporary. That includes 552, the obsolete form of 452 (RFC 5321,
 * 4.5.3.1.10).
 */
function isTemporary(reply: string): boolean {
  return /^(?:4\d\d|552)\b/.test(reply) || CLIENT_REJECTED_PATTERN.test(reply)
}

/** Returns a note that lists the recipients that the server rejected. */
function describeRejectedRecipients(
  rejections: readonly RejectedRecipient[],
  total: number,
  secrets: readonly string[],
): string | undefined {
  const [first] = rejections
  if (first === undefined) return undefined
  const recipientList = rejections.map(({ recipient }) => recipient).join(', ')
  const temporarySuffix = rejections.every(({ reply }) => isTemporary(reply)) ? ' for now' : ''
  return `${rejections.length} of ${total} ${total === 1 ? 'recipient' : 'recipients'} ${rejections.length === 1 ? 'was' : 'were'} refused${temporarySuffix} (${recipientList}): ${redactedExcerpt(first.reply, secrets)}`
}
