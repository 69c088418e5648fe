import { createECDH, createHmac, ECDH, hash, hkdfSync } from 'node:crypto'

/*
 * This file implements the SPAKE2+ prover (RFC 9383) with P-256, SHA-256, HKDF and HMAC. Points use the uncompressed
 * SEC 1 form.
 */

const CURVE = 'prime256v1'
const FIELD_PRIME = 0xffffffff00000001000000000000000000000000ffffffffffffffffffffffffn
const CURVE_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n
const POINT_M = '02886e2f97ace46e55ba9dd7242579f2993b64e16ef3dcab95afd497333d8fa12f'
const POINT_N = '03d8bbd6c639c62937b04d997f38c3770719c629d7014d49a24b4f98baa1292b49'

export type ProverInput = {
  readonly context: Buffer
  readonly idProver?: string
  readonly idVerifier?: string
  /**
   * `w0`, `w1` and `x` are big-endian integers of any length. `w0` and `w1` are the two halves of the password hash,
   * and `x` is chosen at random for each login.
   */
  readonly w0: Buffer
  readonly w1: Buffer
  readonly x: Buffer
  readonly verifierShare: Buffer
}

export type Proof = {
  readonly share: Buffer
  readonly confirmation: Buffer
  readonly verifierConfirmation: Buffer
  readonly sharedKey: Buffer
}

/**
 * Computes the proof. Returns undefined if the verifier's share is not on the curve or leads to the point at infinity.
 */
export function prove(input: ProverInput): Proof | undefined {
  const points = computePoints(input)
  if (points === undefined) return undefined
  const { m, n, ours, theirs, z, v } = points
  const identities = [input.idProver, input.idVerifier].map((id) => Buffer.from(id ?? ''))
  const transcript = [input.context, ...identities, m, n, ours, theirs, z, v, encodeW0(toScalar(input.w0))]
  const mainKey = hash('sha256', Buffer.concat(transcript.map(withLengthPrefix)), 'buffer')
  const keys = Buffer.from(hkdfSync('sha256', mainKey, '', 'ConfirmationKeys', 64))
  return {
    share: ours,
    confirmation: createHmac('sha256', keys.subarray(0, 32)).update(theirs).digest(),
    verifierConfirmation: createHmac('sha256', keys.subarray(32)).update(ours).digest(),
    sharedKey: Buffer.from(hkdfSync('sha256', mainKey, '', 'SharedKey', 32)),
  }
}

function computePoints({ w0, w1, x, verifierShare }: ProverInput) {
  const m = validatePoint(Buffer.from(POINT_M, 'hex'))
  const n = validatePoint(Buffer.from(POINT_N, 'hex'))
  try {
    const theirs = validatePoint(verifierShare)
    const ours = add(ecdhFromSecret(toScalar(x)).getPublicKey(), multiply(m, toScalar(w0)))
    const unmasked = add(theirs, negate(multiply(n, toScalar(w0))))
    return { m, n, ours, theirs, z: multiply(unmasked, toScalar(x)), v: multiply(unmasked, toScalar(w1)) }
  } catch {
    return undefined
  }
}

/**
 * Encodes w0 for the transcript. Unlike RFC 9383, TPAP strips the leading zero bytes. One zero byte is kept if the
 * stripped value has an odd length and its top bit is set.
 */
function encodeW0(w0: bigint): Buffer {
  const bytes = bigIntToBytes(w0)
  const first = bytes.findIndex((byte) => byte !== 0)
  return bytes.subarray(first % 2 === 1 && bytes.readInt8(first) < 0 ? first - 1 : first)
}

function withLengthPrefix(part: Buffer): Buffer {
  const length = Buffer.alloc(8)
  length.writeUInt32LE(part.length)
  return Buffer.concat([length, part])
}

const bytesToBigInt = (bytes: Buffer): bigint => BigInt(`0x${bytes.toString('hex')}`)
const bigIntToBytes = (value: bigint): Buffer => Buffer.from(value.toString(16).padStart(64, '0'), 'hex')
const toScalar = (bytes: Buffer): bigint => bytesToBigInt(bytes) % CURVE_ORDER
const mod = (value: bigint): bigint => ((value % FIELD_PRIME) + FIELD_PRIME) % FIELD_PRIME
const getX = (point: Buffer): bigint => bytesToBigInt(point.subarray(1, 33))
const getY = (point: Buffer): bigint => bytesToBigInt(point.subarray(33))
const encodePoint = (x: bigint, y: bigint): Buffer =>
  Buffer.concat([Buffer.of(4), bigIntToBytes(mod(x)), bigIntToBytes(mod(y))])
const negate = (point: Buffer): Buffer => encodePoint(getX(point), -getY(point))

/** Returns the point in uncompressed form, and throws if it is not on the curve. */
const validatePoint = (point: Buffer): Buffer =>
  ECDH.convertKey(point, CURVE, undefined, undefined, 'uncompressed') as Buffer

function ecdhFromSecret(secret: bigint): ECDH {
  const key = createECDH(CURVE)
  key.setPrivateKey(bigIntToBytes(secret))
  return key
}

/**
 * Multiplies the point P by the secret scalar k. This uses OpenSSL's ECDH, so that the secret is not multiplied in
 * JavaScript.
 *
 * ECDH returns only the x coordinate, which leaves two candidate points. The correct candidate Q is the one for which Q
 * + P has the same x coordinate as (k + 1)P.
 */
function multiply(point: Buffer, k: bigint): Buffer {
  const even = validatePoint(Buffer.concat([Buffer.of(2), ecdhFromSecret(k).computeSecret(point)]))
  const odd = negate(even)
  return getX(add(even, point)) === bytesToBigInt(ecdhFromSecret(k + 1n).computeSecret(point)) ? even : odd
}

function add(a: Buffer, b: Buffer): Buffer {
  if (getX(a) === getX(b)) throw new RangeError('the points are equal or opposite')
  const slope = mod((getY(b) - getY(a)) * invert(getX(b) - getX(a)))
  const x = slope * slope - getX(a) - getX(b)
  return encodePoint(x, slope * (getX(a) - x) - getY(a))
}

/** Computes the modular inverse by Fermat's little theorem, which takes the same steps for every value. */
function invert(value: bigint): bigint {
  let result = 1n
  for (const bit of (FIELD_PRIME - 2n).toString(2)) result = mod(result * result * (bit === '1' ? value : 1n))
  return result
}
