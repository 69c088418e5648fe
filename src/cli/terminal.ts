import { truncateLines, truncateToWidth, wrapLines } from '../core/layout.ts'
import { sanitizeForTerminal } from './text/paint.ts'

/**
 * Writes the output of a command. All text is sanitized, so that escape sequences from a device, peer or file never
 * reach the terminal. Long lines are wrapped between words, except in JSON.
 */
export type Terminal = {
  /** Writes one or more lines to standard output. */
  out(text: string): void
  /** Writes text to standard output without wrapping it or adding a newline. */
  raw(text: string): void
  /** Writes a message to standard error. */
  err(text: string): void
  /** Redraws the whole screen, truncated to the terminal's height. Without `text` it clears the screen. */
  drawScreen(text?: string): void
  /** Writes a temporary status line, which the next output overwrites. */
  writeStatusLine(text: string): void
  /** True if standard output is a terminal. */
  readonly interactive: boolean
  /** True if the user can be prompted. */
  readonly canPrompt: boolean
  readonly colour: boolean
  /** Returns the output width in columns, or 0 if it is unlimited. */
  columns(): number
  rows(): number
}

/**
 * Returns the terminal of this process. Colour is used only on a TTY and never with NO_COLOR (https://no-color.org).
 */
export function createProcessTerminal(env: NodeJS.ProcessEnv = process.env): Terminal {
  const { stdout, stderr, stdin } = process
  const interactive = stdout.isTTY === true
  // Without a TTY, the size comes from COLUMNS and LINES, which watch(1) sets.
  const columns = () => (interactive ? (stdout.columns ?? 0) : parseTerminalSize(env.COLUMNS))
  const rows = () => (interactive ? (stdout.rows ?? 0) : parseTerminalSize(env.LINES))
  return {
    out: (text) => void stdout.write(`${sanitizeForTerminal(isJson(text) ? text : wrapLines(text, columns()))}\n`),
    raw: (text) => void stdout.write(sanitizeForTerminal(text)),
    err: (text) =>
      void stderr.write(
        `${sanitizeForTerminal(wrapLines(text, stderr.isTTY === true ? (stderr.columns ?? 0) : parseTerminalSize(env.COLUMNS)))}\n`,
      ),
    drawScreen: (text) => {
      if (text === undefined) return void stdout.write('\u001b[2J')
      // Overwrite the screen line by line, then erase what is left. Clearing the screen first would cause flicker.
      const visibleText = isJson(text) ? text : truncateLines(wrapLines(text, columns()), rows() - 1)
      stdout.write(`\u001b[H${sanitizeForTerminal(visibleText).replaceAll('\n', '\u001b[K\n')}\u001b[K\n\u001b[J`)
    },
    writeStatusLine: (text) =>
      void stdout.write(
        `\r\u001b[K${sanitizeForTerminal(truncateToWidth(text.replaceAll('\n', ' '), Math.max(0, columns() - 1)))}`,
      ),
    interactive,
    canPrompt: stdin.isTTY === true && stderr.isTTY === true,
    colour: interactive && (env.NO_COLOR ?? '') === '' && env.TERM !== 'dumb',
    columns,
    rows,
  }
}

function parseTerminalSize(text = ''): number {
  return /^[1-9]\d{0,3}$/.test(text) ? Number(text) : 0
}

/**
 * Reports whether the text is JSON. Checking the first character is enough, because other output never starts with `{`
 * or `[`.
 */
function isJson(text: string): boolean {
  return /^[{[]/.test(text)
}
