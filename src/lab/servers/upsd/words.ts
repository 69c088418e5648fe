/**
 * Splits a NUT protocol line into words. A quoted word may contain spaces, and `\` escapes the next character (NUT's
 * docs/net-protocol.txt). Returns undefined if a quote is not closed.
 */
export function splitNutLine(line: string): string[] | undefined {
  const words: string[] = []
  let word: string | undefined
  let quoted = false
  for (let at = 0; at < line.length; at += 1) {
    const character = line[at] ?? ''
    if (character === '\\') {
      at += 1
      word = (word ?? '') + (line[at] ?? '')
    } else if (character === '"') {
      quoted = !quoted
      word ??= ''
    } else if (character === ' ' && !quoted) {
      if (word !== undefined) words.push(word)
      word = undefined
    } else {
      word = (word ?? '') + character
    }
  }
  if (quoted) return undefined
  return word === undefined ? words : [...words, word]
}

/** Quotes and escapes a value for the NUT protocol. */
export function quoteNutValue(text: string): string {
  return `"${text.replaceAll(/[\\"]/g, (character) => `\\${character}`)}"`
}
