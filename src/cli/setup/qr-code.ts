import { renderUnicodeCompact } from 'uqr'

/** The standard asks for four modules. Scanners do with two, and the code then fits a terminal of 24 rows. */
const BORDER_MODULES = 2
/** These are taken from the 256 colours, because themes redefine the first 16. */
const WHITE_ON_BLACK = '\u001b[38;5;231;48;5;16m'
const RESET = '\u001b[0m'

/**
 * Draws a QR code whose light modules are block characters. It sets its own colours, because it would otherwise be a
 * negative on a light background.
 */
export function drawQrCode(text: string, hasColours: boolean): string {
  const lines = renderUnicodeCompact(text, { border: BORDER_MODULES }).split('\n')
  return lines.map((line) => `   ${hasColours ? `${WHITE_ON_BLACK}${line}${RESET}` : line}`).join('\n')
}
