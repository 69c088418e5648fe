import type { ExternalFacts } from '../../src/core/cluster/external-facts.ts'
import {
  allNodesIsolated,
  allViewsStale,
  buildRebootVerdict,
  failedBackupTask,
  fiveNodes,
  onbootConfigs,
  pve3Isolated,
  stoppedGuest,
} from '../support/core/cluster/fixtures.ts'
import {
  buildGuestConfig,
  buildReplicationJob,
  guest,
  NOW,
  NOW_S,
  storage,
  type TestClusterSpec,
  task,
  timedReading,
} from '../support/core/cluster/lab.ts'

/** Examples of every form that an alert's subject can have, by the kind of subject. */
export const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  host: ['pve2'],
  target: ['pve2', 'outlet:strip/3'],
  outlet: ['strip/3'],
  device: ['strip'],
  cluster: ['home'],
  probe: ['icmp'],
  channel: ['phone', ''],
  ups: ['rack'],
  instance: ['second'],
  watchdog: [''],
  node: ['home/pve1', 'home'],
  guest: ['home/qemu/100', 'home'],
  'guest-or-node': ['home/qemu/100', 'home/pve1'],
  storage: ['home/pve1/local', 'home/nfs'],
  job: ['home/100-0'],
}

const guests = [guest(100, 'pve1')]
const everywhere = (more: Parameters<typeof storage>[2]) =>
  ['pve1', 'pve2'].map((node) => storage(node, 'nfs', { shared: true, ...more }))
const log = { whole: true, guests: { 100: { ok: false, why: 'no space left' } } }
const service = (state: string) => ({ sid: 'vm:100', node: 'pve1', state, requestState: 'started' })

/** A cluster rule chooses its own subject, and with it the labels, so these alerts are also compared by situation. */
export const SITUATIONS: Readonly<Record<string, readonly [TestClusterSpec, ExternalFacts?]>> = {
  'a node is cut off': [{ specs: pve3Isolated }],
  'no node has quorum': [{ specs: allNodesIsolated }],
  'no node reports': [{ specs: allViewsStale }],
  'one node does not report': [{ specs: { pve2: { ageS: 200 } } }],
  'the QDevice is lost': [{ nodes: fiveNodes, view: { qdevice: timedReading({ state: 'failed', words: 'failed' }) } }],
  'a guest is down': [{ guests: [stoppedGuest], configs: onbootConfigs }],
  'a guest is locked': [
    { guests: [guest(100, 'pve1', { lock: 'backup' })], configs: { 'qemu/100': buildGuestConfig() } },
  ],
  'a guest is tagged maintenance': [
    { guests: [guest(100, 'pve1', { tags: ['maintenance'] })], configs: onbootConfigs },
  ],
  'a local storage is full': [{ storages: [storage('pve1', 'local', { usedBytes: 91 })] }],
  'a shared storage is full': [{ storages: everywhere({ usedBytes: 99 }) }],
  'a local storage is inactive': [{ storages: [storage('pve1', 'zfs', { status: 'inactive' })] }],
  'a shared storage is inactive': [{ storages: everywhere({ status: 'inactive' }) }],
  'the backup of one guest fails': [{ guests, tasks: [failedBackupTask] }],
  'a backup job reaches no guest': [{ tasks: [{ ...failedBackupTask, id: '' }] }],
  'a guest fails in a backup job': [
    { guests, tasks: [task('vzdump', 'pve1', '', { endS: NOW_S - 10, status: 'job errors', log })] },
  ],
  'a guest is in no backup job': [
    {
      guests,
      view: {
        backups: timedReading({
          jobs: [{ id: 'b', enabled: true }],
          notBackedUp: [{ id: 'qemu/100', vmid: 100, name: 'g100' }],
        }),
      },
    },
  ],
  'a replication fails': [{ replication: [buildReplicationJob('100-0', 'pve1', { failures: 2, error: 'no route' })] }],
  'a replication is overdue': [{ replication: [buildReplicationJob('100-0', 'pve1', { lastSyncS: NOW_S - 4000 })] }],
  'HA gives up': [{ guests, ha: { services: [service('error')] } }],
  'HA fences': [{ guests, ha: { services: [service('fence')], nodeStates: { pve1: 'fence' } } }],
  'a node is about to be reset': [{}, { imminentFences: { pve1: { at: NOW, sentence: 'Its watchdog expires.' } } }],
  'a node has rebooted': [{}, { reboots: { pve1: { at: NOW, verdict: buildRebootVerdict('cannot-tell') } } }],
  'a certificate expires': [
    { nodes: ['pve1'], view: { certificates: timedReading([{ file: 'pve-ssl.pem', notAfterS: NOW_S + 86_400 }]) } },
  ],
  'the token is refused': [
    { nodes: ['pve1'], view: { errors: { tasks: { at: NOW, code: 'forbidden', sentence: 'Refused.' } } } },
  ],
}
