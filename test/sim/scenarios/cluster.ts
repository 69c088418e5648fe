import type { ClusterSpec } from '../../../src/lab/world/index.ts'
import { withCluster } from '../cluster/cluster-site.ts'
import { fullSite, MINUTE, SECOND, threeHosts } from '../setup.ts'
import type { Simulation } from '../simulation.ts'
import { demand, demandCut, demandHeld, guardsOf, type Scenario, site, type Under, wait } from './scenario.ts'

/** Three nodes without a QDevice and without HA. */
const QUIET: Partial<ClusterSpec> = { qdevice: undefined as never, guests: [] }

function three(under: Under, over: Partial<ClusterSpec> = {}): Simulation {
  return site(under, withCluster(threeHosts(), over))
}

const nodeOf = (sim: Simulation, name: string) => sim.world.clusters[0]?.nodes.find((node) => node.name === name)

/** Makes the host appear unresponsive to the watchdog, whatever its real state. */
function hide(sim: Simulation, host: string): void {
  for (const channel of ['icmp', 'https:8006']) sim.lies.push({ host, channel, says: 'silence' })
}

function cutOffAndHung(under: Under): void {
  const sim = three(under, { qdevice: undefined as never })
  sim.applyAction({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
  sim.applyAction({ kind: 'partition', host: 'pve1' })
  wait(sim, 2 * MINUTE, 'pve1 fences itself', () => sim.hostState('pve1') === 'booting')
  demand(sim, sim.isOn('strip', 0), 'it was its own watchdog that reset it')
  wait(sim, 3 * MINUTE, 'its boot hangs', () => sim.hostState('pve1') === 'hung')
  sim.applyAction({ kind: 'rejoin', host: 'pve1' })
  demandCut(sim, 0, 'what fenced itself and hangs is cycled', 10 * MINUTE)
  wait(sim, 20 * MINUTE, 'it is up again', () => nodeOf(sim, 'pve1')?.quorate === true)
  const service = sim.world.clusters[0]?.ha.services.find(({ sid }) => sid === 'vm:100')
  demand(sim, service?.state === 'started' && service.node !== 'pve1', 'its guest was recovered elsewhere')
}

function hungAndFenced(under: Under): void {
  const sim = three(under)
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  const ms = wait(sim, 4 * MINUTE, 'its own fence does not hold it', () => !sim.isOn('strip', 0))
  demand(sim, ms < 3 * MINUTE, 'nothing waited for HA to end')
}

function seenByPeers(under: Under): void {
  const sim = three(under, QUIET)
  hide(sim, 'pve1')
  demandHeld(sim, 'pve1', 0, 'peers-see-it', 12 * MINUTE)
  wait(sim, 10 * MINUTE, 'after 15 minutes of it the host is called wedged', () => sim.has('host-wedged', 'pve1'))
}

/** pve1 is isolated and reports that pve3 is gone, but the other two nodes have quorum. */
function noQuorumNoWord(under: Under): void {
  const sim = three(under, QUIET)
  sim.applyAction({ kind: 'partition', host: 'pve1' })
  sim.runFor(20 * SECOND)
  hide(sim, 'pve3')
  demandHeld(sim, 'pve3', 2, 'peers-see-it')
}

function nobodyHasQuorum(under: Under): void {
  const sim = three(under, QUIET)
  for (const [host, from] of [
    ['pve2', 'pve3'],
    ['pve3', 'pve2'],
  ] as const) {
    sim.applyAction({ kind: 'partition-from', host, from })
  }
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  demandHeld(sim, 'pve1', 0, 'peers-unknown')
  for (const host of ['pve2', 'pve3']) sim.applyAction({ kind: 'rejoin', host })
  demandCut(sim, 0, 'with quorum again it is cycled')
}

function staleWords(under: Under): void {
  const sim = three(under, QUIET)
  // The stale node is not the one whose view is trusted.
  sim.peerLies.push({ node: 'pve3', says: 'stale' })
  sim.runFor(20 * SECOND)
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  let doubted = false
  for (let round = 0; round < 36; round += 1) {
    sim.runFor(10 * SECOND)
    doubted ||= guardsOf(sim, 'pve1').some((code) => code === 'split-brain-risk' || code === 'peers-see-it')
    demand(sim, sim.isOn('strip', 0), 'while a node with quorum reports that it is a member nothing is cut')
  }
  demand(sim, doubted, 'the contradiction is reported')
  sim.peerLies.length = 0
  demandCut(sim, 0, 'once all agree it is cycled')
}

/** A link is cut in one direction, so pve2 no longer sees pve1 but pve3 still does. */
function oneWay(under: Under): void {
  const sim = three(under, { guests: [] })
  sim.applyAction({ kind: 'partition-from', host: 'pve2', from: 'pve1' })
  sim.runFor(20 * SECOND)
  hide(sim, 'pve1')
  let held = false
  for (let round = 0; round < 36; round += 1) {
    sim.runFor(10 * SECOND)
    held ||= guardsOf(sim, 'pve1').some((code) => code === 'split-brain-risk' || code === 'peers-see-it')
    demand(sim, sim.isOn('strip', 0), 'one node with quorum that sees it is enough')
  }
  demand(sim, held, 'it is held')
}

function unresponsiveEndpoints(under: Under): void {
  const sim = three(under, QUIET)
  // Every API stops responding at once, so a minute later the last view is stale.
  sim.applyAction({ kind: 'wedge', host: 'pve2' })
  sim.applyAction({ kind: 'wedge', host: 'pve3' })
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  for (let round = 0; round < 36; round += 1) {
    sim.runFor(10 * SECOND)
    demand(sim, sim.isOn('strip', 0), 'without a fresh view nothing is cut')
  }
  demand(sim, guardsOf(sim, 'pve1').includes('peers-unknown'), 'it is reported')
}

function stoppedOnPurpose(under: Under): void {
  const sim = site(under, withCluster(fullSite()))
  sim.applyAction({ kind: 'shutdown', host: 'pve2' })
  sim.runFor(15 * MINUTE)
  demand(sim, sim.isOn('strip', 1), 'what was shut down cleanly is left alone')
  demand(sim, guardsOf(sim, 'pve2').includes('shut-down'), 'it is reported why')
  sim.applyAction({ kind: 'press-power-button', host: 'pve2' })
  sim.runFor(5 * MINUTE)
  sim.applyAction({ kind: 'hang', host: 'pve2' })
  demandCut(sim, 1, 'when it is back and hangs it is cycled')
}

function storageGone(under: Under): void {
  const sim = site(under, withCluster(fullSite()))
  sim.applyAction({ kind: 'hang', host: 'nas' })
  sim.runFor(MINUTE)
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  demandHeld(sim, 'pve1', 0, 'storage-hold')
  sim.applyAction({ kind: 'heal', host: 'nas' })
  demandCut(sim, 0, 'with its storage back it is cycled')
}

/** A shared storage that a node serves itself fails with that node, and comes back with it. */
function serverOfStorageHangs(under: Under): void {
  const sim = three(under, { storages: [{ name: 'local' }, { name: 'shared', shared: true, serverHost: 'pve3' }] })
  sim.applyAction({ kind: 'hang', host: 'pve3' })
  demandCut(sim, 2, 'what waits for its own return is not waited for')
}

const of = (...hosts: string[]) => ({ nodes: hosts.map((host) => ({ host })) })

/** No other node can report on the host, either before or after a restart of the watchdog. */
function aloneAndHung(under: Under): void {
  const sim = three(under, { ...QUIET, ...of('pve1'), standalone: true })
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  // Without a missed check, the next process could not tell this hang from a shutdown.
  sim.runFor(0.75 * MINUTE)
  sim.crash()
  sim.runFor(MINUTE)
  sim.start()
  demandCut(sim, 0, 'the only node is cycled', 6 * MINUTE)
}

/** Only the return of the hung node restores quorum. */
function oneOfTwo(under: Under): void {
  const sim = three(under, { ...QUIET, ...of('pve1', 'pve2') })
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  demandCut(sim, 0, 'the word of the survivor is enough')
  wait(sim, 20 * MINUTE, 'there is quorum again', () => nodeOf(sim, 'pve2')?.quorate === true)
  sim.applyAction({ kind: 'shutdown', host: 'pve1' })
  demandHeld(sim, 'pve1', 0, 'shut-down', 20 * MINUTE)
}

/**
 * The responsive node has lost its peer and the QDevice. The peer has quorum, but the watchdog cannot see it either.
 */
function oneOfTwoWithQuorum(under: Under): void {
  const sim = three(under, { guests: [], ...of('pve1', 'pve2') })
  sim.applyAction({ kind: 'partition', host: 'pve2' })
  hide(sim, 'pve1')
  demandHeld(sim, 'pve1', 0, 'peers-unknown', 20 * MINUTE)
}

function withoutItsQdevice(under: Under): void {
  const sim = three(under, { guests: [], ...of('pve1', 'pve2') })
  sim.applyAction({ kind: 'qdevice-down' })
  sim.runFor(5 * MINUTE)
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  demandCut(sim, 0, 'a QDevice that both had lost votes for nobody')
}

/** The third node has long been off, so it cannot be part of a quorum. */
function thirdIsOff(under: Under): void {
  const sim = three(under, QUIET)
  sim.applyAction({ kind: 'shutdown', host: 'pve3' })
  sim.runFor(20 * MINUTE)
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  demandCut(sim, 0, 'of the two that are left the survivor’s word is enough')
}

/** Two of three nodes may have quorum even though neither the watchdog nor the third node can see them. */
function twoOfThree(under: Under): void {
  const sim = three(under, QUIET)
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  sim.applyAction({ kind: 'hang', host: 'pve2' })
  demandHeld(sim, 'pve1', 0, 'peers-unknown', 50 * MINUTE)
}

/** With this policy the LRM enters maintenance by itself, and the manager reports that until the node is back. */
function rebootHangs(under: Under): void {
  const sim = three(under, { shutdownPolicy: 'migrate' })
  sim.applyAction({ kind: 'break-boot', host: 'pve2', bootCount: 1 })
  sim.applyAction({ kind: 'reboot', host: 'pve2' })
  demandHeld(sim, 'pve2', 1, 'rebooting', 8 * MINUTE)
  demandCut(sim, 1, 'a reboot that hangs is cycled after its boot grace', 8 * MINUTE)
}

function inMaintenance(under: Under): void {
  const sim = three(under)
  sim.applyAction({ kind: 'node-maintenance', host: 'pve2' })
  sim.runFor(MINUTE)
  sim.applyAction({ kind: 'hang', host: 'pve2' })
  demandHeld(sim, 'pve2', 1, 'maintenance', 40 * MINUTE)
}

export const clusterScenarios: readonly Scenario[] = [
  {
    name: 'cluster: a hung node that serves the shared storage is cycled without waiting for that storage',
    run: serverOfStorageHangs,
  },
  { name: 'cluster: the only node is cycled when it hangs', run: aloneAndHung },
  { name: 'cluster: one of two nodes that hangs is cycled on the survivor’s view', run: oneOfTwo },
  { name: 'cluster: one of two nodes is not cut while it may have quorum with the QDevice', run: oneOfTwoWithQuorum },
  {
    name: 'cluster: one of two nodes that hangs is cycled if both had lost the QDevice before',
    run: withoutItsQdevice,
  },
  {
    name: 'cluster: a hung node is cycled on the survivor’s view if the third node has long been off',
    run: thirdIsOff,
  },
  { name: 'cluster: two of three nodes that hang are not cut, because they may still have quorum', run: twoOfThree },
  { name: 'cluster: a reboot with the policy to migrate that hangs is cycled after its boot grace', run: rebootHangs },
  { name: 'cluster: a node that a person put into maintenance is not cut', run: inMaintenance },
  { name: 'cluster: a node that fenced itself and hangs in its boot is recovered', run: cutOffAndHung },
  { name: 'cluster: the fence of a hung node does not hold its own cycle', run: hungAndFenced },
  { name: 'cluster: a node that its peers still see is not cut, and finally counts as wedged', run: seenByPeers },
  { name: 'cluster: the view of a node without quorum is not trusted', run: noQuorumNoWord },
  { name: 'cluster: nothing is cut if no node has quorum', run: nobodyHasQuorum },
  { name: 'cluster: a stale view from one node holds the cycle until all nodes agree', run: staleWords },
  { name: 'cluster: a node is not cut while one peer with quorum still sees it', run: oneWay },
  { name: 'cluster: nothing is cut while all endpoints are unresponsive', run: unresponsiveEndpoints },
  { name: 'cluster: a node that was shut down cleanly is left alone', run: stoppedOnPurpose },
  { name: 'cluster: a shared storage that is unavailable holds the cycle until it is back', run: storageGone },
]
