import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { SecureContext, TLSSocket } from 'node:tls'
import { z } from 'zod'
import { decodeText } from '../../config/text-encoding.ts'
import type { Result } from '../../core/result.ts'

const FINGERPRINT_PATTERN = /^[0-9a-f]{2}(?::?[0-9a-f]{2}){31}$/i

/** Returns the schema of the `tls` setting, which specifies how a server's certificate is verified. */
export const tlsSchema = () =>
  z
    .union(
      [
        z.strictObject({ verify: z.literal(false) }),
        z.strictObject({ ca: z.string().min(1) }),
        z.strictObject({
          fingerprint: z
            .string()
            .regex(FINGERPRINT_PATTERN, 'expected a SHA-256 fingerprint (32 bytes in hex), such as AB:CD:...'),
        }),
      ],
      { error: 'tls must be { verify: false }, { ca: PATH } or { fingerprint: SHA-256 of the certificate }' },
    )
    .describe(
      'How the certificate is checked: `{ verify: false }` skips the check, `{ ca: PATH }` requires a certificate that is signed by the given CA (a PEM file) ' +
        'and matches the server’s address, and `{ fingerprint: AB:CD:... }` requires the certificate with the given SHA-256 fingerprint.',
    )

export type TlsSettings = z.output<ReturnType<typeof tlsSchema>>

/**
 * A policy for verifying a server's certificate. Pass `context` to `tls.connect` with `rejectUnauthorized: false`, then
 * call `getRejectionReason` after the handshake and before sending any data. That method returns why the certificate
 * must be rejected, or undefined if it is acceptable.
 */
export type Pin = {
  readonly context: SecureContext
  getRejectionReason(socket: TLSSocket): string | undefined
}

export type LoadPinResult = Result<{ pin: Pin }>

/**
 * The key exchange uses classic elliptic curves instead of Node's default post-quantum hybrid. This saves about 10% of
 * the CPU time per connection, and liveness probes send nothing that has to stay secret for decades.
 */
const CURVES = 'X25519:P-256:P-384:P-521'

let contextWithoutCa: SecureContext | undefined

/**
 * Builds the certificate verification policy for a `tls` setting. If the CA file is unreadable or invalid, it returns a
 * failure result instead of throwing.
 */
export function loadPin(settings: TlsSettings): LoadPinResult {
  if ('ca' in settings) return loadCa(settings.ca)
  // Without the `ca` setting, no certificate chain is verified. Use an empty CA list, because loading the hundred or
  // more default root certificates would waste memory.
  contextWithoutCa ??= createContextWithCa([])
  if (!('fingerprint' in settings))
    return { ok: true, pin: { context: contextWithoutCa, getRejectionReason: () => undefined } }
  const expected = normalizeFingerprint(settings.fingerprint)
  return {
    ok: true,
    pin: {
      context: contextWithoutCa,
      getRejectionReason: (socket) => {
        const actual = socket.getPeerX509Certificate()?.fingerprint256
        if (actual === undefined) return 'the server presented no certificate, but a fingerprint is pinned'
        return normalizeFingerprint(actual) === expected
          ? undefined
          : `the server’s certificate does not match the pinned fingerprint (got ${actual})`
      },
    },
  }
}

function loadCa(path: string): LoadPinResult {
  let pem: string
  try {
    pem = decodeText(readFileSync(path))
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? 'UNKNOWN'
    return { ok: false, sentence: `could not read the CA file ${path} (${code})` }
  }
  // Validate the CA file now, because createSecureContext silently skips invalid data and the error would otherwise
  // surface only on the first probe.
  try {
    new X509Certificate(pem)
  } catch {
    return { ok: false, sentence: `the CA file ${path} does not begin with a PEM certificate` }
  }
  const context = createContextWithCa(pem)
  return { ok: true, pin: { context, getRejectionReason: caVerificationError } }
}

/**
 * Creates a TLS context that trusts `ca`. `node:tls` is loaded lazily, because this file is imported for its schema
 * even if the configuration does not use TLS.
 */
function createContextWithCa(ca: string | string[]): SecureContext {
  return process.getBuiltinModule('node:tls').createSecureContext({ ca, ecdhCurve: CURVES })
}

function caVerificationError(socket: TLSSocket): string | undefined {
  if (socket.authorized) return undefined
  const error: unknown = socket.authorizationError
  const code = error instanceof Error ? ((error as NodeJS.ErrnoException).code ?? error.message) : String(error)
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return 'the server’s certificate was issued for a different address'
  if (code === 'CERT_HAS_EXPIRED') return 'the server’s certificate has expired'
  return `the server’s certificate is not signed by the configured CA (${code})`
}

const normalizeFingerprint = (fingerprint: string) => fingerprint.replaceAll(':', '').toLowerCase()
