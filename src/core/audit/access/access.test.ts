import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { accessFindings } from '../access-findings.ts'
import { FEATURES, oldestMajorVersion, PROXMOX_FEATURES } from './features.ts'
import { findMissingPrivileges, findSurplusPrivileges } from './privileges.ts'
import { buildRoleCommands } from './role-commands.ts'

type Method = { readonly permissions?: readonly unknown[] | string }
const API = JSON.parse(
  readFileSync(new URL('../../../../test/fixtures/pve/api-9.2.json', import.meta.url), 'utf8'),
) as Record<string, Record<string, Method>>

const request = (features: readonly (typeof PROXMOX_FEATURES)[number][], major = 9) => ({
  features,
  user: 'watchdog@pve',
  token: 'eyes',
  major,
})

/** Computes the permissions that result from these commands. As in Proxmox, a deeper entry replaces inherited ones. */
function afterwards(lines: readonly string[]): Record<string, string[]> {
  const roles = new Map(
    lines
      .flatMap((line) => [/^pveum role add (\S+) --privs "([^"]*)"/.exec(line)?.slice(1) ?? []])
      .filter((each) => each.length > 0) as [string, string][],
  )
  const acl = lines.flatMap((line) => {
    const [, path = '', role = '', propagate] =
      /^pveum acl modify (\S+) --users \S+ --tokens '\S+' --roles (\S+) --propagate (\d)$/.exec(line) ?? []
    return path === '' ? [] : [{ path, privileges: (roles.get(role) ?? '').split(','), propagate: propagate === '1' }]
  })
  const on = (path: string) => {
    const own = acl.filter((each) => each.path === path)
    if (own.length > 0 || path === '/') return own.flatMap(({ privileges }) => privileges)
    return acl.filter((each) => each.path === '/' && each.propagate).flatMap(({ privileges }) => privileges)
  }
  return Object.fromEntries(['/', '/nodes', '/vms', '/storage', '/access', '/pool'].map((path) => [path, on(path)]))
}

