import { expect, test, vi } from 'vitest'
import { findGlobalResetBlocker } from '../../src/core/guests/recover.ts'
import { createRequest } from '../../src/core/power/requests.ts'
import { failure } from '../../src/core/result.ts'
import { Draft } from '../../src/core/state/draft.ts'
import type { PowerRequest } from '../../src/core/state/features/power.ts'
import type { State } from '../../src/core/state/types.ts'
import { writeAllowed } from '../../src/core/support/field-rules.ts'
import { listResetOutcomes } from '../../src/core/support/recorded-decision.ts'
import { replayDecision } from '../../src/core/support/replay.ts'
import { chooseInputFields } from '../../src/core/support/state-fields.ts'
import { addMs, DAY_MS } from '../../src/core/time.ts'
import { addTask } from '../../src/lab/world/cluster/tasks.ts'
import { NOON } from '../faces/clock.ts'
import { healthySiteState } from '../faces/situation.ts'
import { onBattery } from '../faces/ups-situation.ts'
import { type GuestSite, openGuestSite, RECOVERY, type SiteSpec, WEB } from './site.ts'

const DB = 'qemu/101'
/** The minutes within which a hung VM is reset if nothing prevents it. */
const ENOUGH = 3

type Happening = (site: GuestSite) => unknown

async function hung(spec: SiteSpec = {}, before?: Happening) {
  const others = [{ vmid: 101, name: 'db', node: 'pve1', agent: true }]
  const site = await openGuestSite({ recovery: RECOVERY, others, ...spec })
  await before?.(site)
  await site.pass(0.5)
  await site.hang()
  return site
}

function withHandsOffRequest(state: State, target: string, purpose: PowerRequest['purpose']): State {
  const draft = new Draft(state, NOON)
  const until = { at: addMs(NOON, DAY_MS) }
  createRequest(draft, { target, purpose, by: 'anna', reason: 'work', goal: 'hands-off', blocks: ['recovery'], until })
  return draft.state
}

const resets = (site: GuestSite) => site.calls(/reset$/).length
const lock: Happening = ({ lab }) => lab.applyAction({ kind: 'guest-lock', guest: WEB, lock: 'snapshot' })
const task = (type: string, id: string) => (site: GuestSite) =>
  addTask(site.lab.world, site.cluster, { node: 'pve1', type, id, forMs: 3_600_000 })
const halt = (haltReason: string, id?: string) => (site: GuestSite) => Object.assign(site.system(id), { haltReason })
const handsOff =
  (target: string, purpose: PowerRequest['purpose']) =>
  ({ core }: GuestSite) => {
    core.state = withHandsOffRequest(core.state, target, purpose)
  }

test('a hung VM is reset once after its timeout, and the budget is persisted first', async () => {
  const site = await hung()
  const { reset } = site.vms
  let stored: unknown
  site.vms.reset = (vm) => {
    stored = site.store.state().guestRecords[`main/${WEB}`]
    return reset(vm)
  }
  await site.pass(1.5)
  expect(resets(site)).toBe(0)
  await site.pass(ENOUGH - 1.5)
  expect(stored).toMatchObject({ outageResets: 1 })
  await site.pass(4)
  expect(site.calls(/reset$/)).toMatchObject([{ path: '/nodes/pve1/qemu/100/status/reset', status: 200 }])
  expect(site.counts()).toEqual({ watchdog: 0, probable: 0, recovery: 1 })
  expect(site.messages('guest-recovering')).toEqual([expect.stringContaining('reset number 1 in the last 24 hours')])
})

/** Makes the cluster's poll read the addresses of the VM again, which it does when the VM's row changes. */
async function pollAddresses({ guest, parts }: GuestSite) {
  Object.assign(guest(), { name: 'renamed' })
  await parts.watch.refresh(['resources'])
  await parts.watch.refresh(['guests'])
}

