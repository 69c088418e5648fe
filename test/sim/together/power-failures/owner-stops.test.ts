import { assert, describe, expect, test } from 'vitest'
import { requestGuestStop } from '../../../../src/lab/world/cluster/guest-shutdown.ts'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { scheduleClusterSteps } from '../../../../src/lab/world/cluster/schedule.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { HA, INSIDE, LONE, open } from '../guest-night.ts'
import { playStory } from '../sites/night.ts'

const UPS = { upses: 'one', timing: 'clock' } as const

function shutDown({ site, guest }, name, user = 'root@pam') {
  site.atThisMoment(() => {
    requestGuestStop(site.world, site.cluster, guest(name), { action: 'shutdown', user, forMs: guest(name).shutdownMs })
    scheduleClusterSteps(site.world)
  })
}

/** Lets the owner act just before Proxmox receives the watchdog's first request for `path`. */
function actBefore({ site: { api } }, path, act) {
  const serve = api.serve.bind(api)
  api.serve = (node, request, ...rest) => {
    if (request.url.includes(path)) {
      api.serve = serve
      act()
    }
    return serve(node, request, ...rest)
  }
}

/** Lets mains return once the guests are off, and waits until the plan and the repairs have had their time. */
async function restoreMains(night) {
  assert(await night.wait(25, () => !night.runs('wiki')))
  await night.wait(3)
  night.act('mains-on')
  assert(await night.wait(25, () => night.lines('power-outage-over').length > 0))
  await night.wait(4)
  expect(night.runs('wiki')).toBe(true)
}

describe('a guest that its owner is shutting down as the plan comes to it', () => {
  test('it stays off if that began seconds before its stage', async () => {
    const { findings } = await playStory({
      site: { ...UPS, guestStop: 'slow' },
      episodes: [
        [0, 'blackout', '', 10],
        [5.02, 'guest shutdown', 'minecraft'],
      ],
    })
    expect(findings).toEqual([])
  })

  test.each([3_000, MINUTE])(
    'it stays off if that began just before the plan’s request, and takes %i ms',
    async (ms) => {
      const night = await open({ ...LONE, ...UPS }, { prepare: (_, guest) => (guest('minecraft').shutdownMs = ms) })
      actBefore(night, '/103/status/shutdown', () => shutDown(night, 'minecraft', 'anna@pve'))
      night.act('mains-off')
      await restoreMains(night)
      expect(night.lines('/103/status/start')).toEqual([])
    },
  )

  test.each([
    ['has begun to stop it', (night, act) => night.wait(4.7).then(act)],
    ['is disarmed before it can act', (night, act) => actBefore(night, 'disarm-ha', act)],
  ])('it stays off if HA manages it, and %s', async (_, schedule) => {
    const prepare = (_, guest) => Object.assign(guest('postgres'), { shutdownMs: MINUTE, onboot: false })
    const night = await open({ ...HA, ...UPS }, { prepare })
    night.act('mains-off')
    await schedule(night, () => shutDown(night, 'postgres'))
    await restoreMains(night)
    expect([night.runs('postgres'), night.lines('/101/status/start')]).toEqual([false, []])
    expect(night.lines('power-guest-left')).toEqual([])
  })

  test('it stays off if root did so while a job was backing up other guests', async () => {
    const night = await open({ ...LONE, ...UPS }, { prepare: (_, guest) => (guest('minecraft').shutdownMs = MINUTE) })
    night.addTask({ type: 'vzdump', id: '', forMs: 60 * MINUTE })
    actBefore(night, '/103/status/shutdown', () => shutDown(night, 'minecraft'))
    night.act('mains-off')
    await restoreMains(night)
    expect(night.runs('minecraft')).toBe(false)
  })

  test.each([
    ['stays off if root began before the battery was low', 'root@pam', 0.5, false],
    ['stays off if a person’s login began when the battery was low', 'anna@pve', 0, false],
    ['comes back if root began when the battery was low, as upsmon’s script does', 'root@pam', 0, true],
  ])('it %s', async (_, user, minutes, isBack) => {
    const night = await open({ ...LONE, ...UPS }, { prepare: (_, guest) => (guest('minecraft').shutdownMs = MINUTE) })
    night.act('mains-off')
    await night.wait(1)
    shutDown(night, 'minecraft', user)
    await night.wait(minutes)
    night.act('ups-fsd', { ups: night.site.ups.name })
    await night.wait(3)
    night.site.ups.fsd = false
    await restoreMains(night)
    expect(night.runs('minecraft')).toBe(isBack)
  })

  deepTest('it comes back if its owner only hurries the plan’s shutdown', async () => {
    const night = await open({ ...LONE, ...UPS }, { prepare: (_, guest) => (guest('minecraft').shutdownMs = MINUTE) })
    night.act('mains-off')
    assert(await night.wait(25, () => night.lines('/103/status/shutdown').length > 0))
    await night.wait(0.2)
    shutDown(night, 'minecraft', 'anna@pve')
    await restoreMains(night)
    expect(night.runs('minecraft')).toBe(true)
  })
})

