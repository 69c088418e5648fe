import { afterEach, expect, test } from 'vitest'
import { ahead, NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { AlertHarness, SkewableClock } from '../../../../test/support/engine/alert-harness.ts'
import { alertUpdate } from '../../../../test/support/engine/alert-samples.ts'
import { DAY_MS, MINUTE_MS } from '../../../core/time.ts'

let bench: AlertHarness
afterEach(() => bench.stop())

/** Opens a warning that is a day old, and lets it come to rest. */
async function restWithOldWarning() {
  const clock = new SkewableClock()
  clock.wallClockOffsetMs = NOON.wallMs - clock.now().wallMs
  let state = healthySiteState()
  const lookTimesMs = new Set<number>()
  const site = () => {
    lookTimesMs.add(clock.now().wallMs)
    return { state, now: ahead(clock.now().wallMs - NOON.wallMs), clusters: [] }
  }
  const warn = (name: string, startsMs: number) => {
    const update = alertUpdate(name, {
      labels: { cluster: 'home', severity: 'warning' },
      severity: 'warning',
      startsMs,
    })
    const fired = { labels: update.labels, fingerprint: update.fingerprint, summary: name, startsMs }
    const raised = { holds: true, sentence: 'It is so.', facts: {} }
    const record = { key: `${name}/home`, name, subject: 'home', state: 'firing', since: NOON, fired, raised }
    state = { ...state, alerts: { ...state.alerts, [record.key]: record } }
    return bench.submitAlerts(update)
  }
  /** Lets time pass, and counts the looks at the site meanwhile. */
  const countLooks = async (minutes: number) => {
    lookTimesMs.clear()
    await bench.advance(minutes * MINUTE_MS)
    return lookTimesMs.size
  }
  bench = await new AlertHarness({ clock, site }).start()
  await warn('PveStorageFull', NOON.wallMs - DAY_MS)
  await bench.advance(3 * MINUTE_MS)
  return { warn, countLooks }
}

test('a change of the site ends the rest of the problems for two minutes', async () => {
  const { countLooks } = await restWithOldWarning()
  expect(await countLooks(1)).toBe(1)
  bench.path.wake()
  expect(await countLooks(2)).toBeGreaterThanOrEqual(24)
  await bench.advance(MINUTE_MS)
  expect(await countLooks(1)).toBe(1)
})

test('a problem at rest does not slow down a new one', async () => {
  const { warn, countLooks } = await restWithOldWarning()
  await warn('PveCephError', bench.wallMs)
  await bench.advance(3 * MINUTE_MS)
  expect(await countLooks(1)).toBe(12)
})
