import { expect, test } from 'vitest'
import { evaluateCheck, runReadingWithResponses } from '../../../../test/support/core/checks/scenario.ts'
import { ago, guest } from '../../../../test/support/core/cluster/lab.ts'
import { listOptionalFeatures, type ProxmoxFeature } from '../../audit/access/features.ts'
import { lostPrivileges, tokenPrivilegesReading } from './lost-privileges.ts'

type Poll = readonly [version: string, privileges: Readonly<Record<string, readonly string[]>>, daysAgo?: number]

/** Polls the privileges once for each entry. Returns what the alert then asks to grant, and its message. */
function evaluate(features: readonly ProxmoxFeature[], ...polls: readonly Poll[]) {
  let value: unknown
  for (const [version, privileges, daysAgo = 0] of polls) {
    const paths = Object.entries(privileges).map(([path, names]) => [
      path,
      Object.fromEntries(names.map((name) => [name, 1])),
    ])
    const responses = { '/version': { version }, '/access/permissions': Object.fromEntries(paths) }
    const context = { previous: value as never, now: ago(daysAgo * 86_400) }
    value = runReadingWithResponses(tokenPrivilegesReading, responses, context).value
  }
  const grants = new Set<string>()
  const { failing, observations } = evaluateCheck(lostPrivileges, {
    cluster: { guests: [guest(100, 'pve1')] },
    readings: [[tokenPrivilegesReading, '', value]],
    evidence: { optionalFeatures: listOptionalFeatures(features) },
    open: [{ name: 'PvePrivilegeLost', subject: 'home', firing: true }],
    grantCommand(needs) {
      for (const { anyOf, path } of needs) grants.add(`${anyOf[0]} ${path}`)
      return ''
    },
  })
  expect(failing).toEqual(grants.size === 0 ? [] : ['PvePrivilegeLost home'])
  return { grants: [...grants], sentence: observations[0]?.sentence }
}

const listGrants = (...parameters: Parameters<typeof evaluate>) => evaluate(...parameters).grants

test('an upgrade to Proxmox VE 9 is reported with the privileges that replace those of version 8', () => {
  const before: Poll = ['8.4.1', { '/vms': ['VM.Monitor'], '/storage': ['Datastore.Allocate'] }]
  const after: Poll = ['9.2.11', { '/vms': [], '/storage': ['Datastore.Allocate'] }]
  expect(listGrants(['agent', 'guest-resets', 'power'], before, after, after)).toEqual([
    'VM.GuestAgent.Audit /vms',
    'VM.GuestAgent.FileRead /vms',
    'VM.Replicate /vms',
  ])
  expect(listGrants(['agent'], before, after, ['9.2.11', { '/vms': ['VM.GuestAgent.Audit'] }])).toEqual([])
})

test('a privilege of version 8 that the token has only ever had on version 9 does not stand for its successor', () => {
  const before: Poll = ['9.2.11', { '/vms': ['VM.Backup'], '/storage': ['Datastore.Allocate'] }]
  expect(listGrants(['power'], before, ['9.2.11', { '/storage': ['Datastore.Allocate'] }])).toEqual([])
})

test('a revoked privilege is reported, also on a single guest, but not one that was never granted or is not used', () => {
  const before: Poll = ['9.2.11', { '/': ['SDN.Audit'], '/vms/100': ['VM.PowerMgmt'], '/vms/999': ['VM.PowerMgmt'] }]
  const after: Poll = ['9.2.11', { '/': [] }]
  expect(listGrants(['agent', 'start-missed'], before, after)).toEqual(['VM.PowerMgmt /vms/100', 'SDN.Audit /'])
  expect(listGrants(['agent'], before, after)).toEqual(['SDN.Audit /'])
  expect(listGrants(['agent', 'start-missed'], after)).toEqual([])
})

test('a role on a guest that hides an inherited privilege is reported', () => {
  const inherited = { '/vms': ['VM.GuestAgent.Audit'] }
  const hidden = { ...inherited, '/vms/100': ['VM.Console'] }
  expect(listGrants(['agent'], ['9.2.11', inherited], ['9.2.11', hidden])).toEqual(['VM.GuestAgent.Audit /vms/100'])
})

test('the command that repairs a privilege keeps those that its path inherits', () => {
  const before: Poll = ['8.4.1', { '/': ['VM.Monitor', 'VM.Snapshot'] }]
  const after: Poll = ['9.0.3', { '/': ['VM.Snapshot'] }]
  expect(listGrants(['agent'], before, after)).toEqual(['VM.GuestAgent.Audit /vms', 'VM.Snapshot /vms'])
})

test('a privilege that stays away for 30 days is given up without an all-clear, and a later loss does not revive it', () => {
  const polls = (daysAgo: number): Poll[] => [
    ['9.2.11', { '/nodes': ['Sys.Modify'], '/vms': ['VM.GuestAgent.Audit'] }, 40],
    ['9.2.11', { '/vms': ['VM.GuestAgent.Audit'] }, daysAgo],
  ]
  const features = ['agent', 'updates'] as const
  expect(listGrants(features, ...polls(29), ['9.2.11', {}])).toEqual(['VM.GuestAgent.Audit /vms', 'Sys.Modify /nodes'])
  expect(evaluate(features, ...polls(31)).sentence).toContain('has lacked Sys.Modify on /nodes for 30 days')
  expect(listGrants(features, ...polls(31), ['9.2.11', {}])).toEqual(['VM.GuestAgent.Audit /vms'])
})
