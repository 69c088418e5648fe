import { expect, test } from 'vitest'
import { SetupSite } from './site.ts'

const UNATTENDED = { skip: 'notifications,page', yes: true, start: false }
const listUnused = (output: string) => /did not use (.*?)\. /.exec(output)?.[1]?.split(', ') ?? []

test('setup names each option that it has not used, without its value, and still succeeds', async () => {
  const site = await SetupSite.open()
  const first = await site.setup(undefined, { ...site.asRoot(), ...UNATTENDED, restartGuests: false, sshPort: 22 })
  expect([first.exit, listUnused(first.output)]).toEqual(['ok', ['--ssh-port']])

  const ignored = {
    channelFile: 'a-pasted-secret',
    resetHungCards: false,
    fingerprint: 'AB',
    cluster: 'x',
    upsStayUp: true,
  }
  const { exit, output } = await site.setup('proxmox', { ...UNATTENDED, ...ignored })
  expect(exit).toBe('ok')
  expect(listUnused(output)).toEqual([
    '--channel-file',
    '--no-reset-hung-cards',
    '--fingerprint',
    '--cluster',
    '--ups-stay-up',
  ])
  expect(output).not.toContain(ignored.channelFile)
})

test('the options of install.sh get no warning, also if it runs again', async () => {
  const site = await SetupSite.open()
  const secret = '01234567-89ab-cdef-0123-456789abcdef'
  site.access.users.set('watchdog@pve', { tokens: new Map([['watchdog', { secret, privsep: false }]]) })
  site.access.acl.push({ path: '/', type: 'user', ugid: 'watchdog@pve', roleid: 'PVEAuditor', propagate: 1 })
  const node = { address: site.address(), fingerprint: site.fingerprint(), tokenFile: site.secret(secret) }
  for (const run of ['first', 'second']) {
    const { exit, output } = await site.setup(undefined, {
      ...UNATTENDED,
      ...node,
      repairsOn: 'pve1',
      grantLater: true,
    })
    expect([exit, listUnused(output)], run).toEqual(['ok', []])
  }
})

test('--after-grant needs a configuration, and takes no step', async () => {
  const site = await SetupSite.open()
  expect((await site.setup(undefined, { afterGrant: true })).exit).toBe('configuration')
  expect((await site.setup('proxmox', { afterGrant: true })).exit).toBe('usage')
})
