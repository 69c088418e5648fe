import { constants, createCipheriv, createDecipheriv, createPublicKey, hash, publicEncrypt } from 'node:crypto'
import type { Device } from '../device.ts'
import { isObject, parseObject, type Reply } from '../reply.ts'
import type { Credentials } from './klap-cipher.ts'
import { jsonResponse, type TransportResult, type WebRequest } from './web-server.ts'

const SESSION_EXPIRED_CODE = 9999

type Session = { readonly id: string; readonly key: Buffer; readonly iv: Buffer; token?: string }

/**
 * Implements the "securePassthrough" protocol of older Tapo firmware. The device supports only one session, so a new
 * handshake ends the previous session.
 */
export class AesServer {
  readonly #device: Device
  #session: Session | undefined

  constructor(device: Device) {
    this.#device = device
  }

  clearSession(): void {
    this.#session = undefined
  }

  handle({ url, body, cookie }: WebRequest, credentials: Credentials): TransportResult {
    if (url.pathname !== '/app')
      return { status: 200, body: Buffer.from('<html><body><center>200 OK</center></body></html>') }
    const { method, params } = parseObject(body.toString()) ?? {}
    if (!isObject(params)) return jsonResponse({ error_code: -1003 })
    if (method === 'handshake') return this.#handshake(String(params.key))
    if (method !== 'securePassthrough') return jsonResponse({ error_code: -1002 })
    const session = this.#session
    if (session === undefined || session.id !== cookie) return jsonResponse({ error_code: SESSION_EXPIRED_CODE })
    const text = decryptRequest(session, String(params.request))
    if (text === undefined) {
      this.#device.recordViolation('bad-signature', 'a request that cannot be decrypted')
      return jsonResponse({ error_code: -1005 })
    }
    const innerRequest = parseObject(text)
    if (innerRequest?.method === 'login_device') {
      return {
        status: 200,
        body: encryptResponse(session, JSON.stringify(this.#logIn(session, innerRequest.params, credentials))),
      }
    }
    if (url.searchParams.get('token') !== session.token) return jsonResponse({ error_code: SESSION_EXPIRED_CODE })
    return {
      text,
      encryptResponse: (plaintext) => encryptResponse(session, plaintext),
      endSession: () => this.clearSession(),
    }
  }

  #handshake(pem: string): TransportResult {
    const { environment, faults } = this.#device
    const secret = environment.randomBytes(32)
    const key = encryptSessionKey(pem, secret)
    if (key === undefined) return jsonResponse({ error_code: -1010 })
    const id = environment.randomBytes(16).toString('hex').toUpperCase()
    this.#session = { id, key: secret.subarray(0, 16), iv: secret.subarray(16) }
    return {
      ...jsonResponse({ error_code: 0, result: { key } }),
      setCookie: `TP_SESSIONID=${id};TIMEOUT=${faults.sessionTimeoutSeconds}`,
    }
  }

  #logIn(session: Session, params: unknown, { username, password }: Credentials): Reply {
    const decodeParam = (name: string) => Buffer.from(String(isObject(params) && params[name]), 'base64').toString()
    const isPasswordValid =
      this.#device.faults.aesLoginVersion === 1
        ? decodeParam('password') === password
        : decodeParam('password2') === hash('sha1', password)
    if (!isPasswordValid || decodeParam('username') !== hash('sha1', username)) {
      this.clearSession()
      return { error_code: -1501 }
    }
    session.token = this.#device.environment.randomBytes(16).toString('hex').toUpperCase()
    return { error_code: 0, result: { token: session.token } }
  }
}

function encryptSessionKey(pem: string, secret: Buffer): string | undefined {
  try {
    const key = createPublicKey(pem)
    if (key.asymmetricKeyDetails?.modulusLength !== 1024) return undefined
    return publicEncrypt({ key, padding: constants.RSA_PKCS1_PADDING }, secret).toString('base64')
  } catch {
    return undefined
  }
}

function encryptResponse({ key, iv }: Session, text: string): Buffer {
  const cipher = createCipheriv('aes-128-cbc', key, iv)
  const response = cipher.update(text, 'utf8', 'base64') + cipher.final('base64')
  return jsonResponse({ error_code: 0, result: { response } }).body
}

function decryptRequest({ key, iv }: Session, request: string): string | undefined {
  try {
    const decipher = createDecipheriv('aes-128-cbc', key, iv)
    return decipher.update(request, 'base64', 'utf8') + decipher.final('utf8')
  } catch {
    return undefined
  }
}
