import { describe, expect, it } from 'vitest'
import type { QDevice } from '../state/features/update-observation.ts'
import { clusterWideMargin, computeQuorumMargin } from './quorum-margin.ts'
import type { ClusterStatus } from './types.ts'

function cluster(online: readonly boolean[], quorate = true): ClusterStatus {
  const members = online.map((is, index) => ({
    name: `pve${index + 1}`,
    nodeId: index + 1,
    online: is,
    local: index === 0,
  }))
  return { name: 'lab', quorate, members }
}

const qdevice = (state: QDevice['state'], algorithm = 'ffsplit'): QDevice => ({ state, algorithm, words: '' })
const three = [true, true, true]

describe('the quorum margin', () => {
  it.each([
    ['two nodes', [true, true], 'ffsplit', 0, ['pve1']],
    ['three nodes', three, 'lms', 0, ['pve1']],
    ['four nodes', [true, true, true, true], 'ffsplit', 1, []],
  ])('the votes of a QDevice on one of %s fail with that node', (_, online, algorithm, survives, critical) => {
    const margin = computeQuorumMargin(cluster(online), undefined, qdevice('connected', algorithm))
    const { survivesFailures, isQuorumCritical = {} } = clusterWideMargin({ margin }, 'pve1') ?? {}
    expect(survivesFailures).toBe(survives)
    expect(Object.keys(isQuorumCritical).filter((node) => isQuorumCritical[node])).toEqual(critical)
  })

  it.each([
    ['one node', [true], undefined, [1, 1, 1, 0]],
    ['two nodes', [true, true], undefined, [2, 2, 2, 0]],
    ['three nodes', three, undefined, [3, 2, 3, 1]],
    ['three nodes, one away', [true, true, false], undefined, [3, 2, 2, 0]],
    ['four nodes', [true, true, true, true], undefined, [4, 3, 4, 1]],
    ['five nodes', [true, true, true, true, true], undefined, [5, 3, 5, 2]],
    ['two nodes and a QDevice', [true, true], qdevice('connected'), [3, 2, 3, 1]],
    ['two nodes and a QDevice that is lost', [true, true], qdevice('failed'), [3, 2, 2, 0]],
    ['one node of two and a QDevice', [true, false], qdevice('connected'), [3, 2, 2, 0]],
    ['three nodes and an LMS QDevice', three, qdevice('connected', 'LMS'), [5, 3, 5, 2]],
    ['three nodes and an LMS QDevice that is lost', three, qdevice('failed', 'LMS'), [5, 3, 3, 0]],
  ])('the quorum margin is correct for %s', (_, online, device, [expected, needed, present, survives]) => {
    expect(computeQuorumMargin(cluster(online), undefined, device)).toMatchObject({
      expectedVotes: expected,
      neededVotes: needed,
      presentVotes: present,
      survivesFailures: survives,
    })
  })

  it('the margin uses the configured votes, and assumes that the node with the most votes fails first', () => {
    const votes = [
      { node: 'pve1', nodeId: 1, votes: 2 },
      { node: 'pve2', nodeId: 2, votes: 1 },
      { node: 'pve3', nodeId: 3, votes: 1 },
      { node: 'pve4', nodeId: 4, votes: 1 },
    ]
    const margin = computeQuorumMargin(cluster([true, true, true, true]), votes, undefined)
    expect(margin).toMatchObject({ expectedVotes: 5, neededVotes: 3, survivesFailures: 1 })
    const without = computeQuorumMargin(cluster([true, true, false, true]), votes, undefined)
    expect(without.isQuorumCritical).toEqual({ pve1: true, pve2: false, pve4: false })
    expect(without.missingVotes).toBe(1)
  })

  it('a configured node that the view does not list counts as offline', () => {
    const votes = ['pve1', 'pve2', 'pve3', 'pve4'].map((node, index) => ({ node, nodeId: index + 1, votes: 1 }))
    expect(computeQuorumMargin(cluster(three), votes, undefined)).toMatchObject({ expectedVotes: 4, presentVotes: 3 })
  })

  it('the margin shows for each node whether losing it costs quorum', () => {
    expect(computeQuorumMargin(cluster(three), undefined, undefined).isQuorumCritical).toEqual({
      pve1: false,
      pve2: false,
      pve3: false,
    })
    expect(computeQuorumMargin(cluster([true, true, false]), undefined, undefined).isQuorumCritical).toEqual({
      pve1: true,
      pve2: true,
    })
  })
})
