import { expect, test } from 'vitest'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { resetGuest } from '../../../../src/lab/world/cluster/guest-system.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'

/** The named VMs stop by themselves, which rings. `posts` lists what is posted after that ring. */
async function openAfterCrash(...names: string[]) {
  const audience = new Audience()
  const find = ({ cluster }, name) => cluster.guests.find((guest) => guest.name === name)
  const prepare = (site) => {
    for (const name of names) Object.assign(find(site, name), { agent: true, onboot: true })
  }
  const { site, wait } = await openSite({ nodes: '1' }, prepare, audience)
  const act = (kind, name) => expect(site.act({ kind, guest: find(site, name).id })).toBe(true)
  const listAll = () => audience.on('slack').map(({ text }) => text)
  await wait(2)
  for (const name of names) act('guest-stop', name)
  await wait(5)
  expect(listAll()).toEqual([expect.stringContaining('CRITICAL')])
  return {
    ...{ site, wait, act },
    posts: (title = /./) =>
      listAll()
        .slice(1)
        .filter((text) => title.test(text.split('\n')[0])),
    /** Starts a VM that does not answer until `finishBoot` is called. */
    async startSlowly(name) {
      act('guest-start', name)
      await wait(2, () => find(site, name).running)
      act('guest-hang', name)
    },
    async finishBoot(name) {
      find(site, name).system.frozen = undefined
      await wait(3)
    },
    listHistory: async () => (await loadPastProblems(site.watchdog.daemon)).problems,
  }
}

const ALL_CLEAR = expect.stringMatching(/RESOLVED wiki \(102\) is running again\nFrom/)

test('a crashed VM that boots slowly gets no further post until it answers', async () => {
  const { site, wait, posts, startSlowly, finishBoot } = await openAfterCrash('wiki')
  await startSlowly('wiki')
  await wait(6)
  expect(posts()).toEqual([])
  const { problems } = await createOverviewBuilder(site.watchdog.daemon)()
  expect(problems.map(({ detail }) => detail)).toEqual([expect.stringContaining('wiki (102) has been started')])
  await finishBoot('wiki')
  expect(posts()).toEqual([ALL_CLEAR])
})

test('a crashed VM that sticks in its boot rings for that, and gets one all-clear', async () => {
  const { wait, posts, startSlowly, finishBoot } = await openAfterCrash('wiki')
  await startSlowly('wiki')
  await wait(20)
  expect(posts(/CRITICAL|RESOLVED/)).toEqual([expect.stringMatching(/no sign of life.*Open its console/s)])
  expect(posts().join()).not.toContain('is down')
  await finishBoot('wiki')
  expect(posts(/RESOLVED/)).toEqual([ALL_CLEAR])
})

test('a stuck VM rings although another guest is still down, and stays in their problem', async () => {
  const { site, wait, posts, startSlowly, finishBoot } = await openAfterCrash('wiki', 'webshop')
  await startSlowly('wiki')
  await wait(13)
  expect(posts()).toEqual([])
  await wait(4)
  expect(posts()).toEqual([expect.stringMatching(/CRITICAL wiki \(102\) shows no sign of life.*Open its console/s)])
  const { problems } = await createOverviewBuilder(site.watchdog.daemon)()
  expect(problems.filter(({ title }) => title.includes('wiki'))).toHaveLength(1)
  await finishBoot('wiki')
  expect(posts().slice(1)).toEqual([
    expect.stringMatching(/INFO wiki \(102\) is running again\nStill open:\n• webshop/),
  ])
})

deepTest('a VM that keeps crashing in its boot rings once more, and never when it is started', async () => {
  const { wait, act, posts, startSlowly, listHistory } = await openAfterCrash('wiki')
  for (let boot = 0; boot < 2; boot += 1) {
    await startSlowly('wiki')
    await wait(1)
    act('guest-stop', 'wiki')
    await wait(6)
    expect(posts(/CRITICAL/)).toEqual([expect.stringMatching(/is stopped/)])
  }
  expect(posts().slice(1)).toEqual([expect.stringContaining('WARNING wiki (102) is down again')])
  act('guest-start', 'wiki')
  await wait(4)
  expect(posts().slice(2)).toEqual([ALL_CLEAR])
  expect(await listHistory()).toHaveLength(1)
})

for (const minutes of [4, 18]) {
  deepTest(
    `a shutdown after ${minutes} minutes of the boot gets no post, and the crash stays in the history`,
    async () => {
      const { wait, act, posts, startSlowly, listHistory } = await openAfterCrash('wiki')
      await startSlowly('wiki')
      await wait(minutes)
      const count = posts().length
      act('guest-shutdown', 'wiki')
      await wait(10)
      act('guest-start', 'wiki')
      await wait(4)
      expect(posts().slice(count)).toEqual([ALL_CLEAR])
      expect(await listHistory()).toHaveLength(1)
    },
  )
}

deepTest('the problem of two guests lasts while the second still boots', async () => {
  const { wait, posts, startSlowly, finishBoot } = await openAfterCrash('wiki', 'webshop')
  await startSlowly('wiki')
  await wait(10)
  await startSlowly('webshop')
  await wait(7)
  const count = posts().length
  await finishBoot('wiki')
  await wait(1)
  await finishBoot('webshop')
  expect(posts().slice(count)).toEqual([
    expect.stringMatching(/INFO wiki \(102\) is running again.*Still open:\n• webshop/s),
    expect.stringMatching(/RESOLVED webshop \(100\) and wiki \(102\)/),
  ])
})

