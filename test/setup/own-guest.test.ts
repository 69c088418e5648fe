import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ENTER, type Exchange, SetupSite } from './site.ts'

const CONFIG = `stateDirectory: state
powerDevices: [{ name: strip, driver: kasa, address: 127.0.0.9 }]
hosts: [{ name: pve1, address: localhost, power: [{ device: strip, outlet: 0 }] }]
`
const WHERE = 'Where is this virtual machine?'
const ONLY_POWER = { skip: 'proxmox,notifications,ups,ssh,pbs,page' }

async function siteInVm(text = CONFIG) {
  const site = await SetupSite.open()
  writeFileSync(site.file, text)
  site.environment = { machine: { guest: 'virtual machine' }, networks: [] }
  return site
}

const converse = (site: SetupSite, ...script: Exchange[]) =>
  site.setup(undefined, ONLY_POWER, [['What else do you want', []], ...script])

test.each<[string, Exchange[], object]>([
  ['on none of the hosts', [[WHERE, 'none']], { runsIn: 'none' }],
  [
    'on one host',
    [
      [WHERE, 'host'],
      ['Which host', 'pve1'],
    ],
    { hosts: [{ runsHere: true }] },
  ],
  [
    'on any host',
    [
      [WHERE, 'anywhere'],
      ['Accept that risk', true],
    ],
    { recovery: { acceptSelfCut: true } },
  ],
])('setup records that its VM is %s, and does not ask again', async (_, script, settings) => {
  const site = await siteInVm()
  await converse(site, ...script, ['Save these changes', true])
  expect(site.written()).toMatchObject(settings)
  expect((await converse(site)).exit).toBe('ok')
})

test('Enter neither claims a place nor accepts the risk', async () => {
  const site = await siteInVm()
  await converse(site, [WHERE, ENTER])
  await converse(site, [WHERE, 'anywhere'], ['Accept that risk', ENTER])
  expect(site.text()).toBe(CONFIG)
})

test('without a terminal, setup names the options that answer the question, and takes them', async () => {
  const site = await siteInVm()
  const run = (options = {}) => site.setup(undefined, { ...ONLY_POWER, yes: true, ...options })
  expect((await run()).output).toMatch(/--runs-in none.*--accept-self-cut/)
  expect(await run({ runsIn: 'watchdog' })).toMatchObject({ exit: 'usage' })
  expect(site.text()).toBe(CONFIG)
  await run({ runsIn: 'qemu/105', acceptSelfCut: true })
  expect(site.written()).toMatchObject({ runsIn: 105, recovery: { acceptSelfCut: true } })
})
