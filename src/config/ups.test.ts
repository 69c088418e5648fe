import { expect, it } from 'vitest'
import { TEST_REGISTRIES } from '../../test/support/config/registries.ts'
import { parseConfiguration } from './load.ts'
import { formatProblems } from './problem.ts'

const STAGES = '[{ name: last, after: 2m, chargeBelow: 60, runtimeBelow: 8m, shed: [batch], hosts: [pve1] }]'

/** Returns the policy, or the problems if loading fails. */
function load(...lines: string[]) {
  const text = `hosts: [{ name: pve1, address: 10.0.0.1 }, { name: pve2, address: 10.0.0.2 }]
ups:
  units: [{ name: rack, server: 10.0.0.9, deadAfter: 20s }]
  hosts: [{ host: pve1, units: [rack] }, { host: pve2, units: [rack] }]
  ${lines.join('\n  ')}`
  const loaded = parseConfiguration({ file: 'c.yaml', text, env: {} }, TEST_REGISTRIES)
  return loaded.ok ? loaded.configuration.ups?.policy : formatProblems(loaded.problems)
}

it('the keys of `ups` reach the policy in the units of the program', () => {
  expect(load(`stages: ${STAGES}`, 'stableFor: 1m', 'returnCharge: 50')).toMatchObject({
    units: [{ deadMs: 20_000 }],
    stages: [{ afterMs: 120_000, chargeBelowPercent: 60, runtimeBelowMs: 480_000, shedTags: ['batch'] }],
    stableMs: 60_000,
    returnChargePercent: 50,
  })
})

it('without stages the primary hosts go down after 15 minutes, and the others after 5', () => {
  expect(load('primary: [pve2]')).toMatchObject({
    stages: [
      { afterMs: 300_000, hosts: ['pve1'] },
      { afterMs: 900_000, hosts: ['pve2'] },
    ],
  })
})

it.each([
  ['', true],
  ['stages: []', true],
  ['stayUp: false', false],
  [`stages: ${STAGES}`, undefined],
])('the watchdog’s host stays up unless the owner has written stages or declined: "%s"', (line, stayUp) => {
  expect(load(line).stayUp).toBe(stayUp)
})

it.each(['', 'stages: []'])('the error for `ups.phases` names `stages`, also beside "%s"', (line) => {
  expect(load(`phases: ${STAGES}`, line)).toBe('c.yaml:5:3: ups.phases: `phases` is now called `stages`; rename it')
})

it('a problem in a stage is reported with its position', () => {
  expect(load('stages: [{ name: a, after: 1m, hosts: [nas] }]')).toContain('c.yaml:5:42: ups.stages[0].hosts[0]: ')
})
