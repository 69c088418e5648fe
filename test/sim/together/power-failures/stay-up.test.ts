import { describe, expect, test } from 'vitest'
import { forecastOutage } from '../../../../src/core/plan/ups/forecast.ts'
import { readUps } from '../../../../src/lab/world/index.ts'
import { deepTest, sample } from '../../../support/sampling.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import type { Episode } from '../sites/episodes.ts'
import { playStory } from '../sites/night.ts'
import type { SiteSpec } from '../sites/traits.ts'

/** The recommended installation: three nodes on one UPS, and the watchdog in a container on pve1. */
const RECOMMENDED: SiteSpec = { watchdog: 'guest', upses: 'one', timing: 'clock' }

/** Plays a power failure that begins in minute 3 of the diary. `prepare` may change the site before the night. */
async function blackout(spec: SiteSpec, minutes: number, prepare?: (site: Site) => void, ...more: Episode[]) {
  const story = { site: { ...RECOMMENDED, ...spec }, episodes: [[0, 'blackout', '', minutes], ...more] as Episode[] }
  let guestsAtLowMark: string[] | undefined
  const cutWhileRunning = new Set<string>()
  const night = await playStory(story, (site) => {
    prepare?.(site)
    const { world, cluster } = site
    const look = () => {
      site.time.after(1_000, look)
      const running = site.atThisMoment(() => cluster.guests.filter((guest) => guest.running))
      if (readUps(world, site.ups).status.includes('LB')) guestsAtLowMark ??= running.map(({ name }) => name)
      for (const { host, by, previousHostState: state } of world.cuts)
        if (by === 'battery' && state !== 'standby') cutWhileRunning.add(host)
    }
    look()
  })
  expect(night.findings).toEqual([])
  const minuteOf = (text: string) => Number.parseInt(night.diary.find((line) => line.includes(text)) ?? '', 10) - 3
  const text = night.diary.join('\n')
  expect(text).not.toContain('fences itself')
  return { ...night, text, minuteOf, guestsAtLowMark, cutWhileRunning: [...cutWhileRunning] }
}

const upsSays = (variables: Record<string, string>) => (site: Site) =>
  void site.act({ kind: 'ups-says', ups: 'ups', variables })
const atMinute = (minutes: number, work: (site: Site) => unknown) => (site: Site) =>
  void site.sleep((3 + minutes) * MINUTE_MS).then(() => work(site))
const withoutWakeOnLan = ({ world }: Site) => {
  for (const host of world.hosts) host.isWakeOnLanArmed = false
}

