import { expect, it } from 'vitest'
import { cacheSlowRender } from './render-cache.ts'

/** Returns how many renders a hundred requests within one second cause, if each render takes `ms`. */
function madeWith(ms: number): number {
  let nowMs = 0
  let made = 0
  const make = () => {
    made += 1
    nowMs += ms
    return `${made}`
  }
  const ask = cacheSlowRender(make, () => nowMs)
  for (let count = 0; count < 100; count += 1) {
    nowMs = Math.max(nowMs, 10 * count)
    ask()
  }
  return made
}

it('a slow render is shared between requests, and a fast one is repeated for each', () => {
  expect([madeWith(1), madeWith(19), madeWith(50), madeWith(500)]).toEqual([100, 100, 4, 1])
})
