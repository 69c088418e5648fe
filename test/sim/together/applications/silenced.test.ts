import { expect, test } from 'vitest'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { MINUTE } from '../../setup.ts'
import { ask, CHECKED, OTHER_CHECKED, open } from './night.ts'

async function silenceOutage(restart) {
  const night = await open({ guests: [{ ...CHECKED, restart }, OTHER_CHECKED] })
  const { act, wait, posts, daemon } = night
  act('application-die')
  await wait(9, () => posts().length > 0)
  const { alerting } = daemon()
  const { id } = alerting.list({ status: 'firing', limit: 10 }).find(({ labels }) => labels.guest === 'qemu/103')
  const reply = alerting.silenceProblem(id, { forMs: 720 * MINUTE, by: 'anna', comment: '' })
  await wait(1)
  act('application-revive')
  await wait(3)
  const { guests } = await ask(night, buildApplicationList)
  const readRow = (vmid) => guests.find(({ guest }) => guest === `qemu/${vmid}`).applications[0].outlook.label
  return { ...night, reply: reply.sentence, rows: [103, 101].map(readRow) }
}

test('the row of a silenced application promises no ring', async () => {
  expect((await silenceOutage(false)).rows).toEqual(['Silent', 'Rings'])
})

test('a silenced announcement cancels its restart and the later ones, but covers no other guest', async () => {
  const { site, wait, posts, reply, rows } = await silenceOutage(true)
  expect(reply).toContain('The announced restart has been cancelled.')
  expect(rows).toEqual(['Silent, no restart now', 'Rings'])
  site.act({ kind: 'application-die', guest: 'qemu/101' })
  await wait(9)
  expect(posts().at(-1)).toMatch(/CRITICAL.*postgres/)
})
