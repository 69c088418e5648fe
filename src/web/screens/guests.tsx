import { useState } from 'preact/hooks'
import type { Guest, Guests } from '../../api/cluster.ts'
import type { Overview } from '../../api/page.ts'
import { formatPercentage, formatUsage } from '../../api/words/format.ts'
import { encodedPath } from '../data/call.ts'
import { Card } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetched.tsx'
import { matchesSearch, TextField } from '../parts/fields.tsx'
import { LongList } from '../parts/long-list.tsx'
import { Badge, Note } from '../parts/tone.tsx'
import { joinWithDots } from '../parts/words.tsx'

/** Lists the guests of one cluster, or of all clusters. */
export function GuestsScreen({ cluster, overview }: { cluster: string; overview: Overview }) {
  const [search, setSearch] = useState('')
  const clusters = overview.clusters.filter(({ id }) => cluster === '' || id === cluster)
  return (
    <>
      <h1>Guests</h1>
      {clusters.length === 0 ? (
        <p>No such Proxmox cluster is configured.</p>
      ) : (
        <TextField label="Find a guest" placeholder="name, number, node or tag" value={search} set={setSearch} />
      )}
      {clusters.map(({ id, guests }) => (
        <GuestList key={id} cluster={id} summary={guests} search={search} />
      ))}
    </>
  )
}

function GuestList({ cluster, summary, search }: { cluster: string; summary: string; search: string }) {
  const list = useFetch<Guests>(encodedPath`/api/v1/clusters/${cluster}/guests`, { everyMs: 10_000, on: summary })
  const found = (list.value?.guests ?? [])
    .filter((guest) => matchesSearch(search, guest.id, guest.name, guest.node, ...guest.tags))
    .sort((one, other) => stateOf(one).rank - stateOf(other).rank || one.vmid - other.vmid)
  return (
    <Card title={`Cluster ${cluster}`} aside={<span class="dim">{summary}</span>}>
      <FetchedContent from={list}>
        {({ trusted }) => (
          <>
            {!trusted && <Note tone="warning">No node with quorum is responding. This is the last known state.</Note>}
            {found.length === 0 && <p class="dim">No guest matches.</p>}
            <LongList items={found} row={(guest) => <GuestLine key={guest.id} guest={guest} trusted={trusted} />} />
          </>
        )}
      </FetchedContent>
    </Card>
  )
}

function GuestLine({ guest, trusted }: { guest: Guest; trusted: boolean }) {
  const { tone, label } = stateOf(guest)
  return (
    <li class="item row spread">
      <p class="row">
        <b>{guest.name}</b> <Badge tone={trusted ? tone : 'unknown'}>{label}</Badge>{' '}
        <span class="dim">
          {guest.id} on {guest.node}
        </span>
      </p>
      <p class="dim">
        {joinWithDots(
          ...guest.tags,
          guest.lock && `locked: ${guest.lock}`,
          guest.haState && `HA: ${guest.haState}`,
          guest.running === true &&
            `CPU ${formatPercentage(guest.cpuRatio)} · ${formatUsage(guest.memoryBytes, guest.memoryMaxBytes)}`,
        )}
      </p>
    </li>
  )
}

function stateOf({ template, running, down }: Guest) {
  if (template) return { rank: 4, tone: 'unknown', label: 'template' } as const
  if (running === null) return { rank: 1, tone: 'warning', label: 'unknown' } as const
  if (running) return { rank: 2, tone: 'ok', label: 'running' } as const
  if (down) return { rank: 0, tone: 'critical', label: 'down' } as const
  return { rank: 3, tone: 'unknown', label: 'stopped' } as const
}
