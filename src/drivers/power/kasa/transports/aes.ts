import {
  constants,
  createCipheriv,
  createDecipheriv,
  generateKeyPair,
  hash,
  type KeyObject,
  privateDecrypt,
} from 'node:crypto'
import { promisify } from 'node:util'
import { z } from 'zod'
import { parseJson } from '../../../../core/json.ts'
import { type KasaAccount, TAPO_DEFAULT_ACCOUNT } from './account.ts'
import { alwaysSend } from './exchange.ts'
import { type Endpoint, type Headers, post } from './http.ts'
import {
  DEFAULT_TIMEOUT_SECONDS,
  type Handshake,
  handshakeFailure,
  type KasaSession,
  parseFirstReply,
  parseSessionCookie,
  requestFailure,
  type StepResult,
  type TransportContext,
} from './session.ts'

type KeyPair = { readonly publicKey: KeyObject; readonly privateKey: KeyObject }

const HEADERS: Headers = { 'Content-Type': 'application/json', Accept: 'application/json', requestByApp: 'true' }

/**
 * The error codes for a rejected login: wrong credentials (-1501), login failed (1111), and unrecognised login format
 * (-1003 and -1008).
 */
const LOGIN_REJECTED_CODES = [-1501, 1111, -1003, -1008]

const envelopeSchema = z.object({
  error_code: z.number(),
  result: z
    .object({ key: z.string(), response: z.string(), token: z.string().regex(/^[!-~]+$/) })
    .partial()
    .optional(),
})

type Tunnel = {
  readonly endpoint: Endpoint
  readonly headers: Headers
  readonly key: Buffer
  readonly iv: Buffer
  readonly timeoutSeconds: number
}

/**
 * Implements the AES ("securePassthrough") handshake, following transports/aestransport.py in python-kasa at a29d061.
 * The device sends a session key encrypted with the client's RSA key. The client then encrypts its credentials with the
 * session key.
 *
 * The handshake does not authenticate the device, so any server at the device's address would receive the credentials.
 * The oldest firmware needs the actual password instead of a hash, but it is sent only if `mayRevealPassword` is set.
 */
export function aesHandshake(
  { endpoint, account }: TransportContext,
  { mayRevealPassword }: { mayRevealPassword: boolean },
): Handshake {
  let keyPair: KeyPair | undefined
  return async (signal) => {
    keyPair ??= await promisify(generateKeyPair)('rsa', { modulusLength: 1024 })
    for (const params of buildLoginCandidates(account, mayRevealPassword)) {
      // Each attempt needs a new tunnel, because a rejected login closes it.
      const tunnel = await openTunnel(endpoint, keyPair, signal)
      if (!tunnel.ok) return tunnel
      const session = await logIn(tunnel.value, params, signal)
      if (session !== 'refused') return session
    }
    const hint = mayRevealPassword ? '' : ' (for very old Tapo firmware, set `transport: aes`)'
    return handshakeFailure('denied', account.describeRejection() + hint)
  }
}

function buildLoginCandidates(account: KasaAccount, mayRevealPassword: boolean): object[] {
  const credentials = account.preferredCredentials()
  const caseVariants =
    typeof credentials === 'string'
      ? []
      : [...new Set([credentials.username, credentials.username.toLowerCase()])].map((username) => ({
          ...credentials,
          username,
        }))
  const base64 = (text: string) => Buffer.from(text).toString('base64')
  return [...caseVariants, TAPO_DEFAULT_ACCOUNT].flatMap(({ username: name, password }) => {
    const username = base64(hash('sha1', name))
    const hashedLogin = { username, password2: base64(hash('sha1', password)) }
    return mayRevealPassword ? [hashedLogin, { username, password: base64(password) }] : [hashedLogin]
  })
}

