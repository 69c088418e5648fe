import { expect, test, vi } from 'vitest'
import { getDependencies } from '../../src/core/dependencies/queries.ts'
import { recordUnresponsiveVmReplies } from '../../src/core/guests/activity.ts'
import { checkStorageForStop } from '../../src/core/guests/frozen-process.ts'
import { failure } from '../../src/core/result.ts'
import { writeAllowed } from '../../src/core/support/field-rules.ts'
import { replayDecision } from '../../src/core/support/replay.ts'
import { chooseInputFields } from '../../src/core/support/state-fields.ts'
import { addTask } from '../../src/lab/world/cluster/tasks.ts'
import { type GuestSite, openGuestSite, RECOVERY, type SiteSpec, WEB } from './site.ts'

const DB = 'qemu/101'
const OTHER = { vmid: 101, name: 'db', node: 'pve1' }
const TIMEOUT = failure('timeout', 'There was no reply.')

async function freeze(site: GuestSite, id = WEB): Promise<void> {
  await site.hang(id)
  site.system(id).haltReason = 'blocked'
}

test('a healthy VM is not taken for frozen when a frozen one spoils its row in the list', async () => {
  const site = await openGuestSite({ others: [OTHER], recovery: RECOVERY, web: { tags: ['no-recover'] } })
  await freeze(site)
  const listed = new Set()
  const recorded = new Set()
  await site.pass(6, async () => {
    const rows = await site.vms.samples('pve1')
    listed.add(rows.ok && rows.value.find(({ vmid }) => vmid === OTHER.vmid)?.state)
    recorded.add(site.guestStates().getState(DB).observations.sample?.state ?? 'running')
  })
  expect([listed, recorded]).toEqual([new Set(['running', 'unresponsive']), new Set(['running'])])
  expect(site.messages('guest-hung')).toEqual([expect.stringContaining('The QEMU process of web')])
})

test('a frozen VM is reported even if it cannot be asked alone', async () => {
  const site = await openGuestSite()
  await freeze(site)
  vi.spyOn(site.vms, 'sample').mockResolvedValue(TIMEOUT)
  await site.pass(6)
  expect(site.isHungAlertFiring()).toBe(true)
})

type Happening = (site: GuestSite) => unknown

const actions = (site: GuestSite) => site.calls(/^POST .*status/).map(({ path }) => path.split('/').at(-1))
const findWeb = ({ parts }: GuestSite) => parts.model().guests.find(({ id }) => id === WEB)!
const order = (site: GuestSite) => site.monitor().orderReset(findWeb(site), 'anna')
const addPendingChange = (site: GuestSite) => Object.assign(site.system(), { pendingDevices: { usb0: 'host=1-2' } })
const fillStorage = ({ cluster }: GuestSite) => cluster.storages.map((each) => Object.assign(each, { full: true }))
const freezeOther = (site: GuestSite) => freeze(site, DB)

function stopPool({ core }: GuestSite): void {
  const input = {
    kind: 'observed',
    name: 'PvePoolStopped',
    subject: 'main/pve1/tank',
    holds: true,
    sentence: '',
  } as const
  core.change(undefined, input)
}

/** The guest goes on sending packets, but replies to nothing. */
function keepSending(site: GuestSite): void {
  vi.spyOn(site.parts, 'probe').mockImplementation(async ({ addresses }) => ({
    responded: [],
    unresponsive: addresses,
  }))
  site.system().frozen = undefined
}

async function haltFirst(site: GuestSite): Promise<void> {
  site.system().haltReason = 'io-error'
  await site.pass(0.5)
  site.restartWatchdog()
  site.system().haltReason = 'blocked'
}

async function openFrozenSite(spec: SiteSpec = {}) {
  const site = await openGuestSite({ others: [OTHER], recovery: RECOVERY, ...spec })
  await site.pass(4.5)
  await freeze(site)
  return site
}

test('a frozen process is stopped once it has been silent for long enough, and that decision can be replayed', async () => {
  const site = await openFrozenSite()
  await site.pass(2)
  expect(actions(site)).toEqual([])
  await site.pass(0.5)
  expect([actions(site), site.isHungAlertFiring()]).toEqual([['stop'], false])
  expect(site.store.state().guestRecords[`main/${WEB}`]).toMatchObject({
    outageResets: 1,
    stopRequest: { isOrdered: false },
  })
  const reported = site.inputs.find((input) => input.kind === 'noted' && input.code === 'guest-recovering')
  const input = JSON.parse([...writeAllowed(reported, chooseInputFields, () => 'name')].join(''))
  const { replayed } = replayDecision({ at: site.core.now, state: site.core.state, input, outcomes: [] })
  expect(replayed).toMatchObject([{ code: 'guest-recovering' }])
})

