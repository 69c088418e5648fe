import { expect, test } from 'vitest'
import { readGuestConfig } from '../../src/clients/proxmox/reading/guest-config.ts'
import { buildClusterModel } from '../../src/core/cluster/model.ts'
import { getDependencies } from '../../src/core/dependencies/queries.ts'
import { buildInventory } from '../../src/core/patching/inventory.ts'
import { buildClusterViews, guest, NOW } from '../support/core/cluster/lab.ts'

test.each([
  ["/docker-entrypoint.sh nginx -g 'daemon off;'", true],
  ['/init', true],
  ['/sbin/init', false],
  ['/lib/systemd/systemd --system', false],
  [undefined, false],
])('a Debian container with the entrypoint %s is skipped by patching: %s', (entrypoint, isSkipped) => {
  const configs = { 'lxc/100': readGuestConfig({ ostype: 'debian', entrypoint })! }
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', { type: 'lxc' })], configs }), NOW)
  const [host] = buildInventory([model], getDependencies({ dependencies: {} }))
  expect(host?.vars.proxmox_unpatchable !== undefined).toBe(isSkipped)
})
