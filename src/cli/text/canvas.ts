import { type Paint, painter } from './paint.ts'

/** What a screen is drawn for: its colours, and its width and height, which are 0 or missing where there is no edge. */
export type Canvas = { readonly paint: Paint; readonly columns: number; readonly rows?: number }

export function canvasOf(terminal: { readonly colour: boolean; columns(): number; rows(): number }): Canvas {
  return { paint: painter(terminal.colour), columns: terminal.columns(), rows: terminal.rows() }
}

/** Whether block characters arrive as such: the locale says UTF-8, by the variable that wins (locale(7)). */
export function drawsBlocks(env: NodeJS.ProcessEnv): boolean {
  const locale = [env.LC_ALL, env.LC_CTYPE, env.LANG].find((value) => value !== undefined && value !== '')
  return /utf-?8/i.test(locale ?? '') && env.TERM !== 'dumb'
}
