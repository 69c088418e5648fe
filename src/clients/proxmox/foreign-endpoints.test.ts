import { expect, test } from 'vitest'
import type { ClusterStatus } from '../../core/cluster/types.ts'
import { type EndpointStatus, findForeignEndpoints } from './foreign-endpoints.ts'

function cluster(name: string | undefined, net: string, nodes: readonly string[], local: string): ClusterStatus {
  return {
    ...(name === undefined ? {} : { name }),
    quorate: true,
    members: nodes.map((node, i) => ({
      name: node,
      nodeId: i + 1,
      ip: `${net}.${i + 1}`,
      online: true,
      local: node === local,
    })),
  }
}

const LAB = ['pve1', 'pve2', 'pve3']
const lab = (local: string): EndpointStatus => ({
  endpoint: `https://${local}`,
  status: cluster('lab', '10.0.0', LAB, local),
})

test('no endpoint is excluded if all belong to one cluster', () => {
  expect(findForeignEndpoints(LAB.map(lab)).size).toBe(0)
  expect(findForeignEndpoints([]).size).toBe(0)
})

test('an endpoint of another cluster is excluded, regardless of its position in the list', () => {
  const other: EndpointStatus = { endpoint: 'https://other', status: cluster('prod', '10.1.0', ['a', 'b'], 'a') }
  for (const reported of [
    [other, lab('pve1'), lab('pve2')],
    [lab('pve1'), lab('pve2'), other],
  ]) {
    expect([...findForeignEndpoints(reported)]).toEqual([
      [
        'https://other',
        "https://other is in cluster 'prod', but https://pve1 and https://pve2 are in 'lab'. Data from https://other is ignored. " +
          'All endpoints of a `proxmox` entry must be in the same cluster.',
      ],
    ])
  }
})

test('if two endpoints disagree, the one that is configured first is trusted', () => {
  const other: EndpointStatus = { endpoint: 'https://other', status: cluster('prod', '10.1.0', ['a', 'b'], 'a') }
  expect([...findForeignEndpoints([lab('pve1'), other]).keys()]).toEqual(['https://other'])
  expect([...findForeignEndpoints([other, lab('pve1')]).keys()]).toEqual(['https://pve1'])
})

test('another cluster is detected even if it has the same cluster and node names', () => {
  const twin: EndpointStatus = { endpoint: 'https://twin', status: cluster('lab', '10.9.0', LAB, 'pve1') }
  const [sentence] = findForeignEndpoints([lab('pve1'), lab('pve2'), twin]).values()
  expect(sentence).toMatch(/has the same name but different members/)
})

test('a standalone node is excluded from a cluster', () => {
  const alone: EndpointStatus = { endpoint: 'https://alone', status: cluster(undefined, '10.0.0', ['pve9'], 'pve9') }
  expect(findForeignEndpoints([lab('pve1'), alone]).get('https://alone')).toMatch(/a standalone node/)
  expect(findForeignEndpoints([alone]).size).toBe(0)
})

test('a member is not excluded because it joined recently or because only its address changed', () => {
  const grown: EndpointStatus = { endpoint: 'https://pve4', status: cluster('lab', '10.0.0', [...LAB, 'pve4'], 'pve4') }
  expect(findForeignEndpoints([lab('pve1'), grown]).size).toBe(0)
})

test('an endpoint is excluded if it is a different node than the configuration says', () => {
  const reported = [{ ...lab('pve2'), configuredNode: 'pve1' }, lab('pve3')]
  expect([...findForeignEndpoints(reported)]).toEqual([
    ['https://pve2', 'https://pve2 is configured as pve1 but identifies itself as pve2, so its data is ignored.'],
  ])
})

test('of two endpoints, the one in a cluster is trusted over a node whose corosync is down', () => {
  const member = (name: string, local: boolean) => ({ name, nodeId: 0, online: local, local })
  const odd = findForeignEndpoints([
    { endpoint: 'first', status: { quorate: true, members: [member('pve1', true)] } },
    {
      endpoint: 'second',
      status: { name: 'lab', quorate: false, members: [member('pve1', false), member('pve2', true)] },
    },
  ])
  expect([...odd.keys()]).toEqual(['first'])
})
