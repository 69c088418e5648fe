import type { GuestDetails, Overview } from '../../api/page.ts'
import { formatTimeUntil } from '../../api/text/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { DEFAULT_DURATION_MS } from '../actions/catalog.ts'
import { serverNow } from '../data/live.ts'
import { Card } from '../parts/card.tsx'
import { joinWithDots } from '../parts/text.tsx'

export function MuteButton({ guest: { id, name, vmid, muting } }: { guest: GuestDetails }) {
  const { matchers, silenceIds } = muting
  if (silenceIds.length > 0) return null
  const title = `${name} (${vmid})`
  return <ActionButton action={{ order: 'mute-guest', id, name: title, matchers, forMs: DEFAULT_DURATION_MS }} />
}

export function GuestSilences({ guest, overview }: { guest: GuestDetails; overview: Overview }) {
  const silences = overview.silences.filter(({ id }) => guest.muting.silenceIds.includes(id))
  if (silences.length === 0) return null
  return (
    <Card title="Muted">
      <ul class="items">
        {silences.map(({ id, ends, by, comment }) => (
          <li key={id} class="with-buttons">
            <div>
              No alert about this guest is sent.
              <p class="dim">
                {joinWithDots(`ends ${formatTimeUntil(Math.max(0, ends - serverNow()))}`, `by ${by}`, comment)}
              </p>
            </div>
            <ActionButton action={{ order: 'end-silence', id }} />
          </li>
        ))}
      </ul>
    </Card>
  )
}
