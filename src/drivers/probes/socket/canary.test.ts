import { describe, expect, test } from 'vitest'
import type { Probe, ProbeResult } from '../../../ports/probe.ts'
import { type Canary, createLoopbackCanary, withCanary } from './canary.ts'

const never = new AbortController().signal

const says = (answer: ProbeResult['outcome']): Probe => ({
  kind: 'x',
  round: async (targets) =>
    targets.map(({ id }) => ({ id, outcome: answer, proves: 'none', durationMs: 1, detail: 'as it was' })),
  close: async () => {},
})

const canary = (trouble: string | undefined): Canary => ({ probe: async () => trouble, close: async () => {} })
const targets = [{ id: 'a', address: '127.0.0.1', settings: {} }]

describe('the loopback self-test', () => {
  test('the self-test succeeds repeatedly', async () => {
    const own = createLoopbackCanary()
    expect(await own.probe(5000, never)).toBeUndefined()
    expect(await own.probe(5000, never)).toBeUndefined()
    await own.close()
  })

  test('the self-test can be closed without ever being run', async () => {
    await createLoopbackCanary().close()
  })

  test('an aborted self-test reports the abort', async () => {
    const own = createLoopbackCanary()
    expect(await own.probe(5000, AbortSignal.abort())).toBe('the check was cancelled')
    await own.close()
  })
})

describe('a probe with a self-test', () => {
  test.each([
    ['silence', undefined, 'silence', 'as it was'],
    [
      'silence',
      'no answer',
      'probe-broken',
      "the watchdog's own connection test failed, so the result is unknown: no answer",
    ],
    ['life', 'no answer', 'life', 'as it was'],
    ['probe-broken', 'no answer', 'probe-broken', 'as it was'],
  ] as const)('the result %s with self-test error %s becomes %s', async (said, trouble, concluded, detail) => {
    const answers = await withCanary(says(said), canary(trouble)).round(targets, 1000, never)
    expect(answers).toMatchObject([{ id: 'a', outcome: concluded, detail }])
  })

  test('the self-test is skipped if there are no targets', async () => {
    const unasked: Canary = { probe: () => Promise.reject(new Error('asked')), close: async () => {} }
    expect(await withCanary(says('life'), unasked).round([], 1000, never)).toEqual([])
  })
})
