import { expect, test } from 'vitest'
import { decideRestart } from './restart.ts'

test('a restart loop alone is enough for an ordered restart, but not for an automatic one', () => {
  const evidence = { applications: [{ isDown: false, isLooping: true }], mayRestart: true }
  expect(decideRestart({ ...evidence, isOrdered: true }, undefined).action).toBe('restart')
  expect(decideRestart(evidence, undefined).action).toBe('nothing')
})

test('a restart that got five new minutes has its two minutes for a hold after those', () => {
  const at = (minutes) => ({ wallMs: minutes * 60_000, monoMs: minutes * 60_000, bootId: 'a' })
  const decideAfter = (heardMinutes) =>
    decideRestart(
      {
        applications: [{ isDown: true, isOverdue: true, isInGuest: true, hasAnsweredInThisRun: true }],
        restart: { stage: 'announced', at: at(0) },
        announcement: { sentMs: 0, heardForMs: heardMinutes * 60_000 },
        ...{ mayRestart: true, recentRestarts: 0, now: at(15) },
      },
      { code: 'last-look', sentence: 'Proxmox did not respond.' },
    ).action
  expect([6, 8].map(decideAfter)).toEqual(['hold', 'withdraw'])
})

test('the loss of the internet excuses a silent DNS, but not one whose port is closed', () => {
  const dns = { protocol: 'dns', isDown: true, isOverdue: true, isInGuest: true, hasAnsweredInThisRun: true }
  const decideFor = (isRefused) =>
    decideRestart(
      { applications: [{ ...dns, isRefused }], isInternetAway: true, mayRestart: true, recentRestarts: 0 },
      undefined,
    ).action
  expect(decideFor(true)).toBe('announce')
  expect(decideFor(undefined)).not.toBe('announce')
})
