import { expect, test } from 'vitest'
import { seededRandom } from '../../e2e/site/seeded-random.ts'
import * as episodes from '../together/episodes.ts'
import { THREE_NODES, TWO_NODES } from '../together/night.ts'
import { MINUTE_MS, Site } from '../together/site.ts'

const SEEDS = Array.from({ length: Number(process.env.WHAT_IF_NIGHTS ?? 10) }, (_, index) => index)
const LONG_MS = 60 * MINUTE_MS

/** What happens before the prediction. Each seed takes the next one, on a random cluster and host. */
const PRELUDES: Readonly<Record<string, (site: Site, host: string, other: string) => unknown>> = {
  nothing: () => {},
  'an earlier recovery': (site, host) => episodes.hang(site, host),
  'dry-run': (site) => episodes.switchMode(site, 'dry-run', 'reload'),
  'a pause': (site) => episodes.hold(site, undefined, LONG_MS),
  'its maintenance': (site, host) => episodes.hold(site, host, LONG_MS),
  'the maintenance of another host': (site, _, other) => episodes.hold(site, other, LONG_MS),
  'HA maintenance': (site, host) => site.act({ kind: 'node-maintenance', host }),
  'a strip that is offline': (site) => site.act({ kind: 'strip-offline', strip: 'strip' }),
  'a running backup': (site, host) => {
    const guest = site.cluster.guests.find(({ node }) => node === host)?.id ?? ''
    site.act({ kind: 'backup-start', guest, forMs: LONG_MS })
  },
  'disarming HA': (site, host) => episodes.disarm(site, host, 'freeze', LONG_MS),
}

test.each(SEEDS)('the watchdog power-cycles a host if and when it has predicted that (seed %i)', async (seed) => {
  const random = seededRandom(seed)
  const [name, prelude] = Object.entries(PRELUDES)[seed % Object.keys(PRELUDES).length] ?? []
  // In a cluster of two, the other node resets itself during the power cycle, which then proves nothing.
  const layout = random() < 0.6 || name === 'an earlier recovery' ? THREE_NODES : TWO_NODES
  const [host = '', other = ''] = layout.nodes
    .map((node) => [random(), node] as const)
    .sort()
    .map(([, node]) => node)
  const site = new Site(layout, seed)
  try {
    await site.pass(MINUTE_MS)
    void prelude?.(site, host, other)
    await site.pass((name === 'an earlier recovery' ? 12 : 3) * MINUTE_MS)
    const sentBefore = site.diary.filter((line) => line.includes('SENT')).length
    const [prediction] = (await site.watchdog.daemon?.whatIf({ host, fresh: false })) ?? []
    const { outcome, backMs = 0, isMeasured } = prediction?.recovery ?? {}
    expect(site.diary.filter((line) => line.includes('SENT'))).toHaveLength(sentBefore)
    const [failedMs, from] = [site.time.nowMs, site.diary.length]
    const has = (text: string) => site.diary.slice(from).some((line) => line.includes(text))
    episodes.hang(site, host)
    await site.pass(7 * MINUTE_MS, () => has(`host-recovered: ${host}`))
    const story = `after ${name}: ${prediction?.lines[0]?.sentence}\n${site.diary.join('\n')}`
    expect([site.faults, has(`SENT outlet ${host} off`)], story).toEqual([[], outcome !== 'blocked'])
    expect(isMeasured, story).toBe(name === 'an earlier recovery')
    if (outcome !== 'power-cycle') return
    const tookMs = site.time.nowMs - failedMs
    if (isMeasured) expect(Math.abs(tookMs - backMs), story).toBeLessThanOrEqual(45_000)
    else expect(tookMs, story).toBeLessThanOrEqual(backMs)
  } finally {
    site.watchdog.close()
  }
})
