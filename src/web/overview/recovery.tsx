import type { Overview } from '../../api/page.ts'
import { capitalize } from '../../core/format.ts'
import { formatNameList } from '../../core/problems/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { pauseAction } from '../actions/catalog.ts'
import { formatApproximateAge } from '../data/live.ts'
import { isKiosk } from '../data/route.ts'
import { Card, DefinitionList } from '../parts/card.tsx'
import { CommandBlock, InlineText, joinWithDots } from '../parts/text.tsx'
import { Badge, type Tone } from '../parts/tone.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'

const MAX_VISIBLE_TEST_RESULTS = 12
const STATE_TONES: Readonly<Record<string, Tone>> = {
  on: 'ok',
  partial: 'info',
  watched: 'info',
  'dry-run': 'warning',
  paused: 'warning',
  blocked: 'warning',
}

/** Shows what is protected and how, and when recovery was last verified for each host. */
export function RecoveryCard({
  mode,
  requests,
  hosts,
  protection,
}: Pick<Overview, 'protection' | 'mode' | 'requests' | 'hosts'>) {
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
      {mode.state !== 'armed' && (
        <p class="dim">
          <InlineText text={mode.sentence} />
        </p>
      )}
      {!isKiosk && <ProtectionList protection={protection} />}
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

/** Shows each command once. The one that ends dry-run is in the sentence above the list. */
function ProtectionList({ protection }: Pick<Overview, 'protection'>) {
  const commands = protection.map(({ state, command }) => (state === 'dry-run' ? undefined : command))
  return (
    <ul class="protection" aria-label="What is protected">
      {protection.map(({ area, state, sentence, command, omission }, index) => (
        <li key={area}>
          <b>{capitalize(area)}</b> <Badge tone={STATE_TONES[state] ?? 'unknown'}>{state}</Badge>
          <div>
            <p class="dim">
              <InlineText text={sentence} />
            </p>
            {command && commands.indexOf(command) === index && <CommandBlock command={command} />}
            {omission && (
              <p class="dim">
                <InlineText text={omission.sentence} />
              </p>
            )}
            {omission?.command && !commands.includes(omission.command) && <CommandBlock command={omission.command} />}
          </div>
        </li>
      ))}
    </ul>
  )
}
