import type { Overview } from '../../api/page.ts'
import { someNames } from '../../core/problems/words.ts'
import { ActionButton } from '../actions/button.tsx'
import { pauseAction } from '../actions/catalog.ts'
import { roughAgeOf } from '../data/live.ts'
import { Card, DefinitionList } from '../parts/card.tsx'
import { LongList } from '../parts/long-list.tsx'
import { InlineText, joinWithDots } from '../parts/words.tsx'

const MAX_PROOFS = 12

/** Shows whether automatic recovery is armed, and when it was last proved to work for each host. */
export function RecoveryCard({ mode, requests, hosts }: Pick<Overview, 'mode' | 'requests' | 'hosts'>) {
  const switched = hosts.filter(({ watchedOnly }) => !watchedOnly)
  const proofs = switched
    .flatMap(({ id, proved }) => (proved === undefined ? [] : [{ id, proved }]))
    .sort((one, other) => one.proved - other.proved)
    .map(({ id, proved }) => `${id} ${roughAgeOf(proved)} ago`)
  return (
    <Card
      title="Recovery"
      aside={<ActionButton action={mode.resumable ? { order: 'resume', target: '*' } : pauseAction('*')} />}
    >
      <p class="dim">
        <InlineText text={mode.sentence} />
      </p>
      <DefinitionList
        rows={[
          [
            'Last verified',
            joinWithDots(
              ...proofs.slice(0, MAX_PROOFS),
              proofs.length > MAX_PROOFS && `${proofs.length - MAX_PROOFS} more`,
            ),
          ],
          [
            'Never verified',
            someNames(
              switched
                .filter(({ proved }) => proved === undefined)
                .map(({ id }) => id)
                .sort(),
            ),
          ],
        ]}
      />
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
