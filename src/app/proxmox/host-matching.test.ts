import { expect, it, vi } from 'vitest'
import { buildClusterViews } from '../../../test/support/core/cluster/lab.ts'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { withNodeNameLookup } from '../../clients/ssh/node-shell.ts'
import { findDuplicateNodes } from '../../config/schema/hosts.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type { WritableShell } from '../../ports/write-access.ts'
import { HostNodeMatcher } from './host-matching.ts'

const attic = { name: 'attic', address: 'attic.example', cluster: 'home', levels: [] }
const site = {
  hosts: [attic, { ...attic, name: 'pve1', address: '10.0.0.3', node: 'pve3' }],
  proxmox: [{ cluster: 'home' }],
}

it('hosts are matched by resolved address, which is kept while DNS is down and updated when it changes', async () => {
  const clock = new ManualClock()
  const answers = [['10.0.0.2'], [], ['10.0.0.9']]
  const matching = new HostNodeMatcher(
    clock,
    () => site,
    async () => answers.shift() ?? [],
  )
  const views = buildClusterViews()
  for (const expected of ['attic', 'attic', undefined]) {
    await matching.resolve()
    expect(matching.findHostName('home', 'pve2', views)).toBe(expected)
    await clock.advance(60_000)
  }
})

it('nodes are matched again only when the views or the configuration change', () => {
  let configuration = site
  const matching = new HostNodeMatcher(
    new ManualClock(),
    () => configuration,
    async () => [],
  )
  const listHosts = vi.spyOn(matching, 'listClusterHosts')
  const [first, second] = [buildClusterViews(), buildClusterViews()]
  for (const views of [first, first, second]) expect(matching.findHostName('home', 'pve3', views)).toBe('pve1')
  expect(listHosts).toHaveBeenCalledTimes(2)
  configuration = { ...site, hosts: [attic] }
  expect(matching.findHostName('home', 'pve3', second)).toBeUndefined()
})

it('an SSH action for a node goes to its matched host, not to another host with the same name', () => {
  const matching = new HostNodeMatcher(
    new ManualClock(),
    () => site,
    async () => [],
  )
  const inspect = vi.fn<NodeShell['inspect']>()
  const inner: WritableShell = { cluster: 'home', hasAccess: (name) => name === 'pve1', inspect, runCommand: vi.fn() }
  const shell = withNodeNameLookup(inner, (node) => matching.findHostName('home', node, buildClusterViews()))
  expect(['pve1', 'pve3'].map((node) => shell.hasAccess(node))).toEqual([false, true])
  void shell.inspect('pve3')
  expect(inspect).toHaveBeenCalledWith('pve1', undefined)
})

it('a configuration in which two hosts of a cluster name the same node is rejected', () => {
  const hosts = ['pve1', 'none', 'none', 'PVE1'].map((node, index) => ({ name: `h${index}`, cluster: 'home', node }))
  expect(findDuplicateNodes([...hosts, { name: 'far', cluster: 'office', node: 'pve1' }])).toMatchObject([
    { path: ['hosts', 3, 'node'] },
  ])
})
