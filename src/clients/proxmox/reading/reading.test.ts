import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parseCephStatus } from '../../../core/cluster/ceph-status.ts'
import { parseTaskList } from '../../../core/cluster/task-log.ts'
import { readBackupSettings } from './backups.ts'
import { readCertificates } from './certificates.ts'
import { readAgentAddresses, readContainerAddresses, readGuestConfig } from './guest-config.ts'
import { readHa } from './ha.ts'
import { readHistory } from './history.ts'
import { readJournal } from './journal.ts'
import { readNodeStatus } from './node.ts'
import { readPermissions } from './permissions.ts'
import { readQDevice } from './qdevice.ts'
import { readReplication } from './replication.ts'
import { readResources } from './resources.ts'
import { readServices } from './services.ts'
import { readClusterStatus } from './status.ts'
import { readStorage } from './storage.ts'
import { readTaskStatus } from './task-status.ts'
import { readKernels, readPendingUpdates, readProxmoxUpdates } from './updates.ts'
import { readVersion } from './version.ts'
import { readVotes } from './votes.ts'

test('no parser throws on arbitrary input', async () => {
  const readers = [
    parseCephStatus,
    readCertificates,
    readAgentAddresses,
    readContainerAddresses,
    readGuestConfig,
    readHistory,
    readNodeStatus,
    readPermissions,
    readQDevice,
    readReplication,
    readResources,
    readServices,
    readClusterStatus,
    readStorage,
    parseTaskList,
    readKernels,
    readPendingUpdates,
    readProxmoxUpdates,
    readVersion,
    readVotes,
    (data: unknown) => readTaskStatus('UPID:a:', data),
    (data: unknown) => readHa(data, data),
    (data: unknown) => readBackupSettings(data, data),
    (data: unknown) => readJournal(JSON.stringify({ data }) ?? '', 0),
    (data: unknown) => readJournal(JSON.stringify({ data }) ?? '', 1),
  ]
  const keys = [
    'type',
    'name',
    'vmid',
    'status',
    'tags',
    'uptime',
    'health',
    'checks',
    'agent',
    'net0',
    'time',
    'State',
  ]
  const row = fc.dictionary(fc.constantFrom(...keys, 'ip-addresses', 'result'), fc.jsonValue())
  await fc.assert(
    fc.property(fc.oneof(fc.jsonValue(), row, fc.array(row)), (data) => {
      for (const read of readers) read(data)
    }),
  )
})

test('a standalone node counts as quorate', () => {
  const only = [{ type: 'node', name: 'pve', local: 1, online: '1', nodeid: 0, ip: '10.0.0.1' }]
  expect(readClusterStatus(only)).toEqual({
    quorate: true,
    members: [{ name: 'pve', nodeId: 0, ip: '10.0.0.1', online: true, local: true }],
  })
  expect(readClusterStatus([])).toBeUndefined()
})

describe('numbers and booleans', () => {
  test('numbers and booleans are accepted as strings', () => {
    expect(readVotes([{ name: 'a', nodeid: '7', quorum_votes: '2' }])).toEqual([{ node: 'a', nodeId: 7, votes: 2 }])
    expect(readStorage([{ storage: 'nas', enabled: '1', active: '0', shared: true, used: '5', total: 'x' }])).toEqual([
      {
        storage: 'nas',
        type: '',
        content: '',
        enabled: true,
        active: false,
        shared: true,
        usedBytes: 5,
        totalBytes: 0,
      },
    ])
  })

  test('a row without its identifying field is skipped', () => {
    expect(readResources([{ type: 'qemu' }, { type: 'sdn', sdn: 'x' }, 7, null])).toEqual({
      guests: [],
      nodes: [],
      storages: [],
    })
    expect(parseTaskList([{ node: 'a' }])).toEqual([])
  })
})

