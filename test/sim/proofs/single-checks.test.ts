import { expect, test } from 'vitest'
import { findLatestRecoveryProof, lastMeasuredMs } from '../../../src/core/queries/proofs.ts'
import type { HostPolicy } from '../../../src/core/state/policy.ts'
import { withCluster } from '../cluster/cluster-site.ts'
import { realCore } from '../core.ts'
import { operator, site, untilCut, wait } from '../scenarios/scenario.ts'
import { HOUR, host, MINUTE, ref, SECOND, threeHosts } from '../setup.ts'
import type { Simulation } from '../simulation.ts'

const proofOf = (sim: Simulation) => findLatestRecoveryProof(sim.state, sim.policy.hosts[0] as HostPolicy)

function recovered(meanwhile = (_sim: Simulation) => {}): Simulation {
  const sim = site({ core: realCore })
  sim.applyAction({ kind: 'set-boot-time', host: 'pve1', bootMs: 3 * MINUTE })
  untilCut(sim)
  expect(proofOf(sim)).toBeUndefined()
  wait(sim, HOUR, 'the cycle ends', () => sim.has('cycle-done'))
  meanwhile(sim)
  wait(sim, HOUR, 'pve1 is back', () => sim.has('host-recovered'))
  return sim
}

test('a real recovery is a proof, with the times that it took', () => {
  const sim = recovered()
  const { by, outlets, noticeMs = 0, bootMs = 0, downMs = 0 } = proofOf(sim) ?? {}
  const { intervalMs, failureThreshold, offHoldMs } = sim.policy
  expect([by, outlets, noticeMs]).toEqual(['recovery', ['strip/0'], expect.closeTo(failureThreshold * intervalMs, -4)])
  expect(bootMs).toBeGreaterThan(100 * SECOND)
  expect(bootMs).toBeLessThanOrEqual(3 * MINUTE + intervalMs)
  expect(downMs).toBeCloseTo(noticeMs + offHoldMs + bootMs, -4)
})

test('a recovery whose end the watchdog may have missed is a proof without a boot time', () => {
  const sim = recovered((each) => each.crash({ downMs: 4 * MINUTE }))
  expect(proofOf(sim)).toMatchObject({ by: 'recovery', bootMs: undefined, downMs: undefined })
})

test('a host that comes back without a power cycle proves nothing', () => {
  const sim = site({ core: realCore })
  operator(sim, { order: 'pause', target: '*', reason: 'x' })
  sim.applyAction({ kind: 'cut-net', host: 'pve1' })
  sim.runFor(5 * MINUTE)
  sim.applyAction({ kind: 'heal', host: 'pve1' })
  wait(sim, HOUR, 'pve1 is back', () => sim.has('host-recovered'))
  expect(proofOf(sim)).toBeUndefined()
})

test('a supervised cycle is a proof', () => {
  const sim = site({ core: realCore })
  operator(sim, { order: 'switch', target: 'pve1', goal: 'cycle', reason: 'x', protected: false, verify: true })
  wait(sim, HOUR, 'pve1 is verified', () => sim.has('mapping-verified'))
  expect(proofOf(sim)?.by).toBe('test')
  expect(proofOf(sim)?.downMs).toBeCloseTo((proofOf(sim)?.bootMs ?? 0) + 30 * SECOND, -4)
})

test('a proof no longer applies on another outlet or a replaced device, but its times are kept', () => {
  const sim = recovered()
  expect(findLatestRecoveryProof(sim.state, host('pve1', [[ref('strip', 4)]]))).toBeUndefined()
  operator(sim, { order: 'accept-device', device: 'strip' })
  expect(proofOf(sim)).toBeUndefined()
  expect(lastMeasuredMs(sim.state, 'pve1', 'bootMs')).toBeDefined()
})

/** Two nodes with HA and no QDevice. The survivor fences itself about a minute after pve1 hangs. */
function twoNodesWithHa(): Simulation {
  const guests = [{ vmid: 100, name: 'web', node: 'pve2', ha: 'started' }] as const
  const cluster = { qdevice: undefined, nodes: [{ host: 'pve1' }, { host: 'pve2' }], guests }
  return site({ core: realCore }, withCluster(threeHosts({ intervalMs: 15 * SECOND }), cluster))
}

test('a survivor of two nodes that fences itself right after the cut is not taken for a wrong outlet', () => {
  const sim = twoNodesWithHa()
  untilCut(sim)
  expect(sim.hostState('pve2')).toBe('up')
  wait(sim, MINUTE, 'pve2 fences itself', () => sim.hostState('pve2') !== 'up')
  wait(sim, HOUR, 'pve1 is back', () => sim.has('host-recovered', 'pve1'))
  sim.runFor(20 * MINUTE)
  expect([sim.has('mapping-suspect'), sim.world.cuts.map((cut) => cut.host)]).toEqual([false, ['pve1']])
  expect(sim.state.hosts.pve1?.mappingDoubt).toBeUndefined()
})

test('a survivor of two nodes that is really on the outlet gets its power back at once, and is not cut again', () => {
  const sim = twoNodesWithHa()
  sim.applyAction({ kind: 'replug', host: 'pve1', supplies: [{ strip: 'strip', outlet: 1 }] })
  sim.applyAction({ kind: 'replug', host: 'pve2', supplies: [{ strip: 'strip', outlet: 0 }] })
  untilCut(sim)
  wait(sim, 20 * SECOND, 'the outlet is on again', () => sim.isOn('strip', 0))
  sim.crash({ downMs: MINUTE })
  sim.runFor(HOUR)
  expect([sim.has('mapping-suspect', 'pve1'), sim.world.cuts.map((cut) => cut.host)]).toEqual([true, ['pve2']])
})
