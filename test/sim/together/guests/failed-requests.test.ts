import { expect, test } from 'vitest'
import { ask, open } from '../applications/night.ts'
import type { RequestKind } from '../failing-requests.ts'
import type { Episode } from '../sites/episodes.ts'
import { playStory } from '../sites/night.ts'
import { formatRow } from '../sites/pairs/table.ts'
import { MINI_PC, type SiteSpec, SUBJECT } from '../sites/traits.ts'

const VM = { ...MINI_PC, subject: 'vm' } as const
const WITH_RESTARTS = { ...VM, restarts: true } as const
const WITH_RESETS = { ...MINI_PC, subject: 'bare-vm', restarts: true } as const
const APPLICATION_DIES: Episode = [0, 'application dies', SUBJECT]
const HANGS: Episode = [0, 'guest stays hung', SUBJECT]

const fail = (kind: RequestKind, minute: number, minutes = 1.6): Episode => [minute, 'requests fail', kind, minutes]

/** Returns the minutes of the rings, and each action with its minute. */
async function play(site: SiteSpec, ...episodes: Episode[]) {
  const night = await playStory({ site, episodes })
  const [posts = '', actions = ''] = formatRow(night).split(' | ')
  return { rings: [...posts.matchAll(/(\d+) RING/g)].map(([, minute]) => Number(minute)), actions }
}

test.each(['guests', 'membership', 'config'] as const)(
  'a dead application rings on time although the requests for %s fail just before',
  async (kind) => {
    expect((await play(VM, APPLICATION_DIES, fail(kind, 4.6))).rings).toEqual([6])
  },
)

test.each(['guests', 'membership', 'addresses'] as const)(
  'a restart is announced on time, and nothing rings, although the requests for %s fail then',
  async (kind) => {
    expect(await play(WITH_RESTARTS, APPLICATION_DIES, fail(kind, 4.9))).toEqual({ rings: [], actions: '11 reboot' })
  },
)

test.each(['guests', 'membership', 'tasks', 'storage', 'addresses'] as const)(
  'a restart that is due waits without a ring until the requests for %s work again',
  async (kind) => {
    const { rings, actions } = await play(WITH_RESTARTS, APPLICATION_DIES, fail(kind, 11))
    expect([rings, actions]).toEqual([[], expect.stringMatching(/^1[23] reboot$/)])
  },
)

test.each(['guests', 'task-log', 'agent'] as const)(
  'a reset that is due waits without a ring until the requests for %s work again',
  async (kind) => {
    const { rings, actions } = await play(WITH_RESETS, HANGS, fail(kind, 4.7))
    expect([rings, actions]).toEqual([[], expect.stringMatching(/^[67] reset$/)])
  },
)

test('a killed guest is started only once the storages can be read again', async () => {
  const played = await play(VM, fail('storage', 0, 1.6), [0.6, 'guest killed', SUBJECT])
  expect(played).toEqual({ rings: [], actions: expect.stringMatching(/^[12] start$/) })
})

test('a killed guest is started only once the tasks can be read again', async () => {
  const played = await play(VM, fail('tasks', 0, 1.6), [0.6, 'guest killed', SUBJECT])
  expect(played).toEqual({ rings: [], actions: expect.stringMatching(/^[12] start$/) })
})

test.each(['task-log', 'config'] as const)(
  'a killed guest is started without a ring although the requests for %s fail then',
  async (kind) => {
    const played = await play(VM, fail(kind, 0, 1.6), [0.1, 'guest killed', SUBJECT])
    expect(played).toEqual({ rings: [], actions: expect.stringMatching(/^[12] start$/) })
  },
)

test('a hung VM rings, and is not reset, if its final check fails for longer than two minutes', async () => {
  const { rings, actions } = await play(WITH_RESETS, HANGS, fail('task-log', 0, 12))
  expect(rings[0]).toBeLessThan(8)
  expect(actions).toMatch(/^1[23] reset$/)
})

test('an order to start a guest is refused while the tasks cannot be read', async () => {
  const night = await open({})
  night.act('guest-stop')
  await night.wait(1)
  night.site.network.failingRequests.add({ kind: 'tasks', how: 'error' })
  const request = { cluster: 'main', guest: 'qemu/103', by: 'anna' }
  const answer = await ask(night, (daemon) => daemon.guestOrderService().run('start', request))
  expect([answer.code, night.requests()]).toEqual(['cluster-unknown', []])
})
