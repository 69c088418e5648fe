import { expect, test } from 'vitest'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { listProblemViews } from '../../../../src/http/views/problems.ts'
import { ask, CHECKED, open } from '../applications/night.ts'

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
      await night.wait(5, () => findAlert('PveApplicationDown') === undefined)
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

test('a guest that takes the ID of a killed one is not said to have been killed', async () => {
  const { act, guest, wait, waitFor, findAlert } = await openNight([], { onboot: true, tags: ['no-recover'] })
  act('guest-oom')
  await waitFor('PveGuestOomKilled')
  await wait(6)
  Object.assign(guest, { name: 'games', seed: 'another' })
  await wait(15)
  const { summary, description } = findAlert('PveGuestOomKilled').annotations
  expect([summary, description]).toEqual(onEachFace(/^(?!.*games).*minecraft \(103\)/s).slice(2))
})
