import { parseCephStatus } from '../../../core/cluster/ceph-status.ts'
import type { GuestResource, Resources } from '../../../core/cluster/types.ts'
import { readBackupServerStorages, readBackupSettings } from '../reading/backups.ts'
import { readCertificates } from '../reading/certificates.ts'
import { readHa } from '../reading/ha.ts'
import { readQDevice } from '../reading/qdevice.ts'
import { readReplication } from '../reading/replication.ts'
import { readResources } from '../reading/resources.ts'
import { readServices } from '../reading/services.ts'
import { readClusterStatus } from '../reading/status.ts'
import { readStorage } from '../reading/storage.ts'
import { readKernels, readPendingUpdates, readProxmoxUpdates } from '../reading/updates.ts'
import { readVersion } from '../reading/version.ts'
import { readVotes } from '../reading/votes.ts'
import { GuestsSection } from './guests-section.ts'
import { NodeSection } from './node-section.ts'
import { createSingleCallReader, type SectionReader, toSectionOutcome, unexpectedFormatFailure } from './section.ts'
import { type TaskLogCache, TasksSection } from './tasks-section.ts'

/** Creates the readers of all sections for one endpoint. All endpoints of a cluster share `logs` and `guests`. */
export function createSectionReaders(
  random: () => number,
  logs: TaskLogCache,
  guests: Map<string, GuestResource>,
): readonly SectionReader[] {
  return [
    createSingleCallReader('status', '/cluster/status', readClusterStatus),
    createSingleCallReader('resources', '/cluster/resources', (data) => parseResourcesAndCacheGuests(data, guests)),
    haSection,
    new TasksSection(logs),
    new NodeSection(),
    storageSection,
    createSingleCallReader('qdevice', '/cluster/config/qdevice', readQDevice),
    createSingleCallReader('votes', '/cluster/config/nodes', readVotes),
    createSingleCallReader('replication', '/nodes/{node}/replication', readReplication),
    createSingleCallReader('version', '/version', readVersion),
    new GuestsSection(random),
    createSingleCallReader('ceph', '/cluster/ceph/status', parseCephStatus),
    backupsSection,
    createSingleCallReader('services', '/nodes/{node}/services', readServices),
    createSingleCallReader('certificates', '/nodes/{node}/certificates/info', readCertificates),
    updatesSection,
  ]
}

/**
 * Parses `GET /cluster/resources` and stores the guests in `guestCache`. Proxmox omits some fields for guests on
 * unreachable nodes. Those fields are filled in with the values cached by earlier polls.
 */
function parseResourcesAndCacheGuests(data: unknown, guestCache: Map<string, GuestResource>): Resources | undefined {
  const resources = readResources(data, guestCache)
  if (resources === undefined) return undefined
  guestCache.clear()
  for (const guest of resources.guests) guestCache.set(guest.id, guest)
  return resources
}

export const storageSection = createSingleCallReader('storage', '/nodes/{node}/storage', readStorage)

const HA_STATUS_PATH = '/cluster/ha/status/current'

/**
 * Reads the current HA status and the HA manager's status. Only the manager's status contains the HA state of each
 * node. If it cannot be read, the current status is still reported.
 */
const haSection: SectionReader<'ha'> = {
  section: 'ha',
  read: async ({ request }) => {
    const current = await request({ method: 'GET', path: HA_STATUS_PATH })
    if (!current.ok) return current
    const manager = await request({ method: 'GET', path: '/cluster/ha/status/manager_status' })
    const value = readHa(current.value.data, manager.ok ? manager.value.data : undefined)
    return toSectionOutcome(current.value, HA_STATUS_PATH, value)
  },
}

const NOT_BACKED_UP_PATH = '/cluster/backup-info/not-backed-up'

const backupsSection: SectionReader<'backups'> = {
  section: 'backups',
  read: async ({ request, resources }) => {
    const jobs = await request({ method: 'GET', path: '/cluster/backup' })
    if (!jobs.ok) return jobs
    const notBackedUp = await request({ method: 'GET', path: NOT_BACKED_UP_PATH })
    if (!notBackedUp.ok) return notBackedUp
    const backups = readBackupSettings(jobs.value.data, notBackedUp.value.data)
    if (backups === undefined) return unexpectedFormatFailure(notBackedUp.value.at, NOT_BACKED_UP_PATH)
    // The configuration is read even if no node lists a Backup Server, because nodes omit disabled storages.
    const storageList = await request({ method: 'GET', path: '/storage', params: { type: 'pbs' } })
    const isUnused = resources?.storages.every(({ pluginType }) => pluginType !== 'pbs') === true
    const serverStorages = readBackupServerStorages(storageList.ok ? storageList.value.data : isUnused && [])
    return { ok: true, at: notBackedUp.value.at, value: { ...backups, serverStorages } }
  },
}

const APT_VERSIONS_PATH = '/nodes/{node}/apt/versions'
const APT_UPDATES_PATH = '/nodes/{node}/apt/update'

/**
 * Reads the kernel versions (which needs Sys.Audit) and the pending updates (which needs Sys.Modify). A token that
 * only watches lacks that privilege, and gets the updates of Proxmox's own packages from the first response.
 */
const updatesSection: SectionReader<'updates'> = {
  section: 'updates',
  read: async ({ node, request }) => {
    const versions = await request({ method: 'GET', path: APT_VERSIONS_PATH, params: { node } })
    if (!versions.ok) return versions
    const kernels = readKernels(versions.value.data)
    if (kernels === undefined) return unexpectedFormatFailure(versions.value.at, APT_VERSIONS_PATH)
    const updateList = await request({ method: 'GET', path: APT_UPDATES_PATH, params: { node } })
    if (!updateList.ok && updateList.code === 'forbidden') {
      const value = { ...kernels, pending: readProxmoxUpdates(versions.value.data), isPartial: true }
      return { ok: true, at: versions.value.at, value }
    }
    const pending = updateList.ok ? readPendingUpdates(updateList.value.data) : undefined
    if (updateList.ok && pending === undefined) return unexpectedFormatFailure(updateList.value.at, APT_UPDATES_PATH)
    if (pending !== undefined) return { ok: true, at: versions.value.at, value: { ...kernels, pending } }
    const value = { ...kernels, pending: [], pendingUnknown: true }
    return { ok: true, at: versions.value.at, value, ...(updateList.ok ? {} : { partialFailure: updateList }) }
  },
}
