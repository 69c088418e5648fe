import { type KeyObject, sign } from 'node:crypto'

const OID_ECDSA_SHA256 = '1.2.840.10045.4.3.2'
const OID_RSA_SHA256 = '1.2.840.113549.1.1.11'
const OID_ORGANIZATION = '2.5.4.10'
const OID_COMMON_NAME = '2.5.4.3'
const OID_BASIC_CONSTRAINTS = '2.5.29.19'
const OID_SUBJECT_ALT_NAME = '2.5.29.17'

type DistinguishedName = { readonly organization?: string; readonly name: string }

export type CertificateRequest = {
  readonly subject: DistinguishedName
  readonly publicKey: KeyObject
  readonly issuer: DistinguishedName
  readonly issuerKey: KeyObject
  /** The IPv4 addresses and host names for which the certificate is valid. */
  readonly subjectAltNames: readonly string[]
  readonly isCertificateAuthority: boolean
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
    issuerKey.asymmetricKeyType === 'ec'
      ? derSequence(derOid(OID_ECDSA_SHA256))
      : derSequence(derOid(OID_RSA_SHA256), encodeDer(0x05))
  const altNames = request.subjectAltNames.map((name) =>
    /^[\d.]+$/.test(name)
      ? encodeDer(0x87, Buffer.from(name.split('.').map(Number)))
      : encodeDer(0x82, Buffer.from(name)),
  )
  const constraints = request.isCertificateAuthority ? derSequence(encodeDer(0x01, Buffer.from([0xff]))) : derSequence()
  const extensions = derSequence(
    derSequence(derOid(OID_BASIC_CONSTRAINTS), encodeDer(0x04, constraints)),
    derSequence(derOid(OID_SUBJECT_ALT_NAME), encodeDer(0x04, derSequence(...altNames))),
  )
  const body = derSequence(
    encodeDer(0xa0, derInteger(2)),
    derInteger(0x4000_0000 + Math.floor(Math.random() * 0x3fff_ffff)),
    algorithm,
    derName(request.issuer),
    derSequence(derUtcTime(request.fromMs), derUtcTime(request.untilMs)),
    derName(request.subject),
    request.publicKey.export({ type: 'spki', format: 'der' }),
    encodeDer(0xa3, extensions),
  )
  const signature = encodeDer(0x03, Buffer.from([0]), sign('sha256', body, issuerKey))
  const text = derSequence(body, algorithm, signature).toString('base64').replace(/.{64}/g, '$&\n').trimEnd()
  return `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`
}

function derName({ organization, name }: DistinguishedName): Buffer {
  const attribute = (type: string, text: string) =>
    encodeDer(0x31, derSequence(derOid(type), encodeDer(0x0c, Buffer.from(text))))
  return derSequence(
    ...(organization === undefined ? [] : [attribute(OID_ORGANIZATION, organization)]),
    attribute(OID_COMMON_NAME, name),
  )
}

function encodeDer(tag: number, ...contents: readonly Buffer[]): Buffer {
  const content = Buffer.concat(contents)
  const { length } = content
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from([tag, ...size]), content])
}

const derSequence = (...contents: readonly Buffer[]) => encodeDer(0x30, ...contents)

/**
 * Encodes a positive integer in DER. The first non-zero byte of `value` must be below 0x80. Otherwise, decoders read
 * the result as a negative number.
 */
function derInteger(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  const first = bytes.findIndex((byte) => byte !== 0)
  return encodeDer(0x02, bytes.subarray(first === -1 ? 3 : first))
}

function derOid(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number)
  const bytes = [first * 40 + second]
  for (const arc of rest) {
    const groups = [arc & 0x7f]
    for (let remaining = Math.floor(arc / 128); remaining > 0; remaining = Math.floor(remaining / 128))
      groups.unshift((remaining & 0x7f) | 0x80)
    bytes.push(...groups)
  }
  return encodeDer(0x06, Buffer.from(bytes))
}

function derUtcTime(wallMs: number): Buffer {
  const digits = new Date(wallMs).toISOString().replace(/\D/g, '').slice(2, 14)
  return encodeDer(0x17, Buffer.from(`${digits}Z`))
}
