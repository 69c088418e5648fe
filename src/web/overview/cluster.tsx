import type { ClusterRow, StatusMessage } from '../../api/page.ts'
import { linkTo } from '../data/route.ts'
import { Card, DefinitionList } from '../parts/card.tsx'
import { Badge, Meter, Note } from '../parts/tone.tsx'
import { StatusList } from '../parts/words.tsx'

const VISIBLE_STORAGES = 3

/** Shows one cluster. `said` lists the problems that the top of the page already shows, which the card omits. */
export function ClusterCard({ cluster, said }: { cluster: ClusterRow; said: readonly StatusMessage[] }) {
  const { id, quorum, nodes, storages, trusted } = cluster
  // The quorum margin is highlighted only while the cluster has quorum.
  const [votes, margin] = trusted ? quorum.sentence.split(/; (?=[^;]*$)/) : [quorum.sentence]
  const visibleStorages = storages.filter(
    ({ tone }, index) => index < VISIBLE_STORAGES || tone === 'warning' || tone === 'critical',
  )
  const others = storages.filter((storage) => !visibleStorages.includes(storage))
  return (
    <Card title={`Cluster ${id}`} aside={!trusted && <Badge tone="unknown">last known state</Badge>}>
      <Note tone={quorum.tone}>
        <b class="margin">{margin ?? votes}</b> {margin && <span class="dim">{votes}</span>}
      </Note>
      <StatusList
        remarks={cluster.troubles.filter((trouble) => !said.some(({ sentence }) => sentence === trouble.sentence))}
      />
      <ul class="row" aria-label="Nodes">
        {nodes.map(({ name, online }) => (
          <li key={name}>
            <Badge tone={online === null || !trusted ? 'unknown' : online ? 'ok' : 'critical'}>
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
      <Storages storages={visibleStorages} />
      {others.length > 0 && (
        <details>
          <summary>More storage ({others.length})</summary>
          <Storages storages={others} />
        </details>
      )}
    </Card>
  )
}

function Storages({ storages }: Pick<ClusterRow, 'storages'>) {
  return (
    <ul class="tight dim" aria-label="Storage">
      {storages.map((storage) => (
        <li key={storage.name}>
          <p class="row spread">
            <span>{storage.name}</span> {renderStatus(storage)}
          </p>
          <Meter tone={storage.tone === 'ok' ? 'unknown' : storage.tone} ratio={storage.usedRatio ?? 0} />
        </li>
      ))}
    </ul>
  )
}

function renderStatus(remark: StatusMessage | undefined) {
  return remark && <span class={remark.tone === 'ok' ? undefined : `toned ${remark.tone}`}>{remark.sentence}</span>
}
