import { widthOf, wrap } from '../../core/layout.ts'
import { largest } from '../../core/long-lists.ts'
import type { Canvas } from './canvas.ts'
import { type Paint, type Style, sanitizeLine } from './paint.ts'

export { wrap } from '../../core/layout.ts'

export type Cell = string | { readonly text: string; readonly style?: Style | undefined }
export type Column = {
  readonly title: string
  readonly right?: boolean
  /** Marks a column of free text, which is wrapped in place or moved below its row. */
  readonly prose?: boolean
  /**
   * Allows the column to be dropped if the table is too wide. Columns with higher values are dropped first, and their
   * red or yellow cells are shown below the row instead.
   */
  readonly spare?: number
}

const COLUMN_GAP = '  '
const OVERFLOW_INDENT = '    '
/** Free text is moved below its row if fewer than this many characters would fit in its column. */
const MIN_PROSE_WIDTH = 28

type VisibleColumn = { readonly index: number; readonly width: number }

/**
 * Renders a table with aligned columns that fits the terminal width, omitting empty columns. If `canvas` is just a
 * colouring function, the width is unlimited.
 */
export function table(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  canvas: Canvas | Paint,
): string[] {
  return tableRows(columns, rows, canvas).flat()
}

/** Renders a table like `table`, but groups the lines by row. The first group is the header. */
export function tableRows(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  canvas: Canvas | Paint,
): string[][] {
  const { paint, columns: room } = typeof canvas === 'function' ? { paint: canvas, columns: 0 } : canvas
  const used = columns.flatMap((column, index): VisibleColumn[] => {
    const widths = rows.map((row) => widthOf(cellText(row[index])))
    return widths.some((width) => width > 0) ? [{ index, width: largest(widths, widthOf(column.title)) }] : []
  })
  const { shown, below } = chooseVisibleColumns(columns, used, room)
  const titles = shown.map(({ index }) => ({ text: columns[index]?.title ?? '', style: 'bold' as const }))
  return [
    [formatRowLine(columns, shown, titles, paint)],
    ...rows.map((row) => {
      const cells = shown.map(({ index }) => row[index])
      return [...rowLines(columns, shown, cells, paint), ...overflowLines(columns, below, row, paint, room)]
    }),
  ]
}

const totalWidth = (shown: readonly VisibleColumn[]) =>
  shown.reduce((sum, { width }) => sum + width, COLUMN_GAP.length * Math.max(0, shown.length - 1))

/**
 * Chooses the columns to show. Free text is wrapped or moved below its row first, since no information is lost that
 * way. Then optional columns are dropped.
 */
function chooseVisibleColumns(columns: readonly Column[], used: readonly VisibleColumn[], room: number) {
  if (room === 0 || totalWidth(used) <= room) return { shown: used, below: [] }
  const last = used.at(-1)
  const isProse = ({ index }: VisibleColumn) => columns[index]?.prose === true
  const bare = used.filter((each) => !isProse(each))
  const free = room - totalWidth(bare) - COLUMN_GAP.length
  if (last !== undefined && isProse(last) && used.length - bare.length === 1 && free >= MIN_PROSE_WIDTH) {
    return { shown: [...bare, { ...last, width: free }], below: [] }
  }
  let shown = bare
  while (totalWidth(shown) > room) {
    const spared = shown.reduce<VisibleColumn | undefined>((max, each) => {
      const [own = 0, before = 0] = [columns[each.index]?.spare, max && columns[max.index]?.spare]
      return own > before ? each : max
    }, undefined)
    if (spared === undefined) break
    shown = shown.filter((each) => each !== spared)
  }
  return { shown, below: used.filter(({ index }) => !shown.some((each) => each.index === index)) }
}

/** Renders one row, which takes several lines if the text in its last cell is wrapped. */
function rowLines(
  columns: readonly Column[],
  shown: readonly VisibleColumn[],
  cells: readonly (Cell | undefined)[],
  paint: Paint,
): string[] {
  const last = shown.at(-1)
  const cell = cells.at(-1)
  if (last === undefined || widthOf(cellText(cell)) <= last.width) return [formatRowLine(columns, shown, cells, paint)]
  const [first = '', ...more] = wrap(cellText(cell), last.width, '').split('\n')
  const style = typeof cell === 'object' ? cell.style : undefined
  const indent = ' '.repeat(totalWidth(shown) - last.width)
  return [
    formatRowLine(columns, shown, [...cells.slice(0, -1), { text: first, style }], paint),
    ...more.map((text) => indent + paint(style, text)),
  ]
}

function formatRowLine(
  columns: readonly Column[],
  shown: readonly VisibleColumn[],
  cells: readonly (Cell | undefined)[],
  paint: Paint,
): string {
  return shown
    .map(({ index, width }, place) => {
      const cell = cells[place]
      const text = cellText(cell)
      const space = ' '.repeat(Math.max(0, width - widthOf(text)))
      const painted = paint(typeof cell === 'object' ? cell.style : undefined, text)
      return columns[index]?.right === true ? space + painted : painted + space
    })
    .join(COLUMN_GAP)
    .trimEnd()
}

/** Renders the cells that did not fit into the row: all free text, and other cells only if they are red or yellow. */
function overflowLines(
  columns: readonly Column[],
  below: readonly VisibleColumn[],
  row: readonly Cell[],
  paint: Paint,
  room: number,
): string[] {
  const parts = below.flatMap(({ index }) => {
    const cell = row[index]
    const text = cellText(cell)
    const style = typeof cell === 'object' ? cell.style : undefined
    const { title = '', prose = false } = columns[index] ?? {}
    const isShown = text !== '' && (prose || style === 'red' || style === 'yellow')
    return isShown ? [paint(style, prose ? text : `${title}: ${text}`)] : []
  })
  return parts.length === 0 ? [] : wrap(OVERFLOW_INDENT + parts.join('; '), room, OVERFLOW_INDENT).split('\n')
}

function cellText(cell: Cell | undefined): string {
  return sanitizeLine(typeof cell === 'object' ? cell.text : (cell ?? ''))
}
