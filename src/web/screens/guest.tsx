import { useEffect } from 'preact/hooks'
import { type GuestDetails, type Overview, PAGE_PATHS } from '../../api/page.ts'
import { answeredActionCount } from '../actions/immediate.tsx'
import { encodedPath } from '../data/api-client.ts'
import { formatApproximateAge } from '../data/live.ts'
import { linkTo } from '../data/route.ts'
import { Card, DefinitionList } from '../parts/card.tsx'
import { FetchedContent, useFetch } from '../parts/fetch.tsx'
import { Graphs } from '../parts/graphs.tsx'
import { ProxmoxLink } from '../parts/proxmox-link.tsx'
import { SentenceTimeline } from '../parts/timeline.tsx'
import { Badge } from '../parts/tone.tsx'
import { GuestApplications } from './guest-applications.tsx'
import { GuestComeback } from './guest-comeback.tsx'
import { GuestSilences, MuteButton } from './guest-muting.tsx'
import { GuestTrouble } from './guest-trouble.tsx'

/** The detail screen of a guest. `id` is its number, or has the form `CLUSTER/qemu/100`. */
export function GuestScreen({ id, overview }: { id: string; overview: Overview }) {
  const details = useFetch<GuestDetails>(PAGE_PATHS.guest + encodedPath`?id=${id}`, {
    refreshIntervalMs: 5_000,
    refetchKey: overview.events,
  })
  useEffect(() => answeredActionCount.subscribe(details.rerun), [])
  return (
    <>
      {details.value === undefined && <h1>Guest</h1>}
      <FetchedContent state={details}>
        {(guest) => <GuestDetailsView guest={guest} overview={overview} />}
      </FetchedContent>
    </>
  )
}

function GuestDetailsView({ guest, overview }: { guest: GuestDetails; overview: Overview }) {
  const { id, cluster, name, vmid, node, lastBackup, applications, events } = guest
  const target = id.slice(cluster.length + 1)
  const host = overview.hosts.find((row) => row.cluster === cluster && row.node?.name === node)
  const hasDeadApplication = guest.tone === 'ok' && applications?.applications.some(({ state }) => state === 'down')
  return (
    <>
      <div class="guest-head">
        <div class="row">
          <h1>
            {name} ({vmid})
          </h1>{' '}
          <Badge tone={guest.tone}>{guest.state}</Badge>{' '}
          {hasDeadApplication && <Badge tone="critical">application down</Badge>}
        </div>
        <GuestTrouble guest={guest} overview={overview} />
        <div class="row tools">
          <ProxmoxLink overview={overview} cluster={cluster} resource={target} />
          <MuteButton guest={guest} />
        </div>
      </div>
      <GuestSilences guest={guest} overview={overview} />
      <div class="columns">
        <div class="side stack">
          {applications && <GuestApplications view={applications} />}
          {guest.comeback && <GuestComeback {...guest.comeback} />}
          <Card title="Details">
            <DefinitionList
              rows={[
                ['Node', host ? <a href={linkTo('hosts', host.id)}>{node}</a> : node],
                ['HA', guest.ha ?? 'not managed'],
                ['Last backup', lastBackup === undefined ? 'none found' : `${formatApproximateAge(lastBackup)} ago`],
                ...guest.facts,
              ]}
            />
          </Card>
        </div>
        <div class="stack">
          <Graphs subject={{ cluster, target }} />
          <Card title="Events">
            {events.length === 0 ? (
              <p class="dim">No recent events for this guest.</p>
            ) : (
              <SentenceTimeline rows={events} />
            )}
          </Card>
        </div>
      </div>
    </>
  )
}
