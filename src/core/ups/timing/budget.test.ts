import { expect, it } from 'vitest'
import { collectGarbage } from '../../../../bench/gc.ts'
import type { NightOptions } from '../../../../test/sim/power/power-night.ts'
import { haTwo, MINUTE, night, three } from '../../../../test/sim/power/story.ts'
import { findShutdownTask } from '../../cluster/guest-tasks.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/lrm.ts'
import { Draft } from '../../state/draft.ts'
import type { PowerPlanCluster } from '../../state/features/ups-observation.ts'
import type { State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { withLastKnownRunningGuests } from '../guests/progress.ts'
import { recordClusterGuests } from '../guests/stop.ts'
import { OutageEditor } from '../outage-editor.ts'
import { computeBatteryBudget, estimateHostShutdown } from './budget.ts'
import { nodeDurationKey, recordDuration } from './measured-durations.ts'

const needMs = (batteryS: number, haMethod: 'disarm' | 'ignore', more: Partial<NightOptions> = {}) => {
  const { state, policy } = night({ world: { ...haTwo, batteryS, haMethod }, ...more })
  return computeBatteryBudget(state, policy.ups as UpsPolicy, 'rack')?.requiredMs ?? 0
}

it('an HA that can only ignore its services adds ten minutes if a stage has to wait for it', () => {
  const disarmed = needMs(120 * MINUTE, 'disarm')
  expect(needMs(120 * MINUTE, 'ignore')).toBe(disarmed + LRM_IDLE_MS)
  const stages = [{ name: 'all', afterMs: 60_000, shedTags: [], hosts: ['pve1', 'pve2'] }]
  expect(needMs(120 * MINUTE, 'ignore', { ups: { stages } })).toBe(needMs(120 * MINUTE, 'disarm', { ups: { stages } }))
})

it('a battery that cannot cover the LRM wait is not too small, because the nodes shut down together', () => {
  expect(needMs(15 * MINUTE, 'ignore')).toBe(needMs(15 * MINUTE, 'disarm'))
})

it('estimates cached for one cluster report are freed when the next poll replaces it', async () => {
  const { state, policy } = night({ world: haTwo })
  const report = () =>
    estimateHostShutdown({ ...state, powerSites: { ...state.powerSites } }, policy.ups, policy.ups.hosts[0])
  const first = new WeakRef(report())
  report()
  await new Promise(setImmediate)
  collectGarbage()
  expect(first.deref()).toBeUndefined()
  expect(report().host).toBe('pve1')
})

it('a measured duration takes effect at once, even the second time in one decision', () => {
  const { state, policy } = night({ world: haTwo })
  const draft = new Draft(state, state.liveRound.now.at)
  const after = (ms: number) => {
    recordDuration(draft, nodeDurationKey('pve1'), ms)
    return estimateHostShutdown(draft.state, policy.ups, policy.ups.hosts[0]).nodeMs
  }
  expect(after(MINUTE)).toBeLessThan(after(2 * MINUTE))
})

it.each([
  ['containers', ['lxc/1', 'lxc/2', 'lxc/3'], 45, 210],
  ['VMs', ['qemu/1', 'qemu/2'], 90, 225],
  ['more VMs than the deadline allows', ['qemu/1', 'qemu/2', 'qemu/3', 'qemu/4'], 180, 300],
])('unmeasured %s count by their type, and one of them with its timeout', (_title, ids, usualS, reservedS) => {
  const { state, policy } = night({ world: three })
  const ups = { ...policy.ups, guestDownMs: 180_000, guestDeadlineMs: 300_000 }
  const guests = ids.map((guest, order) => ({ guest, order, node: 'pve1', running: true }))
  const estimate = estimateHostShutdown(
    withReport(state, () => ({ guests })),
    ups,
    ups.hosts[0],
  )
  expect(estimate).toMatchObject({ usualGuestsMs: usualS * 1_000, guestsMs: reservedS * 1_000 })
})

it.each([
  ['a container’s shutdown', { type: 'vzshutdown' }, 130],
  ['a failed shutdown', { status: 'VM quit/powerdown failed - got timeout' }, 20],
  ['a running shutdown', { status: undefined, endS: undefined }, 20],
  ['the shutdown of a stopped VM', { endS: 100 }, 20],
  ['a forced stop', { type: 'qmstop' }, 20],
  ['the removal of the guest', { type: 'qmdestroy' }, undefined],
])('the right task is measured after %s', (_title, latest, endS) => {
  const earlier = { id: '100', type: 'qmshutdown', status: 'OK', startS: 10, endS: 20 }
  expect(findShutdownTask([earlier, { ...earlier, startS: 100, endS: 130, ...latest }], 100)?.endS).toBe(endS)
})

/** Returns the state early in a power failure, when the one guest of pve1 is recorded and still runs. */
function beginPowerFailure(): State {
  const site = night({ world: three })
  site.world.mains(false)
  site.run(MINUTE)
  return site.state
}

const mapRows = <Row>(rows: Record<string, Row>, change: (row: Row) => object) =>
  Object.fromEntries(Object.entries(rows).map(([key, row]) => [key, { ...row, ...change(row) }]))
const withReport = (state: State, change: (site: PowerPlanCluster) => object) => ({
  ...state,
  powerSites: mapRows(state.powerSites, (site) => withLastKnownRunningGuests({ ...site, ...change(site) }, state)),
})
const withStatus = (state: State, running: boolean | undefined) =>
  withReport(state, ({ guests }) => ({ guests: guests.map((guest) => ({ ...guest, running })) }))
const withoutQuorum = (state: State) => withReport(state, () => ({ trusted: false, guests: [] }))
const withoutRecords = (state: State) => ({
  ...state,
  powerOutages: mapRows(state.powerOutages, () => ({ guests: {} })),
})
const withoutOutage = (state: State) => ({ ...state, powerOutages: {} })
const withNodesOffline = (state: State) =>
  withReport(withStatus(state, undefined), ({ nodes }) => ({
    nodes: nodes.map((node) => ({ ...node, online: false })),
  }))
const withStoppedRecords = (state: State) => ({
  ...state,
  powerOutages: mapRows(state.powerOutages, ({ guests, startedAt }) => ({
    guests: mapRows(guests, () => ({ step: 'stopped', stoppedAt: startedAt })),
  })),
})
const estimateFirstHost = (state: State) => estimateHostShutdown(state, state.policy.ups, state.policy.ups.hosts[0])

it.each<[string, (state: State) => State]>([
  ['quorum is lost on mains power', (state) => withoutQuorum(withoutOutage(state))],
  ['pvestatd is dead', (state) => withStatus(withoutOutage(state), undefined)],
  ['pvestatd died before quorum was lost', (state) => withoutQuorum(withStatus(withoutRecords(state), undefined))],
  ['its node left the cluster before the power failure', (state) => withNodesOffline(withoutRecords(state))],
  ['the API has not responded since a restart', (state) => ({ ...state, powerSites: {} })],
])('a guest stays in the budget if %s', (_title, change) => {
  const state = beginPowerFailure()
  expect(estimateFirstHost(change(state))).toEqual({ ...estimateFirstHost(state), guests: 1 })
})

it.each<[string, (state: State) => State]>([
  ['it is seen stopped', (state) => withStatus(state, false)],
  ['it had stopped before quorum was lost', (state) => withoutQuorum(withStatus(withoutRecords(state), false))],
  ['its node is off on mains power', (state) => withNodesOffline(withoutOutage(state))],
])('a guest needs no time if %s', (_title, change) => {
  expect(estimateFirstHost(change(beginPowerFailure())).guestsMs).toBe(0)
})

it('without quorum, a guest that the plan has stopped needs no time until its node boots again', () => {
  const before = withoutQuorum(beginPowerFailure())
  const stopped = withStoppedRecords(before)
  const peers = { [stopped.policy.hosts[0].cluster]: { boots: { pve1: { at: stopped.liveRound.now.at } } } }
  const booted = { ...stopped, feeds: { feeds: { peers, peersConfigured: [] } } }
  expect([before, stopped, booted].map((state) => estimateFirstHost(state).guests)).toEqual([1, 0, 1])
})

it('the guests of a cluster that was never read get the longest time, and a host without a cluster gets none', () => {
  const state = { ...withoutRecords(beginPowerFailure()), powerSites: {} }
  const getGuestsMs = (peersConfigured: string[]) =>
    estimateFirstHost({ ...state, feeds: { feeds: { peers: {}, peersConfigured } } }).guestsMs
  expect(getGuestsMs([state.policy.hosts[0].cluster])).toBe(state.policy.ups.guestDeadlineMs)
  expect(getGuestsMs([])).toBe(0)
})

it.each([
  [true, true],
  [undefined, false],
])('quorum is lost after a guest’s status was running: %s (recorded for a restart: %s)', (running, isRecorded) => {
  const state = withoutQuorum(withStatus(withoutRecords(beginPowerFailure()), running))
  const [outage] = Object.values(state.powerOutages)
  const editor = new OutageEditor(new Draft(state, state.liveRound.now.at), state.policy.ups, outage)
  recordClusterGuests(editor, state.policy.hosts[0].cluster)
  expect(Object.keys(editor.outage.guests).length > 0).toBe(isRecorded)
})
