import type { Overview } from '../../api/page.ts'
import { ActionButton } from '../actions/button.tsx'
import { pauseAction } from '../actions/catalog.ts'
import { roughAgeOf } from '../data/live.ts'
import { Card } from '../parts/card.tsx'
import { LongList } from '../parts/long-list.tsx'
import { Badge } from '../parts/tone.tsx'
import { InlineText } from '../parts/words.tsx'

const MAX_PROOFS = 12

/** Shows whether automatic recovery is armed, and when it was last proved to work for each host. */
export function RecoveryCard({ mode, requests, hosts }: Pick<Overview, 'mode' | 'requests' | 'hosts'>) {
  const switched = hosts.filter(({ watchedOnly }) => !watchedOnly)
  const oldestFirst = switched.toSorted((one, other) => (one.proved ?? 0) - (other.proved ?? 0))
  return (
    <Card
      title="Recovery"
      aside={<ActionButton action={mode.resumable ? { order: 'resume', target: '*' } : pauseAction('*')} />}
    >
      <p class="dim">
        <InlineText text={mode.sentence} />
      </p>
      {switched.length > 0 && (
        <p class="row dim">
          Last proved:{' '}
          {oldestFirst.slice(0, MAX_PROOFS).map(({ id, proved }) => (
            <Badge key={id} tone={proved === undefined ? 'unknown' : 'ok'}>
              {id} {proved === undefined ? 'never' : `${roughAgeOf(proved)} ago`}
            </Badge>
          ))}
          {switched.length > MAX_PROOFS && `and ${switched.length - MAX_PROOFS} more`}
        </p>
      )}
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
