/** How far a conversation with a mail server came. */
export const STAGES = ['connect', 'greeting', 'login', 'envelope', 'body'] as const
export type Stage = (typeof STAGES)[number]

/** Why a message was not sent: facts for `outcomeOf`. The reply is the server's own and may hold anything. */
export type Trouble = {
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
  /** A sentence of ours about the certificate. */
  readonly sentence?: string
}

export type Refusal = { readonly recipient: string; readonly reply: string }
export type Taken = { readonly ok: true; readonly refused: readonly Refusal[] }

export type LibraryRefusal = { readonly recipient?: string; readonly response?: string }

export function refusalsOf(errors: readonly LibraryRefusal[]): readonly Refusal[] {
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

export function troubleOf(error: unknown, at: Pick<Trouble, 'stage' | 'handed'>): Trouble {
  const { message, code, originalCode, response, responseCode, command, rejectedErrors, syscall } =
    error as LibraryError
  const maxBytes = code === 'EMESSAGE' ? /larger than allowed (\d+)/.exec(message ?? '')?.[1] : undefined
  const found = originalCode ?? code
  return {
    ok: false,
    why: code === 'ETIMEDOUT' && syscall === undefined ? 'timeout' : 'broken',
    ...at,
    ...(found === undefined ? {} : { code: found }),
    ...(typeof response === 'string' ? { reply: response } : {}),
    ...(typeof responseCode === 'number' ? { replyCode: responseCode } : {}),
    ...(maxBytes === undefined ? {} : { maxBytes: Number(maxBytes) }),
    ...(typeof command === 'string' ? { command } : {}),
    ...(rejectedErrors === undefined ? {} : { refused: refusalsOf(rejectedErrors) }),
  }
}
