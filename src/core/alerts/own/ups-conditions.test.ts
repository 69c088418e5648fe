import { describe, expect, test } from 'vitest'
import { HOUR, MINUTE, SECOND } from '../../../../test/faces/clock.ts'
import { outageOf, UPS } from '../../../../test/faces/ups-situation.ts'
import { type Example, playExample } from '../../../../test/own-alerts/example.ts'
import { type Announced, Rig } from '../../../../test/own-alerts/rig.ts'
import type { HostProgress } from '../../state/features/ups.ts'
import type { PowerPlanCluster, UpsReading } from '../../state/features/ups-observation.ts'
import { recordUpsReadings, reportUpsProblems } from '../../ups/battery/units.ts'
import { stepPowerFailurePlan } from '../../ups/step.ts'
import { POWER_ALERTS } from './ups-conditions.ts'

/** The UPS counts as dead only after a longer time than any of these tests waits. */
const PLAN = { ...UPS, units: [{ name: 'rack', deadMs: HOUR }] }

/** Adds a UPS to the policy. */
function withUps(rig: Rig): Rig {
  rig.state = { ...rig.state, policy: { ...rig.state.policy, ups: PLAN } }
  return rig
}

function read(rig: Rig, part: Partial<UpsReading>): Announced {
  const reading = { ups: 'rack', at: rig.now, hearing: 'heard', connection: 1, status: ['OL'], ...part } as const
  return withUps(rig).change((draft) => recordUpsReadings(draft, [reading as UpsReading]))
}

/** Reports the state of the cluster, which triggers an evaluation of the plan. */
function show(rig: Rig, part: Partial<PowerPlanCluster> = {}): Announced {
  const site: PowerPlanCluster = {
    cluster: 'home',
    at: rig.now,
    trusted: true,
    nodes: ['pve1', 'pve2', 'pve3'].map((node) => ({ node, host: node, online: true, votes: 1 })),
    guests: [],
    ha: { quiet: true, way: 'disarm', services: [] },
    ceph: false,
    replication: [],
    ...part,
  }
  return withUps(rig).change((draft) => draft.put('powerSites', 'home', site))
}

function returning(rig: Rig, notBackReported: boolean): Announced {
  const row = { ...outageOf({}), phase: 'returning' as const, notBackReported }
  const code = notBackReported ? 'power-return-stuck' : 'power-outage-over'
  return withUps(rig).change((draft) => {
    draft.put('powerOutages', 'outage-1', notBackReported ? row : { ...row, phase: 'over' })
    draft.report(code, `As ${code} says.`)
  })
}

function outage(rig: Rig, host: Partial<HostProgress>): Announced {
  const row = outageOf({ ...host, since: rig.now })
  const code = host.step === 'not-off' ? 'power-node-not-off' : host.step === 'off' ? 'power-node-off' : undefined
  return withUps(rig).change((draft) => {
    draft.put('powerOutages', 'outage-1', row)
    if (code !== undefined) draft.report(code, `As ${code} says.`, { host: 'pve2' })
  })
}

const ups = { ups: 'rack' }
const host = { host: 'pve2', cluster: 'home' }
const onBattery = { status: ['OB', 'DISCHRG'], chargePercent: 93, runtimeMs: 40 * MINUTE }
const lacks = [{ for: 'guests', sentence: 'the API token lacks VM.PowerMgmt on /vms' }] as const

