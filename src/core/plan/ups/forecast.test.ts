import { describe, expect, it } from 'vitest'
import type { NightOptions, PowerNight } from '../../../../test/sim/power/power-night.ts'
import { haTwo, MINUTE, night, three } from '../../../../test/sim/power/story.ts'
import { forecastOutage } from './forecast.ts'
import type { Forecast, ForecastAssumptions } from './types.ts'

const MS = 1_000

function forecast(options: Partial<NightOptions> = {}, supposed: ForecastAssumptions = {}): Forecast {
  return of(night(options), supposed)
}

function of(site: PowerNight, supposed: ForecastAssumptions = {}): Forecast {
  const found = forecastOutage(site.state, site.now(), supposed)
  if (found === undefined) throw new Error('no UPS is configured')
  return found
}

const minute = (found: Forecast, code: string, host?: string) => {
  const moment = found.timeline.find((each) => each.code === code && (host === undefined || each.host === host))
  return moment === undefined ? undefined : Math.round(moment.afterMs / MS / MINUTE)
}
const codes = (found: Forecast) => found.timeline.map(({ code }) => code)

describe('the forecast of a power failure', () => {
  it('the forecast shows when each host shuts down and that all of them come back', () => {
    const found = forecast()
    expect(found).toMatchObject({ isLive: false, mode: 'act', ends: 'over' })
    expect(minute(found, 'power-stage-begun')).toBe(5)
    expect(found.hosts.map(({ host, stage }) => `${host} ${stage}`)).toEqual([
      'pve1 last',
      'pve2 secondaries',
      'pve3 secondaries',
    ])
    for (const { offAfterMs = 0, backAfterMs = 0 } of found.hosts) expect(backAfterMs).toBeGreaterThan(offAfterMs)
    expect(found.timeline.at(-1)?.code).toBe('power-outage-over')
  })

  it('the forecast cuts no outlet of a host whose meter shows that it is booting after Wake-on-LAN', () => {
    const mac = '02:00:00:00:00:01'
    const found = forecast({ fed: { pve1: { mac }, pve2: { mac }, pve3: { mac } } })
    expect(found.ends).toBe('over')
    expect(codes(found)).not.toContain('cycle-done')
  })

  it('the forecast matches the real power failure if nothing takes longer than was measured', () => {
    const site = night({ world: { ...haTwo, batteryS: 3_000 } })
    // The first power failure provides the measurements for forecasting the next.
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    site.until(() => site.outage() === undefined, 5_000)
    site.run(3_600)
    const found = of(site)
    const fromS = site.world.nowS
    site.events.length = 0
    site.world.mains(false)
    site.run(30 * MINUTE)
    for (const host of ['pve1', 'pve2']) {
      const actualS = site.when('power-node-off', host) - fromS
      const forecastS = (found.hosts.find((each) => each.host === host)?.offAfterMs ?? 0) / MS
      expect(Math.abs(actualS - forecastS)).toBeLessThan(90)
    }
  })

  it('the forecast includes the ten minutes for which an HA that cannot be disarmed holds its watchdogs', () => {
    const stages = [
      { name: 'secondaries', afterMs: 5 * 60_000, shedTags: [], hosts: ['pve2'] },
      { name: 'last', afterMs: 60 * 60_000, shedTags: [], hosts: ['pve1'] },
    ]
    const found = forecast({ world: { ...haTwo, haMethod: 'ignore', batteryS: 9_000 }, ups: { stages } })
    expect(minute(found, 'power-ha-letting-go')).toBe(5)
    expect(minute(found, 'power-ha-quiet')).toBe(16)
    expect(minute(found, 'power-node-shutting-down', 'pve2')).toBeGreaterThanOrEqual(16)
    expect(found).toMatchObject({ ends: 'over' })
  })

  it('a forecast during a migration releases HA, and says that it assumes the migration to last', () => {
    const site = night({ world: { ...haTwo, haMethod: 'ignore', batteryS: 9_000 } })
    const main = site.state.powerSites.main!
    const powerSites = { main: { ...main, ha: { ...main.ha, moving: true, busy: 'HA is busy.' } } }
    const found = forecastOutage({ ...site.state, powerSites }, site.now())!
    expect(codes(found)).toContain('power-ha-letting-go')
    expect(codes(found)).not.toContain('power-ha-refused')
    expect(found.supposed.join()).toContain('HA in cluster main does not finish')
  })

  it('the forecast wakes a host only if another node is running or the watchdog has its MAC address', () => {
    const startBy = ['wake'] as const
    const fed = { pve1: { startBy }, pve2: { startBy }, pve3: { startBy } }
    const back = (found: Forecast) => found.hosts.filter(({ backAfterMs }) => backAfterMs !== undefined).length
    expect(back(forecast({ fed }))).toBe(0)
    expect(back(forecast({ fed: { ...fed, pve1: { startBy, mac: 'bc:24:11:00:00:01' } } }))).toBe(3)
  })

  it('the forecast terminates when timestamps have fractional milliseconds', () => {
    const site = night()
    const fractions = [0.1, 0.25, 0.333333, 0.497811, 0.516556, 0.7, 0.819041, 0.985987]
    for (const [index, fraction] of fractions.entries()) {
      // Each timestamp has a different fraction, as from a nanosecond clock.
      let moments = index
      const odd = (key: string, value: unknown) => {
        if (key !== 'monoMs' || typeof value !== 'number') return value
        moments += 1
        return value + ((fraction * moments) % 1)
      }
      const { state, at } = JSON.parse(JSON.stringify({ state: site.state, at: site.now() }, odd))
      expect(forecastOutage(state, at)).toMatchObject({ ends: 'over' })
    }
  })

  it('the forecast terminates with an empty battery and with durations of zero', () => {
    const site = night()
    const none = { debounceMs: 0, stableMs: 0, firmwareWaitMs: 0, marginMs: 0, guestDownMs: 0, nodeDownMs: 0 }
    const { policy } = site.state
    const ups = { ...(policy.ups as NonNullable<typeof policy.ups>), ...none }
    const state = { ...site.state, liveUps: {}, policy: { ...policy, intervalMs: 0.5, deviceCheckMs: 0.5, ups } }
    const found = forecastOutage(state, site.now(), { runtimeMs: 0 })
    expect(found?.ends).toBe('over')
    expect(found?.hosts.map(({ lostPowerAfterMs }) => lostPowerAfterMs !== undefined)).toEqual([true, true, true])
  })

  it('the forecast does not modify the state that it starts from', () => {
    const site = night()
    const before = JSON.stringify(site.state)
    of(site)
    expect(JSON.stringify(site.state)).toBe(before)
  })

  it('the forecast reports that a stage begins early because of the battery', () => {
    const found = forecast({ world: { ...three, batteryS: 14 * MINUTE } })
    expect(minute(found, 'power-stage-moved')).toBeLessThan(5)
    expect(found.units).toMatchObject([{ unit: 'rack', chargePercent: 100, runtimeMs: 14 * MINUTE * MS }])
    expect(found.units[0]?.leftPercent).toBeLessThan(100)
    expect(found.units[0]?.emptyAfterMs).toBeUndefined()
  })

  it('the forecast names the hosts that lose power while running', () => {
    const found = forecast({ world: { ...three, batteryS: 150 } })
    expect(found.units[0]?.emptyAfterMs).toBe(150 * MS)
    expect(found.hosts.map(({ lostPowerAfterMs }) => lostPowerAfterMs)).toEqual([150 * MS, 150 * MS, 150 * MS])
    expect(found.timeline.filter(({ code }) => code === 'supposed').map(({ sentence }) => sentence)).toContain(
      'The battery is empty and pve2 loses power.',
    )
    expect(found.ends).toBe('over')
  })

  it('the forecast disarms HA before quorum is lost, or reports that it cannot', () => {
    const quiet = forecast({ world: haTwo })
    expect(quiet.clusters).toMatchObject([
      { cluster: 'main', ha: 'disarm', stages: [{ stage: 'secondaries', leftVotes: 1, neededVotes: 2 }, {}] },
    ])
    expect(codes(quiet).indexOf('power-ha-quiet')).toBeLessThan(codes(quiet).indexOf('power-node-shutting-down'))
    expect(codes(quiet)).toContain('power-ha-armed')
    const armed = forecast({ world: { ...haTwo, haMethod: 'none' } })
    expect(armed.clusters).toMatchObject([{ ha: 'none', why: 'Sys.Console is missing' }])
    expect(codes(armed)).toContain('power-stage-deferred')
  })

  it('the simulated watchdog goes down with its own host and resumes when that has booted', () => {
    const found = forecast({ runsHere: 'pve1' })
    expect(found.ends).toBe('over')
    expect(found.supposed.join(' ')).toContain('pve1, which runs the watchdog, starts automatically')
    expect(minute(found, 'power-node-back', 'pve1')).toBeGreaterThan(20)
  })

  it('the forecast of a short power failure shuts nothing down unnecessarily', () => {
    const found = forecast({}, { mainsBackAfterMs: 3 * MINUTE * MS })
    expect(codes(found)).not.toContain('power-stage-begun')
    expect(found.hosts.every(({ offAfterMs }) => offAfterMs === undefined)).toBe(true)
  })

  it('the forecast for one UPS leaves the hosts on another UPS running', () => {
    const world = {
      hosts: [
        { name: 'pve1', unit: 'a' },
        { name: 'pve2', unit: 'b' },
      ],
    }
    const found = forecast({ world }, { units: ['b'] })
    expect(found.hosts.map(({ host, offAfterMs }) => `${host} ${offAfterMs === undefined ? 'stays' : 'goes'}`)).toEqual(
      ['pve1 stays', 'pve2 goes'],
    )
    expect(found.ends).toBe('over')
  })

  it('the forecast of an ongoing power failure continues from its current state', () => {
    const site = night()
    site.world.mains(false)
    site.run(8 * MINUTE)
    const found = of(site)
    expect(found.isLive).toBe(true)
    expect(codes(found)).not.toContain('power-outage-begun')
    expect(minute(found, 'power-node-off', 'pve1')).toBeLessThan(20)
  })

  it('in dry-run mode, the forecast simulates mode act and reports the real mode', () => {
    const found = forecast({ mode: 'dry-run' })
    expect(found.mode).toBe('dry-run')
    expect(codes(found)).toContain('power-node-off')
  })

  it('the forecast treats an unreported runtime as unlimited, unless one is assumed', () => {
    const site = night()
    const { heard } = site.state.liveUps.rack as NonNullable<(typeof site.state.liveUps)['rack']>
    const { runtimeMs: _, chargePercent: __, ...mute } = heard as NonNullable<typeof heard>
    const state = {
      ...site.state,
      liveUps: { rack: { unit: 'rack', reading: mute, heard: mute, reportedProblems: [] } },
    }
    const lasts = forecastOutage(state, site.now()) as Forecast
    expect(lasts.supposed.join(' ')).toContain('UPS rack never runs out of battery (it reports no runtime)')
    expect(minute(lasts, 'power-stage-begun')).toBe(5)
    const ends = forecastOutage(state, site.now(), { runtimeMs: 8 * MINUTE * MS }) as Forecast
    expect(minute(ends, 'power-stage-begun')).toBeLessThan(5)
  })

  it('the forecast prefers an assumed runtime to the one that the UPS reports', () => {
    const site = night()
    expect(of(site).units[0]?.runtimeMs).toBeGreaterThan(8 * MINUTE * MS)
    expect(minute(of(site), 'power-stage-begun')).toBe(5)
    const short = forecastOutage(site.state, site.now(), { runtimeMs: 8 * MINUTE * MS }) as Forecast
    expect(minute(short, 'power-stage-begun')).toBeLessThan(5)
    expect(short.supposed.join(' ')).toContain('each battery lasts 8 min')
  })

  it('there is no forecast if no UPS is configured', () => {
    const site = night()
    const { ups: _, ...policy } = site.state.policy
    expect(forecastOutage({ ...site.state, policy }, site.now())).toBeUndefined()
  })
})

it('the forecast gives no share of the load to a host that is off', () => {
  const site = night()
  Object.assign(site.world.hosts.pve3 ?? {}, { state: 'off' })
  site.run(2 * MINUTE)
  expect(of(site).units[0]?.loads.map(({ host }) => host)).toEqual(['pve1', 'pve2'])
})