describe('if mains power returns before the battery is low', () => {
  test.each(
    sample<[string, SiteSpec]>([
      ['three nodes with HA', { ha: 'yes' }],
      ['three nodes whose configuration has no `runsIn`', { runsIn: 'missing', upsSetUp: 'later' }],
      ['a single node', { nodes: '1', battery: 'large' }],
      ['two nodes without a QDevice, whose HA cannot be disarmed at once', { nodes: '2', ha: 'yes', version: '8.4' }],
      [
        'three nodes whose router and name server are guests',
        { router: 'guest', nameServer: 'guest', on: { nameServer: 'pve2' } },
      ],
      ['nodes behind a router that is a guest', { router: 'guest', subnets: 'all nodes apart' }],
      ['three nodes whose outlets need a hub on another node', { hub: 'guest', on: { hub: 'pve2' } }],
      ['three nodes with upsd on another node', { upsd: 'node', on: { upsd: 'pve3' } }],
    ]),
  )('the watchdog stays up and restores %s', async (_title, spec) => {
    const night = await blackout(spec, spec.nodes === '1' ? 18 : 20)
    expect(night.text).toContain('power-node-staying-up: pve1')
    expect(night.text).not.toContain('the machine of the watchdog stops')
    expect(night.stillDown).toEqual([])
    expect(night.warnings.join('\n')).not.toMatch(/has shut down with the watchdog.*everything stays off/)
  })

  deepTest('`ups plan` foresees that the site comes back, also when asked without quorum', async () => {
    const forecasts: unknown[] = []
    const ask = ({ watchdog: { daemon } }: Site) => {
      const { comesBack, hosts, timeline } = (daemon && forecastOutage(daemon.state(), daemon.now())) ?? {}
      forecasts.push([comesBack?.byItself, hosts?.[0]?.offAfterMs, timeline?.at(-1)?.sentence.split('. ').at(-1)])
    }
    await blackout({ ha: 'yes', primary: 'upsmon' }, 17, (site) =>
      [-0.5, 16].map((minute) => atMinute(minute, ask)(site)),
    )
    const expected = [true, undefined, 'Everything that was running before is running again.']
    expect(forecasts).toEqual([expected, expected])
  })

  deepTest.each<[string, SiteSpec]>([
    ['with', {}],
    ['without', { runsIn: 'missing' }],
  ])('the site comes back %s `runsIn` although the watchdog was restarted without quorum', async (_title, spec) => {
    const night = await blackout(spec, 25, undefined, [10, 'restart'], [18, 'restart'])
    expect(night.text).not.toContain('The next stage will shut down the guests on pve1')
    // The guests of pve1 go with the first stage, which costs the quorum.
    expect(night.minuteOf('webshop (100) on pve1 has shut down')).toBe(5)
    expect(night.text).not.toContain('the machine of the watchdog stops')
    expect(night.stillDown).toEqual([])
  })

  deepTest('the watchdog’s node is emptied and stays up although a hung node has cost the quorum', async () => {
    const night = await blackout({ ha: 'yes', on: { watchdog: 'pve2' }, upsSetUp: 'later' }, 20, undefined, [
      7,
      'hang',
      'pve1',
    ])
    expect(night.minuteOf('wiki (102) on pve2 has shut down')).toBeGreaterThan(7)
    expect(night.text).not.toContain('the machine of the watchdog stops')
    expect(night.stillDown).toEqual([])
  })

  describe('and two hung nodes have cost the quorum before HA could be disarmed', () => {
    const spec: SiteSpec = { ha: 'yes', storage: 'nas', primary: 'upsmon', on: { watchdog: 'pve2' } }
    const hangs: Episode[] = [
      [1, 'hang', 'pve1'],
      [1, 'hang', 'pve3'],
    ]
    const reset = (site: Site, host: string) => {
      site.act({ kind: 'hold-power-button', host })
      site.act({ kind: 'press-power-button', host })
    }

    test('the watchdog’s node stays up, and the plan does not cut the nodes that could have a quorum', async () => {
      const night = await blackout(spec, 14, undefined, ...hangs)
      expect(night.text).not.toContain('the machine of the watchdog stops')
      expect(night.text).toMatch(/CRITICAL pve\d is down, and its recovery is blocked/)
      expect(night.cuts).toEqual([])
    })

    deepTest.each([5.5, 9.2])(
      'HA is disarmed if quorum returns on battery, after a reset in minute %s',
      async (minute) => {
        const resetBoth = atMinute(minute, (site) => ['pve1', 'pve3'].map((host) => reset(site, host)))
        const night = await blackout(spec, 14, resetBoth, ...hangs)
        expect(night.minuteOf('power-ha-quiet')).toBeLessThan(minute + 2)
        expect(night.text).not.toContain('the machine of the watchdog stops')
        expect(night.stillDown).toEqual([])
      },
    )
  })

  deepTest('the guests of the watchdog’s node are started even if quorum returns hours later', async () => {
    const night = await blackout({ nodes: '2', firmware: 'stays off', wakeOnLan: 'forgotten' }, 17, withoutWakeOnLan, [
      90,
      'button',
    ])
    expect(night.stillDown).toEqual([])
  })

  deepTest('`stayUp: false` keeps the times of the stages', async () => {
    const night = await blackout({ stayUp: 'no' }, 25)
    expect(night.minuteOf('pve1 is shutting down')).toBe(15)
    expect(night.stillDown).toContain('pve1')
    expect(night.warnings.join('\n')).toContain('With `ups.stayUp`, it stays up until the battery is low.')
  })
})

