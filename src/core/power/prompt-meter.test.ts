import { expect, it } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { decide } from '../decide.ts'
import { wouldShowStartPromptly } from './prompt-meter.ts'

it.each([
  ['has changed its draw in three polls in a row', [60, 61, 60, 62, 62, 4], true],
  ['changes its draw only now and then', [60, 61, 61, 62, 62, 4, 4], false],
  ['has changed its draw with its relay', [60, 'off', 0, 60, 60], false],
  ['has changed its draw while it could not be read', [60, 61, 'silent', 62, 63], false],
  ['is read as off', [60, 'off'], true],
] as const)('an outlet that %s (%j) would show a start promptly: %s', (_title, polls, isPrompt) => {
  let state = healthySiteState()
  for (const watts of polls) {
    if (watts === 'silent') {
      state = decide(state, { kind: 'device-failed', device: 'strip', code: 'timeout', sentence: '' }, NOON).state
      continue
    }
    const reading = watts === 'off' ? ({ state: 'off', watts: 0 } as const) : ({ state: 'on', watts } as const)
    state = decide(
      state,
      { kind: 'device-read', device: 'strip', readings: { 1: { ...reading, at: NOON } } },
      NOON,
    ).state
  }
  const host = state.policy.hosts.find(({ name }) => name === 'pve2')
  expect(host && wouldShowStartPromptly(state, host)).toBe(isPrompt)
})
