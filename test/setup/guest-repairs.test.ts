import { expect, test } from 'vitest'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { setupCommand } from '../../src/cli/commands/setup.ts'
import { NULL_CLI } from '../../src/cli/reference.ts'
import { type GuestSpec, homeLab } from '../../src/lab/world/index.ts'
import { ENTER, type Exchange, SetupSite } from './site.ts'

const ONLY_PROXMOX = { skip: 'notifications,power,ups,ssh,pbs,page' }
const WRITE: Exchange = ['Save these changes', ENTER]

function openLoneNode(ha?: GuestSpec['ha']) {
  const clusters = [{ name: 'main', standalone: true, guests: [{ vmid: 100, name: 'web', node: 'pve1', ha }] }]
  return SetupSite.open({ spec: { ...homeLab(), hosts: homeLab().hosts.slice(0, 1), clusters } })
}

function answerFirstSetup(site: SetupSite, answer: Exchange[1]) {
  const options = { ...site.asRoot(), ...ONLY_PROXMOX, yes: undefined }
  return site.setup(undefined, options, [['What should the watchdog do', answer], WRITE])
}

/** Returns those features of `guests.restart` that the token allows, and those that `proxmox check` demands. */
async function checkRestartFeatures(site: SetupSite) {
  const features = (await site.check()).features.filter(({ feature }) => /^(?:guest-restart|ha-errors)$/.test(feature))
  return {
    granted: features.filter(({ missing }) => missing.length === 0).map(({ feature }) => feature),
    wanted: features.filter(({ wanted }) => wanted).map(({ feature }) => feature),
  }
}

function listUndecidedRepairs({ file }: SetupSite) {
  const loaded = loadConfiguration({ file, env: {} })
  return loaded.ok && loaded.configuration.undecidedRepairs
}

test.for([
  ['a cluster', () => SetupSite.open()],
  ['a lone node with HA', () => openLoneNode('started')],
] as const)('the first setup of %s proposes restarts, and names and grants both privileges', async ([, open]) => {
  const site = await open()
  const { output } = await answerFirstSetup(site, ENTER)
  expect(output).toMatch(/VM.PowerMgmt on \/vms.*Sys.Console on \/.*powerful.*\? What should the watchdog do/s)
  expect(output).toMatch(/if they crash.*Sys.Modify on \/nodes.*network.*\? What should the watchdog do/s)
  expect(site.written().guests).toEqual({ restart: true, recover: false })
  expect(site.written().recovery.startFailedServices).toBe(true)
  const both = ['guest-restart', 'ha-errors']
  expect(await checkRestartFeatures(site)).toEqual({ granted: both, wanted: both })
})

test('a lone node without HA is neither granted Sys.Console nor asked for it', async () => {
  const site = await openLoneNode()
  expect((await answerFirstSetup(site, ENTER)).output).not.toContain('Sys.Console')
  expect(await checkRestartFeatures(site)).toEqual({ granted: ['guest-restart'], wanted: ['guest-restart'] })
})

test('an owner who declines restarts grants nothing, and the refusal is remembered', async () => {
  const site = await openLoneNode('started')
  await answerFirstSetup(site, [])
  expect(site.written().recovery.startFailedServices).toBe(false)
  expect(await checkRestartFeatures(site)).toEqual({ granted: [], wanted: [] })
  expect(listUndecidedRepairs(site)).toEqual([])
})

test('the first list names the price of resetting hung VMs, and a tick turns that on with its privileges', async () => {
  const site = await openLoneNode()
  const { output } = await answerFirstSetup(site, ['resets'])
  expect(output).toContain('Reset VMs that hang or panic (their unsaved data is lost)')
  expect([site.written().guests, (await site.check()).ok]).toEqual([{ restart: false, recover: true }, true])
})

test.for([
  ['with', []],
  ['without', undefined],
] as const)('--yes %s a terminal turns on no repair, and neither does a later setup', async ([, script]) => {
  const site = await openLoneNode()
  await site.setup(undefined, { ...site.asRoot(), ...ONLY_PROXMOX }, script)
  await site.setup(undefined, ONLY_PROXMOX, [])
  await site.setup('proxmox', {}, [['Which of these apply', ENTER]])
  expect(listUndecidedRepairs(site)).toEqual(['restart', 'recover'])
  expect(await checkRestartFeatures(site)).toEqual({ granted: [], wanted: [] })
})

test('restarts and resets are chosen separately, by a flag or from a list', async () => {
  const site = await openLoneNode()
  await site.setup('proxmox', { ...site.asRoot(), resetHungVms: true })
  expect([site.written().guests, (await site.check()).ok]).toEqual([{ recover: true }, true])
  await site.setup('proxmox', { restartGuests: true, resetHungVms: false }, [WRITE])
  expect(site.written().guests).toEqual({ restart: true, recover: false })
  await site.setup('proxmox', {}, [['Which of these apply', ['guests.recover']], WRITE])
  expect(site.written().guests).toEqual({ restart: false, recover: true })
})

test('the commands that `status` advises turn on each repair in an existing configuration', async () => {
  const site = await openLoneNode()
  await site.setup(undefined, { ...site.asRoot(), ...ONLY_PROXMOX })
  for (const flag of ['--restart-guests', '--watch-applications', '--start-failed-services']) {
    const command = setupCommand(NULL_CLI)
    command.parseOptions([flag])
    await site.setup('proxmox', { ...command.opts(), admin: 'root@pam', passwordFile: site.asRoot().passwordFile }, [
      WRITE,
    ])
  }
  expect(site.written()).toMatchObject({
    guests: { restart: true },
    applications: { discover: true },
    recovery: { startFailedServices: true },
  })
  expect((await site.check()).ok).toBe(true)
})
