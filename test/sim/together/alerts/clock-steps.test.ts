import { expect, test } from 'vitest'
import { HOUR_MS, MINUTE_MS } from '../../../../src/core/time.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { removeClockBatteries } from '../sites/clock-battery.ts'
import type { SiteSpec } from '../sites/traits.ts'

async function open(spec: SiteSpec) {
  const audience = new Audience()
  const night = await openSite(spec, (site) => removeClockBatteries(site, spec), audience)
  const posts = () => audience.on('slack', 'post').filter(({ text }) => !/not backed up|updates to install/.test(text))
  const rings = () => posts().filter(({ text }) => text.includes('CRITICAL'))
  return { ...night, posts, rings }
}

deepTest(
  'a Raspberry Pi whose clock steps while the site returns from a blackout neither rings nor mentions the step',
  async () => {
    const { site, wait, posts, rings } = await open({
      nodes: '1',
      storage: 'nas',
      nasPower: 'mains',
      nameServer: 'guest',
    })
    Object.assign(site.world.hosts.find(({ name }) => name === 'nas') ?? {}, { bootMs: 7 * MINUTE_MS })
    site.act({ kind: 'mains-off' })
    await wait(45)
    site.act({ kind: 'mains-on' })
    await wait(10)
    expect(site.diary.join('\n')).toContain('clock-jumped: The system clock jumped forward by 45 min 30 s.')
    expect(rings()).toEqual([])
    expect(posts().filter(({ text }) => /suspended|clock/.test(text))).toEqual([])
    expect(posts().map(({ text }) => text)).toContainEqual(expect.stringContaining('RESOLVED pve1 is back'))
  },
)

test('a step while the process restarts neither hastens nor delays the ring for a host that stays down', async () => {
  const { site, wait, rings } = await open({ nodes: '1' })
  Object.assign(site.world.hosts[0] ?? {}, { bootMs: HOUR_MS })
  site.watchdog.sections = { recovery: { bootGrace: '30m' } }
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(5)
  site.kill(5_000)
  site.watchdog.machine.wallClockOffsetMs += HOUR_MS
  await wait(9)
  expect(rings()).toEqual([])
  await wait(4)
  expect(rings()).toHaveLength(1)
})
