import { assert, expect, test } from 'vitest'
import { parseSupportFile } from '../../../../src/api/support-file.ts'
import { Recorder } from '../../../../src/app/support/recorder.ts'
import { replayDecision } from '../../../../src/core/support/replay.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { createMetrics } from '../../../../src/http/metrics/metrics.ts'
import { loadGuestDetails } from '../../../../src/http/page/guests.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { RecordingFolder } from '../../../../src/store/recordings.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { CHECKED, open } from '../applications/night.ts'
import { countWords, MAX_RING_WORDS } from '../sites/arrivals.ts'

const RESTARTED = { guests: [{ ...CHECKED, restart: true }] }

async function openWithPage(applications = {}, options = {}) {
  const audience = new Audience()
  const night = await open(applications, { ...options, audience })
  const { site, wait, daemon } = night
  await wait(5)
  async function ask(question) {
    const answers = []
    void site.ask('a button', question).then((answer) => answers.push(answer))
    await wait(1, () => answers.length > 0)
    return answers[0]
  }
  /** Confirms the dialog of an action, and returns its text. */
  async function press(action) {
    const { will, against, call } = (await ask(() => buildPreview(daemon(), action))).value
    const metrics = createMetrics(daemon())
    const app = createSocketApp({ daemon: daemon(), metrics, closeSignal: new AbortController().signal })
    const body = JSON.stringify({ ...call.body, by: 'anna' })
    const response = await ask(async () => app.request(call.path, { method: 'POST', body }))
    metrics.close()
    expect(await response.json()).toMatchObject({ ok: true })
    return [...will, ...against].join(' ')
  }
  async function mute() {
    const { id, muting } = await ask(() => loadGuestDetails(daemon(), '103'))
    return press({ order: 'mute-guest', id, matchers: muting.matchers, forMs: 60 * MINUTE })
  }
  return {
    ...night,
    ask,
    press,
    mute,
    readCard: async () => (await createOverviewBuilder(daemon())()).problems.find(({ title }) => /hung/.test(title)),
    rings: () =>
      audience
        .on('slack', 'post')
        .flatMap(({ text, message }) => (!message.isSilent && text.includes('CRITICAL') ? text : [])),
  }
}

deepTest('"Reset VM" cures a hung VM in dry-run, can be replayed, and is not a repair by the watchdog', async () => {
  const createRecorder = (directory) => new Recorder({ folder: new RecordingFolder(directory), warn: assert.fail })
  const prepare = ({ watchdog }) => Object.assign(watchdog, { createRecorder })
  const night = await openWithPage({ guests: [CHECKED] }, { prepare, sections: { mode: 'dry-run' } })
  const { act, ask, wait, press, readCard, rings, guestPosts, daemon } = night
  act('guest-hang')
  await wait(7)
  expect(rings()).toEqual([expect.stringMatching(/“Reset VM”.*qm reset 103/)])
  expect(rings()[0]).not.toContain('guests.recover')
  expect(countWords(rings()[0])).toBeLessThanOrEqual(MAX_RING_WORDS)
  expect(await press((await readCard()).remedy)).toMatch(/Unsaved data in the VM will be lost.*really be reset/)
  expect(await readCard()).toMatchObject({ remedy: undefined, detail: expect.stringContaining('is being reset') })
  await wait(22)
  expect([rings().length, guestPosts().at(-1)]).toEqual([1, expect.stringContaining('RESOLVED')])
  expect(await ask(loadPastProblems)).toMatchObject({
    problems: [{ repair: 'fixed at your request' }],
    repaired: 'In 30 days, the watchdog fixed 1 problem at your request.',
  })
  const text = String(await daemon().supportFile({ sinceMs: 0, untilMs: daemon().now().wallMs }))
  expect(parseSupportFile(JSON.parse(text)).file.decisions.map(replayDecision)).toMatchObject([
    { isSame: true, replayed: [{ code: 'guest-recovering' }] },
  ])
})

test('an ordered reset that does not help gets no all-clear, and rings again even after a restart', async () => {
  const { site, guest, act, wait, press, readCard, rings, guestPosts, requests } = await openWithPage()
  act('guest-hang')
  await wait(7)
  await press((await readCard()).remedy)
  getGuestSystem(guest).frozen.upMs = undefined
  await wait(2)
  site.watchdog.kill()
  await wait(16)
  expect(rings().slice(1)).toEqual([expect.stringContaining('has not helped')])
  expect(guestPosts().join()).not.toContain('RESOLVED')
  await press((await readCard()).remedy)
  expect(requests()).toEqual(['reset', 'reset'])
})