describe('the QDevice', () => {
  test('a QDevice that cannot reach its server counts as failed, even if the cluster is quorate', () => {
    expect(readQDevice({ State: 'Connect failed', Algorithm: 'Fifty-Fifty split' })?.state).toBe('failed')
  })
  test('an empty QDevice response means that there is no QDevice', () => {
    expect(readQDevice({})).toEqual({ state: 'none', words: 'none' })
  })
  test('an unrecognized QDevice state is reported as unknown', () => {
    expect(readQDevice({ State: 'Daydreaming' })?.state).toBe('unknown')
    expect(readQDevice({ Algorithm: 'LMS' })?.state).toBe('unknown')
  })
})

describe('HA', () => {
  test('an LRM with an old timestamp gets its last state from the manager status', () => {
    const words = 'pve3 (old timestamp - dead?, watchdog standby, Fri Nov 20 18:47:26 2026)'
    const current = [{ type: 'lrm', node: 'pve3', status: words, timestamp: 17 }]
    const manager = {
      lrm_status: { pve3: { state: 'lost_agent_lock' } },
      manager_status: { node_status: { pve3: 'fence' } },
    }
    const ha = readHa(current, manager)
    expect(ha?.lrms).toEqual([
      { node: 'pve3', timestampS: 17, state: 'lost_agent_lock', dead: true, watchdog: 'unknown', words },
    ])
    expect(ha?.nodeStates).toEqual({ pve3: 'fence' })
    expect(readHa(current, undefined)?.lrms[0]?.state).toBe('unknown')
  })

  test('before 9.2, an active LRM is assumed to hold its watchdog, and the fencing state is unknown', () => {
    const current = [{ type: 'lrm', node: 'a', status: 'a (active, Fri Nov 20 18:47:26 2026)', timestamp: '17' }]
    expect(readHa(current, {})).toEqual({
      quorate: false,
      armed: 'unknown',
      lrms: [
        { node: 'a', timestampS: 17, state: 'active', dead: false, watchdog: 'active', words: current[0]?.status },
      ],
      services: [],
      nodeStates: {},
    })
  })

  // These are the texts that Status.pm produces for each state and mode in pve-ha-manager 3.6.1 to 5.2.0.
  test.each([
    ['disarm mode, watchdog released, ', 'wait_for_agent_lock', 'standby'],
    ['disarm mode, watchdog released, ', undefined, 'standby'],
    ['disarm mode, watchdog active, ', 'active', 'active'],
    ['disarm mode, watchdog released, ', 'lost_agent_lock', 'active'],
    ['idle, watchdog standby, ', 'wait_for_agent_lock', 'standby'],
    ['idle, ', undefined, 'standby'],
    ['wait_for_agent_lock, ', undefined, 'standby'],
    ['lost_agent_lock, watchdog standby, ', undefined, 'active'],
    ['detected time drift!, watchdog standby, ', 'active', 'active'],
    ['maintenance mode, watchdog active, ', 'maintenance', 'standby'],
    ['maintenance mode, ', undefined, 'unknown'],
    ['restart mode, watchdog active, ', 'active', 'active'],
    ['old timestamp - dead?, watchdog standby, ', 'active', 'unknown'],
    ['old timestamp - dead?, ', 'wait_for_agent_lock', 'standby'],
  ])('an LRM with the status text (%s...) and the state %s has a watchdog that is %s', (words, state, watchdog) => {
    const status = `a (${words}Fri Dec 18 00:44:55 2026)`
    const manager = state === undefined ? undefined : { lrm_status: { a: { state } } }
    expect(readHa([{ type: 'lrm', node: 'a', status, timestamp: 17 }], manager)?.lrms[0]?.watchdog).toBe(watchdog)
  })

  test('an LRM in maintenance holds its watchdog until its last service has left', () => {
    const lrm = { type: 'lrm', node: 'a', status: 'a (maintenance mode, Fri Dec 18 00:44:55 2026)', timestamp: 17 }
    const manager = { lrm_status: { a: { state: 'maintenance', mode: 'maintenance' } } }
    const service = (crm_state: string) => ({ type: 'service', sid: 'vm:100', node: 'a', crm_state })
    expect(readHa([lrm, service('migrate')], manager)?.lrms[0]?.watchdog).toBe('active')
    expect(readHa([lrm, service('freeze')], manager)?.lrms[0]?.watchdog).toBe('standby')
  })

  test('disarmed HA is reported together with its resource mode', () => {
    const current = [{ type: 'fencing', 'armed-state': 'disarmed', resource_mode: 'freeze' }]
    expect(readHa(current, {})).toMatchObject({ armed: 'disarmed', resourceMode: 'freeze' })
  })
})

