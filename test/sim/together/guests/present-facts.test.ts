import { expect, test } from 'vitest'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { listProblemViews } from '../../../../src/http/views/problems.ts'
import { ask, CHECKED, OTHER_CHECKED, open } from '../applications/night.ts'

// An alert stores what was found. The name of its guest, a lock and the reason against a restart are looked up.

async function openNight(guests = [CHECKED], guest = {}) {
  const night = await open({ guests, discover: false }, { guest })
  await night.wait(5)
  const findAlert = (name: string) =>
    night
      .daemon()
      .alerting.list({ status: 'firing', limit: 99 })
      .find(({ labels }) => labels.alertname === name && labels.guest === 'qemu/103')
  /** Returns the title and the text on each face that can be asked. */
  async function read(name: string): Promise<string[]> {
    const { id, annotations } = findAlert(name)
    const report = await ask(night, () => loadProblemReport(night.daemon(), id))
    const problem = listProblemViews(night.daemon()).find(({ alerts }) => alerts.includes(id))
    return [annotations.summary, annotations.description, `${problem.title} ${problem.detail}`, report.lines.join(' ')]
  }
  const waitFor = (name: string, minutes = 30) => night.wait(minutes, () => findAlert(name) !== undefined)
  /** Lets the application fail three times, so that its alert outlasts its next return. */
  async function flap(): Promise<void> {
    for (const failure of [1, 2, 3]) {
      night.act('application-die', { survivesRestart: true })
      await waitFor('PveApplicationDown')
      if (failure === 3) return
      night.act('application-revive')
      // A quicker relapse would be a restart loop.
      await night.wait(12)
    }
  }
  return { ...night, findAlert, read, waitFor, flap }
}

const onEachFace = (pattern: RegExp) => Array(4).fill(expect.stringMatching(pattern))
const RENAMED = onEachFace(/^(?!.*minecraft).*games \(103\)/s)

test.each([
  ['PveApplicationDown', 'application-die'],
  ['PveGuestDown', 'guest-oom'],
  ['PveGuestOomKilled', 'guest-oom'],
  ['ProxmoxGuestHung', 'guest-hang'],
  ['PveGuestFrozen', 'guest-freeze'],
])('%s gives the new name of a guest that is renamed while it fires', async (name, failure) => {
  const { act, guest, wait, waitFor, read } = await openNight([CHECKED], { onboot: true, tags: ['no-recover'] })
  act(failure)
  await waitFor(name)
  expect(await read(name)).toEqual(onEachFace(/minecraft \(103\)/))
  await wait(6)
  guest.name = 'games'
  await wait(0.7)
  expect(await read(name)).toEqual(RENAMED)
})

test('a flapping alert gives the new name while it waits for its all-clear, and when it is renewed in a backup', async () => {
  const { act, guest, wait, flap, read, findAlert } = await openNight()
  await flap()
  act('application-revive')
  await wait(3)
  guest.name = 'games'
  await wait(1)
  const readAlert = () => Object.values(findAlert('PveApplicationDown').annotations).slice(0, 2)
  expect(readAlert()).toEqual(RENAMED.slice(2))
  act('backup-start', { forMs: 3_600_000 })
  act('application-die')
  await wait(30)
  guest.name = 'minecraft'
  await wait(1)
  expect(await read('PveApplicationDown')).toEqual(onEachFace(/^(?!.*games).*minecraft \(103\)/s))
})

test('a guest that takes the ID of a killed one is not said to have been killed, nor does it lend its lock', async () => {
  const { act, guest, wait, waitFor, findAlert } = await openNight([], { onboot: true, tags: ['no-recover'] })
  act('guest-oom')
  await waitFor('PveGuestOomKilled')
  await wait(6)
  Object.assign(guest, { name: 'games', seed: 'another' })
  act('guest-lock', { lock: 'snapshot' })
  await wait(15)
  const { summary, description } = findAlert('PveGuestOomKilled').annotations
  expect([summary, description]).toEqual(onEachFace(/^(?!.*(?:games|lock)).*minecraft \(103\)/s).slice(2))
})

