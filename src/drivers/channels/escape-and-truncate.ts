/** Escapes one character for a channel. `index` is its position in `text`, for escaping that depends on context. */
export type EscapeFunction = (character: string, index: number, text: string) => string

const ELLIPSIS = '…'

/**
 * Escapes `text` and truncates it to size `max`, adding an ellipsis if it was truncated. It never splits an escape
 * sequence. `sizeOf` measures escaped text in the channel's units. The default is UTF-16 code units, which is also safe
 * for limits in characters.
 */
export function escapeAndTruncate(
  text: string,
  max: number,
  escapeCharacter: EscapeFunction,
  sizeOf = utf16Length,
): string {
  const ellipsisSize = sizeOf(ELLIPSIS)
  let escaped = ''
  let size = 0
  /** The prefix to return if the whole text does not fit. */
  let prefix = ''
  let index = 0
  for (const character of text) {
    const piece = escapeCharacter(character, index, text)
    size += sizeOf(piece)
    if (size > max) return ellipsisSize > max ? '' : `${prefix.trimEnd()}${ELLIPSIS}`
    escaped += piece
    if (size <= max - ellipsisSize) prefix = escaped
    index += character.length
  }
  return escaped
}

function utf16Length(piece: string): number {
  return piece.length
}

/** An escape function that leaves every character unchanged. */
export const noEscape: EscapeFunction = (character) => character

export function isAtLineStart(index: number, text: string): boolean {
  return index === 0 || text[index - 1] === '\n'
}
