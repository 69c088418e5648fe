import { expect } from 'vitest'
import type { Canvas } from '../../src/cli/text/canvas.ts'
import { createPainter } from '../../src/cli/text/paint.ts'
import { displayWidth } from '../../src/core/layout.ts'

/** The column counts of a phone, a default terminal and a wide terminal. */
const WIDTHS = [60, 80, 120]

const wordsOf = (text: string) => text.split(/\s+/).map((word) => word.replace(/^\(|[):;,.]+$/g, ''))

/** Renders a screen for a pipe and at each width, and asserts that it fits and that no word is split. */
export function atEveryWidth(draw: (canvas: Canvas) => string): string {
  const paint = createPainter(false)
  const bare = draw({ paint, columns: 0 })
  const known = new Set(wordsOf(bare))
  const drawings = WIDTHS.map((columns) => {
    const text = draw({ paint, columns })
    for (const line of text.split('\n')) {
      const isOneWord = !line.trim().includes(' ')
      expect(isOneWord || displayWidth(line) <= columns, `wider than ${columns}: ${line}`).toBe(true)
    }
    const unsupported = wordsOf(text).filter((word) => !known.has(word))
    return { columns, text, unsupported }
  })
  for (const { columns, unsupported } of drawings) expect(unsupported, `not whole at ${columns}`).toEqual([])
  return [bare, ...drawings.map(({ columns, text }) => `\n=== ${columns} columns ===\n${text}`), ''].join('\n')
}
