import { expect, test } from 'vitest'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { HA, INSIDE, LONE } from '../guest-night.ts'
import { CHECKED, OTHER_CHECKED, open } from './night.ts'

const BOTH = { guests: [CHECKED, OTHER_CHECKED] }

/** Neither minecraft nor postgres has "Start at boot", and both are on the same node. */
async function openNight(spec, applications = BOTH) {
  const audience = new Audience()
  const find = ({ cluster }, name) => cluster.guests.find((each) => each.name === name)
  const prepare = (site) => Object.assign(find(site, 'postgres'), { onboot: false, node: find(site, 'minecraft').node })
  const night = await open(applications, { spec, prepare, audience })
  const { site, wait } = night
  // The world has to advance while no watchdog runs, too.
  const tick = () => site.atThisMoment(() => site.time.after(5_000, tick))
  tick()
  const host = night.guest.node
  return {
    ...night,
    host,
    /** Returns the posts about the warning. No other post may make a sound. */
    posts() {
      const posts = audience.on('slack', 'post')
      const isWarning = ({ message }) => message.alerts.some(({ labels }) => /OffAfterReboot/.test(labels.alertname))
      expect(posts.filter((post) => !isWarning(post) && !post.message.isSilent).map(({ text }) => text)).toEqual([])
      return posts.filter(isWarning).map(({ text }) => text)
    },
    to: (name, kind, fields = {}) => expect(site.act({ kind, guest: find(site, name).id, ...fields })).toBe(true),
    async reboot(minutes = 10) {
      expect(site.act({ kind: 'reboot', host })).toBe(true)
      await wait(minutes)
    },
  }
}

deepTest.each([LONE, INSIDE, { nodes: '3' }])(
  'one warning names the guests that a reboot left off on %j',
  async (spec) => {
    const night = await openNight(spec)
    await night.reboot(12)
    expect(night.posts()).toHaveLength(1)
    for (const text of ['WARNING 2 guests', 'minecraft (103)', 'postgres (101)', 'turn on "Start at boot"'])
      expect(night.posts()[0]).toContain(text)
    expect(night.requests()).toEqual([])
  },
)

test('the warning outlasts a restart and a second reboot, and ends only when the last guest runs', async () => {
  const night = await openNight(LONE)
  await night.reboot()
  night.site.kill(10_000)
  await night.wait(2)
  await night.reboot()
  night.to('minecraft', 'guest-start')
  await night.wait(5)
  expect(night.posts().slice(1)).toEqual([expect.stringMatching(/INFO minecraft.*running again.*Still open/s)])
  night.to('postgres', 'guest-start')
  await night.wait(3)
  expect(night.posts().slice(2)).toEqual([expect.stringContaining('RESOLVED')])
})

deepTest('guests that the owner stops before a reboot, or starts soon after it, are not named', async () => {
  const night = await openNight(INSIDE)
  night.to('minecraft', 'guest-shutdown')
  await night.wait(0.1)
  await night.reboot(5)
  night.to('postgres', 'guest-start')
  await night.wait(7)
  expect(night.posts()).toEqual([])
})

deepTest('guests that a bulk shutdown stopped before a reboot are not named', async () => {
  const night = await openNight(LONE)
  const { site } = night
  site.atThisMoment(() => addTask(site.world, site.cluster, { node: 'pve1', type: 'stopall', id: '', forMs: 30_000 }))
  for (const name of ['minecraft', 'postgres']) night.to(name, 'guest-shutdown', { user: 'root@pam' })
  await night.wait(2)
  await night.reboot()
  expect(night.posts()).toEqual([])
})

deepTest('a guest without a confirmed application is not named', async () => {
  const night = await openNight(LONE, { discover: true, guests: [CHECKED] })
  await night.reboot()
  expect(night.posts()).toEqual([expect.stringContaining('minecraft (103) has stayed off')])
  expect(night.posts()[0]).not.toContain('postgres')
})

deepTest('a guest that HA manages (postgres), and one that has been migrated away, are not named', async () => {
  const night = await openNight(HA)
  const { cluster } = night.site
  night.to('minecraft', 'migrate', { to: cluster.nodes.find(({ name }) => name !== night.host).name })
  await night.wait(2)
  await night.reboot()
  expect(night.posts()).toEqual([])
})

test('the overview offers to start each guest that a reboot has left off, and does not fold their tiles away', async () => {
  const night = await openNight(LONE)
  await night.reboot(12)
  const { problems, guests } = await createOverviewBuilder(night.daemon())()
  expect(problems.flatMap(({ guestActions = [] }) => guestActions.map(({ guest }) => guest))).toEqual([
    'qemu/101',
    'qemu/103',
  ])
  expect(guests.filter(({ group }) => group === 'trouble').map(({ vmid }) => vmid)).toEqual([101, 103])
})

test('a guest that a reboot has left off counts as down, and its card points to its own button', async () => {
  const night = await openNight(LONE, { guests: [CHECKED] })
  night.to('postgres', 'guest-shutdown')
  await night.wait(1)
  await night.reboot(12)
  const { problems, headline } = await createOverviewBuilder(night.daemon())()
  expect(headline.note).toBe('1 host, 2 of 3 guests and 0 of 1 application are up.')
  expect(problems.find(({ title }) => title.includes('stayed off'))).toMatchObject({
    remedy: { order: 'start-guest' },
    detail: expect.stringContaining('Start the guest here or in Proxmox'),
  })
})
