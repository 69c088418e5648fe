import { expect, test } from 'vitest'
import { MINUTE } from '../../setup.ts'
import { open } from '../guest-night.ts'

/** Opens a single node without a meter, which boots in six minutes and whose guests need `stopMinutes` to stop. */
async function openSlow(stopMinutes: number) {
  const night = await open({ nodes: '1', outlets: 'unmetered', bootSeconds: '360' })
  const { site, wait } = night
  Object.assign(night.guest('postgres'), { shutdownMs: stopMinutes * MINUTE })
  return {
    ...night,
    act: (kind: string, fields = {}) => night.act(kind, { host: 'pve1', ...fields }),
    waitFor: async (state: string) => expect(await wait(25, () => site.world.hosts[0].state === state)).toBe(true),
    isCutWithin: (minutes: number) => wait(minutes, () => site.world.cuts.length > 0),
  }
}

test.each([6, 18])('a reboot has its whole boot grace after guests that took %i minutes to stop', async (minutes) => {
  const night = await openSlow(minutes)
  night.act('break-boot', { bootCount: 1 })
  night.act('reboot')
  await night.waitFor('booting')
  await night.wait(2)
  night.site.kill(0)
  expect(await night.isCutWithin(6.5)).toBe(false)
  expect(night.messages()).not.toContain('pve1 is down')
  expect(await night.isCutWithin(2)).toBe(true)
})

test('a single node stays off if the watchdog dies during its shutdown and returns after it', async () => {
  const night = await openSlow(1)
  night.act('shutdown')
  await night.wait(0.3)
  night.site.kill(2 * MINUTE)
  expect(await night.isCutWithin(6)).toBe(false)
  expect(night.messages()).toContain('will be left off')
})

test('a single node stays off if the watchdog dies before its shutdown and returns during it', async () => {
  const night = await openSlow(2)
  night.site.kill(MINUTE)
  night.act('shutdown')
  expect(await night.isCutWithin(6)).toBe(false)
  expect(night.messages()).toContain('will be left off')
})

test('a single node stays off if the configuration is reloaded during its shutdown', async () => {
  const night = await openSlow(1)
  Object.assign(night.site.world.hosts[0], { bootMs: MINUTE, kernelBootMs: MINUTE / 2 })
  night.act('reboot')
  await night.wait(5)
  night.act('shutdown')
  await night.wait(0.3)
  void night.site.ask('reload', (daemon) => daemon.reload())
  expect(await night.isCutWithin(5)).toBe(false)
  expect(night.messages()).toContain('will be left off')
})

test('a shutdown that was announced in an earlier boot does not protect a node that hangs', async () => {
  const night = await openSlow(1)
  night.act('shutdown')
  await night.wait(0.3)
  night.site.kill(9 * MINUTE)
  await night.waitFor('standby')
  night.act('press-power-button')
  await night.wait(9)
  night.act('hang')
  expect(await night.isCutWithin(3)).toBe(true)
})