test.for<[string, string, Happening, SiteSpec?]>([
  ['it has pending changes', 'pending-changes', addPendingChange],
  [
    'its pending changes are unknown',
    'unread',
    ({ vms }) => vi.spyOn(vms, 'hasPendingChanges').mockResolvedValue(TIMEOUT),
  ],
  ['HA manages it', 'ha-managed', () => {}, { web: { ha: 'started' } }],
  ['it had an I/O error before a restart of the watchdog', 'interrupted', haltFirst],
  ['its storage is full', 'storage', fillStorage],
  ['a pool of its node has stopped', 'storage', stopPool],
  ['another VM is frozen', 'several-hang', freezeOther],
  [
    'its console is open',
    'task',
    ({ lab, cluster }) => addTask(lab.world, cluster, { node: 'pve1', type: 'vncproxy', id: '100', forMs: 3_600_000 }),
  ],
  ['it sends packets', 'alive', keepSending],
  ['it has never replied to a ping', 'probes-unknown', () => {}, { web: { addresses: [] } }],
  ['its agent cannot be asked', 'probes-unknown', ({ vms }) => vi.spyOn(vms, 'ping').mockResolvedValue(TIMEOUT)],
  [
    'it cannot be asked alone',
    'last-look',
    ({ vms }) => vi.spyOn(vms, 'sample').mockResolvedValue(TIMEOUT),
    { others: [] },
  ],
  ['the start cannot be stored', 'store-unavailable', ({ store }) => Object.assign(store, { writable: false })],
  [
    'the mode is dry-run',
    'dry-run',
    ({ core }) => Object.assign(core, { state: { ...core.state, policy: { ...core.state.policy, mode: 'dry-run' } } }),
  ],
])('a frozen process is reported with its commands, and is not stopped, if %s', async ([, code, happen, spec]) => {
  const site = await openFrozenSite(spec)
  await happen(site)
  await site.pass(5)
  expect(actions(site)).toEqual([])
  expect(site.messages('guest-hung')[0]).toContain(`(Reason code: ${code})`)
  expect(site.messages('guest-hung')[0]).toContain('qm stop 100; qm wait 100 && qm start 100')
})

test('a frozen process whose VM keeps sending is not said to await its reset', async () => {
  const site = await openFrozenSite()
  keepSending(site)
  await site.pass(5)
  expect(site.messages('guest-hung')[0]).toContain('It will not be reset. ')
})

test.for<[string, Happening]>([
  ['its agent answers', ({ vms }) => vi.spyOn(vms, 'ping').mockResolvedValue({ ok: true, value: {} })],
  ['it is being backed up', ({ lab }) => lab.applyAction({ kind: 'backup-start', guest: WEB, forMs: 3_600_000 })],
])('a VM whose QEMU process does not respond is neither stopped nor reported while %s', async ([, happen]) => {
  const site = await openFrozenSite()
  await happen(site)
  await site.pass(6)
  expect([actions(site), site.isHungAlertFiring()]).toEqual([[], false])
})

test.for(['hasPendingChanges', 'ping'] as const)(
  'a failure of %s delays the stop, and raises no alert',
  async (method) => {
    const site = await openFrozenSite({ recovery: { ...RECOVERY, afterMs: 300_000 } })
    await site.pass(5)
    const spy = vi.spyOn(site.vms, method).mockResolvedValue(TIMEOUT)
    await site.pass(1)
    expect([actions(site), site.isHungAlertFiring()]).toEqual([[], false])
    spy.mockRestore()
    await site.pass(0.5)
    expect(actions(site)).toEqual(['stop'])
  },
)

test('the answer of an application ends the silence of a VM whose process does not respond', async () => {
  const site = await openFrozenSite()
  await site.pass(1)
  const before = site.guestStates().getState(WEB)
  const probes = { responded: [], unresponsive: [] }
  const replies = { hasAgentAnswered: false, isAgentUnknown: false, probes, hasApplicationAnswered: true }
  const after = recordUnresponsiveVmReplies(before, replies, site.core.now)
  expect([before, after].map(({ observations }) => observations.silentSince)).toEqual([expect.anything(), undefined])
})

test('a frozen process is not stopped while a share that it uses is missing', async () => {
  const site = await openFrozenSite()
  const model = site.parts.model()
  const share = { ...model.storages[0]!, storage: 'media', active: false }
  const guest = { ...findWeb(site), onboot: true, hostPaths: ['/mnt/pve/media/films'] }
  const folders = [{ storage: 'media', path: '/mnt/pve/media', isMount: true }]
  const readiness = { runs: {}, nodeRuns: {}, folders, dependencies: getDependencies(site.core.state) }
  const context = { guest, model: { ...model, storages: [share] }, state: site.core.state, readiness }
  expect(checkStorageForStop(context)?.sentence).toContain('media is not active')
  expect(checkStorageForStop({ ...context, guest: { ...guest, hostPaths: undefined } })).toBeUndefined()
})

test('a frozen process is not stopped if a change becomes pending just before the final check', async () => {
  const site = await openFrozenSite()
  await site.pass(2)
  vi.spyOn(site.vms, 'hasPendingChanges').mockResolvedValueOnce({ ok: true, value: false })
  addPendingChange(site)
  await site.pass(0.5)
  expect(actions(site)).toEqual([])
})

test('an order warns of pending changes, and stops a frozen process once even if it is sent twice', async () => {
  const site = await openFrozenSite({ recovery: undefined })
  addPendingChange(site)
  await site.pass(6)
  const preview = await site.monitor().previewReset(findWeb(site))
  expect(preview).toEqual({ needsStop: true, warning: expect.stringContaining('pending changes') })
  expect(await Promise.all([order(site), order(site)])).toMatchObject([{ code: 'reset' }, { code: 'in-progress' }])
  expect(actions(site)).toEqual(['stop'])
})

test.for<[string, string, Happening, SiteSpec?]>([
  ['HA manages it', 'ha-managed', () => {}, { web: { ha: 'started' } }],
  ['a pool of its node has stopped', 'storage', stopPool],
  ['it sends packets again', 'alive', keepSending],
  [
    'it has just continued',
    'alive',
    (site) => Object.assign(site.system(), { frozen: undefined, haltReason: undefined }),
  ],
])('a frozen process is not stopped on an order if %s', async ([, code, happen, spec]) => {
  const site = await openFrozenSite({ recovery: undefined, ...spec })
  await site.pass(6)
  await happen(site)
  expect([(await order(site)).code, actions(site)]).toEqual([code, []])
})
