import { describe, expect, test } from 'vitest'
import { POLICY } from '../../../../test/faces/situation.ts'
import { UPS } from '../../../../test/faces/ups-situation.ts'
import { applyChanges } from '../../../../test/support/core/apply-changes.ts'
import { decide } from '../../decide.ts'
import { getPowerSource, upsesInUnknownState } from '../../queries/supply.ts'
import type { UpsReading } from '../../state/features/ups-observation.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../state/initial.ts'
import type { Event, State } from '../../state/types.ts'
import type { UpsHostPolicy } from '../../state/ups-policy.ts'
import type { Instant } from '../../time.ts'

/** The reading that a UPS returns from now on, or `undefined` if it does not respond. */
type Words = (Partial<UpsReading> & { readonly is: string }) | undefined

const SECOND = 1_000
const MINUTE = 60
const FULL = { is: 'OL', chargePercent: 100 }

/** Simulates pve1 on two UPSes, and feeds their readings to the real decision code every second. */
class Site {
  readonly events: Event[] = []
  readonly units: Record<string, Words> = { left: FULL, right: FULL }
  state: State
  #nowS = 0

  constructor(onBatteryWhen: UpsHostPolicy['onBatteryWhen'] = 'all') {
    const fed = { ...UPS.hosts[0], host: 'pve1', units: ['left', 'right'], onBatteryWhen } as UpsHostPolicy
    const units = ['left', 'right'].map((name) => ({ name, deadMs: 15 * SECOND }))
    const stages = [{ name: 'all', afterMs: 3_600 * SECOND, shedTags: [], hosts: ['pve1'] }]
    const ups = { ...UPS, units, hosts: [fed], stages }
    this.state = initialState(EMPTY_SNAPSHOT, { ...POLICY, mode: 'dry-run', ups }, this.now)
  }