const RESTARTED = [{ ...CHECKED, restart: true }, OTHER_CHECKED]
const HELD = /is not being restarted. Another guest has failed too/
const NOT_HELD = /^(?!.*Another guest has failed).*minecraft \(103\) is down/s

test('a reason against a restart that ends during a backup is no longer given', async () => {
  const { act, wait, waitFor, findAlert } = await openNight(RESTARTED)
  act('application-die')
  act('application-die', { guest: 'postgres' })
  await waitFor('PveApplicationDown')
  expect(findAlert('PveApplicationDown').annotations.description).toMatch(HELD)
  act('backup-start', { forMs: 3_600_000 })
  await wait(2)
  act('application-revive', { guest: 'postgres' })
  await wait(5)
  expect(findAlert('PveApplicationDown').annotations.description).toMatch(NOT_HELD)
})

test('a flapping alert does not give the reason that its guest had at the failure', async () => {
  const { act, wait, flap, findAlert } = await openNight(RESTARTED)
  act('guest-lock', { lock: 'snapshot' })
  await flap()
  await wait(2)
  expect(findAlert('PveApplicationDown').annotations.description).toContain('is not being restarted. It is locked')
  act('application-revive')
  await wait(3)
  act('guest-unlock')
  await wait(3)
  expect(findAlert('PveApplicationDown').annotations.description).toMatch(
    /^(?!.*(?:not being restarted|lock)).* is down/s,
  )
})

test.each([
  ['PveApplicationDown', 'application-die'],
  ['PveGuestDown', 'guest-oom'],
  ['PveGuestOomKilled', 'guest-oom'],
  ['PveGuestFrozen', 'guest-freeze'],
])('%s names a lock only while its guest has it, and stores none', async (name, failure) => {
  const { act, wait, waitFor, findAlert, daemon } = await openNight([CHECKED], { onboot: true, tags: ['no-recover'] })
  act(failure)
  act('guest-lock', { lock: 'snapshot' })
  await waitFor(name)
  await wait(6)
  expect(findAlert(name).annotations.description).toContain('run `qm unlock 103`')
  expect(JSON.stringify(Object.values(daemon().state().alerts).filter((each) => each.name === name))).not.toContain(
    'lock',
  )
  act('guest-unlock')
  await wait(0.7)
  expect(findAlert(name).annotations.description).not.toContain('lock')
})

test('the advice for a hung VM stops unlocking it once its lock is gone', async () => {
  const { act, wait, waitFor, findAlert } = await openNight([], { tags: ['no-recover'] })
  act('guest-lock', { lock: 'snapshot' })
  act('guest-hang')
  await waitFor('ProxmoxGuestHung')
  expect(findAlert('ProxmoxGuestHung').annotations.description).toContain('qm unlock 103 && qm reset 103')
  act('guest-unlock')
  await wait(2)
  expect(findAlert('ProxmoxGuestHung').annotations.description).toContain('run `qm reset 103`')
})

test('a killed guest that runs again does not have to be started, however long its flapping alert lasts', async () => {
  const { act, wait, findAlert } = await openNight([], { onboot: true, tags: ['no-recover'] })
  for (let kills = 0; kills < 4; kills += 1) {
    act('guest-oom')
    await wait(2)
    expect(findAlert('PveGuestOomKilled').annotations.description).toContain('has to be started by hand')
    act('guest-start')
    await wait(13)
  }
  expect(findAlert('PveGuestOomKilled').annotations.description).not.toContain('by hand')
})

test('the advice for one of two hung VMs says which it is for', async () => {
  const { act, wait, guestPosts } = await openNight([])
  act('guest-hang')
  act('guest-hang', { guest: 'postgres' })
  await wait(12)
  expect(guestPosts().at(-1)).toMatch(/For (?:minecraft|postgres) \((10[13])\): [^\n]*qm reset \1/)
})
