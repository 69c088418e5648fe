import { expect, test } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import type { RebootCause } from '../reboots/types.ts'
import { Draft } from '../state/draft.ts'
import type { State } from '../state/types.ts'
import { addMs, MINUTE_MS } from '../time.ts'
import { describeBlackout, wasBootAfterBlackout } from './blackout.ts'

/** The numbers are minutes before the boot of pve2. */
type Situation = {
  readonly otherBoot?: number
  readonly ownBoot?: number
  readonly outletOn?: number
  readonly mainsBack?: number
  readonly lastReply?: number
  readonly cycleEnd?: number
  readonly recovery?: number
  readonly runsOn?: string
  readonly cause?: RebootCause
}

const before = (minutes?: number) => (minutes === undefined ? undefined : addMs(NOON, -minutes * MINUTE_MS))

function build({ ownBoot, outletOn, mainsBack, lastReply, cycleEnd, recovery, runsOn }: Situation): State {
  const site = healthySiteState()
  const hosts = site.policy.hosts.map((host) => ({ ...host, runsHere: host.name === runsOn }))
  const { device, outlet } = hosts[1]!.levels[0]![0]!
  const draft = new Draft({ ...site, feeds: {}, policy: { ...site.policy, hosts } }, NOON)
  draft.updateMeta({ rebootedAt: before(ownBoot), lastCycleEndedAt: before(cycleEnd) })
  const reading = { state: 'on', at: NOON, onForMs: outletOn && outletOn * MINUTE_MS } as const
  draft.put('liveDevices', device, { ...site.liveDevices[device]!, readings: { [outlet]: reading } })
  draft.put('liveHosts', 'pve2', { ...site.liveHosts.pve2!, silentAfter: before(lastReply) })
  const ups = { unit: 'rack', supply: 'mains', since: NOON, lastReplyAt: NOON, low: false, fsd: 'none' } as const
  draft.put('upsUnits', 'rack', { ...ups, restoredAt: before(mainsBack) })
  const outage = { id: 'outage-1', startedAt: NOON, verdict: 'down', cycles: 1, wouldCycles: 0 } as const
  draft.updateHostRecord('pve2', { outage: { ...outage, onAt: before(recovery) } })
  return draft.state
}

test.each<[string, boolean, Situation]>([
  ['nothing else happened', false, {}],
  ['a UPS had just got mains back', true, { mainsBack: 1 }],
  ['a UPS got mains back an hour earlier', false, { mainsBack: 60 }],
  ['its outlet had just got power', true, { outletOn: 1 }],
  ['its outlet got power, and its firmware is slow', true, { outletOn: 8, lastReply: 9 }],
  ['it had replied since its outlet got power', false, { outletOn: 4, lastReply: 1 }],
  ['an operator had it power-cycled', false, { outletOn: 1, cycleEnd: 0.5 }],
  ['it was power-cycled along with another node', false, { otherBoot: 1, recovery: 1 }],
  ['its cause is a power cycle', false, { outletOn: 1, cause: 'own-cycle' }],
  ['it panicked, and its peer fenced itself', false, { otherBoot: -1, cause: 'panic' }],
  ['its cause is a loss of power', true, { cause: 'power-loss' }],
  ['another node booted just after it', true, { otherBoot: -2 }],
  ['another node booted four minutes earlier', false, { otherBoot: 4 }],
  ['another node booted too, but its outlet kept its power', false, { otherBoot: 1, outletOn: 600 }],
  ['a watchdog machine outside the nodes booted too', true, { ownBoot: 0.5 }],
  ['the watchdog booted with it, and runs on it', false, { ownBoot: 0, runsOn: 'pve2' }],
  ['the watchdog’s guest booted on another node', false, { ownBoot: -2, runsOn: 'pve1' }],
])('a node boots, and %s (blackout: %s)', (_, expected, situation) => {
  const otherBoots = [before(situation.otherBoot ?? 600)!]
  const boot = { cluster: 'main', host: 'pve2', at: NOON, otherBoots, cause: situation.cause }
  expect(wasBootAfterBlackout(build(situation), boot, addMs(NOON, 5 * MINUTE_MS))).toBe(expected)
})

test.each<[string, string | undefined, Situation, number[]]>([
  ['two quicker nodes booted together', 'Two nodes', { lastReply: 10 }, [5, 5]],
  ['two quicker nodes booted together after an hour', 'Two nodes', { lastReply: 60 }, [6, 6]],
  ['two other nodes booted at different times', undefined, { lastReply: 12 }, [5, 10]],
  ['its outlet got power long before its owner started it', 'Its outlet', { lastReply: 90, outletOn: 60 }, []],
  ['a UPS bridged a flicker long before its owner reset it', undefined, { lastReply: 90, mainsBack: 60 }, []],
])('a node was down, and %s (sign: %s)', (_, expected, situation, peerBoots) => {
  const peerBootsMs = peerBoots.map((minutes) => before(minutes)!.wallMs)
  const window = { fromMs: before(situation.lastReply)!.wallMs, untilMs: NOON.wallMs, peerBootsMs }
  expect(describeBlackout(build(situation), 'pve2', window, NOON)?.slice(0, expected?.length)).toBe(expected)
})

test('the boot of a watchdog that may run on the node is no sign of a blackout', () => {
  const services = [{ kind: 'watchdog', providers: [], unknownHosts: ['pve2'] }]
  const state = { ...build({ ownBoot: 0.5 }), dependencies: { site: { services } } } as never
  expect(wasBootAfterBlackout(state, { cluster: 'main', host: 'pve2', at: NOON, otherBoots: [] }, NOON)).toBe(false)
})
