import { expect, test } from 'vitest'
import { fakeEndpoint } from '../../../../test/support/clients/proxmox/fake-endpoint.ts'
import type { ResponseScript } from '../../../../test/support/clients/proxmox/pve-server.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import { waitForTask } from './actions.ts'
import type { ClusterClient } from './cluster-client.ts'
import { fetchMigrationConstraints } from './migration-constraints.ts'

// These two logs and the precheck were recorded on Proxmox VE 9.2.11.
const NOT_MOUNTED = [
  "2026-12-25 22:31:04 checking/canceling old backup job failed - VM 113 qmp command 'query-backup' failed - The command query-backup has not been found",
  '2026-12-25 22:31:04 conntrack state migration not supported or disabled, active connections might get dropped',
  "2026-12-25 22:31:04 starting migration of VM 113 to node 'pve2' (10.77.0.12)",
  "2026-12-25 22:31:04 starting VM 113 on remote node 'pve2'",
  "2026-12-25 22:31:06 [pve2] unable to activate storage 'nas' - directory is expected to be a mount point but is not mounted: '/mnt/nas'",
  '2026-12-25 22:31:06 ERROR: online migrate failure - remote command failed with exit code 255',
  '2026-12-25 22:31:06 aborting phase 2 - cleanup resources',
  '2026-12-25 22:31:06 migrate_cancel',
  '2026-12-25 22:31:08 ERROR: migration finished with problems (duration 00:00:04)',
  'TASK ERROR: migration problems',
]
const SNAPSHOT = [
  "2026-12-25 22:40:34 checking/canceling old backup job failed - VM 116 qmp command 'query-backup' failed - The command query-backup has not been found",
  '2026-12-25 22:40:34 conntrack state migration not supported or disabled, active connections might get dropped',
  "2026-12-25 22:40:34 starting migration of VM 116 to node 'pve1' (10.77.0.11)",
  "2026-12-25 22:40:34 found local disk 'local:116/vm-116-disk-0.qcow2' (attached)",
  "2026-12-25 22:40:34 can't migrate local disk 'local:116/vm-116-disk-0.qcow2': online storage migration not possible if non-replicated snapshot exists",
  "2026-12-25 22:40:34 ERROR: Problem found while scanning volumes - can't migrate VM - check log",
  '2026-12-25 22:40:34 aborting phase 1 - cleanup resources',
  "2026-12-25 22:40:34 ERROR: migration aborted (duration 00:00:00): Problem found while scanning volumes - can't migrate VM - check log",
  'migration aborted',
]
const PRECHECK = {
  allowed_nodes: ['pve1', 'pve2'],
  'has-dbus-vmstate': 1,
  local_disks: [
    {
      cdrom: 0,
      drivename: 'virtio0',
      is_attached: 1,
      is_cloudinit: 0,
      is_tpmstate: 0,
      is_unused: 0,
      is_vmstate: 0,
      referenced_in_snapshot: { before: 1 },
      replicate: 1,
      shared: 0,
      size: 4194304,
      volid: 'local:116/vm-116-disk-0.qcow2',
    },
  ],
  local_resources: [],
  'mapped-resource-info': {},
  'mapped-resources': [],
  not_allowed_nodes: { pve1: {}, pve2: {} },
  running: 1,
}

function cluster(script: ResponseScript) {
  const clock = new ManualClock()
  const endpoint = fakeEndpoint('pve1', clock, script)
  const ask: ClusterClient = {
    clock,
    request: (_kind, _node, call) => call(endpoint),
    views: () => ({ cluster: 'home', views: {}, unreached: {} }),
  }
  return { ask, asked: endpoint.receivedRequests }
}

async function statusOf(exitstatus: string, log: readonly string[] | undefined) {
  const { ask } = cluster(({ path, params }) => {
    if (path.endsWith('/status')) return { data: { status: 'stopped', exitstatus } }
    const start = Number(params.start)
    return log && { data: log.slice(start, start + Number(params.limit)).map((t) => ({ t })) }
  })
  const end = await waitForTask(ask, 'UPID:pve1:1:1:1:qmigrate:100:root@pam:', 1_000)
  return end.ok ? end.value.exitStatus : end.sentence
}