test('the schedule of an old backup job is built from its days and start time', () => {
  const jobs = [
    { id: 'backup-1', schedule: 'sat 03:00', 'next-run': '1795219200', enabled: '0' },
    { id: 'old', dow: 'mon,tue', starttime: '02:00' },
  ]
  expect(readBackupSettings(jobs, [{ vmid: 7, type: 'lxc' }])).toEqual({
    jobs: [
      { id: 'backup-1', enabled: false, schedule: 'sat 03:00', nextRunS: 1_795_219_200 },
      { id: 'old', enabled: true, schedule: 'mon,tue 02:00' },
    ],
    notBackedUp: [{ id: 'lxc/7', vmid: 7, name: '7' }],
  })
})

test('a failing replication job is parsed with its error and failure count', () => {
  const job = { id: '100-0', source: 'a', target: 'b', fail_count: '3', error: 'no route', last_sync: 5, duration: 1.5 }
  expect(readReplication([job])).toEqual([
    {
      id: '100-0',
      guest: 100,
      source: 'a',
      target: 'b',
      type: 'local',
      lastSyncS: 5,
      lastTryS: 0,
      nextSyncS: 0,
      failures: 3,
      durationS: 1.5,
      error: 'no route',
    },
  ])
})

test('a replication job with a process ID is running', () => {
  expect(readReplication([{ id: '100-0', pid: 48211 }])).toMatchObject([{ isRunning: true }])
})

test('a replication job that is disabled or being removed is marked as idle', () => {
  const idle = (more: object) => readReplication([{ id: '100-0', ...more }])?.[0]?.idle
  expect([{ disable: 1 }, { disable: '1' }, { disable: 0 }, {}].map(idle)).toEqual([
    'disabled',
    'disabled',
    undefined,
    undefined,
  ])
  expect(idle({ remove_job: 'full' })).toBe('being removed')
})

describe('kernels', () => {
  const installed = (...names: string[]) => names.map((Package) => ({ Package, CurrentState: 'Installed' }))

  test('the newest kernel is chosen numerically, and metapackages are ignored', () => {
    const packages = [
      ...installed('proxmox-kernel-6.8.12-9-pve-signed', 'proxmox-kernel-6.8.12-10-pve-signed', 'proxmox-kernel-6.11'),
      ...installed('proxmox-kernel-helper', 'pve-kernel-5.15.102-1-pve'),
      { Package: 'proxmox-kernel-6.14.0-1-pve-signed', CurrentState: 'ConfigFiles' },
      { Package: 'proxmox-ve', CurrentState: 'Installed', RunningKernel: '6.8.12-9-pve' },
    ]
    expect(readKernels(packages)).toEqual({ runningKernel: '6.8.12-9-pve', newestKernel: '6.8.12-10-pve' })
  })
})

test('the list of versions shows an update only for an installed package whose candidate differs', () => {
  const packages = [
    { Package: 'pve-manager', CurrentState: 'Installed', OldVersion: '9.2.10', Version: '9.2.11' },
    { Package: 'corosync', CurrentState: 'Installed', OldVersion: '3.1.9', Version: '3.1.9' },
    { Package: 'ceph-fuse', CurrentState: 'NotInstalled', Version: '19.2.3' },
    { Package: 'lvm2', CurrentState: 'ConfigFiles', OldVersion: '2.03.16', Version: '2.03.31' },
  ]
  expect(readProxmoxUpdates(packages)).toEqual([{ package: 'pve-manager', from: '9.2.10', to: '9.2.11' }])
})

