import { expect, it } from 'vitest'
import { buildClusterViews, NOW, timedReading } from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { listArmedHaRisks } from '../ups/risks.ts'
import { toPowerPlanCluster } from '../ups/site.ts'
import { quorumFindings } from './quorum-findings.ts'
import type { NodeFacts } from './types.ts'

it.each([
  ['the node with three of five votes costs quorum', ['pve1'], true],
  ['the two nodes with two of five votes keeps quorum', ['pve2', 'pve3'], false],
])('the audit checks quorum for a stage of the power failure plan that shuts down %s', (_, stoppedNodes, fences) => {
  const votes = [3, 1, 1].map((votes, index) => ({ node: `pve${index + 1}`, nodeId: index + 1, votes }))
  const model = buildClusterModel(buildClusterViews({ view: { votes: timedReading(votes, 5, NOW) } }), NOW)
  const site = toPowerPlanCluster(model, (node) => node, {})
  const findings = quorumFindings({
    cluster: 'home',
    model,
    nodes: votes.map(
      ({ node }) => ({ node, master: false, lrm: { state: 'active', watchdog: 'active' } }) as NodeFacts,
    ),
    endpoints: [],
    features: [],
    disarmed: [],
    armedHaRisks: listArmedHaRisks(
      { ...site, ha: { ...site.ha, quiet: false, way: 'none' } },
      { stages: [{ name: 'early', hosts: stoppedNodes }] },
    ),
  })
  expect(findings.some(({ code }) => code === 'ha-stays-armed')).toBe(fences)
})
