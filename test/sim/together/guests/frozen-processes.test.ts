import { expect, onTestFinished, test, vi } from 'vitest'
import { GuestTracker } from '../../../../src/engine/guests/tracker.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { LAB_API_TOKEN } from '../../../../src/lab/servers/pve/options.ts'
import { KILL_MS, requestGuestStop } from '../../../../src/lab/world/cluster/guest-shutdown.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { ask, CHECKED, open } from '../applications/night.ts'
import { countWords, MAX_RING_WORDS } from '../sites/arrivals.ts'
import { Phone } from './phone.ts'

const NTFY = { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: { env: 'TOKEN' } }
const COMMANDS = 'qm stop 103; qm wait 103 && qm start 103'

/** Opens a site without `guests.restart`, on which the QEMU process of minecraft (103) has just frozen. */
async function openFrozen({ recover = true, guest = {}, sections = {} } = {}) {
  let phone: Phone
  const prepare = (site) => {
    phone = new Phone(site, 'ntfy')
  }
  const all = { channels: [{ ...NTFY, buttons: 'repair' }], guests: { restart: false, recover }, ...sections }
  const night = await open({ guests: [CHECKED] }, { prepare, guest, sections: all })
  await night.wait(8)
  night.act('guest-hang')
  getGuestSystem(night.guest).haltReason = 'blocked'
  const readRecord = () => night.daemon()?.state().guestRecords['main/qemu/103']
  return { ...night, phone, readRecord, awaitStop: () => night.wait(7, () => night.requests().length > 0) }
}

const readRemedy = async ({ daemon }) => (await createOverviewBuilder(daemon())()).problems[0].remedy
const orderOnPage = (night) =>
  ask(night, (daemon) => daemon.guestOrderService().reset({ cluster: 'main', guest: 'qemu/103', by: 'anna' }))

function stopAs({ site, guest }, user) {
  site.change(`${user} stops ${guest.id}`, () =>
    requestGuestStop(site.world, site.cluster, guest, { action: 'stop', user, forMs: KILL_MS }),
  )
}

/** Kills the watchdog once the stop has been stored, and before it is sent. */
function killOnceStored({ site, readRecord }) {
  const { save } = GuestTracker.prototype
  const spy = vi.spyOn(GuestTracker.prototype, 'save').mockImplementation(function () {
    const isSaved = save.call(this)
    if (readRecord()?.stopRequest === undefined) return isSaved
    spy.mockRestore()
    site.kill(10_000)
    return isSaved
  })
  onTestFinished(() => spy.mockRestore())
}

test('a frozen VM without "Start at boot" is stopped and started without a ring, and that counts as one repair', async () => {
  const night = await openFrozen({ guest: { onboot: false } })
  const { phone, wait, requests, readRecord } = night
  await wait(14)
  expect([requests(), phone.rings, readRecord().stopRequest]).toEqual([['stop', 'start'], [], undefined])
  expect(phone.posts.map(({ title }) => title)).toEqual([
    expect.stringContaining('is hung and is being stopped and started'),
    expect.stringContaining('is running again after its reset'),
  ])
  expect((await ask(night, loadPastProblems)).repaired).toContain('1 ')
})

test.each([
  ['its stop has just been sent', ({ requests }) => requests().length === 1, 10_000],
  ['its stop has just been sent, and is away for half an hour', ({ requests }) => requests().length === 1, 30 * MINUTE],
  ['it has just stopped', ({ guest }) => !guest.running, 10_000],
  ['its start has just been sent', ({ requests }) => requests().length === 2, 10_000],
])('a frozen VM is stopped and started once if the watchdog is killed when %s', async (_, isDue, awayMs) => {
  const night = await openFrozen({ guest: { onboot: false } })
  const { site, phone, wait, requests, guest } = night
  await wait(9, () => isDue(night))
  site.kill(awayMs)
  await wait(awayMs / MINUTE + 6)
  expect([requests(), guest.running, phone.rings]).toEqual([['stop', 'start'], true, []])
})

test('a frozen VM gets its all-clear although it is seen stopped before the task of its stop', async () => {
  const { site, phone, wait, awaitStop } = await openFrozen()
  await awaitStop()
  site.network.failingRequests.add({ kind: 'tasks', how: 'error' })
  await wait(1.6)
  site.network.failingRequests.clear()
  await wait(4)
  expect(phone.posts.at(-1).title).toContain('is running again after its reset')
})

test('a stop that was stored, but never sent, is made up for after the time for a boot', async () => {
  const night = await openFrozen()
  killOnceStored(night)
  await night.wait(14)
  expect(night.requests()).toEqual([])
  await night.wait(8)
  expect([night.requests(), night.guest.running]).toEqual([['stop', 'start'], true])
})

test('a stop by the token’s own user is not taken for one that was stored, but never sent', async () => {
  const night = await openFrozen()
  killOnceStored(night)
  await night.wait(7, () => night.daemon() === undefined)
  stopAs(night, LAB_API_TOKEN.id.split('!')[0])
  await night.wait(8)
  expect([night.requests(), night.guest.running]).toEqual([[], false])
})

