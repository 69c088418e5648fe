import { expect } from 'vitest'
import { decodeRow, encodeRow } from '../../../src/core/pair/shared-clock.ts'
import type { PowerOutage } from '../../../src/core/state/features/ups.ts'
import type { StagePolicy } from '../../../src/core/state/ups-policy.ts'
import type { NightOptions, PowerNight } from './power-night.ts'
import { about, comesBack, HOUR, MINUTE, night, story, three } from './story.ts'

/** Mains fails at this second of a night. The stages are due 5 and 15 minutes later. */
const FAILED_S = 5 * MINUTE

function onBattery(options: Partial<NightOptions> = {}): PowerNight {
  const site = night(options)
  site.world.mains(false)
  site.run(2 * MINUTE)
  return site
}

function postponed(options: Partial<NightOptions> = {}): PowerNight {
  const site = onBattery(options)
  expect(site.postpone(20 * MINUTE)).toMatchObject({ ok: true, code: 'postponed' })
  return site
}

const begunAfterMinutes = (site: PowerNight) => Math.round((site.when('power-stage-begun') - FAILED_S) / MINUTE)
const endings = (site: PowerNight) =>
  site.events.filter(({ code }) => code === 'power-postponement-ended').map(({ sentence }) => sentence)

function stages(first: Partial<StagePolicy>, last: Partial<StagePolicy>): Partial<NightOptions> {
  const secondaries = { name: 'secondaries', shedTags: [], hosts: ['pve2', 'pve3'], ...first }
  return { ups: { stages: [secondaries, { name: 'last', shedTags: [], hosts: ['pve1'], ...last }] } }
}

function rack({ world }: PowerNight) {
  return world.units.rack as NonNullable<typeof world.units.rack>
}

about('a postponed stage', () => {
  story('begins that much later, and the stage after it does not overtake it', () => {
    const site = postponed()
    site.run(40 * MINUTE)
    expect(begunAfterMinutes(site)).toBe(25)
    expect(site.when('power-node-off', 'pve3')).toBeLessThan(site.when('power-node-shutting-down', 'pve1'))
    expect(endings(site)).toEqual([expect.stringContaining('Stage secondaries has begun.')])
    comesBack(site)
  })

  story('can be postponed again, and shuts nothing down if mains returns in time', () => {
    const site = postponed()
    expect(site.postpone(5 * MINUTE).sentence).toMatch(/begin in 28 min.*, 5 min later.*by another \d+ min/)
    site.run(27 * MINUTE)
    comesBack(site)
    expect(site.actions).toEqual([])
  })

  story('is delayed no longer than the battery allows, and that is reported', () => {
    const site = onBattery()
    const { sentence } = site.postpone(5 * HOUR)
    expect(sentence).toContain('There is not enough battery left to postpone it by the full 5 h.')
    expect(site.postpone(MINUTE)).toMatchObject({ ok: false, code: 'no-time-left' })
    site.run(2 * HOUR)
    const promisedMinutes = Number(/begin in (\d+) min/.exec(sentence)?.[1])
    expect(Math.abs(begunAfterMinutes(site) - 2 - promisedMinutes)).toBeLessThanOrEqual(1)
    comesBack(site)
  })

  story('is finished before the UPS reports a low battery', () => {
    const site = onBattery({ world: { ...three, lowChargePercent: 40 } })
    site.postpone(5 * HOUR)
    site.run(2 * HOUR)
    expect(begunAfterMinutes(site)).toBeGreaterThan(10)
    expect(site.when('power-node-off', 'pve1')).toBeLessThan(site.when('ups-low-battery'))
  })

  story('begins before a later stage that is due by its charge', () => {
    const site = postponed(stages({ afterMs: 300_000 }, { chargeBelowPercent: 50 }))
    rack(site).chargeS *= 0.7
    site.run(30 * MINUTE)
    expect(endings(site)).toEqual([expect.stringContaining('There is not enough battery left to wait any longer.')])
    expect(site.when('power-node-off', 'pve3')).toBeLessThan(site.when('power-node-shutting-down', 'pve1'))
    comesBack(site)
  })

  for (const [when, befall, why] of [
    ['the runtime drops', (site) => Object.assign(rack(site), { chargeS: 700 }), 'to wait any longer'],
    ['the battery is low', (site) => Object.assign(rack(site), { chargeS: 110 }), 'is low'],
    ['the UPS orders a forced shutdown', (site) => Object.assign(rack(site), { fsd: true }), 'forced shutdown'],
    ['the UPS stops responding', (site) => Object.assign(rack(site), { heard: false }), 'not responding'],
    ['the runtime becomes unknown', (site) => Object.assign(rack(site), { hidesRuntime: true }), 'does not report'],
  ] as const satisfies [string, (site: PowerNight) => unknown, string][]) {
    story(`begins at once when ${when}`, () => {
      const site = postponed()
      site.run(8 * MINUTE)
      befall(site)
      site.run(25)
      expect(endings(site)).toEqual([expect.stringContaining(why)])
      expect(begunAfterMinutes(site)).toBe(10)
    })
  }

  for (const reboot of [false, true]) {
    story(`stays postponed after a ${reboot ? 'reboot' : 'restart'} of the watchdog`, () => {
      const site = postponed()
      site.run(8 * MINUTE)
      site.restart({ reboot })
      site.run(30 * MINUTE)
      expect(begunAfterMinutes(site)).toBe(25)
      comesBack(site)
    })
  }

  story('stays postponed when its row has passed through etcd to another leader', () => {
    const site = postponed()
    site.run(8 * MINUTE)
    const now = site.now()
    const anchor = { pairMs: 7_000, at: now, isGuess: false }
    site.upgrade((outage) => decodeRow(encodeRow(outage, anchor, now), anchor, now) as PowerOutage)
    site.run(20 * MINUTE)
    expect(begunAfterMinutes(site)).toBe(25)
  })

  story('begins when the UPS does not respond after a restart', () => {
    const site = postponed()
    site.run(8 * MINUTE)
    rack(site).heard = false
    site.restart()
    site.run(MINUTE)
    expect(endings(site)).toEqual([expect.stringContaining('not responding')])
    expect(site.has('power-stage-begun')).toBe(true)
  })

  story('is only reported later in dry-run', () => {
    const site = postponed({ mode: 'dry-run' })
    site.run(30 * MINUTE)
    expect(Math.round((site.when('power-stage-would-begin') - FAILED_S) / MINUTE)).toBe(25)
    expect(site.actions).toEqual([])
  })
})

