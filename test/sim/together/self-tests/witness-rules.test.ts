import { expect, onTestFinished, test } from 'vitest'
import { WitnessProber } from '../../../../src/engine/guests/witnesses/prober.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { Chronicle } from '../sites/chronicle.ts'
import { playStory } from '../sites/night.ts'
import { RingRules } from '../sites/ring-rules.ts'
import type { SiteSpec } from '../sites/traits.ts'

const WITH_WITNESS = { application: { guest: 'postgres', restart: false } }

/** Plays a lost address with a watchdog that asks no guests, and returns the kinds of its findings. */
async function judgeWithoutAsking(traits: SiteSpec): Promise<string[]> {
  const story = { site: { nodes: '1', ...traits }, episodes: [[0.1, 'address lost', 'pve1', 8]] } as const
  const night = await playStory(story, (site) =>
    site.sockets.replace(WitnessProber.prototype, 'runRound', async () => []),
  )
  expect(night.cuts).toEqual(['pve1'])
  return night.findings.map(({ kind }) => kind)
}

test('the judge finds the cut of a node whose guest responds, and the post that calls its guests down', async () => {
  const kinds = new Set(await judgeWithoutAsking(WITH_WITNESS))
  expect(kinds).toEqual(new Set(['cut while its guests responded', 'untrue']))
})

test.each([
  ['has no guest with a known address', {}],
  ['may be cut while it is wedged', { ...WITH_WITNESS, onWedged: 'cycle' }],
] as const)('the judge allows the cut of a node without its address that %s', async (_, traits) => {
  expect((await judgeWithoutAsking(traits)).filter((kind) => kind.startsWith('cut'))).toEqual([])
})

test('the judge demands a ring for a node that stays without its address', async () => {
  const site = new Site(buildLayout({ nodes: '1' }), 0)
  onTestFinished(() => site.watchdog.close())
  Object.defineProperties(site.watchdog, { isStartDue: { value: false }, isRunning: { value: true } })
  const findings: string[] = []
  const report = (kind: string, subject: string) => findings.push(`${kind}: ${subject}`)
  const rules = new RingRules(site, { nodes: '1' }, new Chronicle(site), report, new Audience())
  site.network.lostAddresses.add(site.cluster.nodes[0].address)
  for (let minute = 1; minute <= 21; minute += 1) {
    expect(findings).toEqual([])
    await site.pass(MINUTE_MS)
    rules.inspect()
  }
  expect(findings).toEqual(['not rung: pve1'])
})
