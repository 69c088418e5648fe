import { widthOf, wrap } from '../../core/layout.ts'
import { largest } from '../../core/long-lists.ts'
import type { Canvas } from './canvas.ts'
import { type Paint, type Style, tame } from './paint.ts'

export { wrap } from '../../core/layout.ts'

export type Cell = string | { readonly text: string; readonly style?: Style | undefined }
export type Column = {
  readonly title: string
  readonly right?: boolean
  /** Sentences: they are broken where they stand, or stand below their row. */
  readonly prose?: boolean
  /** Left out where there is no room, the highest first. What is coloured as trouble is then shown below its row. */
  readonly spare?: number
}

const GAP = '  '
const BELOW = '    '
/** Prose that has less room than this reads better below its row. */
const MIN_PROSE = 28

type Shown = { readonly index: number; readonly width: number }

/**
 * Lines of a table with aligned columns that fits the canvas; a column without any content is left out. Bare colours
 * instead of a canvas: there is no edge.
 */
export function table(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  canvas: Canvas | Paint,
): string[] {
  return tableRows(columns, rows, canvas).flat()
}

/** The same with the lines of each row apart: first the titles. */
export function tableRows(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  canvas: Canvas | Paint,
): string[][] {
  const { paint, columns: room } = typeof canvas === 'function' ? { paint: canvas, columns: 0 } : canvas
  const used = columns.flatMap((column, index): Shown[] => {
    const widths = rows.map((row) => widthOf(textOf(row[index])))
    return widths.some((width) => width > 0) ? [{ index, width: largest(widths, widthOf(column.title)) }] : []
  })
  const { shown, below } = layOut(columns, used, room)
  const titles = shown.map(({ index }) => ({ text: columns[index]?.title ?? '', style: 'bold' as const }))
  return [
    [lineOf(columns, shown, titles, paint)],
    ...rows.map((row) => {
      const cells = shown.map(({ index }) => row[index])
      return [...rowLines(columns, shown, cells, paint), ...linesBelow(columns, below, row, paint, room)]
    }),
  ]
}

const totalOf = (shown: readonly Shown[]) =>
  shown.reduce((sum, { width }) => sum + width, GAP.length * Math.max(0, shown.length - 1))

/** Prose gives way first, since all of it stays; then what can be spared. */
function layOut(columns: readonly Column[], used: readonly Shown[], room: number) {
  if (room === 0 || totalOf(used) <= room) return { shown: used, below: [] }
  const last = used.at(-1)
  const isProse = ({ index }: Shown) => columns[index]?.prose === true
  const bare = used.filter((each) => !isProse(each))
  const free = room - totalOf(bare) - GAP.length
  if (last !== undefined && isProse(last) && used.length - bare.length === 1 && free >= MIN_PROSE) {
    return { shown: [...bare, { ...last, width: free }], below: [] }
  }
  let shown = bare
  while (totalOf(shown) > room) {
    const spared = shown.reduce<Shown | undefined>((max, each) => {
      const [own = 0, before = 0] = [columns[each.index]?.spare, max && columns[max.index]?.spare]
      return own > before ? each : max
    }, undefined)
    if (spared === undefined) break
    shown = shown.filter((each) => each !== spared)
  }
  return { shown, below: used.filter(({ index }) => !shown.some((each) => each.index === index)) }
}

/** One line, or as many as the prose in the last cell needs. */
function rowLines(
  columns: readonly Column[],
  shown: readonly Shown[],
  cells: readonly (Cell | undefined)[],
  paint: Paint,
): string[] {
  const last = shown.at(-1)
  const cell = cells.at(-1)
  if (last === undefined || widthOf(textOf(cell)) <= last.width) return [lineOf(columns, shown, cells, paint)]
  const [first = '', ...more] = wrap(textOf(cell), last.width, '').split('\n')
  const style = typeof cell === 'object' ? cell.style : undefined
  const indent = ' '.repeat(totalOf(shown) - last.width)
  return [
    lineOf(columns, shown, [...cells.slice(0, -1), { text: first, style }], paint),
    ...more.map((text) => indent + paint(style, text)),
  ]
}

function lineOf(
  columns: readonly Column[],
  shown: readonly Shown[],
  cells: readonly (Cell | undefined)[],
  paint: Paint,
): string {
  return shown
    .map(({ index, width }, place) => {
      const cell = cells[place]
      const text = textOf(cell)
      const space = ' '.repeat(Math.max(0, width - widthOf(text)))
      const painted = paint(typeof cell === 'object' ? cell.style : undefined, text)
      return columns[index]?.right === true ? space + painted : painted + space
    })
    .join(GAP)
    .trimEnd()
}

/** What had no place in the row: prose, and of the rest only trouble. */
function linesBelow(
  columns: readonly Column[],
  below: readonly Shown[],
  row: readonly Cell[],
  paint: Paint,
  room: number,
): string[] {
  const parts = below.flatMap(({ index }) => {
    const cell = row[index]
    const text = textOf(cell)
    const style = typeof cell === 'object' ? cell.style : undefined
    const { title = '', prose = false } = columns[index] ?? {}
    const isShown = text !== '' && (prose || style === 'red' || style === 'yellow')
    return isShown ? [paint(style, prose ? text : `${title}: ${text}`)] : []
  })
  return parts.length === 0 ? [] : wrap(BELOW + parts.join('; '), room, BELOW).split('\n')
}

function textOf(cell: Cell | undefined): string {
  return tame(typeof cell === 'object' ? cell.text : (cell ?? ''))
}
