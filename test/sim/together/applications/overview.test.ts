import { expect, test } from 'vitest'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { CHECKED, OTHER_CHECKED, open } from './night.ts'

async function openPage(options = {}) {
  const night = await open({ guests: [CHECKED, OTHER_CHECKED] }, options)
  await night.wait(10)
  return { ...night, look: () => createOverviewBuilder(night.daemon())() }
}

test('the headline counts what is up, and a guest with a dead application comes first', async () => {
  const { act, wait, look } = await openPage()
  expect((await look()).headline).toMatchInlineSnapshot(`
    {
      "note": "No application is watched in 2 guests.",
      "sentence": "1 host, 4 guests and 2 applications are up.",
      "tone": "ok",
    }
  `)
  act('application-die')
  await wait(2)
  expect((await look()).headline).toMatchObject({ tone: 'unknown', sentence: expect.stringContaining('1 of 2 app') })
  await wait(7)
  const { headline, guests } = await look()
  expect(headline).toMatchObject({ tone: 'critical', note: expect.stringContaining('1 of 2 applications are up') })
  expect(guests[0]).toMatchObject({ name: 'minecraft', group: 'trouble', applications: [{ state: 'down' }] })
})

test('a hung VM is not shown as running', async () => {
  const { act, wait, look } = await openPage({ sections: { mode: 'dry-run' } })
  act('guest-hang')
  await wait(12)
  expect((await look()).guests[0]).toMatchObject({ name: 'minecraft', state: 'hung', tone: 'critical' })
})

test('the guests of a dead node are down, and none of their applications is green', async () => {
  const { site, guest, wait, look } = await openPage({ spec: {}, sections: { mode: 'dry-run' } })
  site.act({ kind: 'hang', host: guest.node })
  await wait(3)
  const tile = (await look()).guests.find(({ name }) => name === 'minecraft')
  expect(tile).toMatchObject({ state: 'down', group: 'trouble', applications: [{ tone: 'unknown' }] })
})

test('an application that may be off is neither counted as up nor shown as trouble', async () => {
  const applications = { guests: [{ ...CHECKED, downAfter: '1h' }, OTHER_CHECKED] }
  const { act, wait, look } = await openPage({ sections: { applications } })
  act('application-die')
  await wait(10)
  expect((await look()).headline).toMatchObject({
    tone: 'ok',
    sentence: '1 host, 4 guests and 1 application are up.',
    note: expect.stringContaining('1 application is off'),
  })
})