describe('if the battery gets low', () => {
  deepTest.each(
    sample<[string, SiteSpec, string[]]>([
      ['on another machine', {}, ['dogbox']],
      ['on the watchdog’s node', { upsd: 'node', router: 'guest' }, ['dogbox', 'opnsense']],
      ['on another node', { upsd: 'node', on: { upsd: 'pve2' } }, ['dogbox']],
      ['in a guest', { upsd: 'guest', battery: 'small' }, ['dogbox', 'nutsrv']],
      [
        'on a node that cannot stay up alone',
        { upsd: 'node', ha: 'yes', version: '8.4', battery: 'small' },
        ['dogbox'],
      ],
    ]),
  )('a primary %s turns the UPS off, and the firmware starts the site', async (_title, spec, remaining) => {
    const night = await blackout({ ...spec, primary: 'upsmon' }, spec.battery === 'small' ? 22 : 42)
    expect(night.guestsAtLowMark).toEqual(remaining)
    expect(night.text).toContain('upsmon writes its power-down flag')
    expect(night.minuteOf('has turned its load off') - night.minuteOf('ups-low-battery')).toBeLessThanOrEqual(2)
    expect(night.cutWhileRunning).toEqual([])
    expect(night.stillDown).toEqual([])
  })

  test('without a primary, the watchdog shuts its own node down', async () => {
    const night = await blackout({ upsd: 'node' }, 40)
    expect(night.minuteOf('pve1 is shutting down') - night.minuteOf('ups-low-battery')).toBeOneOf([0, 1])
  })

  test('the other guests are off before an early low mark', async () => {
    const lowAtHalf = (site: Site) => {
      Object.assign(site.ups, { lowBatteryPercent: 55 })
      upsSays({ 'battery.charge.low': '55' })(site)
    }
    const night = await blackout({ nodes: '1', primary: 'upsmon' }, 14, lowAtHalf)
    expect(night.guestsAtLowMark).toEqual(['dogbox'])
  })

  test('the other guests are off before the low mark of a UPS that reports only its charge', async () => {
    const night = await blackout(
      { nodes: '1', battery: 'small', primary: 'upsmon' },
      12,
      upsSays({ 'battery.runtime': '0' }),
    )
    expect(night.guestsAtLowMark).toEqual(['dogbox'])
    expect(night.stillDown).toEqual([])
  })

  test('a guest that the owner starts again, or whose lock has ended, is stopped before the low mark', async () => {
    const interfere = (site: Site) => {
      const stages = [{ name: 'all', after: '1m', hosts: ['pve1'] }]
      site.watchdog.sections = { ups: { ...site.surroundings.configure(site.watchdog.home).ups, stages } }
      const wiki = site.cluster.guests.find(({ name }) => name === 'wiki') ?? {}
      Object.assign(wiki, { lock: 'backup' })
      atMinute(9, () => Object.assign(wiki, { lock: undefined }))(site)
      atMinute(9, () => site.act({ kind: 'guest-start', guest: 'webshop' }))(site)
    }
    const night = await blackout({ nodes: '1', primary: 'upsmon' }, 22, interfere)
    expect(night.minuteOf('power-node-staying-up')).toBeLessThan(9)
    expect(night.guestsAtLowMark).toEqual(['dogbox'])
    expect(night.stillDown).toEqual([])
  })

  deepTest('a node with a locked guest waits for the low mark, so that the primary turns the UPS off', async () => {
    const lockWebshop = (site: Site) => site.act({ kind: 'guest-lock', guest: 'webshop', lock: 'backup' })
    const night = await blackout({ primary: 'upsmon' }, 42, lockWebshop)
    expect(night.guestsAtLowMark).toEqual(['webshop', 'dogbox'])
    expect(night.cutWhileRunning).toEqual([])
    expect(night.stillDown).toEqual([])
  })
})

