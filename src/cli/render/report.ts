import type { z } from 'zod'
import type { ROUTES } from '../../api/routes.ts'
import { sanitizeLine } from '../text/paint.ts'

type Report = z.infer<typeof ROUTES.report.response>

/** Renders the whole weekly report. Each risk is followed by the command that accepts it. */
export function renderReport({ title, attention, summary, unknown, ignored, risks = [] }: Report): string {
  const idsBySentence = new Map(risks.map(({ id, sentence }) => [sentence, id]))
  const toItem = (sentence: string) => `- ${sentence}`
  const toConcern = (sentence: string) => {
    const id = idsBySentence.get(sentence)
    if (id === undefined) return [toItem(sentence)]
    const count = risks.filter((risk) => risk.id === id).length
    const accepted = count === 1 ? 'this risk' : `these ${count} risks`
    return [toItem(sentence), `  To accept ${accepted}: proxmox-watchdog alerts ignore ${id}`]
  }
  const section = (heading: string, items: readonly string[]) =>
    items.length > 0 ? ['', heading, ...items.map(toItem)] : []
  const lines = [
    ...[title, ...attention.flatMap(toConcern), ...summary],
    ...section('Not checked:', unknown),
    ...section('Ignored or silenced:', ignored),
  ]
  return lines.map(sanitizeLine).join('\n')
}
