import { describe, expect, test } from 'vitest'
import type { HoldTarget } from '../src/core/actions/hold-rules.ts'
import { type ActionPurpose, HOLD_REASONS, HOLD_RULES_BY_PURPOSE, listActiveHolds } from '../src/core/actions/holds.ts'
import { decide } from '../src/core/decide.ts'
import { decideWithMultipleInstances } from '../src/core/pair/decide.ts'
import { createRequest } from '../src/core/power/requests.ts'
import { Draft } from '../src/core/state/draft.ts'
import type { PowerRequest } from '../src/core/state/features/power.ts'
import type { PowerOutage } from '../src/core/state/features/ups.ts'
import type { OperatorRequest, State } from '../src/core/state/types.ts'
import { NOON } from './faces/clock.ts'
import { healthySiteState } from './faces/situation.ts'
import { onBattery, outageOf, UPS } from './faces/ups-situation.ts'

const PURPOSES = Object.keys(HOLD_RULES_BY_PURPOSE) as ActionPurpose[]
const PVE2: HoldTarget = { cluster: 'home', node: 'pve2', host: 'pve2' }

function edited(change: (draft: Draft) => void, state = healthySiteState()): State {
  const draft = new Draft(state, NOON)
  change(draft)
  return draft.state
}

const ordered = (order: OperatorRequest) => decide(healthySiteState(), { kind: 'operator', order }, NOON).state
const paused = (target: string) => ordered({ order: 'pause', target, by: 'anna', reason: 'a test' })
const requested = (fields: Pick<PowerRequest, 'target' | 'purpose' | 'goal' | 'blocks'>) =>
  edited((draft) => createRequest(draft, { ...fields, by: 'anna', reason: 'a test', until: 'release' }))
const updated = (target: string) => requested({ target, purpose: 'update', goal: 'hands-off', blocks: ['recovery'] })
const inDryRun = (state: State): State => ({ ...state, policy: { ...state.policy, mode: 'dry-run' } })

function installing(run: object = {}): State {
  const hosts = [{ host: 'pve2', upgrade: { state: 'running' } }]
  return healthySiteState({ updateRuns: { run: { kind: 'update', hosts, ...run } } as unknown as State['updateRuns'] })
}

function onMainsAgain(outage: PowerOutage): State {
  const state = onBattery(healthySiteState())
  const rack = { ...state.upsUnits.rack!, supply: 'mains' as const }
  return { ...state, upsUnits: { rack }, powerOutages: { [outage.id]: { ...outage, phase: 'returning' } } }
}

function follower(): State {
  const policy = { witnesses: 0, aloneForMs: 0, whenAlone: 'act' } as const
  const pair = { role: 'follower', refusal: 'b leads.', policy, vantages: {} } as const
  return decideWithMultipleInstances(healthySiteState(), { kind: 'pair', pair }, NOON).state
}

type Expected = Partial<Record<ActionPurpose, string>>
const all = (code: string, ...purposes: ActionPurpose[]): Expected =>
  Object.fromEntries(purposes.map((purpose) => [purpose, code]))
const allBut = (code: string, ...free: ActionPurpose[]) => all(code, ...PURPOSES.filter((one) => !free.includes(one)))

const GUESTS = ['guest-recovery', 'missed-start', 'guest-repair', 'service-repair'] as const
const STEPS = ['update', 'update-take-out', 'load-test'] as const
const CYCLES = ['switch-recovery', 'switch-update'] as const
const PAUSED = all(
  'paused',
  ...CYCLES,
  'switch-ups',
  ...STEPS,
  'proof-order',
  ...GUESTS,
  'late-start',
  'guest-remedy',
  'patching',
)
const DRY_RUN = allBut(
  'dry-run',
  'switch-operator',
  'load-test',
  'guest-order',
  'late-start',
  'disarm',
  'arm-ha',
  'ha-enable',
  'reboot-stop',
  'order',
)
const POWER_FAILURE = {
  ...all('ups-on-battery', ...STEPS, 'update-undo'),
  ...all(
    'power-failure',
    ...GUESTS,
    'guest-order',
    'late-start',
    'guest-remedy',
    'patching',
    'proof-order',
    'load-test',
    'drain',
  ),
}
const ON_BATTERY = { ...POWER_FAILURE, ...all('ups-on-battery', ...CYCLES, 'switch-ups') }
const diskFull = () => edited((draft) => draft.updateProbeRound({ storeOk: false }))