deepTest('a VM that is started an hour after its crash and sticks in its boot stays one problem', async () => {
  const { wait, posts, startSlowly, finishBoot, listHistory } = await openAfterCrash('wiki')
  await wait(55)
  await startSlowly('wiki')
  await wait(20)
  expect(posts(/CRITICAL/)).toEqual([expect.stringMatching(/no sign of life.*Open its console/s)])
  await finishBoot('wiki')
  expect(posts(/RESOLVED/)).toEqual([ALL_CLEAR])
  expect(await listHistory()).toHaveLength(1)
})

deepTest('a crash in the boot that follows an intended stop is in the history', async () => {
  const { site, wait } = await openSite({ nodes: '1' }, ({ cluster }) => {
    const wiki = cluster.guests.find(({ name }) => name === 'wiki')
    Object.assign(wiki, { agent: true, onboot: true })
  })
  const act = (kind) => expect(site.act({ kind, guest: 'wiki' })).toBe(true)
  await wait(5)
  act('guest-shutdown')
  await wait(10)
  act('guest-start')
  await wait(0.5)
  act('guest-stop')
  await wait(10)
  act('guest-start')
  await wait(5)
  const { problems } = await loadPastProblems(site.watchdog.daemon)
  expect(problems).toMatchObject([{ sentence: expect.stringContaining('wiki (102) was down') }])
})

/** The owner shuts the VM down for 20 minutes, and starts it. It does not answer until `finishBoot` is called. */
async function openAfterOwnStop() {
  const audience = new Audience()
  const find = ({ cluster }) => cluster.guests.find(({ name }) => name === 'wiki')
  const prepare = (site) => Object.assign(find(site), { agent: true, onboot: true })
  const { site, wait } = await openSite({ nodes: '1' }, prepare, audience)
  const act = (kind) => expect(site.act({ kind, guest: 'wiki' })).toBe(true)
  const posts = () => audience.on('slack').flatMap(({ text }) => (text.includes('wiki') ? text : []))
  async function stopAndStart() {
    act('guest-shutdown')
    await wait(20)
    act('guest-start')
    await wait(2, () => find(site).running)
    act('guest-hang')
  }
  async function finishBoot() {
    find(site).system.frozen = undefined
    await wait(3)
  }
  await wait(2)
  await stopAndStart()
  return { site, wait, posts, stopAndStart, finishBoot }
}

const OWN_STOP = expect.stringMatching(/WARNING wiki \(102\)/)

test('a VM that its owner has stopped and started is not running again while it sticks in its boot', async () => {
  const { wait, posts, finishBoot } = await openAfterOwnStop()
  await wait(14)
  expect(posts()).toEqual([OWN_STOP])
  await wait(4)
  expect(posts().filter((text) => /CRITICAL|RESOLVED/.test(text))).toEqual([
    expect.stringMatching(/CRITICAL.*no sign of life.*Open its console/s),
  ])
  expect(posts().join()).not.toContain('failure')
  await finishBoot()
  expect(posts().filter((text) => text.includes('RESOLVED'))).toEqual([ALL_CLEAR])
})

test('a VM that its owner has stopped does not ring if it comes back without its agent, and works', async () => {
  const { site, wait, posts, finishBoot } = await openAfterOwnStop()
  site.cluster.guests.find(({ name }) => name === 'wiki').system.agent = 'stopped'
  await finishBoot()
  await wait(17)
  expect(posts().filter((text) => !text.includes('agent of'))).toEqual([OWN_STOP, ALL_CLEAR])
})

test('a VM that keeps rebooting after its owner’s start is not taken for back, although each boot is busy', async () => {
  const { site, wait, posts, finishBoot } = await openAfterOwnStop()
  const wiki = site.cluster.guests.find(({ name }) => name === 'wiki')
  wiki.system.agent = 'stopped'
  await finishBoot()
  for (let boot = 0; boot < 7; boot += 1) {
    site.atThisMoment(() => resetGuest(site.world, site.cluster, wiki))
    await wait(2)
  }
  expect(posts().filter((text) => /CRITICAL|RESOLVED/.test(text))).toEqual([expect.stringContaining('no sign of life')])
})

test('the ring for a crash in the boot after the owner’s stop does not blame the owner', async () => {
  const { site, wait, posts } = await openAfterOwnStop()
  await wait(2)
  expect(site.act({ kind: 'guest-stop', guest: 'wiki' })).toBe(true)
  await wait(5)
  expect(posts()).toEqual([OWN_STOP, expect.stringMatching(/CRITICAL.*is down again.*Start the guest/s)])
  expect(posts().map((text) => text.includes('It was stopped by'))).toEqual([true, false])
})

deepTest('a sign of life ends the wait although the node’s clock was set back during the boot', async () => {
  const { site, wait, posts, finishBoot } = await openAfterOwnStop()
  await wait(2)
  expect(site.act({ kind: 'clock-skew', host: 'pve1', skewMs: -3_600_000 })).toBe(true)
  await wait(7)
  await finishBoot()
  expect(posts()).toContainEqual(ALL_CLEAR)
})

deepTest('the slow boots after three stops by the owner are no failures', async () => {
  const { site, wait, posts, stopAndStart, finishBoot } = await openAfterOwnStop()
  for (let boot = 0; boot < 3; boot += 1) {
    if (boot > 0) await stopAndStart()
    await wait(5)
    const { problems } = await createOverviewBuilder(site.watchdog.daemon)()
    const details = problems.flatMap(({ detail }) => (detail?.includes('wiki') ? detail : []))
    expect(details).toEqual([expect.stringContaining('wiki (102) has been started')])
    await finishBoot()
    await wait(5)
  }
  expect(posts()).toEqual([OWN_STOP, ALL_CLEAR, OWN_STOP, ALL_CLEAR, OWN_STOP, ALL_CLEAR])
  expect((await loadPastProblems(site.watchdog.daemon)).problems).toEqual([])
})