test('a failed migration quotes its cause, and not the warnings that every migration logs', async () => {
  expect(await statusOf('migration problems', NOT_MOUNTED)).toBe(
    `migration problems (task log: "[pve2] unable to activate storage 'nas' - directory is expected to be a mount point but is not mounted: '/mnt/nas'; online migrate failure - remote command failed with exit code 255")`,
  )
  expect(await statusOf('migration aborted', SNAPSHOT)).toMatch(
    /task log: "can't migrate local disk .* snapshot exists;/,
  )
})

test('the cause of a failed task is found at the end of a long log', async () => {
  const progress = Array.from({ length: 3_995 }, (_, index) => `drive-scsi0: transferred ${index} MiB`)
  expect(await statusOf('migration problems', [...progress, ...NOT_MOUNTED])).toMatch(/not mounted/)
})

test('a failed start quotes what QEMU printed', async () => {
  const status = 'start failed: QEMU exited with code 1'
  expect(await statusOf(status, ["bridge 'vmbr1' does not exist", `TASK ERROR: ${status}`])).toMatch(
    /task log: "bridge/,
  )
})

test('only the task status is reported if its log adds nothing or cannot be read', async () => {
  expect(await statusOf('got timeout', ['TASK ERROR: got timeout'])).toBe('got timeout')
  expect(await statusOf('got timeout', undefined)).toBe('got timeout')
})

test('the snapshots of a VM are known from its precheck, and a batch reads the HA rules once', async () => {
  const { ask, asked } = cluster(({ path }) => {
    if (path.endsWith('/config')) return { data: { virtio0: 'local:116/vm-116-disk-0.qcow2,aio=threads,size=4M' } }
    return { data: path.endsWith('/migrate') ? PRECHECK : [] }
  })
  const batch = {}
  await fetchMigrationConstraints(ask, 'qemu/115', 'pve1', undefined, batch)
  expect(await fetchMigrationConstraints(ask, 'qemu/116', 'pve1', undefined, batch)).toMatchObject({
    value: { volumes: [{ storage: 'local', content: 'images', hasSnapshot: true, replicates: true }] },
  })
  expect(asked.filter(({ path }) => path === '/cluster/ha/rules')).toHaveLength(1)
})

test('the volumes of a container include those of its snapshots and pending changes', async () => {
  const rootfs = 'nas:100/vm-100-disk-0.raw,size=8G'
  const { ask } = cluster(({ path, params }) => {
    if (path.endsWith('/snapshot')) return { data: [{ name: 'before' }, { name: 'current' }] }
    if (!path.endsWith('/config')) return { data: path.endsWith('/migrate') ? {} : [] }
    if (params.snapshot === 'before') return { data: { mp0: 'thin:vm-100-disk-1,mp=/a' } }
    return { data: params.current ? { rootfs } : { rootfs, mp1: 'tank:subvol-100-disk-0,mp=/b', mp2: 'new:8,mp=/c' } }
  })
  expect(await fetchMigrationConstraints(ask, 'lxc/100', 'pve1')).toMatchObject({
    value: {
      storages: ['nas', 'tank', 'thin'],
      volumes: [{ hasSnapshot: false }, { hasSnapshot: false }, { storage: 'thin', hasSnapshot: true }],
    },
  })
})

test('a restricted HA group still confines a guest while a cluster is being upgraded to HA rules', async () => {
  const responses: Record<string, unknown> = {
    '/cluster/ha/rules': [],
    '/cluster/ha/resources': [{ sid: 'vm:100', group: 'front' }],
    '/cluster/ha/groups': [{ group: 'front', nodes: 'pve1,pve2', restricted: 1 }],
  }
  const { ask } = cluster(({ path }) => ({ data: responses[path] ?? {} }))
  expect(await fetchMigrationConstraints(ask, 'qemu/100', 'pve1')).toMatchObject({
    value: { haAllowedNodes: ['pve1', 'pve2'] },
  })
})
