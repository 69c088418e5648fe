import { expect, test } from 'vitest'
import { LAB_CREDENTIALS } from '../../src/lab/servers/index.ts'
import { SetupSite } from './site.ts'

test('--may-be-off can name a host that --hosts adds, and --page-port is unused without its step', async () => {
  const site = await SetupSite.open()
  const options = { hosts: `nas=${site.network}.30`, mayBeOff: 'nas', pagePort: 8123, skip: 'notifications,page' }
  expect((await site.setup(undefined, { ...site.asRoot(), ...options })).output).toContain('did not use --page-port.')
  expect(site.written().hosts.at(-1)).toMatchObject({ name: 'nas', node: 'none', mayBeOff: true })
})

test('--protect fails before anything is saved unless all of its outlets end up protected', async () => {
  const site = await SetupSite.open()
  const { address, ports } = site.lab.strip('strip')
  const login = { username: LAB_CREDENTIALS.username, devicePasswordFile: site.secret(LAB_CREDENTIALS.password) }
  const ids = [0, 1, 2, 3, 4, 5]
  const hosts = ids.map((id) => `host${id}=${site.network}.3${id}`).join()
  const base = { skip: 'proxmox,notifications,page', hosts, yes: true }
  const strip = { ...base, device: address, port: ports.klap, ...login }
  const refusal = { exit: 'usage', output: expect.stringContaining('outlet 4 would not be protected') }

  expect(await site.setup(undefined, { ...base, protect: '4' })).toEqual(refusal)
  expect(await site.setup(undefined, { ...strip, outlet: ids.map((id) => `host${id}=${id}`), protect: '4' })).toEqual(
    refusal,
  )
  expect(site.text()).toBe('')

  const success = { exit: 'ok', output: expect.not.stringContaining('did not use') }
  expect(await site.setup(undefined, { ...strip, outlet: ['host0=0'], protect: '3' })).toEqual(success)
  expect(await site.setup('power', { protect: '3,4', yes: true })).toEqual(refusal)
  expect(await site.setup('power', { device: 'strip', protect: '4', yes: true })).toEqual(success)
  expect(await site.setup('power', { protect: '3,4', yes: true })).toEqual(success)
})
