/**
 * What a terminal, or whoever reads a text on one, would take for something else than text: control characters, the
 * 8-bit ones included (U+009B begins a command as ESC [ does), marks that turn the direction of what follows, and what
 * cannot be seen at all. Line ends and tabs are text, and so is what belongs to the writing of a language or to an
 * emoji: joiners (Persian, Indic scripts), the soft hyphen, the signs around Arabic and Syriac numbers.
 */
const HIDDEN =
  /(?![\n\t\u00ad\u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2\u{110bd}\u{110cd}]|\u200c|\u200d)[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu

/**
 * The same text with everything hidden written as `\u001b`. Inside a string of JSON that is the same string, so that
 * a document stays one and parses to the same.
 */
export function visible(text: string): string {
  return text.replace(HIDDEN, escaped)
}

/** Beyond U+FFFF in two halves, as JSON has it. */
function escaped(character: string): string {
  const units = Array.from({ length: character.length }, (_, index) => character.charCodeAt(index))
  return units.map((unit) => `\\u${unit.toString(16).padStart(4, '0')}`).join('')
}

/** Text from a device or a network on one line, without anything that a terminal would take as a command. */
export function tame(text: string): string {
  return visible(text.replaceAll(/[\t-\r\u0085\p{Zl}\p{Zp}]+/gu, ' '))
}

/** Any text as one word of a POSIX shell. */
export function shellWord(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
