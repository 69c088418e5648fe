import { expect, test } from 'vitest'
import { MINUTE } from '../../setup.ts'
import { HA, LONE, open } from '../guest-night.ts'

test.each([LONE, HA])('a reboot that is stuck at a guest rings once and cuts nothing on %j', async (spec) => {
  const night = await open(spec)
  const guest = Object.assign(night.guest('minecraft'), { shutdownMs: 42 * MINUTE })
  const { host } = night.site.cluster.nodes.find(({ name }) => name === guest.node)
  night.act('reboot', { host: host.name })
  const { sinceMs } = host
  await night.wait(20)
  night.site.kill(MINUTE)
  await night.wait(9)
  expect(night.countRings()).toBe(0)
  await night.wait(6)
  expect(night.countRings()).toBe(1)
  expect(night.messages()).toContain('It is waiting for minecraft (103).')
  night.site.kill(MINUTE)
  await night.wait(6)
  expect(host.sinceMs).toBe(sinceMs)
  await night.wait(10)
  expect(night.messages()).toContain('is no longer running')
  expect(night.countRings()).toBe(1)
})
