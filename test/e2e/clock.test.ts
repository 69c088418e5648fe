import { describe, expect, test } from 'vitest'
import { SystemClock } from '../../src/app/system-clock.ts'
import type { Event } from '../../src/core/state/types.ts'
import type { Instant } from '../../src/core/time.ts'
import { InProcess } from './site/in-process.ts'
import { HOLD_MS, openSite } from './site/lab-site.ts'

const YEARS_MS = 50 * 365 * 86_400_000

/** A clock whose wall time the test can change. */
class JumpingClock extends SystemClock {
  offsetMs = 0

  override now(): Instant {
    const real = super.now()
    return { ...real, wallMs: real.wallMs + this.offsetMs }
  }
}

describe.concurrent('a wall clock that jumps', () => {
  test.for([
    ['back to 1970', -YEARS_MS],
    ['fifty years ahead', YEARS_MS],
    ['an hour ahead', 3_600_000],
  ] as const)(
    'if the wall clock jumps %s during the off hold, the outlet is turned on when the hold ends and not before',
    async ([, jumpMs], context) => {
      const site = await openSite(context)
      const clock = new JumpingClock()
      const daemon = await InProcess.start(site, clock)
      context.onTestFinished(() => daemon.stop())
      await daemon.seesAllUp()
      await site.lab.applyAction({ kind: 'hang', host: 'pve2' })
      await daemon.reports('outlets-off')
      clock.offsetMs = jumpMs
      await daemon.reports('outlets-turning-on')
      await daemon.reports('cycle-done')
      const [off, on] = site.lab.state().relayChanges
      expect([off, on]).toMatchObject([
        { outlet: 1, on: false },
        { outlet: 1, on: true },
      ])
      expect((on?.atMs ?? 0) - (off?.atMs ?? 0)).toBeGreaterThanOrEqual(site.here(HOLD_MS))
      await daemon.seesAllUp()
      expect(site.lab.state().cuts).toHaveLength(1)
      expect(site.breadcrumbs()).toEqual([])
    },
  )

  test('before the verdict, a forward clock jump discards observations and restarts the grace, and a backward one changes nothing', async (context) => {
    const site = await openSite(context)
    const clock = new JumpingClock()
    const daemon = await InProcess.start(site, clock)
    context.onTestFinished(() => daemon.stop())
    await daemon.seesAllUp()
    clock.offsetMs = 3_600_000
    const anHour = ({ sentence }: Event) => /jumped forward by 1 h/.test(sentence)
    await daemon.reports('clock-jumped', anHour)
    await daemon.seesAllUp()
    clock.offsetMs = -YEARS_MS
    await site.lab.applyAction({ kind: 'hang', host: 'pve1' })
    await daemon.reports('cycle-done')
    expect(site.lab.state().cuts).toMatchObject([{ host: 'pve1', byOutlet: 'strip/0' }])
    expect(daemon.reported.filter(anHour)).toHaveLength(1)
  })

  test('if the machine restarts in 1970 in mid-cycle, the outlet stays off for at most one full hold after the start', async (context) => {
    const site = await openSite(context)
    const first = await InProcess.start(site, new SystemClock())
    await first.seesAllUp()
    await site.lab.applyAction({ kind: 'hang', host: 'pve3' })
    await first.reports('outlets-off')
    await first.stop()
    expect(site.outlet(2)?.on).toBe(false)
    const rebooted = new JumpingClock()
    rebooted.offsetMs = -YEARS_MS
    const now = rebooted.now.bind(rebooted)
    rebooted.now = () => ({ ...now(), bootId: 'another-boot', monoMs: now().monoMs % 1e9 })
    const second = await InProcess.start(site, rebooted)
    context.onTestFinished(() => second.stop())
    await second.reports('cycle-done')
    await second.seesAllUp()
    expect(site.outlet(2)?.on).toBe(true)
    expect(site.lab.state().cuts).toHaveLength(1)
  })
})
