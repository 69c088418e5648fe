import { clip, cutBelow, wrapLines } from '../core/layout.ts'
import { forTerminal } from './text/paint.ts'

/**
 * Where a command's words go, and what can be shown there. All of them go through here: only the colours and the moves
 * of our own reach the terminal as such, whatever a device, a peer or a file has put into the text. Lines that are too
 * long for the terminal are broken between words; what is for programs is not touched.
 */
export type Terminal = {
  /** One line (or several) for whoever reads the result. */
  out(text: string): void
  /** The bare text, without a line end added. */
  raw(text: string): void
  /** A sentence for the person, apart from the result. */
  err(text: string): void
  /** Draws a whole screen over the one before, as much as there is room for; without a text it is cleared. */
  screen(text?: string): void
  /** One line that the next one, or the next output, takes the place of. */
  passing(text: string): void
  /** Somebody looks at the output as it comes. */
  readonly interactive: boolean
  /** Somebody can be asked. */
  readonly canAsk: boolean
  readonly colour: boolean
  /** 0 where there is no edge. */
  columns(): number
  rows(): number
}

/** Colours only on a terminal, never with NO_COLOR (https://no-color.org). */
export function processTerminal(env: NodeJS.ProcessEnv = process.env): Terminal {
  const { stdout, stderr, stdin } = process
  const interactive = stdout.isTTY === true
  // Without a terminal of its own a command is given its size, as by watch(1).
  const columns = () => (interactive ? (stdout.columns ?? 0) : sizeOf(env.COLUMNS))
  const rows = () => (interactive ? (stdout.rows ?? 0) : sizeOf(env.LINES))
  return {
    out: (text) => void stdout.write(`${forTerminal(isJson(text) ? text : wrapLines(text, columns()))}\n`),
    raw: (text) => void stdout.write(forTerminal(text)),
    err: (text) =>
      void stderr.write(
        `${forTerminal(wrapLines(text, stderr.isTTY === true ? (stderr.columns ?? 0) : sizeOf(env.COLUMNS)))}\n`,
      ),
    screen: (text) => {
      if (text === undefined) return void stdout.write('\u001b[2J')
      // Home, the text with each line cleared behind it, then everything below: no flicker, unlike clearing first.
      const shown = isJson(text) ? text : cutBelow(wrapLines(text, columns()), rows() - 1)
      stdout.write(`\u001b[H${forTerminal(shown).replaceAll('\n', '\u001b[K\n')}\u001b[K\n\u001b[J`)
    },
    passing: (text) =>
      void stdout.write(`\r\u001b[K${forTerminal(clip(text.replaceAll('\n', ' '), Math.max(0, columns() - 1)))}`),
    interactive,
    canAsk: stdin.isTTY === true && stderr.isTTY === true,
    colour: interactive && (env.NO_COLOR ?? '') === '' && env.TERM !== 'dumb',
    columns,
    rows,
  }
}

function sizeOf(text = ''): number {
  return /^[1-9]\d{0,3}$/.test(text) ? Number(text) : 0
}

/** No sentence starts with a bracket. */
function isJson(text: string): boolean {
  return /^[{[]/.test(text)
}
