import { maxValue } from '../../core/large-arrays.ts'
import { displayWidth, wrap } from '../../core/layout.ts'
import type { Canvas } from './canvas.ts'
import { type Paint, type Style, sanitizeLine } from './paint.ts'

export { wrap } from '../../core/layout.ts'

export type Cell = string | { readonly text: string; readonly style?: Style | undefined }
export type Column = {
  readonly title: string
  readonly alignRight?: boolean
  /** Marks a column of free text, which is wrapped in place or moved below its row. */
  readonly isFreeText?: boolean
  /**
   * Allows the column to be dropped if the table is too wide. Columns with higher values are dropped first. Red or
   * yellow cells of a dropped column are shown below their row.
   */
  readonly dropPriority?: number
}

const COLUMN_GAP = '  '
const OVERFLOW_INDENT = '    '
/** The minimum width of a free-text column. If there is less room, the text is moved below its row. */
const MIN_PROSE_WIDTH = 28

type VisibleColumn = { readonly index: number; readonly width: number }

/**
 * Renders a table with aligned columns that fits the terminal width, omitting empty columns. If `canvas` is just a
 * colouring function, the width is unlimited.
 */
export function renderTable(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  canvas: Canvas | Paint,
): string[] {
  return renderTableRows(columns, rows, canvas).flat()
}

/** Renders a table like `renderTable`, but groups the lines by row. The first group is the header. */
export function renderTableRows(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  canvas: Canvas | Paint,
): string[][] {
  const { paint, columns: maxWidth } = typeof canvas === 'function' ? { paint: canvas, columns: 0 } : canvas
  const nonEmptyColumns = columns.flatMap((column, index): VisibleColumn[] => {
    const widths = rows.map((row) => displayWidth(cellText(row[index])))
    return widths.some((width) => width > 0) ? [{ index, width: maxValue(widths, displayWidth(column.title)) }] : []
  })
  const { shown, below } = chooseVisibleColumns(columns, nonEmptyColumns, maxWidth)
  const titles = shown.map(({ index }) => ({ text: columns[index]?.title ?? '', style: 'bold' as const }))
  return [
    [formatRowLine(columns, shown, titles, paint)],
    ...rows.map((row) => {
      const cells = shown.map(({ index }) => row[index])
      return [...rowLines(columns, shown, cells, paint), ...overflowLines(columns, below, row, paint, maxWidth)]
    }),
  ]
}

const totalWidth = (visibleColumns: readonly VisibleColumn[]) =>
  visibleColumns.reduce((sum, { width }) => sum + width, COLUMN_GAP.length * Math.max(0, visibleColumns.length - 1))

/**
 * Chooses the columns to show. If the table is too wide, free text is wrapped or moved below its row, which loses no
 * information. If the table is still too wide, optional columns are dropped.
 */
function chooseVisibleColumns(columns: readonly Column[], nonEmptyColumns: readonly VisibleColumn[], maxWidth: number) {
  if (maxWidth === 0 || totalWidth(nonEmptyColumns) <= maxWidth) return { shown: nonEmptyColumns, below: [] }
  const last = nonEmptyColumns.at(-1)
  const isProse = ({ index }: VisibleColumn) => columns[index]?.isFreeText === true
  const fixedColumns = nonEmptyColumns.filter((column) => !isProse(column))
  const remainingWidth = maxWidth - totalWidth(fixedColumns) - COLUMN_GAP.length
  if (
    last !== undefined &&
    isProse(last) &&
    nonEmptyColumns.length - fixedColumns.length === 1 &&
    remainingWidth >= MIN_PROSE_WIDTH
  ) {
    return { shown: [...fixedColumns, { ...last, width: remainingWidth }], below: [] }
  }
  let shown = fixedColumns
  while (totalWidth(shown) > maxWidth) {
    const columnToDrop = shown.reduce<VisibleColumn | undefined>((max, column) => {
      const [dropPriority = 0, maxPriority = 0] = [
        columns[column.index]?.dropPriority,
        max && columns[max.index]?.dropPriority,
      ]
      return dropPriority > maxPriority ? column : max
    }, undefined)
    if (columnToDrop === undefined) break
    shown = shown.filter((column) => column !== columnToDrop)
  }
  return { shown, below: nonEmptyColumns.filter(({ index }) => !shown.some((column) => column.index === index)) }
}

/** Renders one row, which takes several lines if the text in its last cell is wrapped. */
function rowLines(
  columns: readonly Column[],
  visibleColumns: readonly VisibleColumn[],
  cells: readonly (Cell | undefined)[],
  paint: Paint,
): string[] {
  const last = visibleColumns.at(-1)
  const cell = cells.at(-1)
  if (last === undefined || displayWidth(cellText(cell)) <= last.width)
    return [formatRowLine(columns, visibleColumns, cells, paint)]
  const [first = '', ...remainingLines] = wrap(cellText(cell), last.width, '').split('\n')
  const style = typeof cell === 'object' ? cell.style : undefined
  const indent = ' '.repeat(totalWidth(visibleColumns) - last.width)
  return [
    formatRowLine(columns, visibleColumns, [...cells.slice(0, -1), { text: first, style }], paint),
    ...remainingLines.map((text) => indent + paint(style, text)),
  ]
}

function formatRowLine(
  columns: readonly Column[],
  visibleColumns: readonly VisibleColumn[],
  cells: readonly (Cell | undefined)[],
  paint: Paint,
): string {
  return visibleColumns
    .map(({ index, width }, position) => {
      const cell = cells[position]
      const text = cellText(cell)
      const padding = ' '.repeat(Math.max(0, width - displayWidth(text)))
      const painted = paint(typeof cell === 'object' ? cell.style : undefined, text)
      return columns[index]?.alignRight === true ? padding + painted : painted + padding
    })
    .join(COLUMN_GAP)
    .trimEnd()
}

/**
 * Renders the cells that did not fit into a row as extra lines below it. Free text is always shown. Other cells are
 * shown only if they are red or yellow.
 */
function overflowLines(
  columns: readonly Column[],
  overflowColumns: readonly VisibleColumn[],
  row: readonly Cell[],
  paint: Paint,
  maxWidth: number,
): string[] {
  const parts = overflowColumns.flatMap(({ index }) => {
    const cell = row[index]
    const text = cellText(cell)
    const style = typeof cell === 'object' ? cell.style : undefined
    const { title = '', isFreeText = false } = columns[index] ?? {}
    const isShown = text !== '' && (isFreeText || style === 'red' || style === 'yellow')
    return isShown ? [paint(style, isFreeText ? text : `${title}: ${text}`)] : []
  })
  return parts.length === 0 ? [] : wrap(OVERFLOW_INDENT + parts.join('; '), maxWidth, OVERFLOW_INDENT).split('\n')
}

function cellText(cell: Cell | undefined): string {
  return sanitizeLine(typeof cell === 'object' ? cell.text : (cell ?? ''))
}
