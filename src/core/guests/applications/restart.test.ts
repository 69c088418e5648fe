import { expect, test } from 'vitest'
import { decideRestart } from './restart.ts'

test('a restart loop alone is enough for an ordered restart, but not for an automatic one', () => {
  const evidence = { applications: [{ isDown: false, isLooping: true }], mayRestart: true }
  expect(decideRestart({ ...evidence, isOrdered: true }, undefined).action).toBe('restart')
  expect(decideRestart(evidence, undefined).action).toBe('nothing')
})
