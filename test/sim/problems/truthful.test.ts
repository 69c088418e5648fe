import { afterEach, expect, test } from 'vitest'
import type { Action, Guest } from '../../../src/lab/world/index.ts'
import { deepTest } from '../../support/sampling.ts'
import { MINUTE_MS, Site } from '../together/site.ts'
import { buildLayout } from '../together/sites/build.ts'
import { connectChannels, replaceMachine } from '../together/sites/outside.ts'
import type { SiteSpec } from '../together/sites/traits.ts'
import { type Arrival, Audience } from './audience.ts'

let site: Site
let audience: Audience
afterEach(() => site.watchdog.close())

const guestNamed = (name: string) => site.cluster.guests.find((guest) => guest.name === name) as Guest
const isAboutBackups = ({ message }: Arrival) => /Back(?:ed)?up/i.test(message.alerts[0]?.labels.alertname ?? '')
const posts = () => audience.on('slack').filter((arrival) => !isAboutBackups(arrival))
const titles = () => posts().map(({ message }) => message.title)

async function begin(spec: SiteSpec, prepare?: () => unknown): Promise<void> {
  site = new Site(buildLayout(spec), 0)
  audience = new Audience()
  replaceMachine(site, spec)
  connectChannels(site, audience)
  site.watchdog.sections = { recovery: { offHold: '30s', bootGrace: '5m' } }
  prepare?.()
  await site.pass(2 * MINUTE_MS)
}

/** Leaves it to the test to start or resume the guests. */
function turnOffRepairs(): void {
  const { configure } = site.surroundings
  site.surroundings.configure = (home) => ({ ...configure(home), guests: {} })
}

async function play(minutes: number, ...actions: Action[]): Promise<void> {
  for (const action of actions) expect(site.act(action)).toBe(true)
  await site.pass(minutes * MINUTE_MS)
}

test('each guest of a dead node gets the fate that the placement predicts, and the end is not green', async () => {
  await begin({ ha: 'yes', storage: 'nas', bootSeconds: '240' }, () => {
    Object.assign(guestNamed('postgres'), { storage: 'local' })
  })
  await play(11, { kind: 'hang', host: 'pve3' })
  const [first] = posts()
  expect(first?.text).toContain(
    'postgres (101) is down, and HA cannot move it: its disk is on local and is not replicated',
  )
  expect(first?.text).toContain('minecraft (103) is down until the watchdog can start it')
  expect(
    audience.arrivals.filter(({ text, message }) => /HA move[ds] /.test(text) || message.status === 'resolved'),
  ).toEqual([])
  expect(titles()).toContainEqual(
    expect.stringMatching(/^pve3 is back after \d+ min, but postgres \(101\) is still down/),
  )
  expect(titles().filter((title) => title.includes('should be running'))).toEqual([])
})

deepTest('a guest that an HA rule keeps on its node is not promised to be moved', async () => {
  await begin({ ha: 'yes', storage: 'nas' }, () =>
    Object.assign(site.cluster, { haRules: [{ vmids: [101], nodes: { pve3: 1 }, strict: true }] }),
  )
  await play(2, { kind: 'hang', host: 'pve3' })
  expect(posts()[0]?.text).toContain(
    'postgres (101) is down, and HA cannot move it: an HA rule or group allows it only on pve3',
  )
})

test('a node is not called back while the guests that start at boot are still starting', async () => {
  await begin({}, turnOffRepairs)
  await play(0, { kind: 'hang', host: 'pve2' })
  await site.pass(10 * MINUTE_MS, () => guestNamed('wiki').startsAtMs !== undefined)
  const startsAtMs = site.time.nowMs + 3.5 * MINUTE_MS
  Object.assign(guestNamed('wiki'), { startsAtMs })
  await play(5.5)
  const ending = posts().find(({ message }) => message.title.startsWith('pve2 is back'))
  expect(ending?.message.status).toBe('resolved')
  expect(ending?.message.alerts[0]?.endsMs).toBeGreaterThanOrEqual(site.epochMs + startsAtMs)
})

test('a guest that HA cannot start is posted once', async () => {
  await begin({ ha: 'yes', storage: 'nas' })
  Object.assign(guestNamed('postgres'), { diskNode: 'gone' })
  await play(9, { kind: 'guest-stop', guest: 'postgres' })
  expect(titles()).toEqual(['HA has given up on postgres (101)'])
  expect(audience.screen('discord').at(-1)?.text).toContain('postgres (101) is down but should be running')
})

