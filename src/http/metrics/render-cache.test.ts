import { expect, it } from 'vitest'
import { cacheSlowRender } from './render-cache.ts'

/** Returns how many renders a hundred requests within one second cause, if each render takes `ms`. */
async function madeWith(ms: number): Promise<number> {
  let nowMs = 0
  let made = 0
  const make = async () => {
    made += 1
    nowMs += ms
    return `${made}`
  }
  const ask = cacheSlowRender(make, () => nowMs)
  for (let count = 0; count < 100; count += 1) {
    nowMs = Math.max(nowMs, 10 * count)
    await ask()
  }
  return made
}

it('a slow render is shared between requests, and a fast one is repeated for each', async () => {
  expect(await Promise.all([1, 19, 50, 500].map(madeWith))).toEqual([100, 100, 4, 1])
})

it('requests that arrive during a render share its result', async () => {
  let made = 0
  const ask = cacheSlowRender(
    async () => `${++made}`,
    () => 0,
  )
  expect([...(await Promise.all([ask(), ask()])), await ask()]).toEqual(['1', '1', '2'])
})
