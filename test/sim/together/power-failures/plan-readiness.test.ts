import { assert, expect, test } from 'vitest'
import { guestMemoryUsedBytes } from '../../../../src/lab/world/cluster/memory.ts'
import { deepTest } from '../../../support/sampling.ts'
import { AS_CONTAINER, LONE, open, removeLastEndpoint } from '../guest-night.ts'

const GIB = 2 ** 30

/** Repairs are off, so that only the plan starts guests. */
const openWithUps = (spec = {}, prepare = undefined) =>
  open({ ...LONE, upses: 'one', timing: 'clock', ...spec }, { guests: {}, prepare })

async function failUntilStopped(night) {
  night.act('mains-off')
  assert(await night.wait(25, () => !night.runs('minecraft')))
  await night.wait(2)
  night.act('mains-on')
}

const waitForEvent = (night, code, minutes) => night.wait(minutes, () => night.lines(code).length > 0)

async function expectLeftOff(night, reason, minutes) {
  expect(await waitForEvent(night, 'power-outage-over', minutes)).toBe(true)
  expect(night.runs('minecraft')).toBe(false)
  expect(night.lines('power-guest-not-back: minecraft')).toEqual([expect.stringContaining(reason)])
  await night.wait(2, () => night.messages().includes(reason))
  expect(night.messages()).toContain(reason)
}

function fillNode({ site: { cluster } }) {
  const [node] = cluster.nodes
  node.memoryBytes = node.ownMemoryBytes + guestMemoryUsedBytes(cluster, node)
}

test('the plan holds a guest back whose memory the boot has given to another', async () => {
  const night = await openWithUps({}, (_, guest) => (guest('wiki').running = false))
  night.guest('wiki').memoryBytes = night.guest('minecraft').memoryBytes
  fillNode(night)
  await failUntilStopped(night)
  expect(await waitForEvent(night, 'does not have enough free memory', 10)).toBe(true)
  expect(await night.comesBack('minecraft', 0.5)).toBe(false)
})

deepTest('the plan starts a guest on a full node if it ran beside all that run there', async () => {
  const night = await openWithUps({}, (_, guest) => (guest('minecraft').memoryBytes = 8 * GIB))
  night.act('guest-memory', { guest: 'minecraft', usedMiB: 2_000 })
  fillNode(night)
  await failUntilStopped(night)
  expect(await night.comesBack('minecraft', 8)).toBe(true)
})

test('the plan leaves a guest off whose rival the boot has started, and still arms HA', async () => {
  const night = await openWithUps({ nodes: '3', ha: 'yes', storage: 'nas' }, (_, guest) => {
    Object.assign(guest('minecraft'), { seed: 'copy' })
    Object.assign(guest('wiki'), { seed: 'copy', running: false, node: 'pve3' })
  })
  await failUntilStopped(night)
  await expectLeftOff(night, 'same MAC address', 15)
  expect(night.lines('power-outage-over')).toEqual([expect.stringContaining('Not restored: minecraft (103).')])
})

test('the plan leaves the guests off if the owner stops startall, and ends at once', async () => {
  const night = await openWithUps({}, (_, guest) => (guest('postgres').startup = 'order=1,up=300'))
  await failUntilStopped(night)
  assert(await night.comesBack('postgres', 10))
  await night.wait(4)
  night.act('startall-stop', { host: 'pve1' })
  await expectLeftOff(night, 'Somebody stopped pve1', 2)
})

test('the plan leaves the guests off if the owner has masked pve-guests, and rings', async () => {
  const night = await openWithUps()
  night.act('startall-mask', { host: 'pve1' })
  await failUntilStopped(night)
  expect(await waitForEvent(night, 'power-outage-over', 45)).toBe(true)
  expect(night.lines('/status/start')).toEqual([])
  expect(night.lines('power-guest-not-back: minecraft')).toEqual([expect.stringContaining('may be masked')])
  expect(night.messages()).toContain('CRITICAL Some guests did not come back')
})

test('on a node without an endpoint, the plan leaves a guest with a rival off, and starts another at once', async () => {
  const night = await openWithUps({ nodes: '3' }, (site, guest) => {
    removeLastEndpoint(site)
    Object.assign(guest('minecraft'), { seed: 'copy' })
    Object.assign(guest('wiki'), { seed: 'copy', running: false, node: 'pve3' })
    Object.assign(guest('postgres'), { node: 'pve3', onboot: false })
  })
  await failUntilStopped(night)
  assert(await waitForEvent(night, 'power-node-back: pve3', 15))
  expect(await night.comesBack('postgres', 1)).toBe(true)
  expect(await waitForEvent(night, 'power-outage-over', 2)).toBe(true)
  expect(night.runs('minecraft')).toBe(false)
  expect(night.lines('power-guest-not-back')).toEqual([expect.stringContaining('same MAC address')])
  expect(night.lines('power-guest-held-up')).toEqual([])
})

deepTest('the plan starts lookalikes that ran side by side, although the node of one has no endpoint', async () => {
  const night = await openWithUps({ nodes: '3' }, (site, guest) => {
    removeLastEndpoint(site)
    Object.assign(guest('minecraft'), { seed: 'copy' })
    Object.assign(guest('wiki'), { seed: 'copy', node: 'pve1' })
  })
  await failUntilStopped(night)
  assert(await waitForEvent(night, 'power-outage-over', 15))
  expect(night.lines('power-guest-not-back')).toEqual([])
  expect([night.runs('minecraft'), night.runs('wiki')]).toEqual([true, true])
})

deepTest('the plan waits ten minutes for a share that a container with "Start at boot" may not need', async () => {
  const spec = { watchdog: 'guest', timing: undefined, primary: 'upsmon', bindMount: 'storage' }
  const night = await openWithUps(spec, (_, guest) =>
    Object.assign(guest('minecraft'), { ...AS_CONTAINER, onboot: true, devices: { mp0: '/mnt/data,mp=/data' } }),
  )
  night.act('set-boot-time', { host: 'nas', bootMs: 3_600_000 })
  await failUntilStopped(night)
  assert(await waitForEvent(night, 'power-returning', 10))
  expect(await night.comesBack('minecraft', 9)).toBe(false)
  expect(await night.comesBack('minecraft', 0.5)).toBe(true)
})