test('a running task has no end time or status, and a task with warnings counts as successful', () => {
  const running = [{ upid: 'UPID:a:1', node: 'a', starttime: 3, status: 'RUNNING' }]
  expect(parseTaskList(running)?.[0]).not.toHaveProperty('status')
  expect(readTaskStatus('u', { status: 'running' })).toBe('running')
  expect(readTaskStatus('u', { status: 'stopped', exitstatus: 'WARNINGS: 2' })).toMatchObject({ ok: true })
  expect(readTaskStatus('u', { status: 'stopped', exitstatus: 'got timeout' })).toEqual({
    upid: 'u',
    exitStatus: 'got timeout',
    ok: false,
  })
  expect(readTaskStatus('u', { status: 'stopped' })).toMatchObject({ exitStatus: 'unknown', ok: false })
})

test('Ceph health checks are parsed with their messages', () => {
  const checks = { OSD_DOWN: { severity: 'HEALTH_WARN', summary: { message: '1 osds down' } }, MON_DOWN: {} }
  expect(parseCephStatus({ health: { status: 'HEALTH_WARN', checks } })).toEqual({
    health: 'HEALTH_WARN',
    checks: ['OSD_DOWN: 1 osds down', 'MON_DOWN'],
  })
  expect(parseCephStatus({ health: { status: 'HEALTH_FINE' } })?.health).toBe('unknown')
})

test('certificates are parsed, and one without an expiry date is skipped', () => {
  expect(readCertificates([{ filename: 'pve-ssl.pem', notafter: '17', subject: 'CN=a' }, { filename: 'x' }])).toEqual([
    { file: 'pve-ssl.pem', notAfterS: 17, subject: 'CN=a' },
  ])
})

describe('a guest’s settings', () => {
  test('the addresses of a guest exclude loopback and link-local ones', () => {
    const config = {
      ipconfig0: 'ip=10.0.0.5/24,gw=10.0.0.1,ip6=2001:DB8::5/64',
      ipconfig1: 'ip=dhcp',
      net0: 'name=eth0,bridge=vmbr0,ip=10.0.0.6/24',
      startup: '3',
      agent: 'enabled=1,fstrim_cloned_disks=1',
      watchdog: 'i6300esb,action=reset',
      lock: 'backup',
      net8: 'virtio=BC:24:11:0A:0B:0C,bridge=vmbr0',
      net9: 'name=eth9,hwaddr=BC:24:11:00:00:01',
    }
    expect(readGuestConfig(config)).toEqual({
      macs: ['bc:24:11:0a:0b:0c', 'bc:24:11:00:00:01'],
      fixedAddresses: ['10.0.0.6 vmbr0.1', '10.0.0.5 vmbr0.1', '2001:db8::5 vmbr0.1'],
      startNeeds: expect.objectContaining({ bridges: ['vmbr0'] }),
      onboot: false,
      agent: true,
      order: 3,
      lock: 'backup',
      watchdog: 'model=i6300esb,action=reset',
      addresses: ['10.0.0.5', '2001:db8::5', '10.0.0.6'],
      storages: [],
    })
    const interfaces = {
      result: [
        { name: 'lo', 'ip-addresses': [{ 'ip-address': '127.0.0.1' }, { 'ip-address': '::1' }] },
        { name: 'eth0', 'ip-addresses': [{ 'ip-address': '10.0.0.7' }, { 'ip-address': 'fe80::1' }] },
        { name: 'eth1' },
      ],
    }
    expect(readAgentAddresses(interfaces)).toEqual(['10.0.0.7'])
    expect(readContainerAddresses([{ name: 'eth0', inet: '10.0.0.8/24', inet6: 'fe80::2/64' }])).toEqual(['10.0.0.8'])
    const addresses = ['10.0.0.8', '10.0.0.9', 'fe80::2'].map((address) => ({ 'ip-address': address }))
    for (const older of [{}, { inet: '10.0.0.9/24' }])
      expect(readContainerAddresses([{ 'ip-addresses': addresses, ...older }])).toEqual(['10.0.0.8', '10.0.0.9'])
  })

  test('the storages of a guest exclude devices, empty drives and bind mounts', () => {
    const machine = {
      scsi0: 'ceph-rbd:vm-100-disk-0,size=32G',
      scsi1: '/dev/disk/by-id/wwn-0x5000,size=1T',
      virtio0: 'file=local-lvm:vm-100-disk-1,iothread=1',
      efidisk0: 'ceph-rbd:vm-100-disk-2,efitype=4m',
      ide2: 'nfs.iso:iso/debian.iso,media=cdrom',
      sata0: 'none,media=cdrom',
      unused0: 'old:vm-100-disk-3',
      net0: 'virtio=BC:24:11:00:00:01,bridge=vmbr0',
    }
    expect(readGuestConfig(machine)?.storages).toEqual(['ceph-rbd', 'local-lvm', 'nfs.iso'])
    const container = {
      rootfs: 'local-zfs:subvol-101-disk-0,size=8G',
      mp0: '/srv/media,mp=/media',
      mp1: 'tank:x,mp=/x',
    }
    expect(readGuestConfig(container)?.storages).toEqual(['local-zfs', 'tank'])
  })
})

