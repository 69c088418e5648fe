import { formatRisk } from '../../api/text/risks.ts'
import type { WhatIfResponse } from '../../api/what-if.ts'
import { formatCount } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { SEVERITY_STYLE, type Style, sanitizeLine } from '../text/paint.ts'

export function renderWhatIf({ host, lines, unseen, risks }: WhatIfResponse, { paint, columns }: Canvas): string {
  const formatItem = (style: Style | undefined, text: string) =>
    paint(style, wrap(`  ${sanitizeLine(text)}`, columns, '    '))
  return [
    paint('bold', `If ${sanitizeLine(host)} fails now`),
    ...lines.map(({ severity, sentence }) => formatItem(SEVERITY_STYLE[severity], sentence)),
    ...(risks.length === 0 ? [] : ['', paint('bold', 'Risks')]),
    ...risks.flatMap((risk) => [
      formatItem(risk.accepted ? 'dim' : SEVERITY_STYLE[risk.severity], formatRisk(risk)),
      ...(risk.command === undefined || risk.accepted ? [] : [formatItem('dim', `  ${risk.command}`)]),
    ]),
    ...(unseen.length === 0
      ? []
      : ['', paint('bold', 'Not checked'), ...unseen.map((text) => formatItem(undefined, text))]),
  ].join('\n')
}

export function renderWhatIfList(hosts: readonly WhatIfResponse[], { paint, columns }: Canvas): string {
  const [worst] = hosts
  if (worst === undefined) return 'No hosts are configured.'
  const width = hosts.reduce((widest, { host }) => Math.max(widest, host.length), 0)
  const rows = hosts.map(({ host, severity, summary, unseen, risks }) => {
    const openCount = risks.filter(({ accepted }) => !accepted).length
    const riskNote = openCount === 0 ? '' : ` ${formatCount(openCount, 'risk')}.`
    const text = `  ${sanitizeLine(host).padEnd(width)}  ${sanitizeLine(summary)}${unseen.length > 0 ? ' Some checks could not be run.' : ''}${riskNote}`
    return paint(SEVERITY_STYLE[severity], wrap(text, columns, ' '.repeat(width + 4)))
  })
  const hint = paint('dim', `Details: proxmox-watchdog what-if ${sanitizeLine(worst.host)}`)
  return [paint('bold', 'If one host fails now (worst first)'), ...rows, '', hint].join('\n')
}
