import { expect, it } from 'vitest'
import { TEST_REGISTRIES } from '../../../test/support/config/registries.ts'
import { parseConfiguration } from '../load.ts'
import { unsetTimeZoneRisk } from './time-zone.ts'

it.each([
  ['alerts: { quietHours: { from: "22:00", to: "07:00" } }', true, 1],
  ['alerts: { quietHours: { from: "22:00", to: "07:00" } }', false, 0],
  ['alerts: { quietHours: { from: "22:00", to: "07:00", timeZone: Europe/Berlin } }', true, 0],
  ['mode: dry-run', true, 0],
])('%s in a container that lacks a time zone (%s) has %i risks', (text, lacksTimeZone, count) => {
  const loaded = parseConfiguration({ text, env: {} }, TEST_REGISTRIES)
  expect(loaded.ok && unsetTimeZoneRisk(loaded.configuration, { lacksTimeZone })).toHaveLength(count)
})
