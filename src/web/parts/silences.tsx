import type { Action, Overview, SilenceRow } from '../../api/page.ts'
import { formatTimeUntil } from '../../api/text/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { serverNow } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { Card } from './card.tsx'
import { InlineText, joinWithDots } from './text.tsx'

export function toEndAction({ id, ignored, guest }: SilenceRow): Action {
  return { order: guest ? 'unmute' : ignored ? 'unignore' : 'end-silence', id }
}

/** Lists silences, mutes and ignored alerts, each with the button that ends it. */
export function SilencesCard({ title, silences }: { title: string } & Pick<Overview, 'silences'>) {
  if (silences.length === 0) return null
  return (
    <Card title={title}>
      <ul class="items">
        {silences.map((silence) => (
          <li key={silence.id} class="with-buttons">
            <div>
              <Subject {...silence} />
              <p class="dim">
                {joinWithDots(
                  silence.ignored ? 'ignored' : `ends ${formatTimeUntil(Math.max(0, silence.ends - serverNow()))}`,
                  `by ${silence.by}`,
                  silence.comment,
                )}
              </p>
            </div>
            <ActionButton action={toEndAction(silence)} />
          </li>
        ))}
      </ul>
    </Card>
  )
}

function Subject({ guest, name }: SilenceRow) {
  if (guest === undefined) return <InlineText text={name} />
  return (
    <>
      No alert about <a href={linkTo('guest', guest.id)}>{guest.name}</a> is sent.
    </>
  )
}