describe('the guests that the alerts need', () => {
  const changeGuest = (site: Site, name: string, change: object) =>
    Object.assign(site.cluster.guests.find((guest) => guest.name === name) ?? {}, change)
  const routerOnSharedStorage = (site: Site) => changeGuest(site, 'opnsense', { storage: 'shared' })
  const NO_ALERTS = 'In a power failure, no alert can leave once guest opnsense (110)'

  deepTest(
    'the owner is told if the other nodes stay off, and `ups plan` foresees that the router keeps running',
    async () => {
      let forecast = ''
      const ask = ({ watchdog: { daemon } }: Site) => {
        forecast = JSON.stringify(daemon && forecastOutage(daemon.state(), daemon.now()))
      }
      const spec: SiteSpec = { router: 'guest', nameServer: 'guest', firmware: 'stays off', wakeOnLan: 'forgotten' }
      const prepare = (site: Site) => {
        withoutWakeOnLan(site)
        atMinute(-0.5, ask)(site)
      }
      const night = await blackout(spec, 8, prepare, [45, 'button'])
      for (const text of [night.text, forecast]) {
        expect(text).toContain('webshop (100) on pve1 has shut down')
        expect(text).not.toMatch(/(opnsense|pihole) \S+ on pve1 has shut down/)
      }
      expect(night.text).toMatch(/^[234]\d:\d\d .*SLACK .*pve2/m)
      expect(night.warnings.join('\n')).not.toContain(NO_ALERTS)
    },
  )

  test.each(
    sample<[string, SiteSpec, string[]]>([
      ['on a single node', { nodes: '1' }, ['opnsense']],
      ['if the UPS reports no runtime', { runtime: 'missing' }, ['opnsense']],
      ['on a NAS guest of the same node', { storage: 'nas guest' }, ['opnsense', 'truenas']],
      [
        'on a NAS guest of another node that stays up',
        { storage: 'nas guest', upsd: 'node', on: { nas: 'pve2', upsd: 'pve2' } },
        ['opnsense', 'truenas'],
      ],
      ...(['8.4', '9.2'] as const).map((version): [string, SiteSpec, string[]] => [
        `under HA of version ${version}, on a NAS outside`,
        { version, ha: 'yes', storage: 'nas', providers: 'under HA', nameServer: 'guest' },
        ['pihole', 'opnsense'],
      ]),
    ]),
  )('%s, they run until the battery is nearly low, stop in order and come back', async (_title, spec, kept) => {
    const prepare = spec.storage && routerOnSharedStorage
    const site: SiteSpec = { ...spec, router: 'guest', primary: 'upsmon', guestStop: 'slow' }
    const night = await blackout(site, spec.nodes ? 26 : 48, prepare)
    const stops = [...night.text.matchAll(/power-guest-stopped: (\w+)/g)].map(([, name]) => name)
    expect(stops.slice(-kept.length)).toEqual(kept)
    expect(night.minuteOf(`power-guest-stopped: ${kept[0]}`)).toBeGreaterThanOrEqual(
      night.minuteOf('ups-low-battery') - 3,
    )
    expect(night.text).toContain('upsmon writes its power-down flag')
    expect(night.cutWhileRunning).toEqual([])
    expect(night.stillDown).toEqual([])
  })

  deepTest('a slow router stops early, so that its node still waits for the low battery', async () => {
    const slowRouter = (site: Site) =>
      changeGuest(site, 'opnsense', { startup: 'order=1,down=300', shutdownMs: 280_000 })
    const night = await blackout({ router: 'guest', battery: 'small', primary: 'upsmon' }, 26, slowRouter)
    expect(night.minuteOf('power-guest-stopped: opnsense')).toBeGreaterThan(night.minuteOf('power-node-off') + 5)
    expect(night.minuteOf('pve1 is shutting down') - night.minuteOf('ups-low-battery')).toBeOneOf([0, 1])
    expect(night.cutWhileRunning).toEqual([])
    expect(night.stillDown).toEqual([])
  })

  deepTest('if the UPS stops responding, the router keeps running until shortly before its node goes', async () => {
    const site: SiteSpec = { ...RECOMMENDED, router: 'guest' }
    const silenceUps = atMinute(17, (site) => site.act({ kind: 'ups-silent', ups: 'ups' }))
    const { diary } = await playStory({ site, episodes: [[0, 'blackout', '', 35]] }, silenceUps)
    expect(diary.join('\n')).toMatch(/^3\d:\d\d [^\n]*power-guest-stopped: opnsense.*pve1 is shutting down/ms)
  })

  deepTest('a router that was stopped early is started again if mains returns before the battery is low', async () => {
    const slowRouter = (site: Site) => changeGuest(site, 'opnsense', { startup: 'order=1,down=300' })
    const night = await blackout({ nodes: '1', router: 'guest' }, 18, slowRouter)
    expect(night.minuteOf('power-guest-stopped: opnsense')).toBeGreaterThan(night.minuteOf('power-node-staying-up'))
    expect(night.text).not.toContain('the machine of the watchdog stops')
    expect(night.stillDown).toEqual([])
  })

  deepTest.each<[string, SiteSpec, string]>([
    ['runs on another node', { on: { router: 'pve2' } }, 'pve2 does not stay up'],
    ['has its disk on Ceph', { storage: 'ceph 3/2' }, 'it needs the storage shared'],
    ['has its disk on another node', { storage: 'nas guest', on: { nas: 'pve2' } }, 'it needs the storage shared'],
  ])('if the router %s, the owner is warned, and only the watchdog’s node stays up', async (_title, spec, reason) => {
    const night = await blackout({ ...spec, router: 'guest' }, 19, spec.storage && routerOnSharedStorage)
    expect(night.warnings.find((warning) => warning.startsWith(NO_ALERTS))).toContain(reason)
    expect(night.text).toContain('power-guest-stopped: opnsense')
    expect(night.text).toContain('pve2 is shutting down')
    expect(night.text).not.toContain('the machine of the watchdog stops')
    expect(night.stillDown).toEqual([])
  })
})

