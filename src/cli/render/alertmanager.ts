import type { PlacedFinding, Way } from '../../alertmanager/check.ts'
import { withBothNames } from '../../api/former-names.ts'
import { spell } from '../../api/words/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, tame } from '../text/paint.ts'

export type Checked = {
  readonly file: string
  readonly findings: readonly PlacedFinding[]
  readonly deadMan: readonly Way[]
  readonly critical: readonly Way[]
  /** The receiver YAML to paste into the file, if one is needed. */
  readonly receiver?: string | undefined
}

const STYLES: Readonly<Record<PlacedFinding['severity'], Style>> = { error: 'red', warning: 'yellow', note: 'cyan' }

/**
 * Renders each finding with its position, impact and remedy, followed by the alert routes and the receiver to paste.
 */
export function renderCheck(checked: Checked, deadMan: string, canvas: Canvas): string {
  const { findings, file } = checked
  const { paint, columns } = canvas
  const lines = findings.flatMap((found) => findingLines(found, file, canvas))
  if (lines.length > 0) lines.push('')
  lines.push(paint('bold', `${tame(file)}: ${counts(findings)}`))
  lines.push(wrap(`  ${tame(deadMan)} goes to ${waysWords(checked.deadMan)}.`, columns, '  '))
  lines.push(wrap(`  A critical alert goes to ${waysWords(checked.critical)}.`, columns, '  '))
  if (checked.receiver !== undefined) {
    // The YAML is not wrapped, because that would make it invalid.
    lines.push(
      '',
      paint('bold', 'Paste this into the file, with a token for each relay:'),
      '',
      checked.receiver.trimEnd(),
    )
  }
  return lines.join('\n')
}

function findingLines(found: PlacedFinding, file: string, { paint, columns }: Canvas): string[] {
  const { severity, code, line, column, sentence, why, remedy } = found
  const place = line === undefined ? tame(file) : `${tame(file)}:${line}:${column}`
  return [
    wrap(`${place}: ${paint(STYLES[severity], severity)} ${code}: ${tame(sentence)}`, columns, '  '),
    wrap(`  Why: ${tame(why)}`, columns, '       '),
    wrap(`  Do:  ${tame(remedy)}`, columns, '       '),
  ]
}

function counts(findings: readonly PlacedFinding[]): string {
  const words = (['error', 'warning', 'note'] as const).flatMap((severity) => {
    const count = findings.filter((found) => found.severity === severity).length
    return count === 0 ? [] : [`${count} ${severity}${count === 1 ? '' : 's'}`]
  })
  return words.length === 0 ? 'no problems found' : words.join(', ')
}

function waysWords(ways: readonly Way[]): string {
  if (ways.length === 0) return 'nobody'
  return ways
    .map(({ receiver, tellsSomebody, everyMs }) => {
      if (receiver === '') return 'nobody'
      const remark = tellsSomebody ? `repeated every ${spell(everyMs)}` : 'which notifies nobody'
      return `${tame(receiver)} (${remark})`
    })
    .join(' and to ')
}

/** Returns the result of the check for `--json`. */
export function checkAsJson({ file, findings, deadMan, critical, receiver }: Checked): object {
  return withBothNames('alertmanager check --json', {
    file,
    ok: findings.every(({ severity }) => severity !== 'error'),
    findings: findings.map(({ code, severity, line, column, path, sentence, why, remedy }) => ({
      code,
      severity,
      line,
      column,
      path: pathWords(path),
      sentence,
      why,
      remedy,
    })),
    routes: { deadMan, critical },
    receiver,
  })
}

/** Formats a path like `route.routes[0].receiver`. */
function pathWords(path: PlacedFinding['path']): string {
  return path.reduce<string>(
    (text, step) => `${text}${typeof step === 'number' ? `[${step}]` : text === '' ? step : `.${step}`}`,
    '',
  )
}
