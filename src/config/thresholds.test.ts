import { expect, it } from 'vitest'
import { thresholdsSchema } from './schema/thresholds.ts'
import { toCheckSettings } from './thresholds.ts'

it('thresholds get their defaults, and overrides keep their selectors apart from their values', () => {
  const given = { clockSkew: '10s', overrides: [{ node: 'pve1', storage: 'local', storageFull: 95 }] }
  expect(toCheckSettings(thresholdsSchema.parse(given))).toMatchObject({
    thresholds: { clockSkew: 10_000, storageFull: 90 },
    overrides: [{ node: 'pve1', storage: 'local', thresholds: { storageFull: 95 } }],
  })
})

it.each([
  [{ storageFull: '95%' }, 'expected a number from 0 to 100, without a percent sign'],
  [{ overrides: [{ storageFull: 95 }] }, 'an override must specify a `cluster`, `node`, `storage` or `guest`'],
  [{ overrides: [{ storage: 'local' }] }, 'an override must set at least one threshold, such as `storageFull: 95`'],
  [
    { overrides: [{ guest: 100, storageFull: 95 }] },
    '`storageFull` cannot be overridden per guest, only per cluster, storage or node',
  ],
])('the thresholds %j are refused with the reason', (given, message) => {
  expect(thresholdsSchema.safeParse(given).error?.issues.map((issue) => issue.message)).toEqual([message])
})
