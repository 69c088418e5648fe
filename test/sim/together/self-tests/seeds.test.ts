import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { parseSeeds } from '../sites/seeds.ts'
import { drawStory } from '../sites/story.ts'

const draw = (seeds) => parseSeeds('seeds', seeds).map(drawStory)

test('the seeds below a million keep their stories', () => {
  const stories = JSON.stringify(draw('1-300,40001-40300'))
  expect(createHash('sha256').update(stories).digest('hex').slice(0, 16)).toBe('c9d2526d0e70f240')
})

test('the seeds from a million on keep their stories', () => {
  const stories = JSON.stringify(draw('1000001-1000300'))
  expect(createHash('sha256').update(stories).digest('hex').slice(0, 16)).toBe('1c64515de915fa1e')
})

test('the seeds from three million on often take the address of a single node with a plug and an application', () => {
  const stories = draw('3000001-3000300').filter(
    ({ site, episodes }) =>
      site.nodes === '1' &&
      site.watchdog === undefined &&
      site.application !== undefined &&
      episodes.some(([, kind]) => kind === 'address lost' || kind === 'address changed'),
  )
  expect(stories.length).toBeGreaterThan(15)
})

test('a third of the higher seeds draw one node with the watchdog inside, and some of those a sagging battery', () => {
  const commonest = draw('1000001-1000150').filter(({ site }) => site.nodes === '1' && site.watchdog === 'guest')
  expect(commonest.length).toBeGreaterThanOrEqual(50)
  expect(commonest.length).toBeLessThan(65)
  expect(commonest.filter(({ site }) => site.gauge === 'sagging').length).toBeGreaterThan(5)
})