test.for<[string, Happening]>([
  [
    'it was still booting when its addresses were polled',
    async (site) => {
      site.guest().sinceMs = site.lab.nowMs()
      await pollAddresses(site)
      expect(site.parts.model().guests[0]?.addresses).toEqual([])
      await site.pass(2)
    },
  ],
  [
    'its addresses were polled during an earlier hang, which ended two minutes ago',
    async (site) => {
      const probe = vi.spyOn(site.parts, 'probe').mockResolvedValue({ responded: [], unresponsive: [] })
      await site.pass(0.5)
      await site.hang()
      await pollAddresses(site)
      probe.mockRestore()
      await site.pass(ENOUGH)
      expect(site.messages('guest-hung')).toEqual([expect.stringContaining('probes-unknown')])
      site.system().frozen = undefined
      await site.pass(1.5)
    },
  ],
  ['its address has changed since the poll', (site) => Object.assign(site.guest(), { addresses: ['192.0.2.9'] })],
])('a hung VM is reset although %s', async ([, before]) => {
  const site = await hung({}, before)
  await site.pass(ENOUGH)
  expect(resets(site)).toBe(1)
})

test('the reset of a hung VM names its evidence, and is replayed from the fields of a support file', async () => {
  const { core, inputs, pass } = await hung()
  await pass(ENOUGH)
  const reported = inputs.find((input) => listResetOutcomes(input).length > 0)!
  expect(reported).toMatchObject({
    facts: { basis: expect.arrayContaining([expect.stringMatching(/missed \d pings/)]) },
  })
  const input = JSON.parse([...writeAllowed(reported, chooseInputFields, () => 'name')].join(''))
  const { replayed } = replayDecision({ at: core.now, state: core.state, input, outcomes: [] })
  expect(replayed).toMatchObject([{ code: 'guest-recovering' }])
})

test.for<[string, string, Happening]>([
  ['its storage is inactive', 'storage', ({ lab }) => lab.applyAction({ kind: 'hang', host: 'nas' })],
  ['it is locked', 'locked', lock],
  [
    'it is being backed up',
    'locked',
    ({ lab }) => lab.applyAction({ kind: 'backup-start', guest: WEB, forMs: 3_600_000 }),
  ],
  ['a backup job runs on its node', 'task', task('vzdump', '')],
  ['a task runs on it', 'task', task('qmmove', '100')],
  ['another guest hangs too', 'several-hang', (site) => site.hang(DB)],
  ['another guest begins to hang a minute later', 'several-hang', (site) => site.pass(1).then(() => site.hang(DB))],
  ['another guest has an I/O error', 'several-hang', halt('io-error', DB)],
  ['the QEMU of another guest does not answer', 'several-hang', halt('blocked', DB)],
  ['recovery is paused', 'paused', handsOff('*', 'operator')],
  ['its node is being updated', 'paused', handsOff('pve1', 'update')],
  [
    'the mode is dry-run',
    'dry-run',
    ({ core }) => Object.assign(core, { state: { ...core.state, policy: { ...core.state.policy, mode: 'dry-run' } } }),
  ],
  ['no reference answers', 'self-isolated', ({ core }) => core.round({ referencesAnswer: false })],
  ['the disk is full', 'store-unavailable', ({ store }) => Object.assign(store, { writable: false })],
  [
    'its probes are broken',
    'probes-unknown',
    ({ parts }) => vi.spyOn(parts, 'probe').mockResolvedValue({ responded: [], unresponsive: [] }),
  ],
])('a hung VM is reported and never reset while %s', async ([, code, happen]) => {
  const site = await hung()
  await happen(site)
  await site.pass(ENOUGH)
  expect(resets(site)).toBe(0)
  expect(site.messages('guest-hung')[0]).toContain(`(Reason code: ${code})`)
  expect(site.isHungAlertFiring()).toBe(true)
})

test.for<[string, SiteSpec, Happening?]>([
  ['guests.recover is off', { recovery: undefined }],
  ['it has no agent', { web: { agent: false } }],
  ['its agent has never answered', {}, (site) => Object.assign(site.system(), { agent: 'stopped' })],
  ['it has never answered a probe', { parts: { probe: async ({ id }) => ({ responded: [], unresponsive: [id] }) } }],
  ['it still answers probes', { parts: { probe: async ({ id }) => ({ responded: [id], unresponsive: [] }) } }],
  ['it is tagged no-recover', { web: { tags: ['no-recover'] } }],
  ['it has only just been started', {}, (site) => Object.assign(site.guest(), { sinceMs: site.lab.nowMs() })],
])('an inactive VM is never reset if %s', async ([, spec, before]) => {
  const site = await hung(spec, before)
  await site.pass(ENOUGH)
  expect(resets(site)).toBe(0)
})

