import type { GuestAction, GuestRow } from '../../api/page.ts'
import { getUsedMemoryBytes } from '../../api/text/format.ts'
import { buildBackupReport } from '../../core/checks/backups/report.ts'
import { listFileSystems } from '../../core/checks/guests/container-disks.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { formatGuestName } from '../../core/format.ts'
import { chooseGuestRemedy } from '../../core/guests/remedies.ts'
import { memoizeByIdentity } from '../../core/state/memoize.ts'
import type { State } from '../../core/state/types.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { getCheckContext } from './cluster-models.ts'
import { createGuestStateReader } from './guest-state.ts'
import { roundedRatio } from './row-values.ts'
import { mapDefined, toIsoTimestamp } from './timestamps.ts'

const BACKUP_PROBLEMS = ['failed', 'overdue', 'skipped'] as const

/** Returns when each guest was last backed up successfully, and what has gone wrong since, by its ID. */
const summarizeBackups = memoizeByIdentity(
  (model: ClusterModel): ReadonlyMap<string, Pick<GuestRow, 'lastBackup' | 'backupProblem'>> =>
    new Map(
      buildBackupReport(getCheckContext(model)).guests.map(({ guest, backups, state }) => {
        const endS = backups.find(({ ok }) => ok)?.endS
        const lastBackup = mapDefined(endS, (atS) => Date.parse(toIsoTimestamp(atS * 1000)))
        return [guest.id, { lastBackup, backupProblem: BACKUP_PROBLEMS.find((problem) => problem === state) }]
      }),
    ),
)

export function buildGuestRows(daemon: Daemon, model: ClusterModel, guests: readonly GuestModel[]): GuestRow[] {
  const { cluster } = model
  const readState = createGuestStateReader(daemon, model)
  const backups = summarizeBackups(model)
  const context = getCheckContext(model)
  return guests.map((guest) => {
    const { id, vmid, name, node, row } = guest
    const [fullest] = listFileSystems(context, guest) ?? []
    return {
      id: `${cluster}/${id}`,
      cluster,
      vmid,
      name: name || id,
      node,
      tags: guest.tags,
      ...readState(guest),
      cpuRatio: guest.running ? roundedRatio(row.cpuRatio, 1) : undefined,
      memoryRatio: guest.running ? roundedRatio(getUsedMemoryBytes(row), row.memoryMaxBytes) : undefined,
      diskRatio: fullest && Math.floor(fullest.usedRatio * 100) / 100,
      ha: guest.ha?.state,
      ...backups.get(id),
      action: getGuestAction(guest, model, daemon.state()),
    }
  })
}

/** Returns the action that the page offers for a guest, if any. */
export function getGuestAction(guest: GuestModel, model: ClusterModel, state: State): GuestAction | undefined {
  const order = chooseGuestRemedy(guest, getCheckContext(model), state)
  // A restart is offered with the alerts of the guest's applications.
  if (order === undefined || order === 'restart') return undefined
  return { order: `${order}-guest`, cluster: model.cluster, guest: guest.id, name: formatGuestName(guest) }
}
