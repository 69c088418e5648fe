/**
 * Splits a NUT protocol line into words. A quoted word may contain spaces, and `\` escapes the next character (NUT's
 * docs/net-protocol.txt). Returns undefined if a quote is not closed.
 */
export function splitNutLine(line: string): string[] | undefined {
  const tokens: string[] = []
  let token: string | undefined
  let quoted = false
  for (let index = 0; index < line.length; index += 1) {
    const character = line[index] ?? ''
    if (character === '\\') {
      index += 1
      token = (token ?? '') + (line[index] ?? '')
    } else if (character === '"') {
      quoted = !quoted
      token ??= ''
    } else if (character === ' ' && !quoted) {
      if (token !== undefined) tokens.push(token)
      token = undefined
    } else {
      token = (token ?? '') + character
    }
  }
  if (quoted) return undefined
  return token === undefined ? tokens : [...tokens, token]
}

/** Quotes and escapes a value for the NUT protocol. */
export function quoteNutValue(text: string): string {
  return `"${text.replaceAll(/[\\"]/g, (character) => `\\${character}`)}"`
}
