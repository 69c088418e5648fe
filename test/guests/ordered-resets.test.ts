import { expect, test, vi } from 'vitest'
import { buildRoles } from '../../src/core/audit/access/role-commands.ts'
import { getDependencies } from '../../src/core/dependencies/queries.ts'
import { failure } from '../../src/core/result.ts'
import { ALL_PRIVILEGES } from '../../src/lab/servers/pve/options.ts'
import { addTask } from '../../src/lab/world/cluster/tasks.ts'
import { onBattery } from '../faces/ups-situation.ts'
import { type GuestSite, openGuestSite, RECOVERY, type SiteSpec, WEB } from './site.ts'

const OTHER = { vmid: 101, name: 'db', node: 'pve1', agent: true }
const NO_PROBES = { probe: async () => ({ responded: [], unresponsive: [] }) }
const TIMEOUT = failure('timeout', 'There was no reply.')

const actions = (site: GuestSite) => site.calls(/^POST .*status/).map(({ path }) => path.split('/').at(-1))
const findWeb = ({ parts }: GuestSite) => parts.model().guests.find(({ id }) => id === WEB)!
const order = (site: GuestSite) => site.monitor().orderReset(findWeb(site), 'anna')

async function openHungSite(spec: SiteSpec = {}, prepare?: (site: GuestSite) => void) {
  const site = await openGuestSite(spec)
  prepare?.(site)
  await site.pass(1)
  await site.hang()
  await site.pass(5)
  expect(site.isHungAlertFiring()).toBe(true)
  return site
}

test('an order needs neither consent nor probes, resets once even if it is sent twice, and is counted', async () => {
  const site = await openHungSite({ parts: NO_PROBES })
  expect([await site.monitor().previewReset(findWeb(site)), actions(site)]).toEqual([{}, []])
  expect(await Promise.all([order(site), order(site)])).toMatchObject([{ code: 'reset' }, { code: 'in-progress' }])
  expect([actions(site), site.counts().recovery, site.isHungAlertFiring()]).toEqual([['reset'], 1, true])
  expect(site.messages('guest-recovering')).toEqual([expect.stringContaining('An operator asked for this')])
  await site.pass(3)
  expect(site.isHungAlertFiring()).toBe(false)
  await site.hang()
  await site.pass(5)
  expect((await order(site)).code).toBe('reset')
})

test.for<[string, string, (site: GuestSite) => unknown]>([
  ['it has just continued', 'alive', (site) => Object.assign(site.system(), { frozen: undefined })],
  [
    'it has just been locked',
    'locked',
    ({ lab }) => lab.applyAction({ kind: 'guest-lock', guest: WEB, lock: 'backup' }),
  ],
  [
    'its console is open',
    'task',
    ({ lab, cluster }) => addTask(lab.world, cluster, { node: 'pve1', type: 'vncproxy', id: '100', forMs: 60_000 }),
  ],
  [
    'it has been paused',
    'wrong-state',
    ({ lab }) => lab.applyAction({ kind: 'guest-freeze', guest: WEB, state: 'paused' }),
  ],
  ['another VM hangs too', 'several-hang', (site) => site.hang('qemu/101').then(() => site.pass(3))],
  ['it cannot be read', 'last-look', ({ vms }) => vi.spyOn(vms, 'sample').mockResolvedValue(TIMEOUT)],
  ['its agent cannot be asked', 'last-look', ({ vms }) => vi.spyOn(vms, 'ping').mockResolvedValue(TIMEOUT)],
  ['that cannot be recorded', 'store-unavailable', ({ store }) => vi.spyOn(store, 'write').mockReturnValue(false)],
  [
    'the site is on battery',
    'power-failure',
    ({ parts }) => vi.spyOn(parts, 'state').mockReturnValue(onBattery(parts.state())),
  ],
  ['it runs the watchdog', 'needed', markAsOwnGuest],
])('a hung VM is not reset on an order if %s', async ([, code, happen]) => {
  const site = await openHungSite({ others: [OTHER] })
  await happen(site)
  expect([(await order(site)).code, actions(site)]).toEqual([code, []])
})

