import { expect, test, vi } from 'vitest'
import { getRequiredPrivileges } from '../../src/core/audit/access/features.ts'
import { failure } from '../../src/core/result.ts'
import { addTask } from '../../src/lab/world/cluster/tasks.ts'
import type { GuestSoftware } from '../../src/lab/world/cluster/types.ts'
import { type GuestSite, openGuestSite, RECOVERY, type SiteSpec, WATCHDOG, WEB } from './site.ts'

const ORDER = { guest: 'web', by: 'anna' }
const GUARDED = { web: { watchdog: WATCHDOG } }
const saying = (words: string) => ({ sentence: expect.stringContaining(words) })

async function restartVm(site: GuestSite) {
  await site.lab.applyAction({ kind: 'guest-stop', guest: WEB })
  await site.lab.applyAction({ kind: 'guest-start', guest: WEB })
  await site.pass(0.5)
}

async function tested({ commands }: GuestSite) {
  expect(await commands.test({ ...ORDER, confirm: 'web' })).toMatchObject({ ok: true })
  await commands.waitForHangTests()
  return commands.getLastHangTest(ORDER)
}

test.for(['7.4', '8.4', '9.2'] as const)(
  'the privileges of `proxmox role` suffice for everything on %s',
  async (version) => {
    const features = ['views', 'guest-resets', 'guest-watchdog', 'guest-recover'] as const
    const privileges = features
      .flatMap((each) => getRequiredPrivileges(each, Number(version[0])))
      .map(({ anyOf }) => anyOf[0]!)
    const site = await openGuestSite({ version, privileges, recovery: RECOVERY })
    const { commands } = site
    site.system().module = 'blacklisted'
    expect(await commands.enable({ ...ORDER, inside: true })).toMatchObject({
      value: { verdict: 'pending', pending: { device: { action: 'reset' }, ...saying('`qm reboot 100` on pve1') } },
    })
    await restartVm(site)
    expect(await commands.status(ORDER)).toMatchObject({ value: { verdict: 'fed', pending: undefined } })
    expect(await tested(site)).toMatchObject({ value: { state: 'passed', ...saying('back after 50 s') } })
    await site.pass(1)
    expect(await commands.disable(ORDER)).toMatchObject({ value: { verdict: 'fed', pending: { device: undefined } } })
    await restartVm(site)
    await site.hang()
    await site.pass(4)
    const resets = { watchdog: 1, probable: 0, recovery: 1 }
    expect(await commands.status(ORDER)).toMatchObject({ value: { verdict: 'none', resets } })
  },
)

test('status shows which process feeds the watchdog, or why none does', async () => {
  const site = await openGuestSite(GUARDED)
  const healthy = { ...site.system() }
  const cases: [Partial<GuestSoftware>, string, string, string | undefined][] = [
    [{}, 'fed', 'systemd (RuntimeWatchdogSec) feeds /dev/watchdog0', 'debian'],
    [{ feeder: 'watchdog' }, 'fed', 'watchdog feeds', 'debian'],
    [{ feeder: undefined }, 'unfed', 'No program has opened', 'debian'],
    [{ module: 'missing' }, 'unfed', 'cloud kernels', 'debian'],
    [{ os: 'ubuntu', module: 'blacklisted' }, 'unfed', '/etc/modprobe.d/blacklist-watchdog.conf', 'ubuntu'],
    [{ os: 'almalinux', agent: 'restricted' }, 'unknown', 'has been disabled', 'alma'],
    [{ os: 'mswindows' }, 'unfed', 'has no driver', 'windows'],
    [{ agent: 'stopped' }, 'unknown', 'not responding', undefined],
  ]
  for (const [software, verdict, words, system] of cases) {
    Object.assign(site.system(), healthy, software)
    expect(await site.commands.status(ORDER)).toMatchObject({ value: { verdict, system, ...saying(words) } })
  }
})

