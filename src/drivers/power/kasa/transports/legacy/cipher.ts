const INITIAL_KEY = 171
const LENGTH_BYTES = 4

/**
 * Obfuscates text for the legacy protocol. The first byte is XORed with 171. Each later byte is XORed with the previous
 * output byte.
 */
export function xorEncrypt(text: string): Buffer {
  const bytes = Buffer.from(text, 'utf8')
  let key = INITIAL_KEY
  for (let index = 0; index < bytes.length; index += 1) {
    key ^= bytes[index] as number
    bytes[index] = key
  }
  return bytes
}

export function xorDecrypt(bytes: Uint8Array): string {
  const plaintext = Buffer.alloc(bytes.length)
  let key = INITIAL_KEY
  for (let index = 0; index < bytes.length; index += 1) {
    const byte = bytes[index] as number
    plaintext[index] = byte ^ key
    key = byte
  }
  return plaintext.toString('utf8')
}

/** Frames a message for TCP as a 4-byte big-endian length followed by the obfuscated text. UDP omits the length. */
export function xorFrame(text: string): Buffer {
  const body = xorEncrypt(text)
  const frame = Buffer.alloc(LENGTH_BYTES + body.length)
  frame.writeUInt32BE(body.length)
  body.copy(frame, LENGTH_BYTES)
  return frame
}

export type Frame =
  | { readonly kind: 'partial' }
  | { readonly kind: 'oversized'; readonly declaredLengthBytes: number }
  | { readonly kind: 'complete'; readonly text: string }

/** Parses the first frame in the bytes received so far and ignores anything after it. */
export function readFrame(received: Buffer, maxBytes: number): Frame {
  if (received.length < LENGTH_BYTES) return { kind: 'partial' }
  const declaredLengthBytes = received.readUInt32BE(0)
  if (declaredLengthBytes > maxBytes) return { kind: 'oversized', declaredLengthBytes }
  if (received.length < LENGTH_BYTES + declaredLengthBytes) return { kind: 'partial' }
  return { kind: 'complete', text: xorDecrypt(received.subarray(LENGTH_BYTES, LENGTH_BYTES + declaredLengthBytes)) }
}
