import type { Overview } from '../../api/page.ts'
import { Card } from '../parts/card.tsx'

/** Lists the remaining setup steps, each with the command to run. */
export function SetupChecklist({ unprotected }: Pick<Overview, 'unprotected'>) {
  if (unprotected.length === 0) return null
  return (
    <Card title="Not protected yet" aside={<span class="dim">{unprotected.length} to do</span>}>
      <ul class="checklist sentences">
        {unprotected.map(({ sentence, command }) => (
          <li key={sentence}>
            <p>{sentence}</p> <pre>{command}</pre>
          </li>
        ))}
      </ul>
    </Card>
  )
}
