import { useState } from 'preact/hooks'
import { type GuestList, type GuestRow, type Overview, PAGE_PATHS } from '../../api/page.ts'
import { formatList } from '../../core/format.ts'
import { ActionButton } from '../actions/button.tsx'
import { formatApproximateAge } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { matchesSearch, TextField } from '../parts/fields.tsx'
import { joinWithDots } from '../parts/text.tsx'
import { Badge, Gauge, Note } from '../parts/tone.tsx'
import { VirtualTableBody } from '../parts/virtual-list.tsx'

const TONE_RANKS = { critical: 0, warning: 1, info: 2, ok: 2, unknown: 3 } as const

type Column = {
  readonly title: string
  readonly key: (guest: GuestRow) => string | number
  /** If set, the column is initially sorted in descending order. */
  readonly startsDescending?: boolean
  /** If set, the column is hidden on phones, and its value appears under the guest's name instead. */
  readonly isHiddenOnMobile?: boolean
}

const STATE_COLUMN: Column = {
  title: 'State',
  key: ({ tone, state }) => TONE_RANKS[tone] + Number(state === 'template'),
}
const HA_COLUMN: Column = { title: 'HA', key: ({ ha }) => ha ?? '', startsDescending: true, isHiddenOnMobile: true }
const COLUMNS: readonly Column[] = [
  { title: 'Guest', key: ({ name }) => name },
  STATE_COLUMN,
  { title: 'Node', key: ({ node }) => node, isHiddenOnMobile: true },
  { title: 'CPU', key: ({ cpuRatio }) => cpuRatio ?? -1, startsDescending: true },
  { title: 'Memory', key: ({ memoryRatio }) => memoryRatio ?? -1, startsDescending: true },
  { title: 'Disk', key: ({ diskRatio }) => diskRatio ?? -1, startsDescending: true, isHiddenOnMobile: true },
  HA_COLUMN,
  { title: 'Last backup', key: ({ lastBackup }) => lastBackup ?? 0, isHiddenOnMobile: true },
]

/** Lists the guests of one cluster, or of all clusters. */
export function GuestsScreen({ cluster, overview }: { cluster: string; overview: Overview }) {
  const [search, setSearch] = useState('')
  const guestList = useFetch<GuestList>(PAGE_PATHS.guests, { refreshIntervalMs: 5_000, refetchKey: overview.events })
  const clusters = overview.clusters.filter(({ id }) => cluster === '' || id === cluster)
  const isSingleNode = overview.clusters.length === 1 && overview.clusters[0]?.isStandalone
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
        <p>No matching Proxmox cluster is configured.</p>
      ) : (
        <section class="card" aria-label="Guests">
          <TextField
            label="Find a guest"
            placeholder="name, VMID, node, state or tag"
            value={search}
            onChange={setSearch}
          />
          <FetchedContent state={guestList}>
            {({ guests, outdated }) => (
              <>
                {outdated.length > 0 && (
                  <Note tone="warning">
                    {isSingleNode
                      ? 'Proxmox is not responding.'
                      : `Cannot reach a node with quorum in ${formatList(outdated)}.`}{' '}
                    Showing the last known state.
                  </Note>
                )}
                <GuestTable guests={guests.filter(isShown)} showCluster={clusters.length > 1} />
              </>
            )}
          </FetchedContent>
        </section>
      )}
    </>
  )
}

export function GuestTable({ guests, showCluster }: { guests: readonly GuestRow[]; showCluster: boolean }) {
  const [{ column, isDescending }, setOrder] = useState({ column: STATE_COLUMN, isDescending: false })
  if (guests.length === 0) return <p class="dim">No matching guests.</p>
  const showHa = guests.some(({ ha }) => ha !== undefined)
  const columns = COLUMNS.filter((each) => showHa || each !== HA_COLUMN)
  const sorted = guests.toSorted(
    (a, b) => compare(column.key(a), column.key(b)) * (isDescending ? -1 : 1) || a.vmid - b.vmid,
  )
  const sortBy = (next: Column) =>
    setOrder({ column: next, isDescending: next === column ? !isDescending : next.startsDescending === true })
  return (
    <table class="guests">
      <thead>
        <tr>
          {columns.map((header) => (
            <th
              key={header.title}
              class={header.isHiddenOnMobile ? 'wide' : undefined}
              aria-sort={header !== column ? undefined : isDescending ? 'descending' : 'ascending'}
            >
              <button type="button" onClick={() => sortBy(header)}>
                {header.title}
              </button>
            </th>
          ))}
        </tr>
      </thead>
      <VirtualTableBody
        items={sorted}
        renderRow={(guest) => <GuestLine key={guest.id} guest={guest} showCluster={showCluster} showHa={showHa} />}
      />
    </table>
  )
}

const collator = new Intl.Collator(undefined, { numeric: true })

function compare(a: string | number, b: string | number): number {
  return typeof a === 'number' ? a - Number(b) : collator.compare(a, String(b))
}

function GuestLine({ guest, showCluster, showHa }: { guest: GuestRow; showCluster: boolean; showHa: boolean }) {
  const { id, name, vmid, ha, diskRatio, lastBackup, action } = guest
  const disk = diskRatio !== undefined && `disk ${Math.round(diskRatio * 100)} %`
  const node = showCluster ? `${guest.cluster}/${guest.node}` : guest.node
  const backup = lastBackup === undefined ? undefined : `${formatApproximateAge(lastBackup)} ago`
  return (
    <tr>
      <td>
        <a class="name" href={linkTo('guest', id)}>
          <span>{name}</span> <span class="dim">({vmid})</span>
        </a>
        <p class="dim narrow">{joinWithDots(disk, node, ha && 'HA', backup && `backup ${backup}`)}</p>
      </td>
      <td>
        <div class="row">
          <Badge tone={guest.tone}>{guest.state}</Badge> {action && <ActionButton action={action} isLinkStyle />}
        </div>
      </td>
      <td class="wide">{node}</td>
      <td>
        <Gauge ratio={guest.cpuRatio} />
      </td>
      <td>
        <Gauge ratio={guest.memoryRatio} />
      </td>
      <td class="wide">
        <Gauge ratio={diskRatio} />
      </td>
      {showHa && <td class="wide">{ha}</td>}
      <td class="wide">{backup ?? <span class="dim">none found</span>}</td>
    </tr>
  )
}
