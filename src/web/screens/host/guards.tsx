import type { HostReport } from '../../../api/status.ts'
import { holdingGuards } from '../../../api/words/explain.ts'
import { count } from '../../../core/phrase.ts'
import { Card } from '../../parts/card.tsx'
import { type Tone, WithStatusIcon } from '../../parts/tone.tsx'
import { InlineText } from '../../parts/words.tsx'

/**
 * Lists every guard with its explanation. Guards that block a power cycle only because the host is healthy are not
 * shown as warnings.
 */
export function Guards({ report }: { report: HostReport }) {
  const notable = holdingGuards(report)
  const holding = report.guards.filter(({ holds }) => holds)
  const passed = report.guards.filter(({ holds }) => !holds)
  return (
    <Card title="Guards">
      <p class="dim">
        {holding.length === 0 ? 'No guard blocks' : count(holding.length, 'guard blocks', 'guards block')} a power
        cycle.
      </p>
      <ul class="tight sentences">
        {holding.map((guard) => line(guard, notable.includes(guard) ? 'warning' : 'info'))}
      </ul>
      {passed.length > 0 && (
        <details>
          <summary>Guards that are not blocking ({passed.length})</summary>
          <ul class="tight sentences">{passed.map((guard) => line(guard, 'ok'))}</ul>
        </details>
      )}
    </Card>
  )
}

function line({ code, sentence }: HostReport['guards'][number], tone: Tone) {
  return (
    <li key={code}>
      <WithStatusIcon tone={tone}>
        <InlineText text={sentence} /> <span class="dim">{code}</span>
      </WithStatusIcon>
    </li>
  )
}
