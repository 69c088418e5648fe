import { useState } from 'preact/hooks'
import type { HostRow } from '../../api/page.ts'
import { formatWatts } from '../../api/words/power.ts'
import { count } from '../../core/phrase.ts'
import { roughAgeOf } from '../data/live.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { matchesSearch, TextField } from '../parts/fields.tsx'
import { DaysBar, formatAvailability } from '../parts/history-bar.tsx'
import { LongList } from '../parts/long-list.tsx'
import { Badge, Gauge } from '../parts/tone.tsx'
import { InlineText, joinWithDots } from '../parts/words.tsx'

const MIN_HOSTS_FOR_SEARCH_FIELD = 13

export function Hosts({ hosts }: { hosts: readonly HostRow[] }) {
  const [search, setSearch] = useState('')
  const found =
    search === ''
      ? hosts
      : hosts.filter(({ id, address, cluster, verdict }) => matchesSearch(search, id, address, cluster, verdict))
  const up = hosts.filter(({ state }) => state === 'up').length
  return (
    <Card
      title="Hosts"
      aside={
        <span class="dim">
          {up} of {hosts.length} up
        </span>
      }
    >
      {!isKiosk && (hosts.length >= MIN_HOSTS_FOR_SEARCH_FIELD || search !== '') && (
        <TextField label="Find a host" value={search} set={setSearch} />
      )}
      {found.length === 0 ? (
        <p class="dim">{search === '' ? 'No hosts are configured.' : 'No matching hosts.'}</p>
      ) : (
        <LongList items={found} row={(host) => <HostLine key={host.id} host={host} />} />
      )}
    </Card>
  )
}

function HostLine({ host }: { host: HostRow }) {
  const { id, node, availability } = host
  return (
    <li class="host item">
      <div class="row">
        <a class="name" href={linkTo('hosts', id)}>
          {id}
        </a>{' '}
        <HostState host={host} />
      </div>
      <p class="numbers dim">
        {joinWithDots(
          node?.guests !== undefined && count(node.guests, 'guest'),
          formatWatts(host.watts),
          host.watchedOnly && 'no outlet',
        )}
      </p>
      <div class="gauges">
        <Gauge label="CPU" ratio={node?.cpuRatio} />
        <Gauge label="Memory" ratio={node?.memoryRatio} />
        <div class="gauge">
          <p>
            <span class="dim">30 d</span> {formatAvailability(availability.ratio)}
          </p>
          <DaysBar {...availability} />
        </div>
      </div>
      <div class="remarks tight dim">
        {host.remarks.map((text) => (
          <p key={text}>
            <InlineText text={text} />
          </p>
        ))}
      </div>
    </li>
  )
}

export function HostState({ host }: { host: HostRow }) {
  return (
    <>
      <Badge tone={host.tone}>{host.state}</Badge>{' '}
      {host.since !== undefined && <span class="dim">for {roughAgeOf(host.since)}</span>}{' '}
      {host.lockedOut && <Badge tone="critical">locked out</Badge>}
      {host.inMaintenance && <Badge tone="info">maintenance</Badge>}
      {host.paused && <Badge tone="warning">paused</Badge>}
    </>
  )
}
