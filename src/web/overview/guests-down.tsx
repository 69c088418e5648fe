import type { GuestRow } from '../../api/page.ts'
import { linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { WithStatusIcon } from '../parts/tone.tsx'

/** The list is limited, because all guests may be down after a power failure and the hosts below it matter more. */
const MAX_GUESTS = 10

export function GuestsDown({ guests }: { guests: readonly GuestRow[] }) {
  const next = guests[MAX_GUESTS]
  return (
    <Card title="Guests that should be running">
      <ul class="tight">
        {guests.slice(0, MAX_GUESTS).map(({ id, name, vmid, node, cluster }) => (
          <li key={id}>
            <WithStatusIcon tone="critical">
              <b>{name}</b>{' '}
              <span class="dim">
                {vmid} on {node}, cluster {cluster}
              </span>
            </WithStatusIcon>
          </li>
        ))}
      </ul>
      {next && (
        <a class="more" href={linkTo('guests', next.cluster)}>
          and {guests.length - MAX_GUESTS} more
        </a>
      )}
    </Card>
  )
}
