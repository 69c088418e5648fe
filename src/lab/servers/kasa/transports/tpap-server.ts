import { createCipheriv, createDecipheriv, createHash, hash, hkdfSync, pbkdf2Sync } from 'node:crypto'
import type { Device } from '../device.ts'
import { DEVICE_MAC_ADDRESS, isObject, parseObject, type Reply } from '../reply.ts'
import type { Credentials } from './klap-cipher.ts'
import { startVerifier, type Verifier } from './tpap-verifier.ts'
import { emptyResponse, jsonResponse, type TransportResult, type WebRequest } from './web-server.ts'

const PBKDF2_ITERATIONS = 3000
const MAX_FAILED_LOGINS = 15
const BAD_PARAMETERS_REPLY = { error_code: -1008 }

type Session = { readonly stok: string; readonly key: Buffer; readonly nonce: Buffer; sequence: number }

const decodeBase64 = (value: unknown) => Buffer.from(String(value), 'base64')

/**
 * Implements the TPAP protocol as described by device owners in python-kasa pull request 1592. The server supports one
 * session at a time. After too many failed logins, it permanently rejects further logins.
 */
export class TpapServer {
  failedLoginCount = 0
  readonly #device: Device
  #verifier: Verifier | undefined
  #session: Session | undefined

  constructor(device: Device) {
    this.#device = device
  }

  clearSession(): void {
    this.#verifier = undefined
    this.#session = undefined
  }

  handle({ url, body, port }: WebRequest, credentials: Credentials): TransportResult {
    if (url.pathname.startsWith('/stok=')) return this.#decryptRequest(url.pathname, body)
    if (url.pathname !== '/') return emptyResponse(403)
    const { method, params } = parseObject(body.toString()) ?? {}
    if (method !== 'login' || !isObject(params)) return jsonResponse({ error_code: -1003 })
    const reply = this.#login(params, credentials, port)
    const overrides = this.#device.faults.tpapResponseOverrides
    return jsonResponse(isObject(reply.result) ? { ...reply, result: { ...reply.result, ...overrides } } : reply)
  }

  #login(params: Reply, credentials: Credentials, port: number): Reply {
    if (this.failedLoginCount >= MAX_FAILED_LOGINS) return this.#loginErrorReply(-2101, 5)
    if (params.sub_method === 'pake_register') return this.#handlePakeRegister(params, credentials)
    if (params.sub_method === 'pake_share') return this.#handlePakeShare(params)
    if (params.sub_method !== 'discover') return BAD_PARAMETERS_REPLY
    return {
      error_code: 0,
      result: { mac: DEVICE_MAC_ADDRESS, tpap_preferred: true, tpap: { tls: 0, dac: 0, noc: 0, pake: [2], port } },
    }
  }

  #loginErrorReply(code: number, lockedMinute: number): Reply {
    const failedAttempts = this.failedLoginCount
    return {
      error_code: code,
      error_info: { lockedMinute, failedAttempts, remainAttempts: MAX_FAILED_LOGINS - failedAttempts },
    }
  }

  #handlePakeRegister(params: Reply, { username, password }: Credentials): Reply {
    const listIncludes = (list: unknown, item: unknown) => Array.isArray(list) && list.includes(item)
    const clientRandom = decodeBase64(params.user_random)
    const isValid =
      params.username === hash('md5', 'admin') &&
      params.passcode_type === 'userpw' &&
      clientRandom.length === 32 &&
      listIncludes(params.cipher_suites, 1) &&
      listIncludes(params.encryption, 'aes_128_ccm')
    if (!isValid) return BAD_PARAMETERS_REPLY
    const { environment, faults } = this.#device
    const [deviceRandom, salt] = [environment.randomBytes(32), environment.randomBytes(16)]
    const passcode = faults.tpapPasscodeIncludesUsername ? `${username}/${password}` : hash('sha1', password)
    const context = createHash('sha256').update('PAKE V1').update(clientRandom).update(deviceRandom).digest()
    this.#verifier = startVerifier(
      context,
      pbkdf2Sync(passcode, salt, PBKDF2_ITERATIONS, 80, 'sha256'),
      environment.randomBytes(40),
    )
    const result = {
      dev_random: deviceRandom.toString('base64'),
      dev_salt: salt.toString('base64'),
      dev_share: this.#verifier.share.toString('base64'),
      cipher_suites: 1,
      iterations: PBKDF2_ITERATIONS,
      encryption: 'aes_128_ccm',
      extra_crypt: faults.tpapPasscodeIncludesUsername
        ? undefined
        : { type: 'password_shadow', params: { passwd_id: 2 } },
    }
    return { error_code: 0, result }
  }

  #handlePakeShare(params: Reply): Reply {
    const keyExchange = this.#verifier?.finish(decodeBase64(params.user_share), decodeBase64(params.user_confirm))
    this.#verifier = undefined
    this.failedLoginCount = keyExchange === undefined ? this.failedLoginCount + 1 : 0
    if (keyExchange === undefined) return this.#loginErrorReply(-2203, 0)
    const { randomBytes } = this.#device.environment
    const stok = randomBytes(16).toString('hex')
    const sequence = randomBytes(3).readUIntBE(0, 3)
    const key = Buffer.from(
      hkdfSync('sha256', keyExchange.sharedKey, 'tp-kdf-salt-aes128-key', 'tp-kdf-info-aes128-key', 16),
    )
    const nonce = Buffer.from(
      hkdfSync('sha256', keyExchange.sharedKey, 'tp-kdf-salt-aes128-iv', 'tp-kdf-info-aes128-iv', 12),
    )
    this.#session = { stok, sequence, key, nonce }
    return {
      error_code: 0,
      result: { dev_confirm: keyExchange.confirmation.toString('base64'), stok, start_seq: sequence },
    }
  }

  #decryptRequest(path: string, body: Buffer): TransportResult {
    const session = this.#session
    if (session === undefined || path !== `/stok=${session.stok}/ds`) return jsonResponse({ error_code: -2203 })
    const nonce = Buffer.from(session.nonce)
    nonce.writeUInt32BE(session.sequence, 8)
    session.sequence += 1
    const isExpectedSequence = body.subarray(0, 4).equals(nonce.subarray(8))
    const text = isExpectedSequence ? decryptMessage(session.key, nonce, body) : undefined
    if (text !== undefined)
      return {
        text,
        encryptResponse: (plaintext) => encryptMessage(session.key, nonce, plaintext),
        endSession: () => this.clearSession(),
      }
    this.#device.recordViolation(
      isExpectedSequence ? 'bad-signature' : 'bad-sequence',
      'a request that does not fit its TPAP session',
    )
    this.clearSession()
    return jsonResponse({ error_code: -2203 })
  }
}

function encryptMessage(key: Buffer, nonce: Buffer, text: string): Buffer {
  const cipher = createCipheriv('aes-128-ccm', key, nonce, { authTagLength: 16 })
  return Buffer.concat([nonce.subarray(8), cipher.update(text), cipher.final(), cipher.getAuthTag()])
}

function decryptMessage(key: Buffer, nonce: Buffer, body: Buffer): string | undefined {
  try {
    const decipher = createDecipheriv('aes-128-ccm', key, nonce, { authTagLength: 16 }).setAuthTag(body.subarray(-16))
    return decipher.update(body.subarray(4, -16), undefined, 'utf8') + decipher.final('utf8')
  } catch {
    return undefined
  }
}
