import { describe, expect, test } from 'vitest'
import { fakeSendFailure } from '../testing/alert-channel.ts'
import { AlertHarness } from '../testing/alert-harness.ts'
import { alertUpdate, MINUTE } from '../testing/alert-samples.ts'

describe('an internal error', () => {
  test('an internal error in one inbox row is reported and does not block the others', async () => {
    const bench = await new AlertHarness().start()
    const broken = { ...alertUpdate('Broken'), annotations: undefined as never }
    await bench.path.accept([alertUpdate('One')])
    await bench.path.accept([broken])
    await bench.path.accept([alertUpdate('Two')])
    await bench.advance(1_000)
    expect(bench.channel('chat').received).toEqual(['firing One', 'firing Two'])
    expect(bench.path.status().inbox).toBe(1)
    expect(bench.observations.filter(({ code }) => code === 'alert-path-mistake')).toHaveLength(1)
    await bench.stop()
  })

  test('a message that causes an internal error is set aside', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(alertUpdate('Broken'))
    const broken = { ...bench.incident('Broken'), annotations: undefined as never }
    bench.store.transact((rows) => rows.updateIncident(broken))
    bench.channel('chat').respond = () => undefined
    await bench.advance(MINUTE)
    await bench.submitAlerts(alertUpdate('Two'))
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing Two'])
    expect(bench.store.listDeliveries({ states: ['dead'], limit: 9 })).toMatchObject([
      { lastError: { code: 'mistake' } },
    ])
    await bench.stop()
  })
})
