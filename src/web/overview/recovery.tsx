import type { Overview } from '../../api/page.ts'
import { ActionButton } from '../actions/button.tsx'
import { pauseAction } from '../actions/catalog.ts'
import { Card } from '../parts/card.tsx'
import { LongList } from '../parts/long-list.tsx'
import { InlineText } from '../parts/words.tsx'

/** Shows whether automatic recovery is armed, and the active operator requests. */
export function RecoveryCard({ mode, requests }: Pick<Overview, 'mode' | 'requests'>) {
  return (
    <Card
      title="Recovery"
      aside={<ActionButton action={mode.resumable ? { order: 'resume', target: '*' } : pauseAction('*')} />}
    >
      <p class="dim">
        <InlineText text={mode.sentence} />
      </p>
      {requests.length > 0 && (
        <LongList
          items={requests}
          row={({ id, sentence, end }) => (
            <li key={id} class="item with-buttons sentences">
              <p>{sentence}</p>
              {end && !(end.order === 'resume' && end.target === '*') && <ActionButton action={end} />}
            </li>
          )}
        />
      )}
    </Card>
  )
}
