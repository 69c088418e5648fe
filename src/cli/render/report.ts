import type { z } from 'zod'
import type { ROUTES } from '../../api/routes.ts'
import { sanitizeLine } from '../text/paint.ts'

type Report = z.infer<typeof ROUTES.report.response>

/** Renders the whole weekly report. Each risk is followed by the name under which it can be accepted. */
export function renderReport({ title, attention, summary, unknown, ignored, risks }: Report): string {
  const idsBySentence = new Map(risks.map(({ id, sentence }) => [sentence, id]))
  const toItem = (sentence: string) => `- ${sentence}`
  const toConcern = (sentence: string) => {
    const id = idsBySentence.get(sentence)
    return toItem(id === undefined ? sentence : `${sentence} [${id}]`)
  }
  const section = (heading: string, items: readonly string[]) =>
    items.length > 0 ? ['', heading, ...items.map(toItem)] : []
  const lines = [
    title,
    ...attention.map(toConcern),
    ...(risks.length > 0 ? ['To accept a [RISK]: proxmox-watchdog alerts ignore RISK'] : []),
    ...summary,
    ...section('Not checked:', unknown),
    ...section('Ignored or silenced:', ignored),
  ]
  return lines.map(sanitizeLine).join('\n')
}