test.for<[string, Happening]>([
  ['its status is paused', halt('paused')],
  ['its status is io-error', halt('io-error')],
  [
    'QEMU itself does not answer, but its pings do',
    (site) => Object.assign(site.system(), { haltReason: 'blocked', frozen: undefined }),
  ],
  ['its disk is still active', (site) => Object.assign(site.system(), { frozen: { sinceMs: site.lab.nowMs() } })],
  ['its agent still answers', ({ parts }) => vi.spyOn(parts.vms, 'ping').mockResolvedValue({ ok: true, value: {} })],
  [
    'the pings do not reach its node',
    ({ parts }) => vi.spyOn(parts.vms, 'ping').mockResolvedValue(failure('timeout', '')),
  ],
  ['the watchdog keeps being suspended', (site) => site.advance(600_000)],
])('a VM does not count as hung while %s', async ([, happen]) => {
  const site = await hung()
  await site.pass(ENOUGH, () => happen(site))
  expect([resets(site), site.isHungAlertFiring()]).toEqual([0, false])
})

test('an agent that died long before the VM became inactive is not a sign of a hang', async () => {
  const site = await hung({}, async ({ pass, system }) => {
    await pass(0.5)
    system().agent = 'stopped'
    await pass(15)
  })
  await site.pass(ENOUGH)
  expect([resets(site), site.isHungAlertFiring()]).toEqual([0, false])
})

test('a hung VM is never reset without quorum', async () => {
  const site = await hung({ nodes: ['pve1', 'pve2'] })
  await site.pass(1)
  await site.lab.applyAction({ kind: 'partition', host: 'pve2' })
  await site.pass(ENOUGH)
  expect(resets(site)).toBe(0)
})

test.for<[string, Happening]>([
  ['is locked', lock],
  ['gets a task', task('qmsnapshot', '100')],
  ['comes back', (site) => Object.assign(site.system(), { frozen: undefined })],
  ['is paused', halt('paused')],
])('a VM that %s during the final check is not reset', async ([, happen]) => {
  const site = await hung()
  const { watch } = site.parts
  const look = watch.inspectGuest.bind(watch)
  const looked = vi.spyOn(watch, 'inspectGuest').mockImplementation(async (...asked) => {
    await happen(site)
    return look(...asked)
  })
  await site.pass(ENOUGH)
  expect([looked.mock.calls.length, resets(site)]).toEqual([1, 0])
})

type Look = Extract<Awaited<ReturnType<GuestSite['parts']['watch']['inspectGuest']>>, { ok: true }>['value']

/** Lets a VM hang until its final check, and calls `happen` while that check waits for its reply. */
async function lastLook(happen: (site: GuestSite, look: Look) => unknown, spec?: SiteSpec) {
  const site = await hung(spec)
  const { watch } = site.parts
  const look = watch.inspectGuest.bind(watch)
  const looked = vi.spyOn(watch, 'inspectGuest').mockImplementation(async (...asked) => {
    const found = structuredClone(await look(...asked))
    if (found.ok) await happen(site, found.value)
    return found
  })
  for (let poll = 0; poll < 2 * ENOUGH && looked.mock.calls.length === 0; poll += 1) await site.pass(0.5)
  expect(looked).toHaveBeenCalledOnce()
  return site
}

const listedAs =
  (changes: object) =>
  ({ parts }: GuestSite) => {
    const model = parts.model()
    const guests = model.guests.map((guest) => (guest.id === WEB ? { ...guest, ...changes } : guest))
    vi.spyOn(parts, 'model').mockReturnValue({ ...model, guests })
  }

