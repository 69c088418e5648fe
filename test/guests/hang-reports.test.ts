import { expect, test, vi } from 'vitest'
import { isStallExplainedBySite } from '../../src/core/guests/hang-report.ts'
import { failure } from '../../src/core/result.ts'
import type { VmSample } from '../../src/core/state/features/guests.ts'
import { resetGuest } from '../../src/lab/world/cluster/guest-system.ts'
import { addTask } from '../../src/lab/world/cluster/tasks.ts'
import { NOON } from '../faces/clock.ts'
import { healthySiteState } from '../faces/situation.ts'
import { onBattery } from '../faces/ups-situation.ts'
import { type GuestSite, openGuestSite, RECOVERY, type SiteSpec, WEB } from './site.ts'

type Happening = (site: GuestSite) => unknown

async function openHungSite(spec: SiteSpec = {}) {
  const site = await openGuestSite(spec)
  await site.pass(1)
  await site.hang()
  return site
}

const task =
  (type: string, id: string, forMs = 3_600_000) =>
  (site: GuestSite) =>
    addTask(site.lab.world, site.cluster, { node: 'pve1', type, id, forMs })
const tag = (name: string) => (site: GuestSite) => Object.assign(site.guest(), { tags: [name] })

test.for<[string, SiteSpec]>([
  ['not be reset automatically', {}],
  ['a tag excludes it', { recovery: RECOVERY, web: { tags: ['no-recover'] } }],
  ['until it has hung for 30 min', { recovery: { ...RECOVERY, afterMs: 1_800_000 } }],
])('a hung VM is reported once within five minutes, with the reason "%s"', async ([reason, spec]) => {
  const site = await openHungSite(spec)
  await site.pass(5)
  expect(site.isHungAlertFiring()).toBe(true)
  await site.pass(5)
  expect(site.messages('guest-hung')).toEqual([expect.stringMatching(`${reason}.*“Reset VM”.*qm reset 100`)])
  expect(site.calls(/reset$/)).toEqual([])
})

test('a backup of other guests does not delay the report of a hung VM', async () => {
  const site = await openHungSite()
  task('vzdump', '')(site)
  await site.pass(5)
  expect(site.isHungAlertFiring()).toBe(true)
})

test.for<[string, Happening]>([
  ['continues', (site) => Object.assign(site.system(), { frozen: undefined })],
  ['is stopped', ({ lab }) => lab.applyAction({ kind: 'guest-stop', guest: WEB })],
  ['is tagged no-alert', tag('no-alert')],
])('the report of a hung VM outlasts a restart of the watchdog, and ends when the VM %s', async ([, happen]) => {
  const site = await openHungSite()
  await site.pass(5)
  site.restartWatchdog()
  await site.pass(1)
  expect(site.isHungAlertFiring()).toBe(true)
  await happen(site)
  await site.pass(1)
  expect(site.isHungAlertFiring()).toBe(false)
})

test.for<[string, Happening]>([
  ['is tagged no-alert', tag('no-alert')],
  ['is tagged maintenance', tag('maintenance')],
  ['is backed up', ({ lab }) => lab.applyAction({ kind: 'backup-start', guest: WEB, forMs: 3_600_000 })],
  ['gets a snapshot', task('qmsnapshot', '100')],
  ['is migrated', task('qmigrate', '100')],
  ['is patched', ({ parts }) => vi.spyOn(parts, 'toHoldTarget').mockReturnValue({ patching: true })],
  ['is also a host', ({ parts }) => vi.spyOn(parts, 'toHoldTarget').mockReturnValue({ guestHost: 'web' })],
  ['is suspended', (site) => Object.assign(site.system(), { haltReason: 'suspended' })],
  ['reboots', (site) => resetGuest(site.lab.world, site.cluster, site.guest())],
  ['has an inactive storage', ({ lab }) => lab.applyAction({ kind: 'hang', host: 'nas' })],
  ['can no longer be sampled', ({ vms }) => vi.spyOn(vms, 'samples').mockResolvedValue(failure('timeout', ''))],
])('with recovery off, a stalled VM is not reported if it %s', async ([, happen]) => {
  const site = await openHungSite()
  await site.pass(3)
  await happen(site)
  await site.pass(5)
  expect(site.messages('guest-hung')).toEqual([])
})

test('with recovery off, a lock without a task hides no hang', async () => {
  const site = await openHungSite({ web: { lock: 'snapshot' } })
  await site.pass(7)
  expect(site.messages('guest-hung')).toEqual([
    expect.stringContaining('stays hung, run `qm unlock 100 && qm reset 100'),
  ])
})

test('with recovery off, the agent of a VM is not pinged during its snapshot', async () => {
  const site = await openHungSite()
  task('qmsnapshot', '100')(site)
  await site.pass(0.5)
  await site.lab.applyAction({ kind: 'guest-lock', guest: WEB, lock: 'snapshot' })
  const pings = site.calls(/ping$/).length
  await site.pass(5)
  expect(site.calls(/ping$/)).toHaveLength(pings)
})

test('a VM that stays hung after a task is reported two minutes later', async () => {
  const site = await openHungSite()
  task('qmmove', '100', 360_000)(site)
  await site.pass(6)
  await site.pass(1.5)
  expect(site.isHungAlertFiring()).toBe(false)
  await site.pass(1)
  expect(site.isHungAlertFiring()).toBe(true)
})

test.for<[string, Partial<VmSample>, readonly string[]]>([
  ['responds to probes', { faults: undefined }, [WEB]],
  ['has page faults', {}, []],
])('an idle VM whose agent was stopped is not reported if it %s', async ([, changes, responded]) => {
  const site = await openGuestSite({ recovery: RECOVERY, web: { tags: ['no-recover'] } })
  const probe = vi.spyOn(site.parts, 'probe').mockResolvedValue({ responded, unresponsive: [] })
  const { samples } = site.vms
  site.vms.samples = async (node) => {
    const outcome = await samples(node)
    return outcome.ok
      ? { ok: true, value: outcome.value.map((vm) => ({ ...vm, activityBytes: 0, ...changes })) }
      : outcome
  }
  await site.pass(3)
  expect(probe).not.toHaveBeenCalled()
  site.system().agent = 'stopped'
  await site.pass(12)
  expect(site.messages('guest-hung')).toEqual([])
})

test('a VM that hangs just after recovery was turned on is reset', async () => {
  const site = await openGuestSite()
  await site.pass(1)
  vi.spyOn(site.parts, 'recovery').mockReturnValue(RECOVERY)
  await site.pass(0.5)
  await site.hang()
  await site.pass(3)
  expect(site.counts().recovery).toBe(1)
})

test('a power failure explains a stalled VM, and dry-run mode does not', () => {
  const state = healthySiteState()
  const dryRun = { ...state, policy: { ...state.policy, mode: 'dry-run' as const } }
  expect(isStallExplainedBySite(onBattery(state), { host: 'pve1' }, NOON)).toBe(true)
  expect(isStallExplainedBySite(dryRun, { host: 'pve1' }, NOON)).toBe(false)
})