describe('a journal', () => {
  const start = 's=ab;i=1;b=cc;m=1;t=2;x=3'
  const end = 's=ab;i=9;b=dd;m=1;t=2;x=3'

  test('a journal that is nested in a second data field is parsed', () => {
    const answer = JSON.stringify({ success: 1, data: { success: true, data: [start, 'one', end] } })
    expect(readJournal(answer, 0)).toMatchObject({ lines: ['one'], startCursor: start, endCursor: end, bootId: 'dd' })
  })

  test('a journal without entries is parsed as empty', () => {
    expect(readJournal('{"data":[]}', 0)).toEqual({ lines: [], truncated: false })
    expect(readJournal(JSON.stringify({ data: [start] }), 0)).toMatchObject({ lines: [], startCursor: start })
  })

  test('a journal that is cut at any position yields only complete lines and its end', async () => {
    const line = fc.oneof(fc.string(), fc.constantFrom('a", "b', '\\', '\\"', '","', '"]', 'x\\","y', '"'))
    await fc.assert(
      fc.property(fc.array(line, { maxLength: 8 }), fc.nat(), (lines, at) => {
        const answer = JSON.stringify({ data: [start, ...lines, end], success: 1 })
        const cut = at % answer.length
        const part = readJournal(answer.slice(cut), Math.max(1, cut))
        const kept = part?.lines ?? []
        expect(kept).toEqual(lines.slice(lines.length - kept.length))
      }),
    )
  })

  test('a journal of which most was dropped is reported as truncated', () => {
    const answer = JSON.stringify({ data: [start, 'one', 'two', end] })
    expect(readJournal(answer.slice(10), 10)).toEqual({
      lines: ['one', 'two'],
      truncated: true,
      endCursor: end,
      bootId: 'dd',
    })
  })
})

test('history points are sorted, and null and missing values are omitted', () => {
  const points = [{ time: 20, cpu: '0.5', mem: null }, { time: 10 }, { cpu: 1 }]
  expect(readHistory(points)).toEqual([
    { timeS: 10, values: {} },
    { timeS: 20, values: { cpu: 0.5 } },
  ])
})

test('a privilege that does not propagate still counts as granted', () => {
  expect(readPermissions({ '/': { 'Sys.Audit': 1, 'Sys.Syslog': 0 } })).toEqual({ '/': ['Sys.Audit', 'Sys.Syslog'] })
})
