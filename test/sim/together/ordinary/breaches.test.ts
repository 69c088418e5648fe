import { expect, test } from 'vitest'
import { MINUTE_MS, type Site } from '../site.ts'
import { listBreaches } from './breaches.ts'
import { compareNight } from './measure.ts'
import { buildNight, type Happening } from './nights.ts'

async function playOnLoneNode(happening: Happening, mutate?: (site: Site) => void): Promise<string[]> {
  const night = buildNight('trial', happening, { site: 'lone/outside', hardware: 'plain', delaySeconds: 0 })
  return listBreaches(night, await compareNight(night, mutate))
}

const quiet = { watchMinutes: 13 }

test('a power cycle that the judge allows is still a breach in a night in which nothing fails', async () => {
  const breaches = await playOnLoneNode({
    course: 'unseen',
    quiet,
    episodes: () => [[0, 'firmware setup', 'pve1', 65]],
  })
  expect(breaches).toEqual(['unwanted cut: pve1', 'unwanted change: outlet pve1 on'])
})

test('a ring for a failure that is repaired is a breach', async () => {
  const breaches = await playOnLoneNode({ traits: { ring: 'critical' }, episodes: () => [[0, 'hang', 'pve1']] })
  expect(breaches).toContain('too many rings: 1, limit 0')
})

test('starting a guest that its owner has stopped is a breach', async () => {
  const startGuestLater = (site: Site) =>
    site.time.after(8 * MINUTE_MS, () => {
      site.sent('POST /nodes/pve1/qemu/101/status/start')
      site.act({ kind: 'guest-start', guest: 'postgres' })
    })
  const breaches = await playOnLoneNode({ quiet, episodes: () => [[0, 'guest poweroff', 'postgres']] }, startGuestLater)
  expect(breaches).toEqual(expect.arrayContaining(['unwanted start: postgres', 'not as the owner left it: postgres']))
})