test('a guest that does not start after a reboot is posted once, and one that crashes later is posted too', async () => {
  await begin({ nodes: '1' })
  Object.assign(guestNamed('wiki'), { diskNode: 'gone' })
  await play(10, { kind: 'reboot', host: 'pve1' })
  await play(5, { kind: 'guest-stop', guest: 'webshop' })
  expect(titles()).toEqual([
    'Guests did not start when pve1 booted',
    expect.stringMatching(/^webshop \(100\).* is down/),
  ])
})

deepTest('a dying disk is one problem, and a second disk is another', async () => {
  await begin({ nodes: '1' })
  await play(12, { kind: 'disk-fail', host: 'pve1', disk: 'sda' })
  expect(titles()).toEqual(['Disk sda on pve1 is failing', 'Disk sda on pve1 is failing'])
  expect(posts()[1]?.text).toMatch(/New since the last message.*ZFS pool tank on pve1 is degraded/s)
  expect(audience.screen('discord').at(-1)?.text).toContain('ZFS pool tank on pve1 is degraded')
  await play(2, { kind: 'disk-errors', host: 'pve1', disk: 'nvme0n1' })
  expect(titles().slice(2)).toEqual(['Disk nvme0n1 on pve1 has I/O errors'])
})

deepTest('a QDevice that has stopped is one problem', async () => {
  await begin({ nodes: '2', qdevice: 'outside' })
  await play(20, { kind: 'qdevice-down' })
  expect(titles()).toEqual([expect.stringMatching(/QDevice .*is not voting/)])
  expect(audience.screen('discord').at(-1)?.text).toContain('is missing quorum votes')
})

test('a Ceph error explains only a VM on Ceph that has had an I/O error', async () => {
  await begin({ storage: 'ceph 3/2' })
  await play(4, { kind: 'ceph-error' })
  await play(3, { kind: 'guest-freeze', guest: 'webshop' })
  expect(titles()).toHaveLength(1)
  await play(3, { kind: 'guest-freeze', guest: 'wiki' })
  await play(3, { kind: 'guest-freeze', guest: 'postgres', state: 'guest-panicked' })
  expect(titles().slice(1).toSorted()).toEqual([
    'Ceph reports an error',
    expect.stringMatching(/^postgres .*is frozen/),
    expect.stringMatching(/^wiki .*is frozen/),
  ])
})

test('VMs that a full storage froze are all named, and their problem ends when they run again', async () => {
  await begin({ nodes: '1', storage: 'nas' }, turnOffRepairs)
  const guests = ['webshop', 'postgres']
  await play(
    3,
    { kind: 'storage-full', storage: 'shared' },
    ...guests.map((guest) => ({ kind: 'guest-freeze', guest }) as const),
  )
  await play(1.5, { kind: 'storage-freed', storage: 'shared' })
  const resumedMs = site.epochMs + site.time.nowMs
  await play(3, ...guests.map((guest) => ({ kind: 'guest-resume', guest }) as const))
  expect(titles().map((title) => title.replace(/.* are /, ''))).toEqual(['frozen', 'no longer frozen'])
  expect(posts().at(-1)?.message.alerts[0]?.endsMs).toBeGreaterThanOrEqual(resumedMs)
})

deepTest(
  'a storage that is still full after its VM has been resumed links to its own part of the runbook',
  async () => {
    await begin({ nodes: '1', storage: 'nas' }, () => {
      const { configure } = site.surroundings
      site.surroundings.configure = (home) => {
        const configuration = configure(home)
        return { ...configuration, alerts: { ...configuration.alerts, runbookUrl: 'https://example.org/runbook' } }
      }
    })
    await play(1.75, { kind: 'storage-full', storage: 'shared' }, { kind: 'guest-freeze', guest: 'webshop' })
    await play(
      2.75,
      { kind: 'storage-freed', storage: 'shared' },
      { kind: 'guest-resume', guest: 'webshop' },
      { kind: 'storage-full', storage: 'shared' },
    )
    expect(audience.on('discord').at(-1)?.text).toMatch(/Storage shared is nearly full.*#pvestoragefull/s)
  },
)

deepTest('the end of a problem names a consequence whose alert has not fired yet', async () => {
  await begin({ nodes: '1', storage: 'nas' })
  const nas = site.cluster.storages.find(({ name }) => name === 'shared') ?? {}
  Object.assign(nas, { unmountedAtMsByNode: { pve1: site.time.nowMs } })
  await play(3.5)
  await play(0.5, { kind: 'guest-stop', guest: 'webshop' })
  Object.assign(nas, { unmountedAtMsByNode: {} })
  await play(2.5)
  expect(posts()[1]?.text).toMatch(/is active again.*Still open:\n• webshop \(100\) is down/s)
})
