import { expect, test } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import {
  buildGuestConfig,
  guest,
  storage,
  type TestClusterSpec,
  timedReading,
} from '../../../../test/support/core/cluster/lab.ts'
import type { ExternalFacts } from '../../cluster/external-facts.ts'
import type { StorageRow } from '../../cluster/types.ts'
import { clusterSettingsReading } from '../cluster/failover-readings.ts'
import { storageSpace } from './storage-full.ts'
import { storageAvailability } from './storage-inactive.ts'

const SERVER_STORAGE = { storage: 'far', server: 'vault.lan', datastore: 'usb', namespace: '' }
const INACTIVE = 'PveStorageInactive home/far'
const open = (name: string) => [{ name, subject: 'home/far', firing: true }]

function clusterWith(row: Partial<StorageRow> | 'disabled', more: TestClusterSpec = {}): TestClusterSpec {
  const usual = { pluginType: 'pbs', content: 'backup', shared: true }
  return {
    storages: row === 'disabled' ? [] : [storage('pve1', 'far', { ...usual, ...row })],
    view: { backups: timedReading({ jobs: [], notBackedUp: [], serverStorages: [SERVER_STORAGE] }) },
    ...more,
  }
}

const server = (more: object, host = 'vault.lan'): ExternalFacts => ({
  backupServers: [{ identity: { host }, mayBeOff: false, datastores: [], ...more }],
})
const datastore = (more: object) => server({ datastores: [{ name: 'usb', isUnplugged: false, ...more }] })
const nas = (...hostsExpectedAway: string[]) => ({ listStorageHosts: () => ['nas'], hostsExpectedAway })

test.each<[string, ExternalFacts, string[]]>([
  ['its Backup Server may be off', server({ mayBeOff: true }), []],
  ['another Backup Server may be off', server({ mayBeOff: true }, 'other.lan'), [INACTIVE]],
  ['its datastore is unplugged', datastore({ isUnplugged: true }), []],
  ['its datastore is plugged in', datastore({}), [INACTIVE]],
  ['another datastore is unplugged', datastore({ name: 'other', isUnplugged: true }), [INACTIVE]],
  ['its Backup Server has not been asked yet', server({ datastores: undefined }), []],
  ['its Backup Server has never responded', server({}), [INACTIVE]],
  ['its host is expected to be away', nas('nas'), []],
  ['its host has failed', nas(), [INACTIVE]],
])('an inactive storage is judged correctly if %s', (_, evidence, alerts) => {
  const cluster = clusterWith({ status: 'inactive' })
  expect(evaluateCheck(storageAvailability, { cluster, evidence }).failing).toEqual(alerts)
})

test('an inactive storage that a running guest needs is reported although its host was shut down on purpose', () => {
  const failing = (status: string) => {
    const configs = { 'qemu/100': buildGuestConfig({ storages: ['far'] }) }
    const guests = [guest(100, 'pve1', { status })]
    const cluster = clusterWith({ status: 'inactive', pluginType: 'nfs', content: 'images' }, { guests, configs })
    return evaluateCheck(storageAvailability, { cluster, evidence: nas('nas') }).failing
  }
  expect([failing('running'), failing('stopped')]).toEqual([[INACTIVE], []])
})

test('the alert of an inactive storage ends, and says why, once its Backup Server is allowed to be off', () => {
  const scenario = { cluster: clusterWith({ status: 'inactive' }), evidence: server({ mayBeOff: true }) }
  expect(
    evaluateCheck(storageAvailability, { ...scenario, open: open('PveStorageInactive') }).observations,
  ).toMatchObject([{ holds: false, sentence: 'Storage far is on a Backup Server that is allowed to be offline.' }])
})

test('the alert of a full storage continues while a hook has disabled the storage of a sleeping server', () => {
  const resolved = (mayBeOff: boolean) =>
    evaluateCheck(storageSpace, {
      cluster: clusterWith('disabled'),
      evidence: server({ mayBeOff }),
      open: open('PveStorageFull'),
    }).resolved
  expect([resolved(true), resolved(false)]).toEqual([[], ['PveStorageFull home/far']])
})

test('the local cache of an S3 datastore is not taken for the size of its storage', () => {
  const cluster = clusterWith({ usedBytes: 97, totalBytes: 100 })
  expect(evaluateCheck(storageSpace, { cluster, evidence: datastore({}) }).failing).toEqual(['PveStorageFull home/far'])
  expect(
    evaluateCheck(storageSpace, { cluster, evidence: datastore({ isInS3: true }), open: open('PveStorageFull') }),
  ).toMatchObject({
    observations: [{ holds: false, sentence: expect.stringContaining('is in S3') }],
    samples: { proxmox_watchdog_cluster_storage_used_ratio: [] },
    result: { rows: [{ state: 'not-applicable' }] },
  })
})

const FOLDERS = [{ storage: 'far', path: '/mnt/pve/far', isMount: true, holdsOnlyBackups: true }]
const UNREAD = undefined

test.each([
  ['no guest uses it', {}, {}, false],
  ['a stopped guest has a disk there', { storages: ['far'] }, { row: { status: 'stopped' } }, true],
  ['only a template has a disk there', { storages: ['far'] }, { row: { template: true } }, false],
  ['a guest of another node has a disk there', { storages: ['far'] }, { row: { node: 'pve2' } }, true],
  [
    'that guest has a local storage of the same name',
    { storages: ['far'] },
    { row: { node: 'pve2' }, shared: false },
    false,
  ],
  ['a guest binds a folder there', { hostPaths: ['/mnt/pve/far/media'] }, {}, true],
  ['a guest binds a folder elsewhere', { hostPaths: ['/srv/media'] }, {}, false],
  ['the folders of the storages are unknown', { hostPaths: ['/srv/media'] }, { isFolderKnown: false }, true],
  ['a guest has not been read', UNREAD, {}, true],
  ['that guest has been read before', UNREAD, { facts: { isDisruptive: false } }, false],
  ['that guest is on a node that is off', UNREAD, { row: { node: 'pve3' }, sees: ['pve1', 'pve2'] }, false],
  ['it is a Backup Server', UNREAD, { pluginType: 'pbs' }, false],
])('whether an inactive storage is disruptive is judged correctly if %s', (_, config, options, isDisruptive) => {
  const { row = {}, shared = true, pluginType = 'nfs', isFolderKnown = true, facts, sees } = options
  const cluster = clusterWith(
    { status: 'inactive', pluginType, shared },
    {
      guests: [guest(100, 'pve1', row)],
      configs: config && { 'qemu/100': buildGuestConfig({ storages: ['local'], ...config }) },
      specs: sees && { pve1: { sees }, pve2: { sees }, pve3: { noReply: true } },
    },
  )
  const { observations } = evaluateCheck(storageAvailability, {
    cluster,
    readings: isFolderKnown ? [[clusterSettingsReading, '', { folders: FOLDERS }]] : [],
    open: facts && [{ ...open('PveStorageInactive')[0], facts }],
  })
  expect(observations.map((observation) => observation.facts)).toEqual([{ isDisruptive }])
})
