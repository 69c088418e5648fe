import { expect, test } from 'vitest'
import { SetupSite } from './site.ts'

test('the step for SSH access can be skipped, and run by itself', async () => {
  const site = await SetupSite.open()
  const options = { hosts: 'pve1=127.0.0.9', sshFor: 'updates', yes: true }
  const skipped = await site.setup(undefined, { ...options, skip: 'proxmox,notifications,page,ssh' })
  expect(skipped).toEqual({ exit: 'ok', output: expect.not.stringContaining('requires a Proxmox connection') })
  expect((await site.setup('ssh', options)).output).toMatch(/SSH access\n.*requires a Proxmox connection/)
})