  get now(): Instant {
    return { wallMs: 1_700_000_000_000 + this.#nowS * SECOND, bootId: 'boot', monoMs: this.#nowS * SECOND }
  }

  /** Delivers the readings for the given number of seconds. */
  says(words: Record<string, Words>, seconds: number): this {
    Object.assign(this.units, words)
    for (let passed = 0; passed < seconds; passed += 1) {
      this.#nowS += 1
      for (const [ups, said] of Object.entries(this.units)) {
        const { is = '', ...numbers } = said ?? {}
        const base = { ups, at: this.now, connection: 1, ...numbers }
        const reading: UpsReading =
          said === undefined
            ? { ...base, hearing: 'unreachable', status: [] }
            : { ...base, hearing: 'heard', status: is.split(' ') }
        const decision = decide(this.state, { kind: 'ups-read', readings: [reading] }, this.now)
        this.state = applyChanges(this.state, decision.changes)
        this.events.push(...decision.events)
      }
    }
    return this
  }

  get codes(): readonly string[] {
    return this.events.map(({ code }) => code)
  }

  supply(name: string): string {
    return getPowerSource(this.state, { name, deadMs: 15 * SECOND }, this.now)
  }
}

const both = (words: Words) => ({ left: words, right: words })
const OUT = { is: 'OB DISCHRG', chargePercent: 60 }
const LOW = { is: 'OB DISCHRG LB', chargePercent: 8 }

describe('a host with two redundant UPSes', () => {
  test.each<[string, Words]>([
    ['is off', { is: 'OFF' }],
    ['is low as well', LOW],
    ['is not responding', undefined],
    ['says nothing of use', { is: 'CHRG' }],
  ])('a host with two UPSes shuts down when one %s and the other is low', (_how, left) => {
    const site = new Site().says({}, 10).says(both(OUT), 40).says({ left }, 20)
    expect(site.codes).not.toContain('power-stage-would-begin')
    expect(site.codes).not.toContain('power-mains-back')
    expect(site.says({ right: LOW }, 5).codes).toContain('power-stage-would-begin')
  })

  test.each<[string, Words]>([
    ['was never heard', undefined],
    ['was on mains and stopped responding', FULL],
    ['says OFF beside its OL', { is: 'OL OFF' }],
  ])('a host with two UPSes does not count on one that %s', (_how, left) => {
    const site = new Site().says({ left }, 10)
    if (left === FULL) site.says({ left: undefined }, 20)
    expect(site.says({ right: LOW }, 30).codes).toContain('power-stage-would-begin')
  })

  test.each(['OL', 'OL CHRG', 'ALARM OL RB', 'BYPASS', 'OL BYPASS'])(
    'a host with two UPSes stays up while one reports %s',
    (is) => {
      const site = new Site().says({ left: { is } }, 10).says({ right: LOW }, 60)
      expect(site.codes).not.toContain('power-outage-begun')
    },
  )

  test('a host with two UPSes is not shut down on the first reading after the watchdog starts', () => {
    const site = new Site().says({ left: undefined, right: LOW }, 10).says({ left: FULL }, 60)
    expect(site.codes).not.toContain('power-outage-begun')
  })

  test('a host with two UPSes obeys the forced shutdown of one once the other is unreachable', () => {
    const site = new Site().says({}, 10).says({ left: undefined }, 20)
    expect(site.says({ right: { is: 'OL FSD' } }, 5).codes).toContain('power-stage-would-begin')
    const other = new Site().says({}, 10).says({ right: { is: 'OL FSD' } }, 5)
    expect(other.codes).not.toContain('power-stage-would-begin')
  })
})

describe('the return of mains', () => {
  const failed = () => new Site('any').says({}, 10).says(both(OUT), MINUTE)

  test.each(['BYPASS', 'OFF', 'CAL', 'CHRG', 'TRIM'])('the status %s does not count as the return of mains', (is) => {
    const site = failed().says(both({ is }), 5 * MINUTE)
    expect(site.codes).toContain('power-outage-begun')
    expect(site.codes).not.toContain('power-mains-back')
    expect(site.codes).not.toContain('ups-on-mains')
    expect(site.says(both(FULL), 1).codes).toContain('power-mains-back')
  })

  test('if a UPS stays on bypass, the restart is eventually tried without a report that mains is back', () => {
    const site = failed().says(both({ is: 'BYPASS' }), 20 * MINUTE)
    expect(site.codes).not.toContain('power-mains-back')
    expect(site.codes).toContain('power-mains-unsaid')
    expect(site.codes).toContain('power-returning')
  })
})

describe('implausible UPS values', () => {
  test.each<[string, Partial<UpsReading>]>([
    ['a runtime of 0 with a full battery', { chargePercent: 100, runtimeMs: 0 }],
    ['a runtime of 0 and no charge', { runtimeMs: 0 }],
    ['half a minute with a full battery', { chargePercent: 100, runtimeMs: 30 * SECOND }],
    ['a charge of 0 without LB', { chargePercent: 0 }],
    ['nothing in both', { chargePercent: 0, runtimeMs: 0 }],
  ])('an implausible value begins no stage: %s', (_what, numbers) => {
    const site = new Site('any').says(both({ is: 'OL', ...numbers }), 10)
    expect(site.says(both({ is: 'OB', ...numbers }), 2 * MINUTE).codes).not.toContain('power-stage-would-begin')
    expect(site.codes).toContain('power-outage-begun')
  })

  test('a charge and runtime of 0 are trusted together with LB', () => {
    const site = new Site('any').says({}, 10).says(both({ is: 'OB LB', chargePercent: 0, runtimeMs: 0 }), 1)
    expect(site.codes).toContain('power-stage-would-begin')
    expect(site.state.liveUps.left?.heard).toMatchObject({ chargePercent: 0, runtimeMs: 0 })
  })

  test('a charge of 0 blocks the restart only if the UPS has a charge sensor', () => {
    const none = new Site().says(both({ is: 'OL', chargePercent: 0 }), 5)
    expect(none.state.liveUps.left?.heard?.chargePercent).toBeUndefined()
    const real = new Site().says({}, 5).says(both({ is: 'OL CHRG', chargePercent: 0 }), 5)
    expect(real.state.liveUps.left?.heard?.chargePercent).toBe(0)
  })
})

describe('OL DISCHRG', () => {
  const said = { is: 'OL DISCHRG', chargePercent: 100 }

  test('OL DISCHRG counts as mains if the input has voltage or the charge is steady', () => {
    expect(new Site().says({ left: { ...said, inputVolts: 232 } }, 40 * MINUTE).supply('left')).toBe('mains')
    expect(
      new Site()
        .says({ left: said }, 10)
        .says({ left: { ...said, chargePercent: 98 } }, 60)
        .supply('left'),
    ).toBe('mains')
  })

  test('OL DISCHRG counts as battery if the input has lost its voltage', () => {
    const site = new Site().says({ left: { ...FULL, inputVolts: 230 } }, 5)
    expect(site.says({ left: { ...said, inputVolts: 0 } }, 1).supply('left')).toBe('battery')
    // A UPS that has never reported a voltage has no such sensor.
    expect(new Site().says({ left: { ...said, inputVolts: 0 } }, 60).supply('left')).toBe('mains')
  })

  test('OL DISCHRG counts as battery from when the charge falls until it rises', () => {
    const site = new Site().says({ left: said }, 10)
    expect(site.says({ left: { ...said, chargePercent: 94 } }, 45 * MINUTE).supply('left')).toBe('battery')
    expect(site.says({ left: { ...said, chargePercent: 95 } }, 1).supply('left')).toBe('mains')
  })
})

describe('UPS states that block recovery', () => {
  const held = (is: string, seconds = 10) => {
    const site = new Site().says({ left: { is } }, seconds)
    return upsesInUnknownState(site.state, site.now)
  }

  test.each(['OL', 'BYPASS', 'OL BYPASS', 'OFF', 'ALARM OFF', 'OL OFF', 'CAL', 'OB CAL LB', 'OL ECO', 'OL TEST LB'])(
    'a UPS that reports %s does not block recovery',
    (is) => {
      expect(held(is)).toEqual([])
    },
  )

  test.each(['CHRG', 'LB', 'SOMETHING-NEW'])(
    'a UPS that reports only %s blocks recovery, and this is reported',
    (is) => {
      expect(held(is)).toEqual(['left'])
      const { events } = new Site().says({ left: { is } }, 30)
      expect(events.find(({ code }) => code === 'ups-silent')?.sentence).toContain(`Its status is ${is}`)
    },
  )

  test('a UPS that went from battery to OFF blocks recovery, because the plan controls its hosts', () => {
    const site = new Site().says({ left: OUT }, 10).says({ left: { is: 'OFF' } }, 60)
    expect(site.supply('left')).toBe('battery')
  })

  describe('a UPS that stopped responding on battery because its upsd runs on the dead host', () => {
    const RUNTIME_MS = 15 * MINUTE * SECOND
    const unresponsive = (right: Words, seconds: number) =>
      new Site().says({ left: { ...OUT, runtimeMs: RUNTIME_MS }, right }, 10).says({ left: undefined, right }, seconds)
    const waitedFor = ({ state, now }: Site) => upsesInUnknownState(state, now)

    test('an unreachable UPS stops blocking recovery once its battery must be empty, if another UPS is on mains', () => {
      const site = unresponsive(FULL, 39 * MINUTE)
      expect(site.supply('left')).toBe('battery')
      site.says({}, 2 * MINUTE)
      expect(site.supply('left')).toBe('unknown')
      expect(waitedFor(site)).toEqual([])
      const events = site.events.filter(({ code }) => code === 'ups-not-awaited')
      expect(events.map(({ sentence }) => sentence)).toEqual([
        'Host recovery is no longer waiting for UPS left: its battery must be empty by now, and UPS right is on mains power.',
      ])
    })

    test('an unreachable UPS blocks recovery for half an hour more if no other UPS reports mains', () => {
      const site = unresponsive({ is: 'OFF' }, 65 * MINUTE)
      expect(waitedFor(site)).toEqual(['left'])
      expect(waitedFor(site.says({}, 10 * MINUTE))).toEqual([])
    })

    test('a new process waits again for an unreachable UPS, regardless of the clock', () => {
      const site = unresponsive(FULL, 42 * MINUTE)
      site.state = { ...site.state, liveUps: {} }
      expect(waitedFor(site.says({}, 9 * MINUTE))).toEqual(['left'])
      expect(waitedFor(site.says({}, 2 * MINUTE))).toEqual([])
    })
  })
})
