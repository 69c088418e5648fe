/** Escapes one character for a channel. `text` and `at` provide the surrounding context. */
export type EscapeFunction = (character: string, at: number, text: string) => string

const ELLIPSIS = '…'

/**
 * Escapes `text` and truncates it to size `max`, ending truncated text with an ellipsis. It never splits an escape
 * sequence. `sizeOf` measures escaped text as the channel does. The default counts UTF-16 code units, which is never
 * less than the number of characters.
 */
export function escapeAndTruncate(text: string, max: number, writtenAs: EscapeFunction, sizeOf = lengthOf): string {
  const ellipsis = sizeOf(ELLIPSIS)
  let written = ''
  let size = 0
  /** The prefix to return if the whole text does not fit. */
  let kept = ''
  let at = 0
  for (const character of text) {
    const piece = writtenAs(character, at, text)
    size += sizeOf(piece)
    if (size > max) return ellipsis > max ? '' : `${kept.trimEnd()}${ELLIPSIS}`
    written += piece
    if (size <= max - ellipsis) kept = written
    at += character.length
  }
  return written
}

function lengthOf(piece: string): number {
  return piece.length
}

/** An escape function that leaves every character unchanged. */
export const noEscape: EscapeFunction = (character) => character

export function startsLine(at: number, text: string): boolean {
  return at === 0 || text[at - 1] === '\n'
}