const EXAMPLES: readonly Example[] = [
  {
    name: 'UpsOnBattery',
    labels: ups,
    begin: (rig) => read(rig, onBattery),
    why: 'It powers pve1, pve2 and pve3. The battery has 93 % charge and 40 min of estimated runtime left.',
    end: (rig) => read(rig, {}),
    over: 'UPS rack is on mains again.',
  },
  {
    name: 'UpsLowBattery',
    labels: ups,
    begin: (rig) => read(rig, { ...onBattery, status: ['OB', 'LB'], chargePercent: 9 }),
    why: 'The battery has 9 % charge',
    end: (rig) => read(rig, {}),
    over: 'The battery of UPS rack is no longer low.',
  },
  {
    name: 'UpsNotHeard',
    labels: ups,
    begin(rig) {
      read(rig, onBattery)
      rig.pass(HOUR + 10 * MINUTE)
      return read(rig, { hearing: 'stale', status: [], sentence: 'The driver stands still.' })
    },
    why: 'The driver stands still. It was on battery when it last responded, so the watchdog assumes that it still is.',
    end: (rig) => read(rig, {}),
    over: 'UPS rack is responding again.',
  },
  {
    name: 'UpsLoginRefused',
    labels: ups,
    begin: (rig) => read(rig, { loginRefused: 'upsd at nut:3493 refuses the password.' }),
    why: 'upsd at nut:3493 refuses the password. The NUT primary does not know about the hosts',
    end: (rig) => read(rig, {}),
    over: 'The watchdog is now logged in to UPS rack.',
  },
  {
    name: 'UpsReplaceBattery',
    labels: ups,
    begin: (rig) => read(rig, { status: ['OL', 'RB'] }),
    why: 'It needs a new battery. Its status is OL RB.',
    end: (rig) => read(rig, {}),
    over: 'The UPS no longer reports a worn battery.',
  },
  {
    name: 'UpsOverload',
    labels: ups,
    begin: (rig) => read(rig, { status: ['OL', 'OVER'] }),
    why: 'It is overloaded. Its status is OL OVER.',
    end: (rig) => read(rig, {}),
    over: 'The UPS is no longer overloaded.',
  },
  {
    name: 'UpsBypass',
    labels: ups,
    begin: (rig) => read(rig, { status: ['BYPASS'] }),
    why: 'It is on bypass: its hosts would lose power immediately in a power failure. Its status is BYPASS.',
    end: (rig) => read(rig, {}),
    over: 'The UPS is no longer on bypass.',
  },
  {
    name: 'UpsOff',
    labels: ups,
    begin: (rig) => read(rig, { status: ['OFF'] }),
    why: 'It reports that its output is off. Its status is OFF.',
    end: (rig) => read(rig, {}),
    over: 'The UPS no longer reports that it is off.',
  },
  {
    name: 'UpsAlarm',
    labels: ups,
    begin: (rig) => read(rig, { status: ['ALARM', 'OL'], alarm: 'No battery installed!' }),
    why: 'It has an alarm: No battery installed. Its status is ALARM OL.',
    end: (rig) => read(rig, {}),
    over: 'The UPS alarm has cleared.',
  },
  {
    name: 'UpsTestFailed',
    labels: ups,
    begin: (rig) => read(rig, { testFailed: 'Done and error' }),
    why: 'It failed its last self-test: Done and error. Its status is OL.',
    end: (rig) => read(rig, {}),
    over: 'The UPS no longer reports a failed self-test.',
  },
  {
    name: 'UpsBudgetTooSmall',
    labels: ups,
    begin(rig) {
      read(rig, { runtimeMs: 3 * MINUTE })
      return show(rig)
    },
    why: 'UPS rack has 3 min of runtime, but shutting down its hosts takes 4 min 30 s plus a margin of 2 min',
    end(rig) {
      read(rig, { runtimeMs: 30 * MINUTE })
      return show(rig)
    },
    over: 'UPS rack now has enough runtime for the power failure plan.',
  },
  {
    name: 'PowerPlanImpossible',
    labels: {},
    begin: (rig) => show(rig, { lacks }),
    why: 'If the power of cluster home fails, guests cannot be shut down before their node (the API token lacks VM.PowerMgmt on /vms).',
    end: (rig) => show(rig, { lacks: [] }),
    over: 'The power failure plan can be carried out again.',
  },
  {
    name: 'PowerNodeNotOff',
    labels: host,
    begin: (rig) => outage(rig, { step: 'not-off' }),
    why: 'As power-node-not-off says.',
    end: (rig) => outage(rig, { step: 'off' }),
    over: 'As power-node-off says.',
  },
  {
    name: 'PowerReturnStuck',
    labels: {},
    begin: (rig) => returning(rig, true),
    why: 'As power-return-stuck says.',
    end: (rig) => returning(rig, false),
    over: 'As power-outage-over says.',
  },
  {
    name: 'PowerHostNotBack',
    labels: host,
    begin: (rig) => outage(rig, { step: 'starting', lateReported: true }),
    why: 'All attempts to start the host have failed.',
    end: (rig) => outage(rig, { step: 'on' }),
    over: 'The normal recovery rules now apply to pve2.',
  },
]