/** A purpose that a situation does not name must be free to act in it. */
const SITUATIONS: [string, () => State, Expected, HoldTarget?][] = [
  ['everything is healthy', healthySiteState, {}],
  ['another instance leads', follower, allBut('not-leader', 'patching')],
  [
    'the disk is full',
    diskFull,
    allBut(
      'store-unavailable',
      'power-stage',
      'power-failure',
      'missed-start',
      'ha-enable',
      'reboot-stop',
      'guest-order',
      'late-start',
      'patching',
      'arm-ha',
      'order',
    ),
  ],
  ['the disk has filled up since the action was stored', diskFull, {}, { ...PVE2, isCommitted: true }],
  ['all hosts are paused', () => paused('*'), PAUSED],
  ['the host is paused', () => paused('pve2'), PAUSED],
  ['another host is paused', () => paused('pve3'), {}],
  [
    'the guest is paused as a host',
    () => paused('pve3'),
    all('paused', ...STEPS, 'proof-order', ...GUESTS, 'late-start', 'guest-remedy', 'patching'),
    { ...PVE2, guestHost: 'pve3' },
  ],
  [
    'the node has no host, and an unmatched host is paused',
    () => {
      const feeds = { key: 'feeds', peers: { home: { unmatched: { pve3: 'Set its node.' } } } }
      return { ...paused('pve3'), feeds: { feeds } as unknown as State['feeds'] }
    },
    all('paused', ...STEPS, 'proof-order', ...GUESTS, 'late-start', 'guest-remedy', 'patching'),
    { node: 'unknown' },
  ],
  [
    'the host is in maintenance',
    () => ordered({ order: 'maintenance', host: 'pve2', forMs: 60_000, by: 'anna', reason: 'a disk' }),
    { ...PAUSED, ...all('maintenance', ...CYCLES, 'switch-ups') },
  ],
  [
    'the host is being updated',
    () => updated('pve2'),
    {
      ...all('updating', 'switch-recovery', 'guest-order', 'late-start', 'guest-remedy', 'patching'),
      ...all('paused', ...GUESTS),
    },
  ],
  ['another host is being updated', () => updated('pve3'), { patching: 'updating' }],
  ['the host installs packages', installing, all('updating', 'switch-recovery', 'switch-operator')],
  [
    'the host installs packages for a paused update',
    () => installing({ paused: {} }),
    { 'switch-recovery': 'updating' },
  ],
  [
    'a person has turned the host off',
    () => requested({ target: 'pve2', purpose: 'operator', goal: 'off', blocks: ['recovery'] }),
    all('paused', ...GUESTS),
  ],
  [
    'the power failure plan has a lease on the host',
    () => requested({ target: 'pve2', purpose: 'ups', goal: 'hands-off', blocks: ['recovery', 'update'] }),
    all('paused', ...STEPS, 'drain', 'proof-order', ...GUESTS, 'patching'),
  ],
  [
    'guests are being patched',
    healthySiteState,
    all(
      'guest-patching',
      'guest-recovery',
      'guest-repair',
      'guest-order',
      'late-start',
      'guest-remedy',
      'update-take-out',
    ),
    { ...PVE2, patching: true },
  ],
  ['mains has only just failed', () => ({ ...onBattery(healthySiteState()), powerOutages: {} }), ON_BATTERY],
  ['the plan shuts hosts down', () => onBattery(healthySiteState()), { ...ON_BATTERY, 'arm-ha': 'power-failure' }],
  [
    'mains has returned and the host is still off',
    () => onMainsAgain(outageOf({ step: 'off' })),
    { ...POWER_FAILURE, ...all('ups-on-battery', ...CYCLES), 'arm-ha': 'power-failure' },
  ],
  [
    'mains has returned and the host is back',
    () => onMainsAgain(outageOf({ step: 'on' })),
    { ...all('ups-on-battery', ...STEPS, 'update-undo'), ...all('power-failure', 'proof-order', 'load-test', 'drain') },
  ],
  [
    'mains has returned in a power failure that began in dry-run',
    () => onMainsAgain({ ...outageOf({}), dryRun: true }),
    { 'power-failure': 'dry-run' },
  ],
  [
    'the UPS has never responded',
    () => healthySiteState({ policy: { ...healthySiteState().policy, ups: UPS } }),
    all('ups-unknown', ...CYCLES, 'update-take-out'),
  ],
  ['the mode is dry-run', () => inDryRun(healthySiteState()), DRY_RUN],
  [
    'dry-run is forced',
    () => edited((draft) => draft.updateMeta({ forcedDryRun: 'The state was lost.' })),
    { ...DRY_RUN, 'power-stage': undefined, 'power-failure': undefined },
  ],
]

describe.each(SITUATIONS)('if %s', (_, stateOf, expected, target = PVE2) => {
  test('exactly the expected purposes are held, each with its code', () => {
    const state = stateOf()
    const held = PURPOSES.flatMap((purpose) => {
      const codes = listActiveHolds(state, purpose, target, NOON).map(({ code }) => code)
      return codes.length === 0 ? [] : [[purpose, codes.join()]]
    })
    expect(Object.fromEntries(held)).toEqual(expected)
  })
})

test('every rule in every cell of the table of holds applies in at least one situation', () => {
  const scenes = SITUATIONS.map(([, stateOf, , target = PVE2]) => ({ state: stateOf(), target }))
  const untested = PURPOSES.flatMap((purpose) =>
    HOLD_REASONS.flatMap((reason) =>
      [...HOLD_RULES_BY_PURPOSE[purpose][reason]]
        .filter(({ check }) => scenes.every(({ state, target }) => check(state, target, NOON) === undefined))
        .map(({ code }) => `${purpose}, ${reason}: ${code}`),
    ),
  )
  expect(untested).toEqual([])
})

test('after a switch to dry-run the power failure plan finishes its stage, but begins no other', () => {
  expect(listActiveHolds(inDryRun(onBattery(healthySiteState())), 'power-stage', PVE2, NOON)).toMatchObject([
    { code: 'dry-run' },
  ])
  expect(listActiveHolds(inDryRun(onBattery(healthySiteState())), 'power-failure', PVE2, NOON)).toEqual([])
})

test('an update stops for dry-run, and waits for a pause', () => {
  const holds = listActiveHolds(inDryRun(paused('*')), 'update', PVE2, NOON)
  expect(holds.map(({ code, lasting }) => [code, lasting])).toEqual([
    ['paused', undefined],
    ['dry-run', true],
  ])
})
