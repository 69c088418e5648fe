import { expect, onTestFinished, test } from 'vitest'
import { HOUR_MS } from '../../../../src/core/time.ts'
import { addTask, finishTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE_MS } from '../site.ts'
import { HAPPENINGS } from './happenings.ts'
import { HOMES, Home } from './home.ts'
import { Pace } from './pace.ts'

const AWAY = 'Storage nas is not active'

async function open(name = 'lone/container', alerts = {}) {
  const home = new Home(HOMES[name])
  const { site, audience } = home
  onTestFinished(() => site.watchdog.close())
  const { configure } = site.surroundings
  site.surroundings.configure = (folder) => {
    const configuration = configure(folder)
    return { ...configuration, alerts: { ...configuration.alerts, ...alerts } }
  }
  const pace = new Pace(site, () => {})
  const wait = (minutes: number) => pace.pass(minutes * MINUTE_MS)
  const skip = (hours: number) => pace.passUntil(site.time.nowMs + hours * HOUR_MS, 2 * MINUTE_MS)
  await wait(12)
  const addBackup = (storage: string, fields: object) => {
    const lines = [`INFO: starting new backup job: vzdump --all 1 --storage ${storage}`]
    const task = { node: 'pve1', type: 'vzdump', id: '', forMs: 9 * HOUR_MS, lines, ...fields }
    return site.atThisMoment(() => addTask(site.world, site.cluster, task))
  }
  const listPosts = () => audience.on('slack', 'post').filter(({ text }) => /\bnas\b/.test(text))
  return {
    ...{ site, wait, skip, addBackup, listPosts },
    fallAsleep: () => HAPPENINGS.nasFallsAsleep.play(home),
    wake: () => HAPPENINGS.nasWakes.play(home),
    listSounds: () => listPosts().map(({ message }) => (message.isSilent ? 'silent' : message.severity)),
  }
}

/** The NAS has slept once, and is awake. */
async function openAfterSleep(name?: string) {
  const night = await open(name)
  night.fallAsleep()
  await night.wait(15)
  await night.skip(1)
  night.wake()
  await night.wait(6)
  const countBefore = night.listPosts().length
  return { ...night, firstSounds: night.listSounds(), listSounds: () => night.listSounds().slice(countBefore) }
}

test('only the first sleep of a NAS is posted, silently, although the nodes notice it one by one', async () => {
  const { site, wait, fallAsleep, wake, firstSounds, listSounds } = await openAfterSleep('three-ha/pi')
  expect(site.diary.join('\n')).toMatch(/Storage nas is inactive on pve\d/)
  expect(new Set(firstSounds)).toEqual(new Set(['silent']))
  site.kill(0)
  await wait(2)
  fallAsleep()
  await wait(15)
  site.kill(0)
  await wait(3)
  wake()
  await wait(6)
  expect(listSounds()).toEqual([])
})

test('a share that only one node has lost is not taken to be asleep', async () => {
  const { site, wait, listPosts, listSounds } = await openAfterSleep('three-ha/pi')
  site.cluster.storages.find(({ name }) => name === 'nas').unmountedAtMsByNode = { pve2: site.time.nowMs }
  await wait(15)
  expect(listSounds()).toEqual(['warning'])
  expect(listPosts().at(-1).text).toContain('inactive on pve2')
})

deepTest(
  'a NAS that has never slept is posted silently after ten minutes, and with one sound after a day',
  async () => {
    const { site, wait, skip, fallAsleep, listPosts, listSounds } = await open()
    fallAsleep()
    await wait(9.9)
    expect(listSounds()).toEqual([])
    await wait(5)
    site.kill(0)
    await wait(5)
    await skip(23.5)
    expect(listSounds()).toEqual(['silent'])
    await wait(20)
    expect(listSounds()).toEqual(['silent', 'warning'])
    await skip(9)
    expect(listPosts().map(({ text }) => text.includes(AWAY))).toEqual([true, true])
  },
)

deepTest('a NAS that usually sleeps is posted only after a day', async () => {
  const { wait, skip, fallAsleep, listSounds } = await openAfterSleep()
  fallAsleep()
  await wait(5)
  await skip(23.75)
  expect(listSounds()).toEqual([])
  await wait(20)
  expect(listSounds()).toEqual(['warning'])
})

test('a NAS that goes away in a backup is posted with a sound after ten minutes, although it usually sleeps', async () => {
  const { site, wait, fallAsleep, addBackup, listPosts, listSounds } = await openAfterSleep()
  addBackup('nas')
  await wait(2)
  fallAsleep()
  await wait(5)
  site.kill(0)
  await wait(4.9)
  expect(listSounds()).toEqual([])
  await wait(4)
  expect(listSounds()).toEqual(['warning'])
  expect(listPosts().at(-1).text).toContain('It went away during a backup')
})

deepTest('a NAS that is put to sleep at the end of its backup makes no sound', async () => {
  const { site, wait, fallAsleep, addBackup, listSounds } = await open()
  const task = addBackup('nas')
  await wait(2)
  fallAsleep()
  await wait(3)
  site.atThisMoment(() => finishTask(site.world, site.cluster, task, 'OK'))
  await wait(12)
  expect(listSounds()).toEqual(['silent'])
})

deepTest('a backup that fails after the silent post about its NAS makes a sound', async () => {
  const { wait, fallAsleep, addBackup, listSounds } = await open()
  fallAsleep()
  await wait(15)
  addBackup('nas', { forMs: 3_000, finalStatus: "could not activate storage 'nas': storage 'nas' is not online" })
  await wait(8)
  expect(listSounds()).toEqual(['silent', 'warning'])
})

deepTest.each([
  ['falls asleep', 'local', 'silent'],
  ['goes away in a backup', 'nas', 'warning'],
])('a NAS that %s in quiet hours is posted at their end', async (_, storage, sound) => {
  // The site starts at 08:00.
  const quietHours = { from: '07:00', to: '12:00', timeZone: 'UTC' }
  const { wait, skip, fallAsleep, addBackup, listSounds } = await open(undefined, { quietHours })
  addBackup(storage, { forMs: storage === 'nas' ? 6 * HOUR_MS : 10 * MINUTE_MS })
  await wait(2)
  fallAsleep()
  await wait(15)
  expect(listSounds()).toEqual([])
  await skip(4.5)
  expect(listSounds()).toEqual([sound])
})
