import { expect, test } from 'vitest'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { Audience } from '../../problems/audience.ts'
import { ask, CHECKED, open } from './night.ts'

const OCI = { entrypoint: '/docker-entrypoint.sh serve' }

/** Opens a site without `guests.restart`, on which minecraft (103) is an OCI container whose restarts are allowed. */
async function openContainer({ restart = true, devices = OCI, sections = {} } = {}) {
  const audience = new Audience()
  const guest = { type: 'lxc', id: 'lxc/103', onboot: false, devices }
  const options = { audience, guest, sections: { guests: { restart: false }, ...sections } }
  const night = await open({ guests: [{ ...CHECKED, restart }] }, options)
  await night.wait(2)
  const rings = () =>
    audience.on('slack', 'post').filter(({ text, message }) => !message.isSilent && /CRITICAL/.test(text))
  return { ...night, rings }
}

const crash = ({ act }) => act('guest-stop')

function endInConsole(night) {
  const { site } = night
  site.atThisMoment(() =>
    addTask(site.world, site.cluster, { node: 'pve1', type: 'vncproxy', id: '103', forMs: 5_000 }),
  )
  crash(night)
}

test('a crashed OCI container is started three times a day, and its third failure rings', async () => {
  const night = await openContainer()
  const counts = []
  for (let failure = 0; failure < 4; failure += 1) {
    crash(night)
    await night.wait(failure < 3 ? 12 : 5)
    counts.push([night.requests().length, night.rings().length])
  }
  expect(counts).toEqual([
    [1, 0],
    [2, 0],
    [3, 1],
    [3, 2],
  ])
})

test('an OCI container that crashes again before it has answered is not started again, and rings', async () => {
  const night = await openContainer()
  const { act, guest, wait, requests, rings } = night
  crash(night)
  await wait(3, () => guest.running)
  act('application-die')
  await wait(0.5)
  crash(night)
  await wait(9)
  expect([requests(), rings().length]).toEqual([['start'], 1])
})

test('a crashed OCI container stays off if its owner silences it before the start', async () => {
  const night = await openContainer()
  crash(night)
  await night.wait(0.5)
  night.act('guest-tags', { tags: ['no-alert'] })
  await night.wait(3)
  expect(night.requests()).toEqual([])
})

test('an OCI container that stops during an upgrade is not started', async () => {
  const night = await openContainer()
  night.act('application-die', { how: 503 })
  await night.wait(2)
  crash(night)
  await night.wait(3)
  expect(night.requests()).toEqual([])
})

test('the starts after crashes count towards the daily restarts', async () => {
  const night = await openContainer()
  for (const minutes of [4, 8, 13]) {
    crash(night)
    await night.wait(minutes)
  }
  night.act('application-die')
  await night.wait(13)
  expect(night.requests()).toEqual(['start', 'start', 'start'])
})

test('the dialog that allows the restarts of an OCI container says that it will be started', async () => {
  const night = await openContainer({ restart: false })
  const action = {
    order: 'choose-application',
    cluster: 'main',
    guest: 'lxc/103',
    choice: { do: 'allow-restart', isAllowed: true },
  }
  const preview = await ask(night, (daemon) => buildPreview(daemon, action))
  expect(preview.value.will.join(' ')).toContain('whose program has ended will be started again')
})

test.each([
  ['its owner has shut it down', {}, ({ act }) => act('guest-shutdown'), 0],
  ['its owner has used its console', {}, endInConsole, 1],
  ['its restarts are not allowed', { restart: false }, crash, 1],
  ['it boots a whole system', { devices: {} }, crash, 1],
  ['the watchdog is in dry-run', { sections: { mode: 'dry-run' } }, crash, 1],
])('a container that has stopped stays off if %s', async (_, settings, stop, ringCount) => {
  const night = await openContainer(settings)
  stop(night)
  await night.wait(6)
  expect([night.requests(), night.rings().length]).toEqual([[], ringCount])
})