test('a frozen VM stays off if its owner tries to stop it too', async () => {
  const night = await openFrozen()
  await night.awaitStop()
  await night.wait(0.5)
  stopAs(night, 'root@pam')
  await night.wait(16)
  expect([night.requests(), night.guest.running, night.phone.rings]).toEqual([['stop'], false, []])
})

test('the commands of the ring bring a frozen VM back although the watchdog is stopping it', async () => {
  const night = await openFrozen({ recover: false })
  const { phone, wait, guest, act } = night
  await wait(7, () => phone.rings.length > 0)
  phone.press('Reset VM')
  await night.awaitStop()
  await wait(0.5)
  // This stop fails at the lock, so a shell runs the other commands only after a semicolon.
  stopAs(night, 'root@pam')
  await wait(2, () => !guest.running)
  if (phone.rings[0].text.includes('qm stop 103;')) act('guest-start')
  await wait(6)
  expect([guest.running, phone.rings.length, phone.posts.at(-1).status]).toEqual([true, 1, 'resolved'])
})

test.each([
  ['stop', 0, true],
  ['start', 0.5, false],
])('a frozen VM rings within 20 minutes if a lock prevents its %s', async (_, minutes, isRunning) => {
  const night = await openFrozen({ guest: { onboot: false } })
  await night.awaitStop()
  await night.wait(minutes)
  night.act('guest-lock', { lock: 'rollback' })
  await night.wait(14)
  expect([night.guest.running, night.phone.rings.length]).toEqual([isRunning, 1])
})

test('the ring about a frozen VM keeps its commands, and its button stops and starts the VM despite its tag', async () => {
  const { phone, wait, requests } = await openFrozen({ recover: false, guest: { tags: ['no-recover'] } })
  await wait(7, () => phone.rings.length > 0)
  expect(phone.rings[0].text).toContain(COMMANDS)
  expect(countWords(phone.rings[0].text)).toBeLessThanOrEqual(MAX_RING_WORDS)
  phone.press('Reset VM')
  await wait(13)
  expect(phone.answers).toEqual(['minecraft (103) on pve1 is being stopped, and will then be started.'])
  expect([requests(), phone.posts.map(({ status }) => status)]).toEqual([
    ['stop', 'start'],
    ['firing', 'resolved'],
  ])
})

test('in dry-run, a frozen VM is stopped only from the page, and is started even after a kill of the watchdog', async () => {
  const night = await openFrozen({ sections: { mode: 'dry-run' } })
  const { site, phone, wait, requests, guest } = night
  await wait(7)
  expect([requests(), phone.rings.length]).toEqual([[], 1])
  expect(countWords(phone.rings[0].text)).toBeLessThanOrEqual(MAX_RING_WORDS)
  expect(await orderOnPage(night)).toMatchObject({ ok: true })
  site.kill(3 * MINUTE)
  await wait(8)
  expect([requests(), guest.running, phone.rings.length]).toEqual([['stop', 'start'], true, 1])
})

test('with pending changes, only the page offers to reset a frozen VM, and its dialog names them', async () => {
  const night = await openFrozen()
  const { phone, act, wait, requests } = night
  act('guest-pending', { devices: { usb0: 'host=1-2' } })
  await wait(7)
  expect([requests(), phone.rings[0].labels]).toEqual([[], ['Acknowledge']])
  expect(phone.rings[0].text).toContain(COMMANDS)
  expect(countWords(phone.rings[0].text)).toBeLessThanOrEqual(MAX_RING_WORDS)
  const remedy = await readRemedy(night)
  const { will, against } = (await ask(night, (daemon) => buildPreview(daemon, remedy))).value
  expect([...will, ...against].join(' ')).toMatch(/stopped on pve1.*then started.*Unsaved data.*pending changes/)
})

test.each([
  ['rings, and its button brings it back', true],
  ['does not ring while it sends packets', false],
])('a frozen VM without an agent or an application %s', async (_, isSilent) => {
  const night = await openFrozen({ recover: false, guest: { agent: false }, sections: { applications: undefined } })
  const { phone, wait, guest, requests } = night
  if (!isSilent) getGuestSystem(guest).frozen = undefined
  await wait(7)
  expect(phone.rings.map(({ text }) => text)).toEqual(isSilent ? [expect.stringContaining('is frozen')] : [])
  if (!isSilent) return
  phone.press('Reset VM')
  await wait(13)
  expect([requests(), phone.rings.length, phone.posts.at(-1).status]).toEqual([['stop', 'start'], 1, 'resolved'])
})

deepTest('a VM that freezes for the third time within a day rings', async () => {
  const { act, guest, wait, phone, requests } = await openFrozen()
  for (let again = 0; again < 2; again += 1) {
    await wait(45)
    expect(phone.rings).toEqual([])
    act('guest-hang')
    getGuestSystem(guest).haltReason = 'blocked'
  }
  await wait(10)
  expect([requests().length, phone.rings.length]).toEqual([6, 1])
})
