import { createPainter, type Paint } from './paint.ts'

/** The colours and size available for rendering. A width or height that is 0 or missing means unlimited. */
export type Canvas = { readonly paint: Paint; readonly columns: number; readonly rows?: number }

export function createCanvas(terminal: { readonly colour: boolean; columns(): number; rows(): number }): Canvas {
  return { paint: createPainter(terminal.colour), columns: terminal.columns(), rows: terminal.rows() }
}

/**
 * Reports whether the terminal can show block characters, which require a UTF-8 locale. The locale variables are read
 * in the order that locale(7) specifies.
 */
export function supportsBlockCharacters(env: NodeJS.ProcessEnv): boolean {
  const locale = [env.LC_ALL, env.LC_CTYPE, env.LANG].find((value) => value !== undefined && value !== '')
  return /utf-?8/i.test(locale ?? '') && env.TERM !== 'dumb'
}
