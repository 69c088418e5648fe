import type { Overview } from '../../api/page.ts'
import { formatNameList } from '../../core/problems/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { pauseAction } from '../actions/catalog.ts'
import { formatApproximateAge } from '../data/live.ts'
import { Card, DefinitionList } from '../parts/card.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'

const MAX_VISIBLE_TEST_RESULTS = 12

/** Shows whether automatic recovery is armed, and when recovery was last verified for each host. */
export function RecoveryCard({ mode, requests, hosts }: Pick<Overview, 'mode' | 'requests' | 'hosts'>) {
  const switchableHosts = hosts.filter(({ watchedOnly }) => !watchedOnly)
  const proofs = switchableHosts
    .flatMap(({ id, proved }) => (proved === undefined ? [] : [{ id, proved }]))
    .sort((a, b) => a.proved - b.proved)
    .map(({ id, proved }) => `${id} ${formatApproximateAge(proved)} ago`)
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
              ...proofs.slice(0, MAX_VISIBLE_TEST_RESULTS),
              proofs.length > MAX_VISIBLE_TEST_RESULTS && `${proofs.length - MAX_VISIBLE_TEST_RESULTS} more`,
            ),
          ],
          [
            'Never verified',
            formatNameList(
              switchableHosts
                .filter(({ proved }) => proved === undefined)
                .map(({ id }) => id)
                .sort(),
            ),
          ],
        ]}
      />
      {requests.length > 0 && (
        <VirtualList
          items={requests}
          renderRow={({ id, sentence, end }) => (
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