describe('a node that is shut down while the UPS is silent, after it last reported the battery', () => {
  async function shutDownUnseen(spec, host, beforeShutdown = undefined, silentMinutes = 3, beforeFailure = undefined) {
    const night = await open({ ...spec, ...UPS })
    await beforeFailure?.(night)
    const ups = night.site.ups.name
    night.act('mains-off')
    await night.wait(0.7)
    night.act('ups-silent', { ups })
    night.act('mains-on')
    await night.wait(silentMinutes)
    await beforeShutdown?.(night)
    night.act('shutdown', { host })
    await night.wait(2.5)
    night.act('ups-heard', { ups })
    return night
  }

  test('its guests without "Start at boot" stay off, even if the watchdog went down with it', async () => {
    const night = await shutDownUnseen(INSIDE, 'pve1')
    night.act('press-power-button', { host: 'pve1' })
    await night.wait(15)
    expect([night.runs('postgres'), night.runs('minecraft')]).toEqual([true, false])
  })

  test('the plan starts neither the node nor its guests, and says so', async () => {
    const night = await shutDownUnseen(LONE, 'pve1')
    await night.wait(15)
    expect(night.site.world.hosts[0].state).toBe('standby')
    expect(night.messages()).toMatch(/pve1 was shut down at .* and will be left off/)
    night.act('press-power-button', { host: 'pve1' })
    await night.wait(8)
    expect([night.runs('postgres'), night.runs('minecraft')]).toEqual([true, false])
  })

  const logUpsmon = ({ site: { world, cluster } }) =>
    appendJournal(world, cluster, cluster.nodes[0], 'nut-monitor', 'Executing automatic power-fail shutdown')

  test('the plan leaves it off after a minute of silence if its journal does not name upsmon', async () => {
    const night = await shutDownUnseen(LONE, 'pve1', undefined, 1)
    await night.wait(12)
    expect(night.site.world.hosts[0].state).toBe('standby')
    expect(night.messages()).toMatch(/pve1 was shut down at .* and will be left off/)
  })

  test.each([0.6, 3])(
    'the plan starts it after %s minutes of silence if an earlier poll of its journal has named upsmon',
    async (silentMinutes) => {
      const announce = (night) => {
        night.site.atThisMoment(() => logUpsmon(night))
        return night.wait(0.4)
      }
      const night = await shutDownUnseen(LONE, 'pve1', announce, silentMinutes)
      expect(await night.comesBack('minecraft', 15)).toBe(true)
    },
  )

  test('the plan leaves it off if only the journal of an earlier boot has named upsmon', async () => {
    const endEarlierBoot = (night) => {
      night.site.atThisMoment(() => logUpsmon(night))
      night.act('reboot', { host: 'pve1' })
      return night.wait(6)
    }
    const night = await shutDownUnseen(LONE, 'pve1', undefined, 3, endEarlierBoot)
    await night.wait(12)
    expect(night.site.world.hosts[0].state).toBe('standby')
  })

  test('its guests come back if its journal shows that upsmon did so', async () => {
    const night = await shutDownUnseen(INSIDE, 'pve1', logUpsmon)
    night.act('press-power-button', { host: 'pve1' })
    expect(await night.comesBack('minecraft', 15)).toBe(true)
  })
})

test('a node that its owner began to shut down in maintenance stays off, although the plan’s command followed', async () => {
  const { diary, findings, stillDown } = await playStory({
    site: { ...UPS, nodes: '1', guestStop: 'slow' },
    episodes: [
      [0, 'maintenance', 'pve1', 18],
      [1, 'blackout', '', 19],
      [15.5, 'shutdown', 'pve1'],
    ],
  })
  expect(diary.join('\n')).toMatch(/power-node-shutting-down.*claim-ended.*power-node-left-off/s)
  expect(findings).toEqual([])
  expect(stillDown).toContain('pve1')
})
