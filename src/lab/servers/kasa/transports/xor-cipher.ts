const INITIAL_KEY = 171

/**
 * Encrypts with the legacy cipher, which XORs each byte with the previous ciphertext byte. The first byte is XORed with
 * 171.
 */
export function xorEncrypt(plaintext: string): Buffer {
  const bytes = Buffer.from(plaintext, 'utf8')
  let key = INITIAL_KEY
  for (let index = 0; index < bytes.length; index += 1) {
    key ^= bytes[index] as number
    bytes[index] = key
  }
  return bytes
}

export function xorDecrypt(ciphertext: Buffer): string {
  const bytes = Buffer.alloc(ciphertext.length)
  let key = INITIAL_KEY
  for (let index = 0; index < ciphertext.length; index += 1) {
    bytes[index] = (ciphertext[index] as number) ^ key
    key = ciphertext[index] as number
  }
  return bytes.toString('utf8')
}

/** Encrypts a message and prefixes its length as a big-endian 32-bit number. TCP uses this prefix; UDP does not. */
export function xorFrame(plaintext: string): Buffer {
  const body = xorEncrypt(plaintext)
  const frame = Buffer.alloc(4 + body.length)
  frame.writeUInt32BE(body.length)
  body.copy(frame, 4)
  return frame
}
