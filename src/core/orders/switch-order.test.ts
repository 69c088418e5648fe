import { expect, test } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { decide } from '../decide.ts'

test.each([
  ['cycle', 'web:admin asked for a power cycle of pve2: new fan.'],
  ['off', 'web:admin asked for pve2 to be turned off: new fan.'],
  ['on', 'web:admin asked for pve2 to be turned on: new fan.'],
] as const)('the request %s is recorded in an event that names the operator', (goal, sentence) => {
  const order = {
    order: 'switch',
    by: 'web:admin',
    target: 'pve2',
    goal,
    reason: 'new fan',
    protected: false,
    untilMs: 'release',
  } as const
  expect(decide(healthySiteState(), { kind: 'operator', order }, NOON).events[0]).toMatchObject({
    code: 'claim-made',
    host: 'pve2',
    sentence,
  })
})
