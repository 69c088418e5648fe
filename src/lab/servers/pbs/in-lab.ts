import type { World, WorldSpec } from '../../world/index.ts'
import { runBackupJobs } from '../pve/backup-jobs.ts'
import type { NodeWallClock } from '../pve/wall.ts'
import type { Snapshot } from './answers.ts'
import { PbsServer } from './pbs-server.ts'

const STORAGE = 'pbs'

/** Adds a Backup Server storage to the first cluster, and a nightly job that backs up guests to that storage. */
export function withBackupServer(spec: WorldSpec): WorldSpec {
  const [cluster, ...others] = spec.clusters ?? []
  if (cluster === undefined) return spec
  const storages = [...(cluster.storages ?? []), { name: STORAGE, type: 'pbs', content: 'backup', shared: true }]
  const job = { id: 'backup-pbs', schedule: '03:00', storage: STORAGE, vmids: cluster.backupJobs?.[0]?.vmids }
  return { ...spec, clusters: [{ ...cluster, storages, backupJobs: [...(cluster.backupJobs ?? []), job] }, ...others] }
}

/** Starts the Backup Server if the lab has one. `lab` is a getter, because the lab is created after this call. */
export async function openBackupServer(
  address: string | undefined,
  port: number | undefined,
  wall: NodeWallClock,
  lab: () => { readonly world: World; catchUp(): void },
): Promise<PbsServer | undefined> {
  if (address === undefined || port === undefined) return undefined
  return PbsServer.open(address, port, () => {
    lab().catchUp()
    const { world } = lab()
    return { nowS: wall.s(world.nowMs), snapshots: snapshotsOfLab(world, wall) }
  })
}

/** Returns a snapshot for each successful backup from the first cluster to the Backup Server. */
function snapshotsOfLab(world: World, wall: NodeWallClock): Snapshot[] {
  const [cluster] = world.clusters
  if (cluster === undefined) return []
  return [...runBackupJobs({ world, cluster, wall }), ...cluster.tasks]
    .filter(({ status, lines }) => status === 'OK' && lines[0]?.includes(`--storage ${STORAGE} `))
    .flatMap(({ startMs, lines }) =>
      lines.flatMap((line): Snapshot[] => {
        const [, id, type] = /Starting Backup of VM (\d+) \((\w+)\)/.exec(line) ?? []
        return id === undefined ? [] : [{ type: type === 'lxc' ? 'ct' : 'vm', id, timeS: wall.s(startMs) }]
      }),
    )
}
