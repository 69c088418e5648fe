import { useState } from 'preact/hooks'
import type { HostRow } from '../../api/page.ts'
import { formatWatts } from '../../api/text/power.ts'
import { formatCount } from '../../core/format.ts'
import { formatApproximateAge } from '../data/live.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card } from '../parts/card.tsx'
import { matchesSearch, TextField } from '../parts/fields.tsx'
import { DailyAvailabilityBar, formatAvailability } from '../parts/history-bar.tsx'
import { InlineText, joinWithDots } from '../parts/text.tsx'
import { Badge, Gauge } from '../parts/tone.tsx'
import { VirtualList } from '../parts/virtual-list.tsx'

const MIN_HOSTS_FOR_SEARCH_FIELD = 13

export function HostsCard({ hosts }: { hosts: readonly HostRow[] }) {
  const [search, setSearch] = useState('')
  const matchingHosts =
    search === ''
      ? hosts
      : hosts.filter(({ id, address, cluster, verdict }) => matchesSearch(search, id, address, cluster, verdict))
  const upCount = hosts.filter(({ state }) => state === 'up').length
  return (
    <Card
      title="Hosts"
      aside={
        <span class="dim">
          {upCount} of {hosts.length} up
        </span>
      }
    >
      {!isKiosk && (hosts.length >= MIN_HOSTS_FOR_SEARCH_FIELD || search !== '') && (
        <TextField label="Find a host" value={search} onChange={setSearch} />
      )}
      {matchingHosts.length === 0 ? (
        <p class="dim">{search === '' ? 'No hosts are configured.' : 'No matching hosts.'}</p>
      ) : (
        <VirtualList items={matchingHosts} renderRow={(host) => <HostLine key={host.id} host={host} />} />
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
          node?.guests !== undefined && formatCount(node.guests, 'guest'),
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
          <DailyAvailabilityBar {...availability} />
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
      {host.since !== undefined && <span class="dim">for {formatApproximateAge(host.since)}</span>}{' '}
      {host.lockedOut && <Badge tone="critical">locked out</Badge>}
      {host.inMaintenance && <Badge tone="info">maintenance</Badge>}
      {host.paused && <Badge tone="warning">paused</Badge>}
    </>
  )
}
