import { type KeyObject, sign } from 'node:crypto'

const ECDSA_SHA256 = '1.2.840.10045.4.3.2'
const RSA_SHA256 = '1.2.840.113549.1.1.11'
const ORGANIZATION = '2.5.4.10'
const COMMON_NAME = '2.5.4.3'
const BASIC_CONSTRAINTS = '2.5.29.19'
const SUBJECT_ALT_NAME = '2.5.29.17'

type DistinguishedName = { readonly organization?: string; readonly name: string }

export type CertificateRequest = {
  readonly subject: DistinguishedName
  readonly publicKey: KeyObject
  readonly issuer: DistinguishedName
  readonly issuerKey: KeyObject
  /** The IPv4 addresses and host names for which the certificate is valid. */
  readonly validFor: readonly string[]
  readonly isAuthority: boolean
  /** The validity period, in Unix milliseconds. It must end before 2050. */
  readonly fromMs: number
  readonly untilMs: number
}

/**
 * Issues an X.509 v3 certificate (RFC 5280) in PEM form. Node.js has no API for this, and openssl is not installed on
 * every machine.
 */
export function issueCertificate(request: CertificateRequest): string {
  const { issuerKey } = request
  const algorithm =
    issuerKey.asymmetricKeyType === 'ec' ? sequence(oid(ECDSA_SHA256)) : sequence(oid(RSA_SHA256), der(0x05))
  const altNames = request.validFor.map((name) =>
    /^[\d.]+$/.test(name) ? der(0x87, Buffer.from(name.split('.').map(Number))) : der(0x82, Buffer.from(name)),
  )
  const constraints = request.isAuthority ? sequence(der(0x01, Buffer.from([0xff]))) : sequence()
  const extensions = sequence(
    sequence(oid(BASIC_CONSTRAINTS), der(0x04, constraints)),
    sequence(oid(SUBJECT_ALT_NAME), der(0x04, sequence(...altNames))),
  )
  const body = sequence(
    der(0xa0, integer(2)),
    integer(0x4000_0000 + Math.floor(Math.random() * 0x3fff_ffff)),
    algorithm,
    distinguishedName(request.issuer),
    sequence(utcTime(request.fromMs), utcTime(request.untilMs)),
    distinguishedName(request.subject),
    request.publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, extensions),
  )
  const signature = der(0x03, Buffer.from([0]), sign('sha256', body, issuerKey))
  const text = sequence(body, algorithm, signature).toString('base64').replace(/.{64}/g, '$&\n').trimEnd()
  return `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`
}

function distinguishedName({ organization, name }: DistinguishedName): Buffer {
  const part = (type: string, text: string) => der(0x31, sequence(oid(type), der(0x0c, Buffer.from(text))))
  return sequence(...(organization === undefined ? [] : [part(ORGANIZATION, organization)]), part(COMMON_NAME, name))
}

function der(tag: number, ...contents: readonly Buffer[]): Buffer {
  const content = Buffer.concat(contents)
  const { length } = content
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from([tag, ...size]), content])
}

const sequence = (...contents: readonly Buffer[]) => der(0x30, ...contents)

/** Encodes a positive integer whose first non-zero byte is below 0x80. */
function integer(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  const first = bytes.findIndex((byte) => byte !== 0)
  return der(0x02, bytes.subarray(first === -1 ? 3 : first))
}

function oid(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number)
  const bytes = [first * 40 + second]
  for (const arc of rest) {
    const groups = [arc & 0x7f]
    for (let left = Math.floor(arc / 128); left > 0; left = Math.floor(left / 128)) groups.unshift((left & 0x7f) | 0x80)
    bytes.push(...groups)
  }
  return der(0x06, Buffer.from(bytes))
}

function utcTime(wallMs: number): Buffer {
  const digits = new Date(wallMs).toISOString().replace(/\D/g, '').slice(2, 14)
  return der(0x17, Buffer.from(`${digits}Z`))
}
