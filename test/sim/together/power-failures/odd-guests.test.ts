import { describe, expect, test } from 'vitest'
import { listPowerRisks } from '../../../../src/core/ups/return-risks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { FIXED, openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startPrimary } from '../sites/upsmon.ts'

/** The locks that a running guest can have (PVE/QemuServer.pm). A guest with `suspended` or `create` is not running. */
const LOCKS = ['backup', 'clone', 'migrate', 'rollback', 'snapshot', 'snapshot-delete', 'suspending']
/** These rows always run. `ODD_GUESTS=all` adds the others. */
const SAMPLE = ['8.4 in error on pve1', '9.2 stuck in recovery']

const findGuest = ({ cluster }: Site, name: string) => cluster.guests.find((guest) => guest.name === name)!
const findService = (site: Site, name: string) =>
  site.cluster.ha.services.find(({ guest }) => guest === findGuest(site, name).id)!

/** Puts the HA service of a guest into a state. webshop runs on pve1 with the watchdog. */
const inState =
  (service: object, guest: object, name = 'webshop') =>
  (site: Site) => {
    Object.assign(findService(site, name), service)
    Object.assign(findGuest(site, name), guest)
  }
const STOPPED = { running: false, onboot: false }
/** The lab's HA manager finishes a move one round after this time. */
const NEVER = { sinceMs: Number.MAX_SAFE_INTEGER / 2 }

const ODDITIES: Record<string, (site: Site) => unknown> = {
  'in error on pve1': inState({ state: 'error' }, STOPPED),
  'in error on pve3': inState({ state: 'error' }, STOPPED, 'postgres'),
  'in error but running': inState({ state: 'error' }, {}),
  stopped: inState({ state: 'stopped', requestedState: 'stopped' }, STOPPED),
  disabled: inState({ state: 'stopped', requestedState: 'disabled' }, STOPPED),
  ignored: inState({ state: 'ignored', requestedState: 'ignored' }, {}),
  'stuck in request_stop': inState({ state: 'request_stop' }, {}),
  'stuck in fence': inState({ state: 'fence' }, STOPPED),
  'stuck in recovery': inState({ state: 'recovery', ...NEVER }, STOPPED),
  'stuck in migrate': inState({ state: 'migrate', ...NEVER }, { lock: 'migrate' }),
  'locked (backup) on pve3': inState({}, { lock: 'backup' }, 'postgres'),
  'locked (suspended)': inState({ state: 'ignored', requestedState: 'ignored' }, { ...STOPPED, lock: 'suspended' }),
  ...Object.fromEntries(LOCKS.map((lock) => [`locked (${lock})`, inState({}, { lock })])),
}

/** Plays a power failure on three nodes with HA, expects everything to be as before, and returns the diary. */
async function expectReturn(spec: SiteSpec, minutes: number, change?: (site: Site) => unknown): Promise<string> {
  const traits: SiteSpec = {
    ha: 'yes',
    storage: 'nas',
    watchdog: 'guest',
    upses: 'one',
    timing: 'clock',
    primary: 'upsmon',
    ...spec,
  }
  const { site, wait } = await openSite(traits, (site) => startPrimary(site, traits))
  const { guests, nodes, ha } = site.cluster
  site.act({ kind: 'mains-off' })
  change?.(site)
  const listRequests = () => ha.services.map(({ requestedState }) => requestedState)
  const [requests, running] = [listRequests(), guests.filter((guest) => guest.running)]
  const failedSids = ha.services.flatMap(({ sid, state }) => (state === 'error' ? [sid] : []))
  await wait(minutes)
  for (const sid of failedSids) expect(site.diary.join('\n')).not.toMatch(new RegExp(`SENT .*${sid.slice(3)}\\b`))
  site.act({ kind: 'mains-on' })
  const isOver = await wait(15, () => site.diary.some((line) => line.includes('power-outage-over')))
  const text = site.diary.join('\n')
  expect(isOver, text).toBe(true)
  expect([...nodes, ...running].filter((each) => !each.running).map(({ name }) => name)).toEqual([])
  expect(nodes.filter(({ selfFenceCount }) => selfFenceCount).map(({ name }) => name)).toEqual([])
  expect([ha.armed, listRequests()]).toEqual(['armed', requests])
  expect(text).not.toContain('power-ha-refused')
  return text
}

describe.each(['8.4', '9.2'] as const)('Proxmox VE %s', (version) => {
  const titles = Object.keys(ODDITIES).filter(
    (title) => process.env.ODD_GUESTS === 'all' || SAMPLE.includes(`${version} ${title}`),
  )
  test.each(titles)('the site comes back from a power failure although a guest is %s', async (title) => {
    const text = await expectReturn({ version }, 22, ODDITIES[title])
    // Only a node that stays up and cannot release its watchdog keeps a second node running.
    const needsQuorum = version === '8.4' && /in error (on pve1|but running)/.test(title)
    expect(text.match(/power-node-off/g)?.length, text).toBe(needsQuorum ? 1 : 2)
  })
})

deepTest('the plan does not wait for a guest that HA gives up on when mains is back', async () => {
  const { site, wait } = await openSite({ ha: 'yes', storage: 'nas', upses: 'one', timing: 'clock' })
  site.act({ kind: 'mains-off' })
  await wait(7)
  Object.assign(findGuest(site, 'postgres'), { bridge: 'missing' })
  site.act({ kind: 'mains-on' })
  const findSummary = () => site.diary.find((line) => line.includes('power-outage-over'))
  await wait(15, () => findSummary() !== undefined)
  expect(findSummary()).toContain('Not restored: postgres')
})

test('a stage that begins early to give HA time stops nothing in a short power failure', async () => {
  const text = await expectReturn({ version: '8.4' }, 4)
  expect(text).toContain('power-ha-letting-go')
  expect(text).not.toMatch(/power-guest-stopped|power-node-shutting-down/)
})

test('while HA holds the watchdogs, the guests of a stage stop, and its nodes wait', async () => {
  const text = await expectReturn({ version: '8.4' }, 8)
  expect(text).toMatch(/power-guest-stopped: \w+ \S+ on pve3.*Keeping pve2 and pve3 up for quorum/s)
  expect(text).not.toMatch(/power-node-shutting-down|on pve1 has shut down/)
})

deepTest(
  'known failure: on 8.4, the boot briefly starts a guest that HA keeps stopped, as the owner was warned',
  async () => {
    const stop = inState({ state: 'stopped', requestedState: 'stopped' }, { running: false, onboot: true }, 'postgres')
    const { site, wait } = await openSite(
      { version: '8.4', ha: 'yes', storage: 'nas', upses: 'one', timing: 'clock' },
      stop,
    )
    const risks = listPowerRisks(site.watchdog.daemon!.state()).filter(({ code }) => code === 'stopped-guest-boots')
    expect(risks).toMatchObject([{ subjects: ['postgres'] }])
    site.act({ kind: 'mains-off' })
    await wait(22)
    site.act({ kind: 'mains-on' })
    const guest = findGuest(site, 'postgres')
    expect(await wait(15, () => guest.running), FIXED).toBe(true)
    expect(await wait(10, () => !guest.running), site.diary.join('\n')).toBe(true)
  },
)
