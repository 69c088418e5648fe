import { createHash, createHmac, ECDH, hkdfSync } from 'node:crypto'

/*
 * This file implements the device's side of SPAKE2+ (RFC 9383) on P-256. The curve arithmetic uses projective
 * coordinates and is not constant-time, which is acceptable because the lab has no secrets to protect.
 */

type Point = readonly [x: bigint, y: bigint, z: bigint]

const FIELD_PRIME = 2n ** 256n - 2n ** 224n + 2n ** 192n + 2n ** 96n - 1n
const CURVE_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n
const GENERATOR = decodePoint('036b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296')
const SPAKE2_POINT_M = decodePoint('02886e2f97ace46e55ba9dd7242579f2993b64e16ef3dcab95afd497333d8fa12f')
const SPAKE2_POINT_N = decodePoint('03d8bbd6c639c62937b04d997f38c3770719c629d7014d49a24b4f98baa1292b49')

export type Verifier = {
  readonly share: Buffer
  /** Completes the SPAKE2+ key exchange. Returns undefined if the client fails to prove that it knows the password. */
  finish(
    clientShare: Buffer,
    clientConfirm: Buffer,
  ): { readonly confirmation: Buffer; readonly sharedKey: Buffer } | undefined
}

/** Starts a SPAKE2+ key exchange. `derivedKey` holds the 80 bytes that PBKDF2 derived from the passcode. */
export function startVerifier(context: Buffer, derivedKey: Buffer, random: Buffer): Verifier {
  const toScalar = (bytes: Buffer) => BigInt(`0x${bytes.toString('hex')}`) % CURVE_ORDER
  const w0 = toScalar(derivedKey.subarray(0, 40))
  const w1 = toScalar(derivedKey.subarray(40))
  const y = toScalar(random)
  const share = encodePoint(addPoints(multiplyPoint(GENERATOR, y), multiplyPoint(SPAKE2_POINT_N, w0)))
  return {
    share,
    finish(clientShare, clientConfirm) {
      let client: Point
      try {
        client = decodePoint(clientShare.toString('hex'))
      } catch {
        return undefined
      }
      const z = encodePoint(multiplyPoint(addPoints(client, multiplyPoint(SPAKE2_POINT_M, CURVE_ORDER - w0)), y))
      const v = encodePoint(multiplyPoint(GENERATOR, (w1 * y) % CURVE_ORDER))
      const emptyIdentity = Buffer.alloc(0)
      const transcript = createHash('sha256')
      for (const part of [
        context,
        emptyIdentity,
        emptyIdentity,
        encodePoint(SPAKE2_POINT_M),
        encodePoint(SPAKE2_POINT_N),
        clientShare,
        share,
        z,
        v,
        encodeShortestInteger(w0),
      ]) {
        transcript.update(Buffer.of(part.length, 0, 0, 0, 0, 0, 0, 0)).update(part)
      }
      const mainKey = transcript.digest()
      const expand = (info: string, length: number) =>
        Buffer.from(hkdfSync('sha256', mainKey, Buffer.alloc(32), info, length))
      const mac = (offset: number, data: Buffer) =>
        createHmac('sha256', expand('ConfirmationKeys', 64).subarray(offset, offset + 32))
          .update(data)
          .digest()
      return mac(0, share).equals(clientConfirm)
        ? { confirmation: mac(32, clientShare), sharedKey: expand('SharedKey', 32) }
        : undefined
    },
  }
}

/**
 * Encodes a number in as few big-endian bytes as possible. If the byte count is odd and the top bit is set, a zero sign
 * byte is prepended.
 */
function encodeShortestInteger(value: bigint): Buffer {
  const digits = value.toString(16)
  const hex = digits.length % 2 === 0 ? digits : `0${digits}`
  return Buffer.from(hex.length % 4 === 2 && hex >= '8' ? `00${hex}` : hex, 'hex')
}

function decodePoint(hex: string): Point {
  const uncompressed = String(ECDH.convertKey(hex, 'prime256v1', 'hex', 'hex', 'uncompressed'))
  return [BigInt(`0x${uncompressed.slice(2, 66)}`), BigInt(`0x${uncompressed.slice(66)}`), 1n]
}

function encodePoint([x, y, z]: Point): Buffer {
  let inverse = 1n
  for (let power = z, rest = FIELD_PRIME - 2n; rest > 0n; rest >>= 1n, power = (power * power) % FIELD_PRIME) {
    if (rest & 1n) inverse = (inverse * power) % FIELD_PRIME
  }
  const hex = (value: bigint) =>
    ((((value * inverse) % FIELD_PRIME) + FIELD_PRIME) % FIELD_PRIME).toString(16).padStart(64, '0')
  return Buffer.from(`04${hex(x)}${hex(y)}`, 'hex')
}

/** Adds two points. `rise / run` is the slope of the line through them, or of the tangent if they are equal. */
function addPoints([x1, y1, z1]: Point, [x2, y2, z2]: Point): Point {
  const [a, b, c, z] = [
    (x1 * z2) % FIELD_PRIME,
    (x2 * z1) % FIELD_PRIME,
    (y1 * z2) % FIELD_PRIME,
    (z1 * z2) % FIELD_PRIME,
  ]
  const rise = (a === b ? 3n * (x1 * x1 - z1 * z1) : y2 * z1 - c) % FIELD_PRIME
  const run = (a === b ? 2n * y1 * z1 : b - a) % FIELD_PRIME
  const square = (run * run) % FIELD_PRIME
  const cube = (square * run) % FIELD_PRIME
  const x = (rise * rise * z - square * (a + b)) % FIELD_PRIME
  return [(run * x) % FIELD_PRIME, (rise * (square * a - x) - cube * c) % FIELD_PRIME, (cube * z) % FIELD_PRIME]
}

function multiplyPoint(point: Point, factor: bigint): Point {
  let sum = point
  for (const bit of factor.toString(2).slice(1)) {
    sum = addPoints(sum, sum)
    if (bit === '1') sum = addPoints(sum, point)
  }
  return sum
}