function markAsOwnGuest({ core, parts }: GuestSite): void {
  const guest = { id: WEB, vmid: 100, name: 'web', storages: [], isStopped: false, hasRun: true, isManagedByHa: false }
  const providers = [{ cluster: 'main', node: 'pve1', guest, knownBy: 'tag' }] as const
  const service = { kind: 'watchdog', name: '', addresses: [], providers, unknownHosts: [] } as const
  const map = { ...getDependencies(core.state), services: [service] }
  vi.spyOn(parts, 'state').mockReturnValue({ ...core.state, dependencies: { [map.key]: map } })
}

test('a VM that has not been reported as hung is not reset on an order', async () => {
  const site = await openGuestSite()
  await site.pass(1)
  await site.hang()
  await site.pass(3)
  expect([(await order(site)).code, actions(site)]).toEqual(['wrong-state', []])
})

test('an idle VM beside the hung one does not refuse the order', async () => {
  const site = await openHungSite({ others: [OTHER] }, ({ vms }) => {
    const read = vms.samples.bind(vms)
    vi.spyOn(vms, 'samples').mockImplementation(async (node) => {
      const result = await read(node)
      if (!result.ok) return result
      return {
        ...result,
        value: result.value.map((each) => (each.vmid === 101 ? { ...each, activityBytes: 0 } : each)),
      }
    })
  })
  expect((await order(site)).code).toBe('reset')
})

test('without VM.PowerMgmt, the refusal of a reset says how to grant it', async () => {
  const site = await openHungSite({ privileges: ALL_PRIVILEGES.filter((name) => name !== 'VM.PowerMgmt') })
  const role = buildRoles({ features: ['agent'], major: 9 }).find(({ path }) => path === '/vms')
  expect((await order(site)).sentence).toContain(`pveum role modify ${role?.name} --append 1 --privs VM.PowerMgmt`)
})

test('a reset that Proxmox has rejected can be ordered again at once', async () => {
  const site = await openHungSite()
  vi.spyOn(site.vms, 'reset').mockResolvedValueOnce(failure('forbidden', 'Permission denied.'))
  expect([(await order(site)).code, (await order(site)).code]).toEqual(['forbidden', 'reset'])
})

test('disk activity after an ordered reset is no all-clear while the agent is silent', async () => {
  const site = await openHungSite({ parts: NO_PROBES })
  await order(site)
  vi.spyOn(site.vms, 'ping').mockResolvedValue(failure('agent-no-reply', 'The agent is not running.'))
  await site.pass(5)
  expect(site.isHungAlertFiring()).toBe(true)
})

test('an order resumes a VM that its watchdog device had paused, even after a restart in between', async () => {
  const site = await openGuestSite({ web: { watchdog: 'model=i6300esb,action=pause' } })
  await site.pass(1)
  await site.hang()
  await site.pass(3)
  vi.spyOn(site.vms, 'resume').mockResolvedValueOnce(TIMEOUT)
  await order(site)
  site.restartWatchdog()
  await site.pass(4)
  expect([actions(site), site.isHungAlertFiring()]).toEqual([['reset', 'resume'], false])
})

test('an order resets and resumes a panicked VM that has used up its automatic resets', async () => {
  const site = await openGuestSite({ recovery: { ...RECOVERY, maxResetsPerOutage: 1 } })
  await site.pass(1, () => site.lab.applyAction({ kind: 'guest-freeze', guest: WEB, state: 'guest-panicked' }))
  expect(site.messages('guest-hung').join()).toContain('“Reset VM”')
  await order(site)
  expect(actions(site)).toEqual(['reset', 'resume', 'reset', 'resume'])
})

test('an order begins only after the poll that is under way', async () => {
  const site = await openHungSite()
  const readPrivileges = vi.spyOn(site.parts.watch, 'permissions')
  const save = vi.spyOn(site.guestStates(), 'save')
  await Promise.all([site.monitor().poll(), order(site)])
  expect(save).toHaveBeenCalledBefore(readPrivileges)
})

test('the attempts to resume a VM after an ordered reset end with its time to boot', async () => {
  const site = await openGuestSite({ web: { watchdog: 'model=i6300esb,action=pause' } })
  await site.pass(1)
  await site.hang()
  await site.pass(3)
  const resume = vi.spyOn(site.vms, 'resume').mockResolvedValue(TIMEOUT)
  await order(site)
  await site.pass(11)
  resume.mockRestore()
  await site.pass(3)
  expect([actions(site), site.isHungAlertFiring()]).toEqual([['reset'], true])
})