test('a stopped VM gets its device at once, and enabling it again keeps its action', async () => {
  const { commands, calls } = await openGuestSite({ web: { running: false } })
  const status = { value: { device: { action: 'poweroff' }, pending: undefined } }
  expect(await commands.enable({ ...ORDER, action: 'poweroff', inside: false })).toMatchObject(status)
  expect(await commands.enable({ ...ORDER, inside: false })).toMatchObject(status)
  expect(await commands.enable({ ...ORDER, inside: true })).toMatchObject(saying('must be a running Linux VM'))
  expect(calls(/^PUT/)).toHaveLength(1)
})

test('enable names what is wrong with the guest or the token', async () => {
  const others = [
    { vmid: 101, name: 'twin', node: 'pve1' },
    { vmid: 102, name: 'twin', node: 'pve1', type: 'lxc' as const },
  ]
  const { commands } = await openGuestSite({ others, privileges: ['Sys.Audit', 'VM.Audit', 'VM.Config.Options'] })
  const refusals = {
    '../1': 'There is no guest named',
    twin: 'qemu/101 in main and lxc/102',
    102: 'container',
    WEB: 'VM.Config.HWType',
  }
  for (const [guest, words] of Object.entries(refusals)) {
    expect(await commands.enable({ ...ORDER, guest, inside: false })).toMatchObject({ ok: false, ...saying(words) })
  }
})

test.for<[string, SiteSpec, string?]>([
  ['does not match the name', GUARDED, 'yes'],
  ['no watchdog device', {}],
  ['action is set to pause', { web: { watchdog: 'action=pause' } }],
  ['no guest agent', { web: { watchdog: WATCHDOG, agent: false } }],
  ['locked (backup)', { web: { watchdog: WATCHDOG, lock: 'backup' } }],
  ['VM.GuestAgent.Unrestricted', { ...GUARDED, privileges: ['Sys.Audit', 'VM.Audit', 'VM.GuestAgent.FileRead'] }],
  ['itself runs in this VM', { ...GUARDED, parts: { runsWatchdog: () => true } }],
])('the watchdog test does not hang the VM and reports "%s"', async ([words, spec, confirm = 'web']) => {
  const site = await openGuestSite(spec)
  expect(await site.commands.test({ ...ORDER, confirm })).toMatchObject({ ok: false, ...saying(words) })
  expect(site.system().frozen).toBeUndefined()
})

test.for<[string, string, (site: GuestSite) => unknown]>([
  [
    'failed',
    'the reboot was not triggered by its watchdog',
    (site) => Object.assign(site.system().frozen!, { expiresMs: undefined }),
  ],
  ['failed', 'its watchdog is no longer being fed', (site) => Object.assign(site.system(), { feeder: undefined })],
  ['failed', 'Check its console', (site) => Object.assign(site.system(), { agent: 'stopped' })],
  ['passed', 'is feeding the watchdog again', () => {}],
])(
  'the watchdog test runs to its end even if the reply to the hang command is lost: %s, %s',
  async ([state, words, happen]) => {
    const site = await openGuestSite(GUARDED)
    const { triggerKernelPanic } = site.vms
    site.parts.clock.sleep = () => site.advance(20_000)
    vi.spyOn(site.vms, 'triggerKernelPanic').mockImplementation(async (...asked) => {
      await triggerKernelPanic(...asked)
      happen(site)
      expect(await site.commands.test({ ...ORDER, confirm: 'web' })).toMatchObject(saying('already being tested'))
      return failure('timeout', 'No reply.')
    })
    expect(await tested(site)).toMatchObject({ value: { state, ...saying(words) } })
  },
)

test('the watchdog test does not hang a VM that has a running task', async () => {
  const site = await openGuestSite(GUARDED)
  addTask(site.lab.world, site.cluster, { node: 'pve1', type: 'qmmove', id: '100', forMs: 3_600_000 })
  expect(await site.commands.test({ ...ORDER, confirm: 'web' })).toMatchObject({ ok: false, ...saying('qmmove') })
  expect(site.system().frozen).toBeUndefined()
})
