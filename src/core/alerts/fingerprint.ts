import type { Labels } from '../alert-catalog/types.ts'

/** The 64-bit FNV constants, split into 32-bit words. The full FNV prime is 2^40 + 0x1b3. */
const FNV_OFFSET_HIGH = 0xcbf2_9ce4
const FNV_OFFSET_LOW = 0x8422_2325
const FNV_PRIME_LOW = 0x1b3
const UINT32_RANGE = 0x1_0000_0000
const SEPARATOR = 0xff

/**
 * Hashes a label set to 16 hex digits, using 64-bit FNV-1a over `name 0xff value 0xff` in name order. This matches
 * `LabelSet.Fingerprint` in Prometheus, so an alert keeps its fingerprint when it passes through Alertmanager.
 */
export function computeFingerprint(labels: Labels): string {
  const hash = new Fnv1aHash()
  for (const name of Object.keys(labels).sort(compareUtf8)) {
    hash.addText(name)
    hash.add(SEPARATOR)
    hash.addText(labels[name] ?? '')
    hash.add(SEPARATOR)
  }
  return hash.hex()
}

/**
 * Compares strings by UTF-8 bytes, as Go does. JavaScript's UTF-16 order differs outside the Basic Multilingual Plane.
 */
function compareUtf8(a: string, b: string): number {
  for (let index = 0; index < a.length && index < b.length;) {
    const [codePointA, codePointB] = [codePointOrReplacement(a, index), codePointOrReplacement(b, index)]
    if (codePointA !== codePointB) return codePointA - codePointB
    index += codePointA > 0xffff ? 2 : 1
  }
  return a.length - b.length
}

/** Returns the code point at an index. A lone surrogate is treated as U+FFFD. */
function codePointOrReplacement(text: string, index: number): number {
  const code = text.codePointAt(index) as number
  return code >= 0xd800 && code <= 0xdfff ? 0xfffd : code
}

/**
 * A 64-bit FNV-1a hash, stored as two 32-bit words. Multiplying either word by `FNV_PRIME_LOW` gives less than 2^53, so
 * no precision is lost.
 */
class Fnv1aHash {
  #high = FNV_OFFSET_HIGH
  #low = FNV_OFFSET_LOW

  add(byte: number): void {
    const low = (this.#low ^ byte) >>> 0
    const product = low * FNV_PRIME_LOW
    // Multiply by the FNV prime, 2^40 + 0x1b3. `low * 2^40` adds `low << 8` to the high word. The high word times 2^40
    // overflows 64 bits and is discarded.
    const high = this.#high * FNV_PRIME_LOW + Math.floor(product / UINT32_RANGE) + (low << 8)
    this.#low = product >>> 0
    this.#high = high >>> 0
  }

  /**
   * Adds the UTF-8 bytes of `text` to the hash. The text is encoded manually, because code in src/core cannot use
   * TextEncoder.
   */
  addText(text: string): void {
    for (let index = 0; index < text.length; index += 1) {
      const code = text.charCodeAt(index)
      if (code < 0x80) {
        this.add(code)
        continue
      }
      const codePoint = codePointOrReplacement(text, index)
      if (codePoint > 0xffff) index += 1
      this.#addMultiByteCodePoint(codePoint)
    }
  }

  #addMultiByteCodePoint(code: number): void {
    if (code < 0x800) this.add(0xc0 | (code >> 6))
    else if (code < 0x1_0000) this.add(0xe0 | (code >> 12))
    else {
      this.add(0xf0 | (code >> 18))
      this.add(0x80 | ((code >> 12) & 0x3f))
    }
    if (code >= 0x800) this.add(0x80 | ((code >> 6) & 0x3f))
    this.add(0x80 | (code & 0x3f))
  }

  hex(): string {
    return this.#high.toString(16).padStart(8, '0') + this.#low.toString(16).padStart(8, '0')
  }
}
