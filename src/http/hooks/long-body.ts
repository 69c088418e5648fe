const KIBIBYTE = 1024
/** The maximum size of one JSON string. It is higher than the label and annotation limits that are applied later. */
const MAX_TEXT_BYTES = 64 * KIBIBYTE
/** The space reserved for the fields after a list, such as the labels that all its alerts share. */
const MAX_REST_BYTES = 64 * KIBIBYTE

const QUOTE = 0x22
const BACKSLASH = 0x5c
const COMMA = 0x2c
const LETTER_U = 0x75
const LIST = 0x5b
const LIST_END = 0x5d
const OBJECT = 0x7b
const OBJECT_END = 0x7d
const ELLIPSIS = Buffer.from('…')

/**
 * Shrinks an oversized JSON body to `maxBytes` as it streams in, with constant work per byte. Long strings are
 * truncated, and list elements (the alerts of a payload) that do not fit are dropped whole. The surrounding structure
 * is kept, so valid JSON stays valid.
 */
export class JsonTruncator {
  readonly #maxBytes: number
  readonly #kept: Buffer
  #offset = 0
  #skipped = 0

  #depth = 0
  /**
   * The depth of the open list whose elements may be dropped, or 0 if there is none. That list is the body itself or a
   * direct child of it.
   */
  #listDepth = 0
  #elementAt = 0
  #hasElements = false
  #isSkipping = false

  #quoted = false
  #textBytes = 0
  #textIsCut = false
  /**
   * The number of bytes left in the current escape sequence, which must not be split. It is -1 right after the
   * backslash.
   */
  #escape = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
    this.#kept = Buffer.allocUnsafe(maxBytes)
  }

  /** The number of list elements that were dropped. */
  get skipped(): number {
    return this.#skipped
  }

  add(chunk: Buffer): void {
    for (let index = 0; index < chunk.length; index += 1) {
      const byte = chunk[index] as number
      if (this.#quoted) this.#scanStringByte(byte)
      else this.#scanByte(byte)
    }
  }

  /**
   * Returns the truncated body. If the input ended inside a list, the incomplete element is dropped and the list is
   * closed.
   */
  end(): Buffer {
    if (this.#listDepth > 0) {
      this.#offset = this.#elementAt
      this.#isSkipping = false
      const isWithin = this.#listDepth > 1
      this.#listDepth = 0
      this.#put(LIST_END)
      if (isWithin) this.#put(OBJECT_END)
    }
    return this.#kept.subarray(0, this.#offset)
  }

  #scanByte(byte: number): void {
    if (byte === QUOTE) {
      this.#quoted = true
      this.#textBytes = 0
      this.#textIsCut = false
      this.#escape = 0
    } else if (byte === LIST || byte === OBJECT) {
      this.#depth += 1
      this.#put(byte)
      if (byte === LIST && this.#listDepth === 0 && this.#depth <= 2) this.#beginList()
      return
    } else if (byte === LIST_END || byte === OBJECT_END) {
      if (this.#depth === this.#listDepth) {
        this.#endElement()
        this.#listDepth = 0
      }
      this.#depth -= 1
    } else if (byte === COMMA && this.#depth === this.#listDepth && this.#depth > 0) {
      this.#endElement()
      this.#elementAt = this.#offset
      if (!this.#hasElements) return
    }
    this.#put(byte)
  }

  #scanStringByte(byte: number): void {
    const mayCut = this.#escape === 0 && (byte & 0xc0) !== 0x80
    if (this.#escape === 0 && byte === QUOTE) {
      this.#quoted = false
      if (this.#textIsCut) for (const each of ELLIPSIS) this.#put(each)
      this.#put(byte)
      return
    }
    if (this.#escape === -1) this.#escape = byte === LETTER_U ? 4 : 0
    else if (this.#escape > 0) this.#escape -= 1
    else if (byte === BACKSLASH) this.#escape = -1
    this.#textBytes += 1
    if (mayCut && this.#textBytes > Math.min(MAX_TEXT_BYTES, this.#maxBytes / 8)) this.#textIsCut = true
    if (!this.#textIsCut) this.#put(byte)
  }

  #beginList(): void {
    this.#listDepth = this.#depth
    this.#elementAt = this.#offset
    this.#hasElements = false
  }

  #endElement(): void {
    if (!this.#isSkipping) this.#hasElements = true
    this.#isSkipping = false
  }

  #put(byte: number): void {
    if (this.#isSkipping) return
    const isInList = this.#listDepth > 0
    const reserved = isInList ? Math.min(MAX_REST_BYTES, this.#maxBytes / 8) : 0
    if (this.#offset < this.#maxBytes - reserved) {
      this.#kept[this.#offset] = byte
      this.#offset += 1
    } else if (isInList) {
      this.#isSkipping = true
      this.#skipped += 1
      this.#offset = this.#elementAt
    }
  }
}
