const KIBIBYTE = 1024
/** The maximum size of one JSON string. It is higher than the label and annotation limits that are applied later. */
const MAX_STRING_BYTES = 64 * KIBIBYTE
/** The output space reserved for fields that follow the list of alerts, such as the labels common to all alerts. */
const TRAILING_FIELDS_BYTES = 64 * KIBIBYTE

const QUOTE = 0x22
const BACKSLASH = 0x5c
const COMMA = 0x2c
const LETTER_U = 0x75
const OPEN_BRACKET = 0x5b
const CLOSE_BRACKET = 0x5d
const OPEN_BRACE = 0x7b
const CLOSE_BRACE = 0x7d
const ELLIPSIS = Buffer.from('…')

/**
 * Shrinks an oversized JSON body to `maxBytes` as it streams in, with constant work per byte. Long strings are
 * truncated, and list elements (the alerts of a payload) that do not fit are dropped whole. The surrounding structure
 * is kept, so valid JSON stays valid.
 */
export class JsonTruncator {
  readonly #maxBytes: number
  readonly #output: Buffer
  #offset = 0
  #skippedCount = 0

  #depth = 0
  /**
   * The nesting depth of the list of alerts, or 0 while the parser is outside that list. An array is treated as the
   * list of alerts if it is the top-level value or a direct child of it.
   */
  #listDepth = 0
  #elementStartOffset = 0
  #hasElements = false
  #isSkipping = false

  #isInString = false
  #stringBytes = 0
  #isStringTruncated = false
  /**
   * The number of bytes left in the current escape sequence, which must not be split. It is -1 right after the
   * backslash.
   */
  #escapeBytesLeft = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
    this.#output = Buffer.allocUnsafe(maxBytes)
  }

  /** The number of list elements that were dropped. */
  get skippedCount(): number {
    return this.#skippedCount
  }

  add(chunk: Buffer): void {
    for (let index = 0; index < chunk.length; index += 1) {
      const byte = chunk[index] as number
      if (this.#isInString) this.#scanStringByte(byte)
      else this.#scanByte(byte)
    }
  }

  /**
   * Returns the truncated body. If the input ended inside a list, the incomplete element is dropped and the list is
   * closed.
   */
  end(): Buffer {
    if (this.#listDepth > 0) {
      this.#offset = this.#elementStartOffset
      this.#isSkipping = false
      const isNestedList = this.#listDepth > 1
      this.#listDepth = 0
      this.#writeByte(CLOSE_BRACKET)
      if (isNestedList) this.#writeByte(CLOSE_BRACE)
    }
    return this.#output.subarray(0, this.#offset)
  }

  #scanByte(byte: number): void {
    if (byte === QUOTE) {
      this.#isInString = true
      this.#stringBytes = 0
      this.#isStringTruncated = false
      this.#escapeBytesLeft = 0
    } else if (byte === OPEN_BRACKET || byte === OPEN_BRACE) {
      this.#depth += 1
      this.#writeByte(byte)
      if (byte === OPEN_BRACKET && this.#listDepth === 0 && this.#depth <= 2) this.#beginList()
      return
    } else if (byte === CLOSE_BRACKET || byte === CLOSE_BRACE) {
      if (this.#depth === this.#listDepth) {
        this.#endElement()
        this.#listDepth = 0
      }
      this.#depth -= 1
    } else if (byte === COMMA && this.#depth === this.#listDepth && this.#depth > 0) {
      this.#endElement()
      this.#elementStartOffset = this.#offset
      if (!this.#hasElements) return
    }
    this.#writeByte(byte)
  }

  #scanStringByte(byte: number): void {
    const canTruncate = this.#escapeBytesLeft === 0 && (byte & 0xc0) !== 0x80
    if (this.#escapeBytesLeft === 0 && byte === QUOTE) {
      this.#isInString = false
      if (this.#isStringTruncated) for (const ellipsisByte of ELLIPSIS) this.#writeByte(ellipsisByte)
      this.#writeByte(byte)
      return
    }
    if (this.#escapeBytesLeft === -1) this.#escapeBytesLeft = byte === LETTER_U ? 4 : 0
    else if (this.#escapeBytesLeft > 0) this.#escapeBytesLeft -= 1
    else if (byte === BACKSLASH) this.#escapeBytesLeft = -1
    this.#stringBytes += 1
    if (canTruncate && this.#stringBytes > Math.min(MAX_STRING_BYTES, this.#maxBytes / 8))
      this.#isStringTruncated = true
    if (!this.#isStringTruncated) this.#writeByte(byte)
  }

  #beginList(): void {
    this.#listDepth = this.#depth
    this.#elementStartOffset = this.#offset
    this.#hasElements = false
  }

  #endElement(): void {
    if (!this.#isSkipping) this.#hasElements = true
    this.#isSkipping = false
  }

  #writeByte(byte: number): void {
    if (this.#isSkipping) return
    const isInList = this.#listDepth > 0
    const reserved = isInList ? Math.min(TRAILING_FIELDS_BYTES, this.#maxBytes / 8) : 0
    if (this.#offset < this.#maxBytes - reserved) {
      this.#output[this.#offset] = byte
      this.#offset += 1
    } else if (isInList) {
      this.#isSkipping = true
      this.#skippedCount += 1
      this.#offset = this.#elementStartOffset
    }
  }
}
