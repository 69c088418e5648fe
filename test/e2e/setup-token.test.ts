import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { LAB_ROOT } from '../../src/lab/servers/index.ts'
import { homeLabWithUps } from '../../src/lab/world/index.ts'
import { LabSite } from './site/lab-site.ts'
import { until } from './site/until.ts'

test('a running watchdog is never rejected while setup replaces its token, and the step prints no status', async (context) => {
  const site = await LabSite.open({ spec: homeLabWithUps() })
  context.onTestFinished(() => site.close())
  site.configure((configuration) => configuration)
  const proxmox = site.lab.proxmox()
  const passwordFile = join(dirname(site.configurationFile), 'password')
  writeFileSync(passwordFile, LAB_ROOT.password)
  async function setUp(...options: string[]): Promise<string> {
    const common = ['--config', site.configurationFile, '--password-file', passwordFile, '--yes']
    const setup = site.start({ arguments: ['setup', 'proxmox', ...common, ...options] })
    await setup.exited
    expect(setup.output).toContain('Done.')
    return setup.output
  }
  const { name, address, httpsPort } = site.lab.state().hosts[0]
  const { fingerprint256 } = new X509Certificate(proxmox.getCertificate(name))
  await setUp('--address', `${address}:${httpsPort}`, '--fingerprint', fingerprint256, '--no-start')
  const daemon = await site.startWatching()
  const isTrusted = async () => (await daemon.ask('GET', '/api/v1/clusters')).text.includes('"trusted":true')
  expect(await until(isTrusted)).toBe(true)

  const usedTokens: { id: string; isValid: boolean }[] = []
  const findToken = proxmox.accessControl.token.bind(proxmox.accessControl)
  proxmox.accessControl.token = (id) => {
    usedTokens.push({ id, isValid: findToken(id) !== undefined })
    return findToken(id)
  }
  const output = await setUp('--replace-token')
  expect([...proxmox.accessControl.users.get('watchdog@pve').tokens.keys()]).toEqual(['watchdog-2'])
  const countAfterSetup = usedTokens.length
  expect(await until(async () => usedTokens.length > countAfterSetup && (await isTrusted()))).toBe(true)
  expect(usedTokens.filter(({ isValid }) => !isValid)).toEqual([])
  expect(usedTokens.at(-1)?.id).toBe('watchdog@pve!watchdog-2')
  expect(output.trimEnd()).toMatch(/Done\.$/)
})
