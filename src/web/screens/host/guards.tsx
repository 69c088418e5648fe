import type { HostReport } from '../../../api/status.ts'
import { blockingGuardsOf } from '../../../api/words/explain.ts'
import { count } from '../../../core/phrase.ts'
import { Card } from '../../parts/card.tsx'
import { type Tone, WithStatusIcon } from '../../parts/tone.tsx'
import { InlineText } from '../../parts/words.tsx'

/**
 * Lists every guard with its explanation. Guards that block a power cycle only because the host is healthy are not
 * shown as warnings.
 */
export function Guards({ report }: { report: HostReport }) {
  const notable = blockingGuardsOf(report)
  const holding = report.guards.filter(({ holds }) => holds)
  const passed = report.guards.filter(({ holds }) => !holds)
  return (
    <Card title="Guards">
      <p class="dim">
        {holding.length === 0 ? 'No guard blocks' : count(holding.length, 'guard blocks', 'guards block')} a power
        cycle.
      </p>
      <ul class="tight sentences">
        {holding.map((guard) => renderGuard(guard, notable.includes(guard) ? 'warning' : 'info'))}
      </ul>
      {passed.length > 0 && (
        <details>
          <summary>Guards that are not blocking ({passed.length})</summary>
          <ul class="tight sentences">{passed.map((guard) => renderGuard(guard, 'ok'))}</ul>
        </details>
      )}
    </Card>
  )
}

function renderGuard({ code, sentence }: HostReport['guards'][number], tone: Tone) {
  return (
    <li key={code}>
      <WithStatusIcon tone={tone}>
        <InlineText text={sentence} /> <span class="dim">{code}</span>
      </WithStatusIcon>
    </li>
  )
}
