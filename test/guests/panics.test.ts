import { expect, test, vi } from 'vitest'
import { failure } from '../../src/core/result.ts'
import { resetGuest } from '../../src/lab/world/cluster/guest-system.ts'
import { type GuestSite, openGuestSite, RECOVERY, type SiteSpec, WEB } from './site.ts'

const panic = ({ lab }: GuestSite) => lab.applyAction({ kind: 'guest-freeze', guest: WEB, state: 'guest-panicked' })
const lock = ({ lab }: GuestSite) => lab.applyAction({ kind: 'guest-lock', guest: WEB, lock: 'backup' })
const actions = (site: GuestSite) => site.calls(/^POST .*status/).map(({ path }) => path.split('/').at(-1))

/** Returns a site whose VM has no agent, has never replied to a probe, and has just panicked. */
async function openPanickedSite(spec: SiteSpec = {}) {
  const site = await openGuestSite({ recovery: RECOVERY, ...spec, web: { agent: false, ...spec.web } })
  await panic(site)
  return site
}

test('a panicked VM without an agent is reset and resumed in one poll', async () => {
  const site = await openPanickedSite()
  await site.pass(0.5)
  expect(actions(site)).toEqual(['reset', 'resume'])
  await site.pass(2)
  expect(site.system()).toMatchObject({ haltReason: undefined, frozen: undefined })
  expect(site.messages('guest-recovering')).toEqual([expect.stringContaining('its kernel panicked. This is reset')])
  expect(site.messages('guest-hung')).toEqual([])
})

test.for<[string, SiteSpec]>([
  ['guests.recover is off', { recovery: undefined }],
  ['it has the tag no-recover', { web: { tags: ['no-recover'] } }],
])('a panicked VM is left alone if %s', async ([, spec]) => {
  const site = await openPanickedSite(spec)
  await site.pass(1)
  expect(actions(site)).toEqual([])
})

test('a panicked VM is not reset while it is locked', async () => {
  const site = await openPanickedSite()
  await lock(site)
  await site.pass(1)
  expect(actions(site)).toEqual([])
  expect(site.messages('guest-hung')).toEqual([expect.stringContaining('(Reason code: locked)')])
})

test('a VM that panics at every boot uses up its resets', async () => {
  const site = await openPanickedSite()
  await site.pass(10, () => panic(site))
  expect(actions(site)).toEqual(['reset', 'resume', 'reset', 'resume'])
  expect(site.messages('guest-hung').join()).toMatch(/boot-grace.*outage-budget/)
})

test('a VM without an agent that has worked since its reset begins a new outage with its next panic', async () => {
  const site = await openPanickedSite({ recovery: { ...RECOVERY, maxResetsPerOutage: 1 } })
  await site.pass(5)
  await panic(site)
  await site.pass(0.5)
  expect(site.counts().recovery).toBe(2)
})

test('a watchdog that restarts between the reset and the resume still resumes the VM', async () => {
  const site = await openPanickedSite()
  vi.spyOn(site.vms, 'resume').mockResolvedValueOnce(failure('timeout', 'No reply.'))
  await site.pass(0.5)
  expect(site.system().haltReason).toBe('prelaunch')
  site.restartWatchdog()
  await site.pass(0.5)
  expect(actions(site)).toEqual(['reset', 'resume'])
})

test('a VM that is locked after its reset is not resumed', async () => {
  const site = await openPanickedSite()
  vi.spyOn(site.vms, 'resume').mockResolvedValueOnce(failure('timeout', 'No reply.'))
  await site.pass(0.5)
  await lock(site)
  await site.pass(1)
  expect(actions(site)).toEqual(['reset'])
})

test('a resume that keeps failing is reported once, and ends with the boot grace period', async () => {
  const site = await openPanickedSite({ recovery: { ...RECOVERY, bootGraceMs: 60_000 } })
  const resume = vi.spyOn(site.vms, 'resume').mockResolvedValue(failure('timeout', 'No reply.'))
  await site.pass(3)
  expect(resume).toHaveBeenCalledTimes(2)
  expect(site.messages('guest-recovery-failed')).toEqual([expect.stringContaining('qm resume 100')])
})

test('a VM that a person pauses and resets soon after its repair is not resumed', async () => {
  const site = await openPanickedSite()
  await site.pass(1)
  await site.lab.applyAction({ kind: 'guest-freeze', guest: WEB, state: 'paused' })
  resetGuest(site.lab.world, site.cluster, site.guest())
  await site.pass(1)
  expect(site.system().haltReason).toBe('prelaunch')
})
