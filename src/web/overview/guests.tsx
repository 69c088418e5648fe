import type { GuestCounts, GuestTile, Overview } from '../../api/page.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../core/time.ts'
import { serverNow } from '../data/live.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { joinWithDots } from '../parts/text.tsx'

const MAX_SHOWN_APPLICATIONS = 3

export function GuestsCard({ guests, guestCounts, clusters }: Pick<Overview, 'guests' | 'guestCounts' | 'clusters'>) {
  const { trouble, running, stopped } = guestCounts
  const total = trouble + running + stopped
  if (total === 0) return null
  const showsNode = clusters.flatMap(({ nodes }) => nodes).length > 1
  const stoppedTiles = guests.filter(({ group }) => group === 'stopped')
  const renderTiles = (tiles: readonly GuestTile[]) => (
    <ul class="tiles">
      {tiles.map((guest) => (
        <Tile key={guest.id} guest={guest} showsNode={showsNode} />
      ))}
    </ul>
  )
  return (
    <Card
      title="Guests"
      aside={
        !isKiosk && (
          <a class="more" href={linkTo('guests')}>
            All guests
          </a>
        )
      }
    >
      {guests.length < total && <Summary {...guestCounts} />}
      {renderTiles(guests.filter(({ group }) => group !== 'stopped'))}
      {stoppedTiles.length > 0 && !isKiosk && (
        <details>
          <summary>{stopped} stopped</summary>
          {renderTiles(stoppedTiles)}
        </details>
      )}
    </Card>
  )
}

function Summary({ trouble, running, stopped, backupProblems }: GuestCounts) {
  const figures = { Running: running, 'In trouble': trouble, Stopped: stopped, 'Backups missed': backupProblems }
  return (
    <dl class="figures">
      {Object.entries(figures).map(([name, count]) => (
        <div key={name}>
          <dt class="dim">{name}</dt>
          <dd>{count.toLocaleString('en')}</dd>
        </div>
      ))}
    </dl>
  )
}

function Tile({ guest, showsNode }: { guest: GuestTile; showsNode: boolean }) {
  const { id, vmid, name, node, state, tone, applications, backupProblem } = guest
  const hiddenCount = applications.length - MAX_SHOWN_APPLICATIONS
  return (
    <li class={`tile ${tone}`}>
      <p class="title">
        <a class="name" href={linkTo('guest', id)} title={`${name} (${vmid})`}>
          {name}
        </a>{' '}
        <b class={state === 'running' ? 'unseen' : 'toned'}>{state}</b>
      </p>
      <p class="row">
        {applications.slice(0, MAX_SHOWN_APPLICATIONS).map((application, index) => (
          <span key={index} class={`badge ${application.tone}`}>
            {application.name}
            <span class={application.tone === 'ok' || state !== 'running' ? 'unseen' : undefined}>
              {' '}
              {application.state}
            </span>
          </span>
        ))}
        {hiddenCount > 0 && `+${hiddenCount}`}
      </p>
      <p class="toned">{guest.problem}</p>
      <p class={backupProblem && 'toned warning'}>{joinWithDots(showsNode && node, describeBackup(guest))}</p>
    </li>
  )
}

function describeBackup({ lastBackup, backupProblem }: GuestTile): string {
  if (lastBackup === undefined) return backupProblem ? `backup ${backupProblem}` : 'no backup found'
  const age = formatCoarseAge(Math.max(0, serverNow() - lastBackup))
  return backupProblem ? `backup ${backupProblem}, last ${age} ago` : `backup ${age} ago`
}

function formatCoarseAge(ms: number): string {
  if (ms < HOUR_MS) return `${Math.floor(ms / MINUTE_MS)} min`
  return ms < 2 * DAY_MS ? `${Math.floor(ms / HOUR_MS)} h` : `${Math.floor(ms / DAY_MS)} d`
}
