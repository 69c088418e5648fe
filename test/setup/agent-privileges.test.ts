import { expect, test } from 'vitest'
import { homeLab } from '../../src/lab/world/index.ts'
import { ENTER, SetupSite } from './site.ts'

function openLoneNode(version: '8.4' | '9.2') {
  const clusters = [{ name: 'main', standalone: true, version }]
  return SetupSite.open({ spec: { ...homeLab(), hosts: homeLab().hosts.slice(0, 1), clusters } })
}

async function canUseAgents(site: SetupSite) {
  return (await site.check()).features.find(({ feature }) => feature === 'agent')?.missing.length === 0
}

test('setup says that the token is root in the VMs of version 8, and revokes that only with consent', async () => {
  const site = await openLoneNode('8.4')
  const { output } = await site.setup('proxmox', { ...site.asRoot(), restartGuests: true })
  expect(output).toMatch(/as root in every VM.*setup proxmox --no-agent-privileges/)
  const options = { agentPrivileges: false, passwordFile: site.asRoot().passwordFile, admin: 'root@pam', yes: true }
  expect((await site.setup('proxmox', options)).output).toContain('pass --revoke-privileges')
  expect(await canUseAgents(site)).toBe(true)
  await site.setup('proxmox', options, [['does not need VM.Monitor on /vms, but', ENTER]])
  await site.setup('proxmox', site.asRoot())
  expect([await canUseAgents(site), (await site.check()).ok]).toEqual([false, true])
})

test('a token that is created with --no-agent-privileges never gets VM.Monitor', async () => {
  const site = await openLoneNode('8.4')
  const { output } = await site.setup('proxmox', { ...site.asRoot(), agentPrivileges: false })
  expect(output).not.toContain('VM.Monitor')
  expect([await canUseAgents(site), (await site.check()).ok]).toEqual([false, true])
})

test('setup does not warn of root in the VMs on version 9', async () => {
  const site = await openLoneNode('9.2')
  expect((await site.setup('proxmox', site.asRoot())).output).not.toContain('as root in')
})