describe('the watchdog’s node does not wait for a low battery', () => {
  test('after a forced shutdown', async () => {
    const night = await blackout(
      { primary: 'upsmon' },
      22,
      atMinute(18, (site) => site.act({ kind: 'ups-fsd', ups: 'ups' })),
    )
    expect(night.minuteOf('pve1 is shutting down')).toBe(18)
    const afterwards = night.text.slice(night.text.indexOf('power-mains-back'))
    expect(afterwards).not.toMatch(/DISCORD \w+: [^|]*forced shutdown/)
    expect(night.stillDown).toEqual([])
  })

  test('if the UPS reports neither charge nor runtime', async () => {
    const night = await blackout({}, 17, upsSays({ 'battery.runtime': '0', 'battery.charge': '' }))
    expect(night.minuteOf('pve1 is shutting down')).toBe(15)
    expect(night.warnings.join('\n')).toContain('UPS ups reports neither its charge nor its runtime')
  })

  test('if the UPS has stopped responding and its last runtime is nearly used up', async () => {
    const story = { site: RECOMMENDED, episodes: [[0, 'blackout', '', 35]] as Episode[] }
    const { diary } = await playStory(
      story,
      atMinute(17, (site) => site.act({ kind: 'ups-silent', ups: 'ups' })),
    )
    expect(diary.join('\n')).toMatch(
      /^(?:2[2-9]|3\d):\d\d .*It cannot stay up until the battery is low: UPS ups is not responding/m,
    )
  })

  test('if the other nodes have to go while HA would fence it', async () => {
    const night = await blackout(
      { upses: 'two', timing: 'clock', battery: 'too small', ha: 'yes', version: '8.4', primary: 'upsmon' },
      8,
    )
    expect(night.minuteOf('pve1 is shutting down')).toBe(night.minuteOf('pve2 is shutting down'))
    expect(night.warnings.join('\n')).toContain(
      'It would fence itself if it stayed up, because UPS second does not last',
    )
  })

  test('if the watchdog’s disk is on Ceph', async () => {
    const onCeph = (site: Site) => Object.assign(site.watchdog.guest ?? {}, { storage: 'shared' })
    const night = await blackout({ storage: 'ceph 3/2' }, 17, onCeph)
    expect(night.minuteOf('pve1 is shutting down')).toBeLessThanOrEqual(15)
    expect(night.warnings.join('\n')).toContain('has a disk on the storage shared, which needs pve2 and pve3')
  })
})
