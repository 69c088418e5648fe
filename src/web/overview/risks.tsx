import type { Overview } from '../../api/page.ts'
import { MAX_SHOWN_RISKS } from '../../api/text/risks.ts'
import { ActionButton } from '../actions/button.tsx'
import { Card } from '../parts/card.tsx'
import { CommandBlock, InlineText } from '../parts/text.tsx'

/** Shows the gravest risks with their remedies, and counts the rest. */
export function RisksCard({ risks }: Pick<Overview, 'risks'>) {
  const shown = risks.filter(({ isRepeated }) => !isRepeated).slice(0, MAX_SHOWN_RISKS)
  if (shown.length === 0) return null
  const rest = risks.filter((risk) => !shown.includes(risk))
  return (
    <Card title="Not protected yet">
      <RiskList risks={shown} />
      {rest.length > 0 && (
        <details>
          <summary>{rest.length} more</summary>
          <RiskList risks={rest} />
        </details>
      )}
    </Card>
  )
}

function RiskList({ risks }: Pick<Overview, 'risks'>) {
  return (
    <ul class="checklist sentences">
      {risks.map(({ id, sentence, command, actions }) => (
        <li key={id}>
          <p>
            <InlineText text={sentence} />
          </p>
          {command && <CommandBlock command={command} />}
          <div class="row">
            {actions.map((action, index) => (
              <ActionButton key={index} isNamed action={action} />
            ))}
            <ActionButton isLinkStyle action={{ order: 'ignore', id }} />
          </div>
        </li>
      ))}
    </ul>
  )
}