describe('the privileges of the features', () => {
  it.each([
    ['journals', '/nodes/{node}/journal', 'GET', '/nodes/{node}'],
    ['updates', '/nodes/{node}/apt/update', 'GET', '/nodes/{node}'],
    ['start-services', '/nodes/{node}/services/{service}/start', 'POST', '/nodes/{node}'],
    ['start-missed', '/nodes/{node}/qemu/{vmid}/status/start', 'POST', '/vms/{vmid}'],
    ['node-watchdog', '/cluster/ha/status/disarm-ha', 'POST', '/'],
    ['power', '/nodes/{node}/status', 'POST', '/nodes/{node}'],
    ['power', '/nodes/{node}/wakeonlan', 'POST', '/nodes/{node}'],
    ['power', '/nodes/{node}/qemu/{vmid}/status/shutdown', 'POST', '/vms/{vmid}'],
    ['power', '/cluster/ha/resources/{sid}', 'PUT', '/'],
    ['ceph-flags', '/cluster/ceph/flags/{flag}', 'PUT', '/'],
    ['views', '/cluster/ha/status/current', 'GET', '/'],
    ['agent', '/nodes/{node}/qemu/{vmid}/agent/network-get-interfaces', 'GET', '/vms/{vmid}'],
  ] as const)('the privileges of %s match the API schema', (feature, path, method, on) => {
    const [, where, privileges] = (API[path]?.[method]?.permissions ?? []) as [string, string, string[]]
    expect(where).toBe(on)
    const need = FEATURES[feature].needs.find(
      (each) => on.startsWith(each.path) && each.anyOf.some((one) => privileges.includes(one)),
    )
    expect(need, feature).toBeDefined()
    expect(need?.anyOf[0]).toBe(privileges[0])
  })

  it('the role commands grant the privileges of any set of features, and nothing else that is dangerous', async () => {
    await fc.assert(
      fc.property(fc.subarray([...PROXMOX_FEATURES]), fc.constantFrom(7, 8, 9), (more, major) => {
        const features = PROXMOX_FEATURES.filter((each) => each === 'views' || more.includes(each))
        const had = afterwards(buildRoleCommands(request(features, major)))
        for (const feature of features) expect(findMissingPrivileges(feature, had, major), feature).toEqual([])
        expect(findSurplusPrivileges(features, had, major)).toEqual({})
      }),
    )
  })

  it('missing privileges are reported, even if only one node lacks them', () => {
    const had = { '/': ['Sys.Audit'], '/nodes': ['Sys.Audit', 'Sys.Syslog'], '/nodes/pve2': ['Sys.Audit'], '/vms': [] }
    expect(findMissingPrivileges('journals', had)).toEqual([{ path: '/nodes/pve2', privilege: 'Sys.Syslog' }])
    expect(findMissingPrivileges('views', had)).toEqual([
      { path: '/vms', privilege: 'VM.Audit' },
      { path: '/storage', privilege: 'Datastore.Audit' },
    ])
    expect(findMissingPrivileges('node-watchdog', {})).toEqual([{ path: '/', privilege: 'Sys.Console' }])
  })

  it('surplus privileges are reported with their paths', () => {
    const all = {
      '/': ['Sys.Audit', 'Sys.Modify', 'Permissions.Modify'],
      '/nodes': ['Sys.Modify'],
      '/vms': ['VM.Audit'],
    }
    expect(findSurplusPrivileges(['views', 'updates'], all)).toEqual({
      'Sys.Modify': ['/'],
      'Permissions.Modify': ['/'],
    })
  })

  it('a patching token may have exactly the privileges that the patching guide grants', () => {
    const guests = ['VM.Audit', 'VM.Snapshot', 'VM.PowerMgmt', 'VM.Backup']
    const guide = { '/vms': guests, '/vms/101': guests, '/storage/pbs': ['Datastore.Audit', 'Datastore.AllocateSpace'] }
    expect(findSurplusPrivileges(['views'], { '/vms': ['VM.Audit', 'VM.Snapshot'] })).toEqual({})
    expect(findSurplusPrivileges(['views'], guide)).toEqual({})
    expect(findSurplusPrivileges(['views'], { ...guide, '/vms': [...guests, 'VM.Allocate'] })).toEqual({
      'VM.Allocate': ['/vms'],
    })
    expect(findSurplusPrivileges(['views'], { '/vms': ['VM.Backup'] })).toEqual({ 'VM.Backup': ['/vms'] })
    expect(findSurplusPrivileges(['views'], { '/': ['VM.Snapshot'] })).toEqual({ 'VM.Snapshot': ['/'] })
  })

  it('Proxmox VE 8 needs different privileges for the guest agent and for replication', () => {
    const had = (major: number) => afterwards(buildRoleCommands(request(['views', 'agent', 'power'], major)))
    expect(had(8)['/vms']).toEqual(['VM.Audit', 'VM.Monitor', 'VM.PowerMgmt'])
    expect(had(8)['/storage']).toEqual(['Datastore.Allocate', 'Datastore.Audit'])
    expect(had(9)['/vms']).toEqual(['VM.Audit', 'VM.GuestAgent.Audit', 'VM.PowerMgmt', 'VM.Replicate'])
    expect(findMissingPrivileges('power', had(8), 9)).toEqual([{ path: '/vms', privilege: 'VM.Replicate' }])
    expect(findSurplusPrivileges(['views', 'agent', 'power'], had(8), 9)).toEqual({
      'VM.Monitor': ['/vms'],
      'Datastore.Allocate': ['/storage'],
    })
  })

  it('the oldest node determines which privileges are needed', () => {
    expect(oldestMajorVersion(['9.2.11', undefined, 'pve-manager/8.4.1/2a5fa54a8503f96d'])).toBe(8)
    expect(oldestMajorVersion([undefined])).toBe(9)
  })
})

it('the audit demands Sys.Console for the restarts on a lone node only if HA manages a guest', () => {
  const audit = (row: object) =>
    accessFindings({
      cluster: 'main',
      endpoints: [{ url: 'https://pve1:8006', trust: 'ca' }],
      features: ['guest-restart'],
      permissions: { '/vms': ['VM.PowerMgmt'] },
      model: { nodes: [], guests: [{ row }] },
    })
  expect(audit({})).toEqual([])
  expect(JSON.stringify(audit({ haState: 'started' }))).toMatch(/lacks Sys.Console.*--features guest-restart,ha-errors/)
})
