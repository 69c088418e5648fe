import type { AddressInfo } from 'node:net'
import { SMTPServer, type SMTPServerOptions } from 'smtp-server'
import type { KeyPair } from '../sockets/certificate.ts'

/** A mail as the server received it, with its envelope and raw content. */
export type Received = {
  readonly from: string
  readonly to: readonly string[]
  readonly raw: string
  readonly encrypted: boolean
  readonly user?: string
  readonly helo: string
}

/**
 * How the server fails: with a reply such as `[550, '5.1.1 no such user']`, by hanging, or by dropping the connection.
 */
export type Manner = readonly [number, string] | 'hang' | 'drop' | undefined

export type Manners = {
  connect?: () => Manner
  login?: (user: string, password: string) => Manner
  sender?: (address: string) => Manner
  recipient?: (address: string) => Manner
  /** Called after the whole message was read. With `drop` or `hang` the mail is still accepted and added to `mails`. */
  data?: (mail: Received) => Manner
}

/** A third-party mail server on loopback whose failures a test can control. */
export class MailServer {
  readonly mails: Received[] = []
  readonly logins: string[] = []
  manners: Manners = {}
  readonly #server: SMTPServer

  private constructor(options: SMTPServerOptions) {
    this.#server = new SMTPServer({
      authOptional: true,
      disableReverseLookup: true,
      closeTimeout: 200,
      logger: false,
      ...options,
      onConnect: (_, done) => this.#answer(this.manners.connect?.(), done),
      onAuth: ({ username = '', password }, _, done) => {
        this.logins.push(username)
        this.#answer(this.manners.login?.(username, password ?? ''), (error) => done(error, { user: username }))
      },
      onMailFrom: ({ address }, _, done) => this.#answer(this.manners.sender?.(address), done),
      onRcptTo: ({ address }, _, done) => this.#answer(this.manners.recipient?.(address), done),
      onData: (stream, session, done) => {
        const chunks: Buffer[] = []
        stream.on('data', (chunk: Buffer) => chunks.push(chunk))
        stream.on('end', () => {
          const { mailFrom, rcptTo } = session.envelope
          const mail: Received = {
            from: mailFrom === false ? '' : mailFrom.address,
            to: rcptTo.map(({ address }) => address),
            raw: Buffer.concat(chunks).toString('utf8'),
            encrypted: session.secure,
            helo: session.hostNameAppearsAs ?? '',
            ...(session.user === undefined ? {} : { user: String(session.user) }),
          }
          const manner = this.manners.data?.(mail)
          if (!Array.isArray(manner)) this.mails.push(mail)
          this.#answer(manner, done)
        })
      },
    })
    this.#server.on('error', () => {})
  }

  /**
   * `security` has the same values as the channel setting. With `none`, STARTTLS is disabled and logins are
   * unencrypted.
   */
  static async open(
    security: 'starttls' | 'tls' | 'none',
    pair?: KeyPair,
    more: SMTPServerOptions = {},
  ): Promise<MailServer> {
    const keys = pair === undefined ? {} : { key: pair.key, cert: pair.cert }
    const plain = security === 'none' ? { disabledCommands: ['STARTTLS'], allowInsecureAuth: true } : {}
    const server = new MailServer({ secure: security === 'tls', ...keys, ...plain, ...more })
    await new Promise<void>((resolve, reject) => {
      server.#server.server.once('error', reject)
      server.#server.listen(0, '127.0.0.1', () => resolve())
    })
    return server
  }

  get port(): number {
    return (this.#server.server.address() as AddressInfo).port
  }

  /** The number of open connections. */
  get open(): number {
    return this.#server.connections.size
  }

  async stop(): Promise<void> {
    this.#drop()
    await new Promise<void>((resolve) => this.#server.close(() => resolve()))
  }

  #answer(manner: Manner, done: (error?: Error | null) => void): void {
    if (manner === undefined) done()
    else if (manner === 'drop') this.#drop()
    else if (manner !== 'hang') done(Object.assign(new Error(manner[1]), { responseCode: manner[0] }))
  }

  /** Destroys each connection. After STARTTLS this must be done on the TLS socket, not on the plain one beneath it. */
  #drop(): void {
    for (const { _socket } of this.#server.connections) _socket.destroy()
  }
}
