import { expect, test } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { buildClusterViews, guest } from '../../../test/support/core/cluster/lab.ts'
import { createOverviewBuilder } from '../page/overview.ts'

function look(guests: ReturnType<typeof guest>[], now = NOON) {
  const watched = [new FakeCluster(buildClusterViews({ guests, now }))]
  return createOverviewBuilder(Object.assign(new FakeDaemon(healthySiteState()), { watched }))()
}

const createGuests = (count: number) => Array.from({ length: count }, (_, index) => guest(100 + index, 'pve1'))

test('guests in trouble come first and stopped ones last, and a template gets no tile', async () => {
  const { guests } = await look([
    guest(100, 'pve1', { status: 'stopped' }),
    guest(101, 'pve1'),
    guest(102, 'pve1', { status: 'io-error' }),
    guest(103, 'pve1', { status: 'stopped', template: true }),
  ])
  expect(guests.map(({ vmid, group }) => `${vmid} ${group}`)).toEqual(['102 trouble', '101 running', '100 stopped'])
})

test('each of 40 guests gets a tile, and of 1,000 only those in trouble do', async () => {
  expect((await look(createGuests(40))).guests).toHaveLength(40)
  const { guests, guestCounts } = await look([...createGuests(999), guest(5000, 'pve1', { status: 'io-error' })])
  expect(guests.map(({ vmid }) => vmid)).toEqual([5000])
  expect(guestCounts).toMatchObject({ running: 999, trouble: 1, stopped: 0 })
})

test('the headline counts neither a stopped guest nor one whose alerts are silenced', async () => {
  const others = [guest(200, 'pve1', { status: 'stopped' }), guest(201, 'pve1', { tags: ['no-alert'] })]
  expect((await look([...createGuests(2), ...others])).headline).toEqual({
    tone: 'ok',
    sentence: '5 hosts and 2 guests are up.',
    note: '1 guest is not watched because of a tag. No application is watched in 3 guests.',
  })
})

test('the headline is not green while a cluster cannot be read', async () => {
  const longAgo = { ...NOON, wallMs: NOON.wallMs - 3_600_000, monoMs: NOON.monoMs - 3_600_000 }
  expect((await look([], longAgo)).headline.tone).not.toBe('ok')
  const { guests, headline } = await look(createGuests(2), longAgo)
  expect(guests.map(({ state }) => state)).toEqual(['unknown', 'unknown'])
  expect(headline).toMatchObject({
    sentence: expect.stringContaining('cannot see Proxmox'),
    note: '5 hosts are up. The state of 2 guests is unknown, because the watchdog has no recent status from Proxmox.',
  })
})