about('a pause', () => {
  story('does not delay a stage, and that is reported', () => {
    const site = onBattery()
    const effects = site.deliver({ kind: 'operator', order: { by: 'op', order: 'pause', target: '*', reason: 'test' } })
    expect(effects).toContainEqual(expect.objectContaining({ sentence: expect.stringContaining('ups postpone') }))
    site.run(5 * MINUTE)
    expect(begunAfterMinutes(site)).toBe(5)
  })
})

about('postponing is refused', () => {
  const refusal = (site: PowerNight) => {
    const before = site.outage()?.stages
    const { ok, code } = site.postpone(10 * MINUTE)
    expect([ok, site.outage()?.stages]).toEqual([false, before])
    return code
  }

  story('on mains', () => expect(refusal(night())).toBe('no-power-failure'))

  story('for a stage that is not triggered by time', () => {
    expect(refusal(onBattery(stages({ chargeBelowPercent: 50 }, { runtimeBelowMs: 600_000 })))).toBe(
      'nothing-to-postpone',
    )
  })

  story('while the UPS reports no runtime, or does not respond', () => {
    const site = onBattery()
    rack(site).hidesRuntime = true
    site.run(10)
    expect(refusal(site)).toBe('runtime-unknown')
    Object.assign(rack(site), { hidesRuntime: false, heard: false })
    site.run(20)
    expect(refusal(site)).toBe('ups-silent')
  })

  story('until the guests of the cluster have been read', () => {
    const site = onBattery()
    site.restart()
    site.run(5)
    expect(refusal(site)).toBe('peers-unknown')
  })

  story('while a stage is in progress, and accepted for the next one afterwards', () => {
    const site = onBattery()
    site.until(() => site.has('power-stage-begun'), HOUR)
    expect(refusal(site)).toBe('stage-begun')
    site.until(() => site.has('power-stage-finished'), HOUR)
    expect(site.postpone(10 * MINUTE).sentence).toContain('Stage last will begin')
    site.run(30 * MINUTE)
    expect(site.when('power-node-shutting-down', 'pve1')).toBeGreaterThan(FAILED_S + 25 * MINUTE)
    comesBack(site)
  })
})
