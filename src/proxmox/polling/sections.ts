import { readBackups } from '../reading/backups.ts'
import { readCeph } from '../reading/ceph.ts'
import { readCertificates } from '../reading/certificates.ts'
import { readHa } from '../reading/ha.ts'
import { readQDevice } from '../reading/qdevice.ts'
import { readReplication } from '../reading/replication.ts'
import { readResources } from '../reading/resources.ts'
import { readServices } from '../reading/services.ts'
import { readClusterStatus } from '../reading/status.ts'
import { readStorage } from '../reading/storage.ts'
import { readKernels, readPending } from '../reading/updates.ts'
import { readVersion } from '../reading/version.ts'
import { readVotes } from '../reading/votes.ts'
import { GuestsSection } from './guests-section.ts'
import { NodeSection } from './node-section.ts'
import { notUnderstood, oneCall, readValue, type SectionReader } from './section.ts'
import { type TaskLogs, TasksSection } from './tasks-section.ts'

/** Creates the readers of all sections for one endpoint. All endpoints of a cluster share `logs`. */
export function sectionReaders(random: () => number, logs: TaskLogs): readonly SectionReader[] {
  return [
    oneCall('status', '/cluster/status', readClusterStatus),
    oneCall('resources', '/cluster/resources', readResources),
    haSection,
    new TasksSection(logs),
    new NodeSection(),
    oneCall('storage', '/nodes/{node}/storage', readStorage),
    oneCall('qdevice', '/cluster/config/qdevice', readQDevice),
    oneCall('votes', '/cluster/config/nodes', readVotes),
    oneCall('replication', '/nodes/{node}/replication', readReplication),
    oneCall('version', '/version', readVersion),
    new GuestsSection(random),
    oneCall('ceph', '/cluster/ceph/status', readCeph),
    backupsSection,
    oneCall('services', '/nodes/{node}/services', readServices),
    oneCall('certificates', '/nodes/{node}/certificates/info', readCertificates),
    updatesSection,
  ]
}

const CURRENT = '/cluster/ha/status/current'

/**
 * Reads the HA status and the manager status, which is the only source of the manager's view of the nodes. If the
 * manager status cannot be read, the rest is still reported.
 */
const haSection: SectionReader<'ha'> = {
  section: 'ha',
  read: async ({ ask }) => {
    const current = await ask({ method: 'GET', path: CURRENT })
    if (!current.ok) return current
    const manager = await ask({ method: 'GET', path: '/cluster/ha/status/manager_status' })
    const value = readHa(current.value.data, manager.ok ? manager.value.data : undefined)
    return readValue(current.value, CURRENT, value)
  },
}

const UNCOVERED = '/cluster/backup-info/not-backed-up'

const backupsSection: SectionReader<'backups'> = {
  section: 'backups',
  read: async ({ ask }) => {
    const jobs = await ask({ method: 'GET', path: '/cluster/backup' })
    if (!jobs.ok) return jobs
    const uncovered = await ask({ method: 'GET', path: UNCOVERED })
    if (!uncovered.ok) return uncovered
    return readValue(uncovered.value, UNCOVERED, readBackups(jobs.value.data, uncovered.value.data))
  },
}

const VERSIONS = '/nodes/{node}/apt/versions'
const PENDING = '/nodes/{node}/apt/update'

/**
 * Reads the kernel versions (Sys.Audit) and the pending updates (Sys.Modify). The kernels are reported even if the
 * updates are forbidden, because they show whether the node needs a reboot.
 */
const updatesSection: SectionReader<'updates'> = {
  section: 'updates',
  read: async ({ node, ask }) => {
    const versions = await ask({ method: 'GET', path: VERSIONS, params: { node } })
    if (!versions.ok) return versions
    const kernels = readKernels(versions.value.data)
    if (kernels === undefined) return notUnderstood(versions.value.at, VERSIONS)
    const list = await ask({ method: 'GET', path: PENDING, params: { node } })
    const pending = list.ok ? readPending(list.value.data) : undefined
    if (list.ok && pending === undefined) return notUnderstood(list.value.at, PENDING)
    if (pending !== undefined) return { ok: true, at: versions.value.at, value: { ...kernels, pending } }
    const value = { ...kernels, pending: [], pendingUnknown: true }
    return { ok: true, at: versions.value.at, value, ...(list.ok ? {} : { partialFailure: list }) }
  },
}
