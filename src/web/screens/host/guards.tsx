import type { HostReport } from '../../../api/status.ts'
import { blockingGuardsOf } from '../../../api/words/explain.ts'
import { Card } from '../../parts/card.tsx'
import { WithStatusIcon } from '../../parts/tone.tsx'
import { InlineText, StatusList } from '../../parts/words.tsx'

/** Shows what would block an automatic power cycle. The details section lists all guards with their codes. */
export function Guards({ report }: { report: HostReport }) {
  const notable = blockingGuardsOf(report)
  const isBlocked = report.guards.some(({ holds }) => holds)
  return (
    <Card title="Guards">
      <p class="dim">
        {notable.length > 0
          ? 'An automatic power cycle is blocked:'
          : isBlocked
            ? 'The host is healthy, so it will not be power-cycled.'
            : 'No safety guard is blocking a power cycle.'}
      </p>
      <StatusList remarks={notable.map(({ sentence }) => ({ tone: 'info', sentence }))} />
      <details>
        <summary>All {report.guards.length} guards</summary>
        <ul class="tight sentences">
          {report.guards
            .toSorted((one, other) => Number(other.holds) - Number(one.holds))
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
