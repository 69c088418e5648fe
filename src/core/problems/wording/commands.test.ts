import { expect, test } from 'vitest'
import { formatCommands } from './commands.ts'

test.each([
  ['For details, run `proxmox-watchdog why pve1`.', 'For details, see pve1 in the web UI.'],
  ['Run `proxmox-watchdog outlets cycle pve2.lan`.', 'Press “Power-cycle” for pve2.lan in the web UI.'],
  ['Then run `proxmox-watchdog pause` before you start.', 'Then press “Pause” in the web UI before you start.'],
  ['Run `proxmox-watchdog outlets verify pve1`.', 'Run `proxmox-watchdog outlets verify pve1`.'],
  ['Run `pvesm status` on the node.', 'Run `pvesm status` on the node.'],
  ['Run `proxmox-watchdog alerts drill` once.', 'Press “Run a drill” in the web UI once.'],
])('with a link to the page, "%s" reads "%s"', (withoutPage, withPage) => {
  expect([formatCommands(withoutPage, false), formatCommands(withoutPage, true)]).toEqual([withoutPage, withPage])
})
