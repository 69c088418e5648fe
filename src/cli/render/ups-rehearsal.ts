import type { PlanCheckResponse } from '../../api/ups.ts'
import { formatCount } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'

const RESULT_LABELS = {
  ok: { mark: 'ok  ', style: 'green' },
  hint: { mark: 'note', style: 'yellow' },
  failed: { mark: 'no  ', style: 'red' },
} as const

/** Renders the results of the `ups rehearse` checks, grouped by the component that was checked. */
export function renderUpsRehearsal(checks: readonly PlanCheckResponse[], { paint, columns }: Canvas): string {
  const components = [...new Set(checks.map((check) => check.about))]
  const failedCount = checks.filter(({ result }) => result === 'failed').length
  const lines = components.flatMap((name) => [
    paint('bold', sanitizeLine(name)),
    ...checks
      .filter((check) => check.about === name)
      .map(({ result, sentence }) => {
        const { mark, style } = RESULT_LABELS[result]
        return wrap(`  ${paint(style, mark)}  ${sanitizeLine(sentence)}`, columns, ' '.repeat(8))
      }),
  ])
  const riskCount = new Set(checks.flatMap(({ risk }) => risk ?? [])).size
  const passed =
    riskCount === 0
      ? paint('green', 'All checks passed. Nothing was changed.')
      : paint(
          'yellow',
          `No check failed, but ${formatCount(riskCount, 'risk remains', 'risks remain')}. Nothing was changed.`,
        )
  const summary =
    failedCount === 0 ? passed : paint('red', `${failedCount} ${failedCount === 1 ? 'check' : 'checks'} failed.`)
  return [...lines, '', summary].join('\n')
}
