import { useState } from 'preact/hooks'
import { type GuestList, type GuestRow, type Overview, PAGE_PATHS } from '../../api/page.ts'
import { list } from '../../core/phrase.ts'
import { ActionButton } from '../actions/button.tsx'
import { roughAgeOf } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { FetchedContent, useFetch } from '../parts/fetched.tsx'
import { matchesSearch, TextField } from '../parts/fields.tsx'
import { LongTableBody } from '../parts/long-list.tsx'
import { Badge, Gauge, Note } from '../parts/tone.tsx'
import { joinWithDots } from '../parts/words.tsx'

const TONE_RANKS = { critical: 0, warning: 1, info: 2, ok: 2, unknown: 3 } as const

type Column = {
  readonly title: string
  readonly key: (guest: GuestRow) => string | number
  /** If set, the column is initially sorted in descending order. */
  readonly startsDescending?: boolean
  /** If set, the column is hidden on phones, and its value appears under the guest's name instead. */
  readonly isWide?: boolean
}

const BY_STATE: Column = { title: 'State', key: ({ tone, state }) => TONE_RANKS[tone] + Number(state === 'template') }
const COLUMNS: readonly Column[] = [
  { title: 'Guest', key: ({ name }) => name },
  BY_STATE,
  { title: 'Node', key: ({ node }) => node, isWide: true },
  { title: 'CPU', key: ({ cpuRatio }) => cpuRatio ?? -1, startsDescending: true },
  { title: 'Memory', key: ({ memoryRatio }) => memoryRatio ?? -1, startsDescending: true },
  { title: 'HA', key: ({ ha }) => ha ?? '', startsDescending: true, isWide: true },
  { title: 'Last backup', key: ({ lastBackup }) => lastBackup ?? 0, isWide: true },
]

/** Lists the guests of one cluster, or of all clusters. */
export function GuestsScreen({ cluster, overview }: { cluster: string; overview: Overview }) {
  const [search, setSearch] = useState('')
  const fetched = useFetch<GuestList>(PAGE_PATHS.guests, { everyMs: 5_000, on: overview.events })
  const clusters = overview.clusters.filter(({ id }) => cluster === '' || id === cluster)
  const isShown = (guest: GuestRow) =>
    (cluster === '' || guest.cluster === cluster) &&
    matchesSearch(search, guest.id, guest.name, guest.node, guest.state, ...guest.tags)
  return (
    <>
      <div class="row spread">
        <h1>Guests</h1>
        <p class="dim">{clusters.length === 1 && clusters[0]?.guests}</p>
      </div>
      {clusters.length === 0 ? (
        <p>No such Proxmox cluster is configured.</p>
      ) : (
        <section class="card" aria-label="Guests">
          <TextField label="Find a guest" placeholder="name, VMID, node, state or tag" value={search} set={setSearch} />
          <FetchedContent from={fetched}>
            {({ guests, outdated }) => (
              <>
                {outdated.length > 0 && (
                  <Note tone="warning">
                    No node with quorum is responding in {list(outdated)}. This is the last known state.
                  </Note>
                )}
                <GuestTable guests={guests.filter(isShown)} namesCluster={clusters.length > 1} />
              </>
            )}
          </FetchedContent>
        </section>
      )}
    </>
  )
}

function GuestTable({ guests, namesCluster }: { guests: readonly GuestRow[]; namesCluster: boolean }) {
  const [{ column, isDescending }, setOrder] = useState({ column: BY_STATE, isDescending: false })
  if (guests.length === 0) return <p class="dim">No matching guests.</p>
  const sorted = guests.toSorted(
    (one, other) => compare(column.key(one), column.key(other)) * (isDescending ? -1 : 1) || one.vmid - other.vmid,
  )
  const sortBy = (next: Column) =>
    setOrder({ column: next, isDescending: next === column ? !isDescending : next.startsDescending === true })
  return (
    <table class="guests">
      <thead>
        <tr>
          {COLUMNS.map((each) => (
            <th
              key={each.title}
              class={each.isWide ? 'wide' : undefined}
              aria-sort={each !== column ? undefined : isDescending ? 'descending' : 'ascending'}
            >
              <button type="button" onClick={() => sortBy(each)}>
                {each.title}
              </button>
            </th>
          ))}
        </tr>
      </thead>
      <LongTableBody
        items={sorted}
        row={(guest) => <GuestLine key={guest.id} guest={guest} namesCluster={namesCluster} />}
      />
    </table>
  )
}

const collator = new Intl.Collator(undefined, { numeric: true })

function compare(one: string | number, other: string | number): number {
  return typeof one === 'number' ? one - Number(other) : collator.compare(one, String(other))
}

function GuestLine({ guest, namesCluster }: { guest: GuestRow; namesCluster: boolean }) {
  const { id, name, vmid, ha, lastBackup, action } = guest
  const node = namesCluster ? `${guest.cluster}/${guest.node}` : guest.node
  const backup = lastBackup === undefined ? undefined : `${roughAgeOf(lastBackup)} ago`
  return (
    <tr>
      <td>
        <a class="name" href={linkTo('guest', id)}>
          <span>{name}</span> <span class="dim">({vmid})</span>
        </a>
        <p class="dim narrow">{joinWithDots(node, ha && 'HA', backup && `backup ${backup}`)}</p>
      </td>
      <td>
        <div class="row">
          <Badge tone={guest.tone}>{guest.state}</Badge> {action && <ActionButton action={action} quiet />}
        </div>
      </td>
      <td class="wide">{node}</td>
      <td>
        <Gauge ratio={guest.cpuRatio} />
      </td>
      <td>
        <Gauge ratio={guest.memoryRatio} />
      </td>
      <td class="wide">{ha}</td>
      <td class="wide">{backup ?? <span class="dim">none known</span>}</td>
    </tr>
  )
}
