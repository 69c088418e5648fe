import { createCipheriv, createDecipheriv, hash, hkdfSync, pbkdf2, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'
import { z } from 'zod'
import { parseJson } from '../../../../../core/json.ts'
import { LoginBackoff } from '../../../login-backoff.ts'
import { COMPATIBILITY_HINT, type ExchangeFailure } from '../exchange.ts'
import { type Endpoint, post } from '../http.ts'
import {
  DEFAULT_TIMEOUT_SECONDS,
  type Handshake,
  handshakeFailure,
  type KasaSession,
  parseFirstReply,
  requestFailure,
  type StepResult,
  type TransportContext,
} from '../session.ts'
import { deriveAccountPasscode, deriveDefaultPasscode, type PasswordFormat } from './passcode.ts'
import { prove } from './spake2plus.ts'

/*
 * TP-Link has not documented TPAP. This implementation follows python-kasa's pull request 1592 at e708447
 * (transports/tpaptransport.py). Some details, such as the lockout after 15 failed logins, were reported by device
 * owners in that pull request.
 */

const SUITE_P256_SHA256 = 1
const CIPHER = 'aes_128_ccm'
const TAG_BYTES = 16
/**
 * The maximum number of PBKDF2 iterations that a device may request. Real devices request 3000. The limit is needed
 * because hashing cannot be aborted.
 */
const MAX_ITERATIONS = 200_000
const PAKE_UNBOUND_TYPE = 0
const PAKE_ACCOUNT_TYPES = [2, 5]
const LOGIN_REJECTED_CODES = [-2203, -2101, -1501]

const base64BytesSchema = z
  .string()
  .min(1)
  .transform((text) => Buffer.from(text, 'base64'))
const integerSchema = z.coerce.number().int()
const tokenSchema = z
  .string()
  .regex(/^[!-~]*$/)
  .optional()

const envelopeSchema = z.object({
  error_code: z.number(),
  result: z.unknown().optional(),
  error_info: z.object({ lockedMinute: z.number() }).optional().catch(undefined),
})
const loginOptionsSchema = z.object({
  mac: z.string().catch(''),
  tpap: z.object({
    tls: integerSchema.catch(0),
    dac: integerSchema.catch(0),
    user_hash_type: integerSchema.catch(0),
    pake: z.array(integerSchema).catch([]),
  }),
})
const challengeSchema = z.object({
  dev_random: base64BytesSchema,
  dev_salt: base64BytesSchema,
  dev_share: base64BytesSchema,
  cipher_suites: integerSchema,
  iterations: integerSchema.min(1).max(MAX_ITERATIONS),
  encryption: z.string().transform((name) => name.toLowerCase().replaceAll('-', '_')),
  extra_crypt: z
    .object({ type: z.string().toLowerCase(), params: z.record(z.string(), z.unknown()) })
    .partial()
    .nullish(),
})
const sessionGrantSchema = z.object({
  dev_confirm: base64BytesSchema,
  sessionId: tokenSchema,
  stok: tokenSchema,
  start_seq: integerSchema,
})

type LoginOptions = z.output<typeof loginOptionsSchema>
type Passcode = { readonly type: 'userpw' | 'default_userpw'; derive(format: PasswordFormat): string | undefined }

const unsupportedVariantFailure = (variant: string): ExchangeFailure =>
  handshakeFailure('unsupported', `the device uses an unsupported TPAP variant (${variant}): ${COMPATIBILITY_HINT}`)

/**
 * Implements TPAP. A session starts with a SPAKE2+ login, in which both sides prove that they know the password. All
 * later requests are encrypted with AES-CCM.
 */
export function tpapHandshake(context: TransportContext): Handshake {
  const backoff = new LoginBackoff(() => context.runtime.monoMs())
  return async (signal) => {
    const options = await fetchLoginOptions(context.endpoint, signal)
    if (!options.ok) return options
    const passcode = selectPasscode(context, options.value)
    if (!passcode.ok) return passcode
    const credentialsKey = `${options.value.mac} ${passcode.value.derive({})}`
    const backoffReason = backoff.getBlockReason(credentialsKey)
    if (backoffReason !== undefined)
      return handshakeFailure('denied', `${backoffReason} (if the credentials are correct, ${COMPATIBILITY_HINT})`)
    const session = await logIn(context, options.value, passcode.value, signal)
    if (session.ok) backoff.recordSuccess()
    else if (session.cause === 'denied') backoff.recordRejection(credentialsKey)
    return session
  }
}

function postLogin(endpoint: Endpoint, params: object, signal: AbortSignal) {
  const body = Buffer.from(JSON.stringify({ method: 'login', params }))
  return post(endpoint, '/', body, { 'Content-Type': 'application/json' }, signal)
}

/** Queries the device's login options. This request is anonymous and does not count as a login attempt. */
async function fetchLoginOptions(endpoint: Endpoint, signal: AbortSignal): Promise<StepResult<LoginOptions>> {
  const first = parseFirstReply(await postLogin(endpoint, { sub_method: 'discover' }, signal), 'TPAP')
  if (!first.ok) return first
  const envelope = envelopeSchema.safeParse(first.value).data
  if (envelope?.error_info?.lockedMinute) return loginDeniedFailure(envelope)
  const value = loginOptionsSchema.safeParse(envelope?.result).data
  if (value === undefined) return handshakeFailure('foreign', 'the device does not support TPAP')
  return value.tpap.tls === 0 ? { ok: true, value } : unsupportedVariantFailure('TLS')
}

function selectPasscode({ account }: TransportContext, { mac, tpap }: LoginOptions): StepResult<Passcode> {
  if (tpap.pake.includes(PAKE_UNBOUND_TYPE))
    return { ok: true, value: { type: 'default_userpw', derive: () => deriveDefaultPasscode(mac) } }
  if (!tpap.pake.some((kind) => PAKE_ACCOUNT_TYPES.includes(kind)))
    return unsupportedVariantFailure('password login is not available')
  const credentials = account.preferredCredentials()
  if (typeof credentials === 'string')
    return handshakeFailure('denied', `the device is linked to a TP-Link account, but ${credentials}`)
  return { ok: true, value: { type: 'userpw', derive: (format) => deriveAccountPasscode(credentials, format, mac) } }
}

function loginDeniedFailure({ error_code: code, error_info: info }: z.output<typeof envelopeSchema>): ExchangeFailure {
  const message = info?.lockedMinute
    ? `logins are blocked for ${info.lockedMinute} min after too many failed attempts`
    : `the device rejected the username and password with error ${code} (if the credentials are correct, ${COMPATIBILITY_HINT})`
  return handshakeFailure('denied', message)
}

async function sendLoginStep<T>(
  endpoint: Endpoint,
  step: 'pake_register' | 'pake_share',
  params: object,
  schema: z.ZodType<T>,
  signal: AbortSignal,
): Promise<StepResult<T>> {
  const reply = await postLogin(endpoint, { sub_method: step, ...params }, signal)
  if (!reply.ok) return handshakeFailure(reply.cause, reply.description)
  const envelope = envelopeSchema.safeParse(parseJson(reply.body.toString())).data
  if (envelope !== undefined && envelope.error_code !== 0) {
    // Treat any error in the `pake_share` step as a rejected login. The code for a wrong password varies, and each
    // rejection may count towards a lockout.
    const isRejection = step === 'pake_share' || LOGIN_REJECTED_CODES.includes(envelope.error_code)
    return isRejection
      ? loginDeniedFailure(envelope)
      : unsupportedVariantFailure(`login failed with error ${envelope.error_code}`)
  }
  const value = schema.safeParse(envelope?.result).data
  return value === undefined ? unsupportedVariantFailure(`unexpected response to ${step}`) : { ok: true, value }
}

async function logIn(
  { endpoint, runtime }: TransportContext,
  { tpap }: LoginOptions,
  passcode: Passcode,
  signal: AbortSignal,
): Promise<StepResult<KasaSession>> {
  const random = runtime.randomBytes(32)
  const registration = {
    username: tpap.user_hash_type === 1 ? hash('sha256', 'admin').toUpperCase() : hash('md5', 'admin'),
    user_random: random.toString('base64'),
    cipher_suites: [SUITE_P256_SHA256],
    encryption: [CIPHER],
    passcode_type: passcode.type,
    stok: null,
  }
  const registered = await sendLoginStep(endpoint, 'pake_register', registration, challengeSchema, signal)
  if (!registered.ok) return registered
  const challenge = registered.value
  if (challenge.cipher_suites !== SUITE_P256_SHA256 || challenge.encryption !== CIPHER)
    return unsupportedVariantFailure('unknown cipher')
  const secret = passcode.derive(challenge.extra_crypt ?? {})
  if (secret === undefined) return unsupportedVariantFailure('unknown password hash')
  const w = await promisify(pbkdf2)(secret, challenge.dev_salt, challenge.iterations, 80, 'sha256')
  const proof = prove({
    context: hash('sha256', Buffer.concat([Buffer.from('PAKE V1'), random, challenge.dev_random]), 'buffer'),
    w0: w.subarray(0, 40),
    w1: w.subarray(40),
    x: runtime.randomBytes(40),
    verifierShare: challenge.dev_share,
  })
  if (proof === undefined) return handshakeFailure('garbage', 'the device sent an invalid TPAP key share')
  const share = {
    user_share: proof.share.toString('base64'),
    user_confirm: proof.confirmation.toString('base64'),
    // Sending this nonce makes the device return a certificate. The certificate only identifies the manufacturer, so it
    // is ignored.
    dac_nonce: tpap.dac ? runtime.randomBytes(32).toString('base64') : undefined,
  }
  const grant = await sendLoginStep(endpoint, 'pake_share', share, sessionGrantSchema, signal)
  if (!grant.ok) return grant
  const { dev_confirm: confirm, sessionId, stok, start_seq: firstSeq } = grant.value
  if (confirm.length !== proof.verifierConfirmation.length || !timingSafeEqual(confirm, proof.verifierConfirmation)) {
    return handshakeFailure('denied', 'the device accepted the login, but failed to prove that it knows the password')
  }
  const id = sessionId || stok
  if (!id) return unsupportedVariantFailure('unexpected response to pake_share')
  const request = createRequestSender(endpoint, `/stok=${id}/ds`, proof.sharedKey, firstSeq)
  return { ok: true, value: { timeoutSeconds: DEFAULT_TIMEOUT_SECONDS, request } }
}

/**
 * Returns a function that sends encrypted requests. Each message consists of a sequence number, the ciphertext and the
 * authentication tag. The sequence number also forms the last four bytes of the nonce.
 */
function createRequestSender(
  endpoint: Endpoint,
  path: string,
  sharedKey: Buffer,
  firstSeq: number,
): KasaSession['request'] {
  const derive = (name: string, length: number) =>
    Buffer.from(hkdfSync('sha256', sharedKey, `tp-kdf-salt-aes128-${name}`, `tp-kdf-info-aes128-${name}`, length))
  const key = derive('key', 16)
  const noncePrefix = derive('iv', 8)
  const buildNonce = (message: Buffer) => Buffer.concat([noncePrefix, message.subarray(0, 4)])
  let nextSeq = firstSeq
  return async (payload, signal, canSend) => {
    const seq = nextSeq++ >>> 0
    const header = Buffer.alloc(4)
    header.writeUInt32BE(seq)
    const cipher = createCipheriv('aes-128-ccm', key, buildNonce(header), { authTagLength: TAG_BYTES })
    const body = Buffer.concat([header, cipher.update(payload), cipher.final(), cipher.getAuthTag()])
    const reply = await post(endpoint, path, body, { 'Content-Type': 'application/octet-stream' }, signal, canSend)
    if (!reply.ok) return requestFailure(reply.cause, reply.description, reply.connected)
    // An unencrypted reply is never accepted, even if it reports success.
    const plaintextReply = envelopeSchema.safeParse(parseJson(reply.body.toString())).data
    if (reply.status !== 200 || plaintextReply !== undefined) {
      return requestFailure(
        'session-lost',
        `the device returned error ${plaintextReply?.error_code ?? reply.status} for a request in an open session`,
      )
    }
    const text = decrypt(key, buildNonce(reply.body), reply.body.subarray(4))
    if (text === undefined) return requestFailure('garbage', 'could not decrypt the response')
    const isOlder = ((reply.body.readUInt32BE() - seq) | 0) < 0
    return isOlder
      ? requestFailure('garbage', 'the response belongs to an earlier request')
      : { ok: true, text, transport: 'tpap' }
  }
}

function decrypt(key: Buffer, nonce: Buffer, encrypted: Buffer): string | undefined {
  try {
    const decipher = createDecipheriv('aes-128-ccm', key, nonce, { authTagLength: TAG_BYTES })
    decipher.setAuthTag(encrypted.subarray(-TAG_BYTES))
    return Buffer.concat([decipher.update(encrypted.subarray(0, -TAG_BYTES)), decipher.final()]).toString()
  } catch {
    return undefined
  }
}
