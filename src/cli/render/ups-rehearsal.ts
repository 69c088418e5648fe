import type { RehearsalCheckResult } from '../../api/ups.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'

const RESULT_LABELS = {
  ok: { mark: 'ok  ', style: 'green' },
  hint: { mark: 'note', style: 'yellow' },
  failed: { mark: 'no  ', style: 'red' },
} as const

/** Renders the results of the `ups rehearse` checks, grouped by the component that was checked. */
export function renderRehearsal(parts: readonly RehearsalCheckResult[], { paint, columns }: Canvas): string {
  const about = [...new Set(parts.map((part) => part.about))]
  const failed = parts.filter(({ result }) => result === 'failed').length
  const lines = about.flatMap((name) => [
    paint('bold', sanitizeLine(name)),
    ...parts
      .filter((part) => part.about === name)
      .map(({ result, sentence }) => {
        const { mark, style } = RESULT_LABELS[result]
        return wrap(`  ${paint(style, mark)}  ${sanitizeLine(sentence)}`, columns, ' '.repeat(8))
      }),
  ])
  const sum =
    failed === 0
      ? paint('green', 'All checks passed. Nothing was changed.')
      : paint('red', `${failed} ${failed === 1 ? 'check' : 'checks'} failed.`)
  return [...lines, '', sum].join('\n')
}
