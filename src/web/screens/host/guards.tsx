import type { HostReport } from '../../../api/status.ts'
import { listBlockingGuards } from '../../../api/text/explain.ts'
import { Card } from '../../parts/card.tsx'
import { InlineText, StatusList } from '../../parts/text.tsx'
import { WithStatusIcon } from '../../parts/tone.tsx'

/** Shows what would block an automatic power cycle. The details section lists all safety guards with their codes. */
export function GuardsCard({ report }: { report: HostReport }) {
  const blockingGuards = listBlockingGuards(report)
  const isBlocked = report.guards.some(({ holds }) => holds)
  return (
    <Card title="Guards">
      <p class="dim">
        {blockingGuards.length > 0
          ? 'An automatic power cycle is blocked:'
          : isBlocked
            ? 'The host is healthy, so it will not be power-cycled.'
            : 'No safety guard is blocking a power cycle.'}
      </p>
      <StatusList messages={blockingGuards.map(({ sentence }) => ({ tone: 'info', sentence }))} />
      <details>
        <summary>All {report.guards.length} guards</summary>
        <ul class="tight sentences">
          {report.guards
            .toSorted((a, b) => Number(b.holds) - Number(a.holds))
            .map(({ code, sentence, holds }) => (
              <li key={code}>
                <WithStatusIcon tone={holds ? 'info' : 'ok'}>
                  <InlineText text={sentence} /> <span class="dim">{holds ? `${code}, blocking` : code}</span>
                </WithStatusIcon>
              </li>
            ))}
        </ul>
      </details>
    </Card>
  )
}