test('a VM is reset after a final check that takes 30 seconds, but not after a longer one', async () => {
  expect(resets(await lastLook((site) => site.advance(30_000)))).toBe(1)
  const site = await lastLook((site) => site.advance(30_001))
  await site.pass(2, () => site.parts.watch.refresh(['status', 'resources', 'tasks', 'storage']))
  expect(resets(site)).toBe(0)
  expect(site.messages('guest-hung')).toEqual([
    expect.stringContaining('pve1 is responding too slowly. (Reason code: last-look)'),
  ])
})

const NO_REPLY = failure('timeout', 'No reply.')

test.for<[string, (site: GuestSite, look: Look) => unknown]>([
  ['the tasks', (_, look) => Object.assign(look, { tasks: undefined })],
  ['its status', ({ parts }) => vi.spyOn(parts.vms, 'sample').mockResolvedValue(NO_REPLY)],
])('a VM is not reset if the final check cannot read %s, and is reported after two minutes', async ([, happen]) => {
  const site = await lastLook(happen)
  await site.pass(1.5)
  expect(site.messages('guest-hung')).toEqual([])
  await site.pass(1)
  expect([resets(site), site.messages('guest-hung')]).toEqual([0, [expect.stringContaining('code: last-look')]])
  expect(site.isHungAlertFiring()).toBe(true)
})

test('a hung VM is reported and never reset while its configuration cannot be read', async () => {
  const site = await hung()
  vi.spyOn(site.parts.watch, 'inspectGuest').mockResolvedValue(NO_REPLY)
  await site.pass(ENOUGH + 2)
  expect([resets(site), site.messages('guest-hung')]).toEqual([0, [expect.stringContaining('code: last-look')]])
})

test.for<[string, string, (site: GuestSite, look: Look) => unknown]>([
  ['finds a disk on an inactive storage', 'storage', (_, look) => Object.assign(look.config, { storages: ['gone'] })],
  ['finds a task that only the cluster lists', 'task', listedAs({ task: { type: 'qmigrate' } })],
])('a VM is not reset if the final check %s', async ([, code, happen]) => {
  const site = await lastLook(happen)
  expect([resets(site), site.messages('guest-hung')]).toEqual([0, [expect.stringContaining(`(Reason code: ${code})`)]])
})

test('a VM that has moved to another node by the final check is not reset', async () => {
  expect(resets(await lastLook(listedAs({ node: 'pve2' }), { nodes: ['pve1', 'pve2'] }))).toBe(0)
})

test('no reset is decided once the watchdog is stopping', async () => {
  const stopping = new AbortController()
  const site = await lastLook(() => stopping.abort(), { parts: { signal: stopping.signal } })
  expect([resets(site), site.messages('guest-recovering')]).toEqual([0, []])
})

test.for<[string, Happening]>([
  [
    'answers a probe',
    ({ parts }) =>
      vi.spyOn(parts, 'probe').mockImplementation(async ({ id }) => ({ responded: [id], unresponsive: [] })),
  ],
  ['loses its storage', ({ lab }) => lab.applyAction({ kind: 'hang', host: 'nas' })],
])('a VM that %s just after the decision to reset it is not reset', async ([, happen]) => {
  const site = await hung()
  const { watch } = site.parts
  const refresh = watch.refresh.bind(watch)
  // Only the final check requests the HA state.
  vi.spyOn(watch, 'refresh').mockImplementation(async (sections) => {
    if (sections.includes('ha')) await happen(site)
    return refresh(sections)
  })
  await site.pass(ENOUGH)
  expect(resets(site)).toBe(0)
})

test('when the other VMs recover, the timeout of a VM that still hangs starts again', async () => {
  const site = await hung()
  await site.hang(DB)
  await site.pass(ENOUGH)
  site.system(DB).frozen = undefined
  await site.pass(1.5)
  expect([resets(site), site.isHungAlertFiring()]).toEqual([0, true])
  await site.pass(1.5)
  expect([resets(site), site.isHungAlertFiring()]).toEqual([1, false])
})

