import type { ClusterRow, StatusMessage } from '../../api/page.ts'
import { isKiosk, linkTo } from '../data/route.ts'
import { Card, DefinitionList } from '../parts/card.tsx'
import { Badge, Meter, Note } from '../parts/tone.tsx'

const VISIBLE_STORAGES = 3

/** Shows a cluster, or only the storage of a standalone node. */
export function ClusterCard({ cluster }: { cluster: ClusterRow }) {
  const { id, quorum, nodes, storages, trusted } = cluster
  const { votes = quorum.sentence, margin } = quorum
  const aside = !trusted && <Badge tone="unknown">last known state</Badge>
  if (cluster.isStandalone) {
    if (nodes.length === 0) {
      return (
        <Card title="Storage">
          <Note tone="unknown">Proxmox has not responded yet.</Note>
        </Card>
      )
    }
    return (
      <Card title={`Storage of ${nodes[0]?.name}`} aside={aside}>
        <DefinitionList rows={[['Ceph', renderStatus(cluster.ceph)]]} />
        <StorageList storages={storages} />
      </Card>
    )
  }
  return (
    <Card title={`Cluster ${id}`} aside={aside}>
      <Note tone={quorum.tone}>
        <b class="margin">{margin ?? votes}</b> {margin && <span class="dim">{votes}</span>}
        {cluster.weakHost !== undefined && (
          <p>
            <a href={linkTo('hosts', cluster.weakHost)}>If {cluster.weakHost} fails now</a>
          </p>
        )}
      </Note>
      <ul class="row" aria-label="Nodes">
        {nodes.map(({ name, online, tone }) => (
          <li key={name}>
            <Badge tone={tone}>
              {name}
              {!online && (online === null ? ' unknown' : ' offline')}
            </Badge>
          </li>
        ))}
      </ul>
      <DefinitionList
        rows={[
          ['QDevice', renderStatus(cluster.qdevice)],
          ['HA', renderStatus(cluster.ha)],
          ['Ceph', renderStatus(cluster.ceph)],
          [
            'Guests',
            cluster.guests && (
              <a class="more" href={linkTo('guests', id)}>
                {cluster.guests}
              </a>
            ),
          ],
        ]}
      />
      <StorageList storages={storages} />
    </Card>
  )
}

function StorageList({ storages }: Pick<ClusterRow, 'storages'>) {
  const visibleStorages = storages.filter(
    ({ tone }, index) => index < VISIBLE_STORAGES || tone === 'warning' || tone === 'critical',
  )
  return (
    <>
      <ul class="tight dim" aria-label="Storage">
        {visibleStorages.map((storage) => (
          <li key={storage.name}>
            <p class="row spread">
              <span>{storage.name}</span> {renderStatus(storage)}
            </p>
            <Meter tone={storage.tone === 'ok' ? 'info' : storage.tone} ratio={storage.usedRatio ?? 0} />
          </li>
        ))}
      </ul>
      {storages.length > 0 && !isKiosk && (
        <a class="more" href={linkTo('storage')}>
          All storage and disks
        </a>
      )}
    </>
  )
}

function renderStatus(status: StatusMessage | undefined) {
  return status && <span class={status.tone === 'ok' ? undefined : `toned ${status.tone}`}>{status.sentence}</span>
}
