import { expect, test } from 'vitest'
import { open } from './night.ts'

test('an application that rings is described before one that only warns, and has failed just before it', async () => {
  const guest = { applications: [{ port: 3000 }, { port: 8096 }] }
  const { act, wait, posts } = await open(
    { guests: [{ vmid: 103, checks: [{ port: 8096 }] }], discover: true },
    { guest },
  )
  await wait(70)
  for (const port of [3000, 8096]) {
    act('application-die', { port })
    await wait(0.6)
  }
  await wait(10)
  const [, first, ...rest] =
    posts()
      .find((text) => text.includes('CRITICAL'))
      ?.split('\n') ?? []
  expect(first).toMatch(/port 8096/)
  expect(rest.join()).toMatch(/port 3000/)
  expect(rest.join()).toContain('Restart guest')
})
