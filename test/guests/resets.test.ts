import { expect, test } from 'vitest'
import { parseQemuEvents } from '../../src/core/guests/resets.ts'
import { resetGuest } from '../../src/lab/world/cluster/guest-system.ts'
import { type GuestSite, openGuestSite, RECOVERY, type SiteSpec, WATCHDOG, WEB } from './site.ts'

const NONE = { watchdog: 0, probable: 0, recovery: 0 }

async function watched(agent: boolean, spec: SiteSpec = {}) {
  const site = await openGuestSite({ ...spec, web: { watchdog: WATCHDOG, agent, ...spec.web } })
  await site.pass(0.5)
  return site
}

const rebootInside = (site: GuestSite) => resetGuest(site.lab.world, site.cluster, site.guest())

test.for([
  { qmeventd: true, agent: true, cause: 'watchdog', words: 'qmeventd logged the watchdog timeout' },
  { qmeventd: true, agent: false, cause: 'watchdog', words: 'qmeventd logged the watchdog timeout' },
  { qmeventd: false, agent: true, cause: 'watchdog', words: 'the last reboot was caused by the watchdog' },
  { qmeventd: false, agent: false, cause: 'probable', words: 'was probably reset' },
])('two resets count as two with qmeventd $qmeventd and agent $agent', async ({ qmeventd, agent, cause, words }) => {
  const site = await watched(agent, { qmeventd })
  for (const times of [1, 2]) {
    await site.hang()
    await site.pass(4.5, site.readJournal)
    expect(site.counts()).toEqual({ ...NONE, [cause]: times })
  }
  const said = [...site.messages('guest-watchdog-expired'), ...site.messages('guest-reset-probable')]
  expect(said).toEqual([expect.stringContaining(words), expect.stringMatching(/^web \(100\) on pve1 .* 2 times/)])
})

test('journal lines that come after the agent, or again after a restart, add nothing', async () => {
  const site = await watched(true, { qmeventd: true })
  for (const _ of [1, 2]) {
    await site.hang()
    await site.pass(2)
  }
  expect(site.counts().watchdog).toBe(2)
  await site.readJournal()
  site.restartWatchdog()
  await site.pass(1, site.readJournal)
  expect(site.counts()).toEqual({ ...NONE, watchdog: 2 })
})

test('an agent that comes up hours after the journal reported the reset adds nothing', async () => {
  const site = await watched(true, { qmeventd: true })
  await site.hang()
  site.system().agent = 'stopped'
  await site.pass(1, site.readJournal)
  await site.advance(3 * 3_600_000)
  site.system().agent = 'running'
  await site.pass(1)
  expect(site.guestStates().getState(WEB).observations.boot?.timer?.causedBoot).toBe(true)
  expect(site.counts()).toEqual({ ...NONE, watchdog: 1 })
})

test('a reset while the watchdog was not running is reported when it starts', async () => {
  const site = await watched(true)
  await site.hang()
  await site.advance(600_000)
  site.restartWatchdog()
  await site.pass(0.5)
  expect(site.counts()).toEqual({ ...NONE, watchdog: 1 })
})

test.for<[string, boolean, (site: GuestSite) => unknown]>([
  ['rebooted from inside, as its agent shows', true, rebootInside],
  ['reset in Proxmox', false, (site) => site.vms.reset(site.guest())],
  [
    'restored and started between two polls',
    false,
    (site) => Object.assign(site.guest(), { sinceMs: site.lab.nowMs() }),
  ],
  [
    'rolled back to a boot that its watchdog once caused',
    true,
    (site) =>
      Object.assign(site.system(), {
        processStartCount: 7,
        bootCount: 9,
        bootedByWatchdog: true,
        bootedMs: site.lab.nowMs(),
      }),
  ],
  [
    'rebooted from inside while its device is still pending',
    false,
    (site) => {
      site.guest().watchdog = undefined
      site.system().pending = { watchdog: WATCHDOG }
      rebootInside(site)
    },
  ],
])('no reset is reported for a guest that was %s', async ([, agent, happen]) => {
  const site = await watched(agent)
  await happen(site)
  await site.pass(4.5)
  expect(site.counts()).toEqual(NONE)
})

test('a reboot from inside the guest is not reported as a probable reset if qmeventd logs events', async () => {
  const site = await watched(false, { qmeventd: true })
  rebootInside(site)
  await site.pass(4.5, site.readJournal)
  expect(site.counts()).toEqual(NONE)
})

test('a migration is not a reset, although bootstatus is still set, and the count follows the guest', async () => {
  const site = await watched(true, { nodes: ['pve1', 'pve2'] })
  await site.hang()
  await site.pass(1)
  await site.lab.applyAction({ kind: 'migrate', guest: WEB, to: 'pve2' })
  await site.pass(4)
  expect(site.counts()).toEqual({ ...NONE, watchdog: 1 })
  await site.hang()
  await site.pass(1)
  expect(site.messages('guest-watchdog-expired')[1]).toMatch(/on pve2 .* 2 times/)
})

test.for([true, false])(
  'a VM paused by its watchdog is reported once and left paused (qmeventd %s)',
  async (qmeventd) => {
    const site = await watched(true, { qmeventd, recovery: RECOVERY, web: { watchdog: 'action=pause' } })
    await site.hang()
    await site.pass(5, site.readJournal)
    site.restartWatchdog()
    await site.pass(0.5)
    expect(site.isHungAlertFiring()).toBe(true)
    expect(site.calls(/reset$/)).toEqual([])
    expect(await site.commands.status({ guest: 'web' })).toMatchObject({ value: { verdict: 'paused' } })

    site.system().haltReason = undefined
    resetGuest(site.lab.world, site.cluster, site.guest(), true)
    await site.pass(1)
    expect(site.isHungAlertFiring()).toBe(false)
    expect(site.messages('guest-watchdog-expired')).toEqual([expect.stringContaining('was paused by its watchdog')])
  },
)

test('without the privilege no file is requested, and a reset is reported as probable', async () => {
  const site = await watched(true, { privileges: ['Sys.Audit', 'VM.Audit', 'Datastore.Audit', 'VM.GuestAgent.Audit'] })
  await site.hang()
  await site.pass(4.5)
  expect(site.calls(/file-read|exec/)).toEqual([])
  expect(site.counts()).toEqual({ ...NONE, probable: 1 })
})

test('a guest that is destroyed leaves no record', async () => {
  const site = await watched(true)
  expect(Object.keys(site.store.state().guestRecords)).toHaveLength(1)
  Object.assign(site.cluster, { guests: [] })
  await site.pass(4)
  expect(Object.keys(site.store.state().guestRecords)).toHaveLength(0)
})

test('only the lines of qmeventd itself are events', () => {
  const lines = ['qmeventd[9]: 100', 'sshd[9]: 101', 'sshd[9]: Invalid user qmeventd[9]: 102']
  const events = parseQemuEvents(lines.map((start) => `Nov 20 18:47:14 pve1 ${start}: got QMP event: WATCHDOG`))
  expect(events).toMatchObject([{ vmid: 100, event: 'WATCHDOG' }])
})