deepTest('the last message about two hung VMs that their owner stops says that they were stopped', async () => {
  const { act, wait, guestPosts } = await openWithPage()
  for (const guest of ['postgres', 'minecraft']) act('guest-hang', { guest })
  await wait(7)
  for (const guest of ['postgres', 'minecraft']) act('guest-shutdown', { guest })
  await wait(6)
  expect(guestPosts().at(-1)).toContain('Each of postgres (101) and minecraft (103) was stopped, which ended its hang')
})

deepTest('the last message about two hung VMs does not say that one is stopped if it runs again', async () => {
  const { guest, act, wait, guestPosts } = await openWithPage()
  for (const name of ['postgres', 'minecraft']) act('guest-hang', { guest: name })
  await wait(7)
  act('guest-shutdown', { guest: 'postgres' })
  await wait(6)
  act('guest-start', { guest: 'postgres' })
  await wait(20)
  getGuestSystem(guest).frozen = undefined
  await wait(2)
  expect(guestPosts().at(-1)).not.toMatch(/is (?:now )?stopped/)
  expect(guestPosts().at(-1)).toContain('postgres (101) was stopped, which ended its hang')
})

deepTest('the last message about a hung VM that continues does not say that it was stopped', async () => {
  const { guest, act, wait, guestPosts } = await openWithPage()
  act('guest-hang')
  await wait(7)
  getGuestSystem(guest).frozen = undefined
  await wait(2)
  expect(guestPosts().at(-1)).toContain('RESOLVED minecraft (103) is no longer considered hung')
})

deepTest('of two hung VMs, the one that stays hung has its button', async () => {
  const { act, wait, press, readCard } = await openWithPage()
  act('guest-hang', { guest: 'postgres' })
  act('guest-hang')
  await wait(7)
  act('guest-stop', { guest: 'postgres' })
  await wait(2)
  const { remedy = [], guestActions = [] } = await readCard()
  const resets = [remedy, guestActions].flat().filter(({ order }) => order === 'reset-guest')
  expect(resets).toMatchObject([{ guest: 'qemu/103' }])
  await press(resets[0])
})

deepTest('the dead application of a muted guest restarts nothing, and rings when the silence ends', async () => {
  const { act, wait, mute, posts, rings, requests } = await openWithPage(RESTARTED)
  expect(await mute()).toContain('will not restart the guest')
  act('application-die')
  await wait(55)
  expect([posts(), requests()]).toEqual([[], []])
  await wait(8)
  expect(rings()).toHaveLength(1)
})

deepTest('muting a guest cancels its announced restart', async () => {
  const { act, wait, mute, posts, requests } = await openWithPage(RESTARTED)
  act('application-die')
  await wait(9, () => posts().length > 0)
  expect(await mute()).toContain('will be cancelled')
  await wait(12)
  expect(requests()).toEqual([])
})

deepTest('a muted guest is still started and reset, and the failure of its node is still reported', async () => {
  const sections = { guests: { restart: true, recover: true } }
  const { site, act, wait, mute, guestPosts, requests } = await openWithPage({}, { sections })
  expect(await mute()).toContain('These repairs go on: a start after a failure and a reset if it hangs.')
  act('guest-oom')
  await wait(15)
  act('guest-hang')
  await wait(10)
  expect([requests(), guestPosts()]).toEqual([['start', 'reset'], []])
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(5)
  expect(guestPosts()[0]).toContain('pve1 is down')
})

test('while one guest is muted, the hang of another still rings', async () => {
  const { act, wait, mute, rings } = await openWithPage()
  await mute()
  act('guest-hang', { guest: 'postgres' })
  await wait(7)
  expect(rings()).toEqual([expect.stringContaining('postgres (101) is hung')])
})

deepTest('the ring after a restart that has not helped says so once, and does not advise another', async () => {
  const { act, wait, press, guest, guestPosts } = await openWithPage({ guests: [CHECKED] })
  act('application-die')
  await wait(8)
  await press({ order: 'restart-guest', cluster: 'main', guest: 'qemu/103' })
  guest.applications.length = 0
  await wait(16)
  expect(
    guestPosts()
      .at(-1)
      .match(/has not helped|Restart guest|qm reset 103/g),
  ).toEqual(['has not helped', 'qm reset 103'])
})

deepTest('the ring for a second hung VM does not advise the button, which would refuse', async () => {
  const { act, wait, rings } = await openWithPage()
  act('guest-hang', { guest: 'postgres' })
  await wait(20)
  act('guest-hang')
  await wait(8)
  expect(rings().at(-1)).toContain('qm reset 103')
  expect(rings().at(-1)).not.toContain('Reset VM')
})

deepTest('"Let them ring" covers an application that has just begun to fail', async () => {
  const { act, wait, press, rings } = await openWithPage({ discover: true })
  act('application-die')
  await wait(2)
  await press({ order: 'confirm-applications' })
  await wait(6)
  expect(rings()).toHaveLength(1)
})