describe('each alert about power', () => {
  test('every power alert has an example', () => {
    expect(EXAMPLES.map(({ name }) => name).sort()).toEqual(
      Object.entries(POWER_ALERTS)
        .flatMap(([name, { kind }]) => (kind === 'condition' ? [name] : []))
        .sort(),
    )
  })

  test.each(EXAMPLES)('$name fires after its delay with the expected text, and resolves', (example) => {
    playExample(example)
  })
})

describe('alerts about power', () => {
  test('a brief switch to battery raises no alert', () => {
    const rig = new Rig()
    read(rig, onBattery)
    rig.pass(20 * SECOND)
    expect(read(rig, {}).words).toEqual([])
    rig.pass(MINUTE)
    expect(read(rig, {}).words).toEqual([])
  })

  test('the alarm of a UPS is an event at once, and an alert after five minutes', () => {
    const rig = new Rig()
    const alarm = { status: ['ALARM', 'OL'] }
    read(rig, alarm)
    rig.change((draft) => {
      reportUpsProblems(draft, PLAN)
      expect(draft.events.map(({ code }) => code)).toEqual(['ups-alarm'])
    })
    rig.pass(5 * MINUTE - SECOND)
    expect(read(rig, alarm).words).toEqual([])
    rig.pass(SECOND)
    expect(read(rig, alarm).words).toEqual(['UpsAlarm firing'])
  })

  test('a UPS that stops responding while on battery still counts as on battery', () => {
    const rig = new Rig()
    read(rig, onBattery)
    rig.pass(MINUTE)
    expect(read(rig, onBattery).words).toEqual(['UpsOnBattery firing'])
    expect(read(rig, { hearing: 'unreachable', status: [] }).words).toEqual([])
    rig.pass(10 * MINUTE)
    expect(read(rig, { hearing: 'unreachable', status: [] }).words).toEqual([])
  })

  test('OFF and BYPASS raise no extra alert on battery, and a UPS that is off is not reported as unresponsive', () => {
    const rig = new Rig()
    read(rig, { status: ['OB', 'OFF', 'BYPASS'] })
    rig.pass(MINUTE)
    expect(rig.change().words).toEqual(['UpsOnBattery firing'])
    const other = new Rig()
    read(other, {})
    other.pass(2 * HOUR)
    read(other, { status: ['OFF'] })
    other.pass(MINUTE)
    expect(read(other, { status: ['OFF'] }).words).toEqual(['UpsOff firing'])
  })

  test('the alerts of a UPS resolve when it is removed from the configuration', () => {
    const rig = new Rig()
    read(rig, { status: ['OL', 'OVER'] })
    rig.pass(MINUTE)
    expect(rig.change().words).toEqual(['UpsOverload firing'])
    expect(rig.reload({ ups: { ...PLAN, units: [] } }).words).toEqual(['UpsOverload resolved'])
  })

  test('no power alerts are created if no UPS is configured', () => {
    const rig = new Rig()
    expect(rig.change((draft) => stepPowerFailurePlan(draft, { kind: 'wake' })).all).toEqual([])
    expect(rig.state.alerts).toEqual({})
  })
})

test('the alert about a small battery does not flap while the runtime stays close to what the plan needs', () => {
  const rig = new Rig()
  const wordsAt = (runtimeMs: number) =>
    [0, 6 * MINUTE].flatMap((ms) => {
      rig.pass(ms)
      return [...read(rig, { runtimeMs }).words, ...show(rig).words]
    })
  expect([380, 400, 380, 480].map((seconds) => wordsAt(seconds * SECOND))).toEqual([
    ['UpsBudgetTooSmall firing'],
    [],
    [],
    ['UpsBudgetTooSmall resolved'],
  ])
})
