import { expect, test } from 'vitest'
import { buildServiceInstallCommands } from './service-commands.ts'

test.each([
  [
    '/usr/lib/node_modules/proxmox-watchdog',
    'sudo ln -sT /usr/lib/node_modules/proxmox-watchdog /opt/proxmox-watchdog',
  ],
  ['/tmp/my clone', "sudo cp -rT '/tmp/my clone' /opt/proxmox-watchdog"],
  ['/opt/proxmox-watchdog', 'sudo ln -sf /opt/proxmox-watchdog/bin/proxmox-watchdog /usr/local/bin/'],
])('the way from a program in %s to a service begins with "%s"', (root, first) => {
  expect(buildServiceInstallCommands(root)[0]).toBe(first)
})
