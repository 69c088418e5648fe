import { expect, test } from 'vitest'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { listProblemViews } from '../../../../src/http/views/problems.ts'
import { MINUTE } from '../../setup.ts'
import { open as openNight } from '../guest-night.ts'

/** The watchdog goes down with this site, which does not return by itself. */
const STAYS_OFF = {
  nodes: '1',
  upses: 'one',
  battery: 'small',
  outlets: 'none',
  watchdog: 'guest',
  stayUp: 'no',
  firmware: 'stays off',
}

async function open(spec) {
  const night = await openNight(spec)
  const findProblem = (kind) => listProblemViews(night.site.watchdog.daemon).find((problem) => problem.kind === kind)
  async function silence(kind) {
    const { daemon } = night.site.watchdog
    const [id] = findProblem(kind).alerts
    const preview = await buildPreview(daemon, { order: 'silence-problem', id, forMs: 720 * MINUTE })
    expect(daemon.alerting.silenceProblem(id, { forMs: 720 * MINUTE, by: 'anna', comment: '' }).ok).toBe(true)
    await night.wait(0.2)
    return preview.value.will.join(' ')
  }
  return { ...night, findProblem, silence }
}

test('a silenced host and its guests stay quiet across a restart, and a guest that stays down afterwards is posted', async () => {
  const night = await open({ nodes: '3', outlets: 'none' })
  const { act, wait, countRings, findProblem, site } = night
  const guest = site.cluster.guests.find(({ node, onboot, running }) => node === 'pve3' && onboot && running)
  act('hang', { host: 'pve3' })
  expect(await wait(20, () => countRings() > 0)).toBe(true)
  expect(await night.silence('host')).toContain('pve3 is down')
  const messages = night.messages()
  await wait(5)
  site.kill(10_000)
  await wait(5)
  expect(findProblem('host').silenced).toBe(true)
  expect(countRings()).toBe(1)
  expect(night.messages().slice(messages.length)).not.toContain(guest.name)

  guest.lock = 'migrate'
  act('hold-power-button', { host: 'pve3' })
  await wait(0.5)
  act('press-power-button', { host: 'pve3' })
  await wait(25, () => countRings() > 1)
  expect(night.messages().slice(messages.length)).toContain(guest.name)
  expect(countRings()).toBe(2)
})

test('a guest that stays down rings, if its host was silenced before any ring and has been repaired', async () => {
  const night = await open({ nodes: '3', outlets: 'metered' })
  const { act, wait, findProblem } = night
  act('hang', { host: 'pve3' })
  expect(await wait(5, () => findProblem('host')?.alerts.length > 0)).toBe(true)
  await night.silence('host')
  night.guest('postgres').lock = 'migrate'
  expect(night.messages()).not.toContain('CRITICAL')
  await wait(20, () => night.messages().includes('CRITICAL'))
  expect(night.messages()).toMatch(/CRITICAL.*postgres/s)
})

test('a guest that stays down rings, if its host had rung before the silence and has been repaired', async () => {
  const night = await open({ nodes: '3', outlets: 'none' })
  const { act, wait, countRings } = night
  act('hang', { host: 'pve3' })
  expect(await wait(20, () => countRings() > 0)).toBe(true)
  await wait(1)
  await night.silence('host')
  const [rings, messages] = [countRings(), night.messages()]
  night.guest('postgres').lock = 'migrate'
  act('hold-power-button', { host: 'pve3' })
  await wait(0.5)
  act('press-power-button', { host: 'pve3' })
  await wait(18)
  expect(night.messages().slice(messages.length)).toMatch(/CRITICAL Guests did not start.*\n.*postgres/)
  expect(countRings()).toBe(rings + 1)
})

test('a shutdown on battery that fails rings, although the power failure is silenced', async () => {
  const night = await open({ nodes: '3', upses: 'one', battery: 'small' })
  const { act, wait, countRings, findProblem } = night
  act('mains-off')
  expect(await wait(3, () => findProblem('power')?.alerts.length > 0)).toBe(true)
  await night.silence('power')
  const [rings, messages] = [countRings(), night.messages()]
  act('hang', { host: 'pve3' })
  await wait(40, () => countRings() > rings)
  expect(night.messages().slice(messages.length)).toContain('CRITICAL pve3 did not shut down in time')
  expect(countRings()).toBeGreaterThan(rings)
})

test('the call to bring the site back rings, although an earlier power failure is still silenced', async () => {
  const night = await open(STAYS_OFF)
  const { act, wait, findProblem } = night
  act('mains-off')
  expect(await wait(3, () => findProblem('power')?.alerts.length > 0)).toBe(true)
  await night.silence('power')
  act('mains-on')
  await wait(12)
  const messages = night.messages()
  act('mains-off')
  await wait(25)
  expect(night.messages().slice(messages.length)).toMatch(/CRITICAL.*press the power button/s)
})

test('a power failure that is already calling its owner can be silenced', async () => {
  const night = await open({ ...STAYS_OFF, watchdog: 'laptop', primary: 'none' })
  const { act, wait, findProblem } = night
  act('mains-off')
  expect(await wait(25, () => findProblem('power')?.action !== undefined)).toBe(true)
  await night.silence('power')
  expect(findProblem('power').silenced).toBe(true)
})

test('the acknowledgement of one host’s reboot leaves out another host that has failed with it, and is an event of its host', async () => {
  const { act, wait, site } = await open({ nodes: '3', outlets: 'none' })
  const { daemon } = site.watchdog
  act('hang', { host: 'pve3' })
  act('hold-power-button', { host: 'pve2' })
  await wait(0.3)
  act('press-power-button', { host: 'pve2' })
  await wait(9)
  const listFiring = () => daemon.alerting.list({ status: 'firing', limit: 20 })
  const reboot = listFiring().find(({ labels }) => labels.alertname === 'PveNodeRebooted')
  daemon.alerting.acknowledge(reboot.id, 'anna', '')
  await wait(0.2)
  expect(listFiring().flatMap(({ id, acknowledged }) => (acknowledged ? id : []))).toEqual([reboot.id])
  const listOrders = (host) => daemon.events({ host, code: 'alert-order', limit: 10 })
  expect([listOrders('pve2').length, listOrders('pve3').length]).toEqual([1, 0])
})
