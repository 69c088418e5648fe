import { expect, test, vi } from 'vitest'
import { MINUTE, night, three } from '../../../test/sim/power/story.ts'
import { holdTimeouts } from '../../../test/support/held-timeouts.ts'
import { createForecaster, MAX_FORECAST_MS } from './plan.ts'

/** A forecast runs at a low priority, so on a busy machine it can take longer than its timeout. */
const waitForSlowForecasts = () => holdTimeouts(MAX_FORECAST_MS, () => false)

function open(closing = new AbortController().signal) {
  const site = night()
  return { site, forecast: createForecaster({ state: () => site.state, now: () => site.now() }, closing) }
}

test('concurrent requests share one forecast, and a power failure triggers a new one', async () => {
  waitForSlowForecasts()
  const { site, forecast } = open()
  const [one, other] = await Promise.all([forecast(), forecast()])
  expect(one).toBe(other)
  expect(one.ok && one.plan.timeline.map(({ sentence }) => sentence).join()).toContain('Stage secondaries begins')
  site.world.mains(false)
  site.run(2 * MINUTE)
  expect(await forecast()).toMatchObject({ plan: { title: 'Forecast for the current power failure' } })
})

test('a forecast is cancelled when it takes too long, or when the watchdog stops', async ({ onTestFinished }) => {
  expect(await open(AbortSignal.abort()).forecast()).toMatchObject({ ok: false })
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const planned = open().forecast()
  vi.advanceTimersByTime(MAX_FORECAST_MS)
  expect(await planned).toEqual({ ok: false, sentence: expect.stringContaining('took longer than 1 min') })
})

test('the forecast of the page says why a host is shut down later than its stage', async () => {
  waitForSlowForecasts()
  const site = night({ world: { ...three, guests: [{ id: 'qemu/100', host: 'pve3', provides: 'watchdog' }] } })
  const forecast = createForecaster({ state: () => site.state, now: () => site.now() }, new AbortController().signal)
  expect(await forecast()).toMatchObject({ plan: { order: expect.arrayContaining([expect.stringContaining('pve3')]) } })
})