async function openTunnel(endpoint: Endpoint, keyPair: KeyPair, signal: AbortSignal): Promise<StepResult<Tunnel>> {
  const der = keyPair.publicKey.export({ type: 'spki', format: 'der' }).toString('base64')
  const params = { key: `-----BEGIN PUBLIC KEY-----\n${der}\n-----END PUBLIC KEY-----\n` }
  const reply = await post(
    endpoint,
    '/app',
    Buffer.from(JSON.stringify({ method: 'handshake', params })),
    HEADERS,
    signal,
  )
  const parsed = parseFirstReply(reply, 'AES')
  if (!parsed.ok) return parsed
  const encryptedKey = envelopeSchema.safeParse(parsed.value).data?.result?.key
  if (!reply.ok || encryptedKey === undefined) return handshakeFailure('foreign', 'the device does not support AES')
  const secret = decryptSessionKey(encryptedKey, keyPair.privateKey)
  if (secret === undefined) return handshakeFailure('garbage', 'could not decrypt the key in the AES handshake')
  // Some firmware omits the `TP_` prefix when it sets the cookie.
  const sessionCookie = parseSessionCookie(reply.setCookie.map((line) => line.replace(/^SESSIONID=/, 'TP_SESSIONID=')))
  const headers = sessionCookie === undefined ? HEADERS : { ...HEADERS, Cookie: sessionCookie.cookie }
  const timeoutSeconds = sessionCookie?.timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS
  return {
    ok: true,
    value: { endpoint, headers, timeoutSeconds, key: secret.subarray(0, 16), iv: secret.subarray(16) },
  }
}

/**
 * Decrypts the session key, which is the last 32 bytes of the PKCS#1 v1.5 block. The padding is not checked, to avoid a
 * padding oracle. If the key is wrong, the login that follows fails.
 */
function decryptSessionKey(encryptedKey: string, key: KeyObject): Buffer | undefined {
  try {
    return privateDecrypt({ key, padding: constants.RSA_NO_PADDING }, Buffer.from(encryptedKey, 'base64')).subarray(-32)
  } catch {
    return undefined
  }
}

async function logIn(
  tunnel: Tunnel,
  params: object,
  signal: AbortSignal,
): Promise<StepResult<KasaSession> | 'refused'> {
  const login = JSON.stringify({ method: 'login_device', params, request_time_milis: Date.now() })
  const reply = await createRequestSender(tunnel, '/app')(login, signal, alwaysSend)
  if (!reply.ok) return handshakeFailure(reply.cause, reply.description)
  const envelope = envelopeSchema.safeParse(parseJson(reply.text)).data
  if (envelope !== undefined && LOGIN_REJECTED_CODES.includes(envelope.error_code)) return 'refused'
  const token = envelope?.result?.token
  if (token === undefined) return handshakeFailure('garbage', 'the AES login response has no token')
  const request = createRequestSender(tunnel, `/app?token=${encodeURIComponent(token)}`)
  return { ok: true, value: { timeoutSeconds: tunnel.timeoutSeconds, request } }
}

function createRequestSender({ endpoint, headers, key, iv }: Tunnel, path: string): KasaSession['request'] {
  return async (payload, signal, canSend) => {
    const cipher = createCipheriv('aes-128-cbc', key, iv)
    const request = Buffer.concat([cipher.update(payload), cipher.final()]).toString('base64')
    const body = Buffer.from(JSON.stringify({ method: 'securePassthrough', params: { request } }))
    const reply = await post(endpoint, path, body, headers, signal, canSend)
    if (!reply.ok) return requestFailure(reply.cause, reply.description, reply.connected)
    const envelope = envelopeSchema.safeParse(parseJson(reply.body.toString())).data
    if (envelope === undefined)
      return requestFailure('garbage', `the response (HTTP ${reply.status}) is not an AES message`)
    if (envelope.error_code !== 0) {
      return requestFailure(
        'session-lost',
        `the device returned error ${envelope.error_code} for a request in an open session`,
      )
    }
    try {
      const decipher = createDecipheriv('aes-128-cbc', key, iv)
      const plaintext = Buffer.concat([decipher.update(envelope.result?.response ?? '', 'base64'), decipher.final()])
      return { ok: true, text: plaintext.toString(), transport: 'aes' }
    } catch {
      return requestFailure('garbage', 'could not decrypt the response')
    }
  }
}