test('the boot grace and both budgets hold across restarts of the watchdog', async () => {
  const site = await hung()
  const keepsHanging = async (minutes: number) => {
    site.restartWatchdog()
    await site.pass(minutes, site.hang)
    return [resets(site), /\(Reason code: (.*?)\)/.exec(site.messages('guest-hung').at(-1) ?? '')?.[1]]
  }
  expect(await keepsHanging(2.5)).toEqual([1, undefined])
  expect(await keepsHanging(3)).toEqual([1, 'boot-grace'])
  expect(await keepsHanging(2.5)).toEqual([2, 'boot-grace'])
  expect(await keepsHanging(5)).toEqual([2, 'outage-budget'])
  site.restartWatchdog()
  await site.pass(0.5)
  expect(site.isHungAlertFiring()).toBe(true)

  site.system().frozen = undefined
  await site.pass(10.5)
  expect(await keepsHanging(8)).toEqual([3, 'daily-budget'])
  await site.advance(86_400_000)
  expect((await keepsHanging(ENOUGH))[0]).toBe(4)
})

test('a reset that Proxmox refuses is reported, counted against the budget, and not retried immediately', async () => {
  const site = await hung({ privileges: ['Sys.Audit', 'VM.Audit', 'Datastore.Audit', 'VM.GuestAgent.Audit'] })
  await site.pass(5)
  expect(site.messages('guest-recovery-failed')).toEqual([expect.stringContaining('VM.PowerMgmt')])
  expect(site.guestStates().getState(WEB).record).toMatchObject({ outageResets: 1, counts: { recovery: 0 } })
})

test('a follower leaves guests alone, and as the leader it keeps to the budget that it inherits', async () => {
  const gate = { getRefusalReason: vi.fn(), permit: async () => ({ ok: true }) as const }
  const site = await hung({ parts: { gate } })
  gate.getRefusalReason.mockReturnValue('b leads.')
  const before = site.calls(/qemu/).length
  await site.pass(ENOUGH)
  expect(await site.commands.disable({ guest: 'web', by: 'anna' })).toMatchObject({ sentence: 'b leads.' })
  expect(site.calls(/qemu/)).toHaveLength(before)

  const value = { ...site.guestStates().getState(WEB).record, outageResets: 2 }
  site.store.write([{ collection: 'guestRecords', key: `main/${WEB}`, value }])
  gate.getRefusalReason.mockReturnValue(undefined)
  site.handleRoleChange()
  await site.pass(ENOUGH)
  expect(site.messages('guest-hung')).toEqual([expect.stringContaining('outage-budget')])
})

test('a leader that etcd does not confirm sends no reset', async () => {
  const gate = { getRefusalReason: () => undefined, permit: async () => failure('not-leader', 'b leads.') }
  const site = await hung({ parts: { gate } })
  await site.pass(ENOUGH)
  expect([resets(site), site.messages('guest-recovery-failed')]).toEqual([0, [expect.stringContaining('b leads.')]])
})

test('no guest is reset during a power failure, or if it is recovered as a host', () => {
  const state = healthySiteState()
  const failing = { ...onBattery(state), upsUnits: {}, liveUps: {} }
  expect(findGlobalResetBlocker(state, { host: 'pve1' }, NOON)).toBeUndefined()
  expect(findGlobalResetBlocker(failing, { host: 'pve1' }, NOON)?.code).toBe('power-failure')
  expect(findGlobalResetBlocker(state, { host: 'pve1', guestHost: 'pve2' }, NOON)?.code).toBe('has-power-device')
})

test.for(['pve1', 'web'])('a pause of %s holds back a guest that is itself a host', (target) => {
  const state = withHandsOffRequest(healthySiteState(), target, 'operator')
  expect(findGlobalResetBlocker(state, { host: 'pve1', guestHost: 'web' }, NOON)?.code).toBe('paused')
})

test('no guest is reset from the first second on battery, or in a forced dry run', () => {
  const state = healthySiteState()
  const discharging = { ...onBattery(state), powerOutages: {} }
  expect(findGlobalResetBlocker(discharging, { host: 'pve1' }, NOON)?.code).toBe('power-failure')
  const draft = new Draft(state, NOON)
  draft.updateMeta({ forcedDryRun: 'The state was lost.' })
  expect(findGlobalResetBlocker(draft.state, { host: 'pve1' }, NOON)?.code).toBe('dry-run')
})
