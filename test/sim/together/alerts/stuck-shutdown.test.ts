import { expect, test } from 'vitest'
import { MINUTE } from '../../setup.ts'
import { HA, LONE, open } from '../guest-night.ts'

test.each([
  ['the only node', 'minecraft', LONE],
  ['a node of a cluster', 'minecraft', HA],
  ['a node whose HA manager stops it', 'postgres', HA],
])('a reboot of %s that is stuck at %s rings once and cuts nothing', async (_, name, spec) => {
  const night = await open(spec)
  const guest = Object.assign(night.guest(name), { shutdownMs: 27 * MINUTE })
  const { host } = night.site.cluster.nodes.find(({ name }) => name === guest.node)
  night.act('reboot', { host: host.name })
  const { sinceMs } = host
  await night.wait(8)
  night.site.kill(MINUTE)
  await night.wait(6)
  expect(night.countRings()).toBe(0)
  await night.wait(5)
  expect(night.countRings()).toBe(1)
  expect(night.messages()).toContain(`It is waiting for ${name} (${guest.vmid}).`)
  night.site.kill(MINUTE)
  await night.wait(7)
  expect(host.sinceMs).toBe(sinceMs)
  await night.wait(10)
  expect(night.messages()).toContain('is no longer running')
  expect(night.countRings()).toBe(1)
})
