import { assert, expect, test } from 'vitest'
import { buildPowerFailureSection } from '../../../../src/http/page/power-failure.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { listProblemViews } from '../../../../src/http/views/problems.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

const MINUTE_MS = 60_000
const TWO = { nodes: '2', qdevice: 'outside' } as const

/** Opens a site with the plan that `setup` proposes, which goes by the battery. */
async function openUpsSite(traits: SiteSpec) {
  const opened = await openSite({ upses: 'one', ...traits })
  const { daemon } = opened.site.watchdog
  assert(daemon !== undefined)
  const hasBegun = (stage: string) => opened.site.diary.some((line) => line.includes(`Stage ${stage} begins`))
  return { ...opened, daemon, hasBegun, getProblem: () => listProblemViews(daemon)[0] }
}

test('the countdown foresees that a stage falls back to its own time if the UPS stops responding', async () => {
  const { site, wait, daemon, hasBegun, getProblem } = await openUpsSite(TWO)
  site.act({ kind: 'mains-off' })
  await wait(1)
  site.act({ kind: 'ups-silent', ups: 'ups' })
  await wait(2)
  const due = buildPowerFailureSection(daemon.state(), daemon.now())?.next?.due ?? Number.NaN
  expect(getProblem()?.detail).toMatch(/was at \d+ % and was good for about \d+ min at the last reading/)
  assert(await wait(20, () => hasBegun('secondaries')))
  expect(Math.abs(daemon.now().wallMs - due)).toBeLessThan(20_000)
})

test('the last stage has no countdown until the battery has been read without the hosts of the first', async () => {
  const { site, wait, daemon, hasBegun } = await openUpsSite({ nodes: '3', stayUp: 'no' })
  site.act({ kind: 'mains-off' })
  assert(await wait(20, () => hasBegun('secondaries')))
  const getNext = () => buildPowerFailureSection(daemon.state(), daemon.now())?.next
  expect(getNext()).toEqual({
    sentence: 'The next stage is “last”: pve1 shuts down. Its time depends on the shutdown before it.',
  })
  const dueTimes: number[] = []
  for (let count = 0; count < 240 && !hasBegun('last'); count += 1) {
    dueTimes.push(...[getNext()?.due ?? []].flat())
    await site.pass(5_000)
  }
  expect(daemon.now().wallMs - Math.min(...dueTimes)).toBeLessThan(MINUTE_MS)
  expect(dueTimes.length * 5_000).toBeGreaterThan(8 * MINUTE_MS)
})

test.each([
  ['will', {}],
  ['may', { watchdog: 'guest' }],
] as const)('the dialog of a postponement says how much earlier the last stage %s begin', async (verb, traits) => {
  const { site, wait, daemon, hasBegun } = await openUpsSite({ nodes: '4', stayUp: 'no', ...traits })
  site.act({ kind: 'mains-off' })
  await wait(2)
  const order = { order: 'postpone', forMs: 5 * MINUTE_MS } as const
  const previewedMs = daemon.now().wallMs
  const preview = await buildPreview(daemon, order)
  assert(preview.ok)
  const [warning = ''] = preview.value.against
  expect(warning).toMatch(
    new RegExp(`^Stage last ${verb} begin in about \\d+ min, \\d+ min earlier than planned: pve1 `),
  )
  void site.watchdog.inProcess(() => daemon.order({ ...order, by: 'anna' }))
  assert(await wait(60, () => hasBegun('last')))
  const minutes = (daemon.now().wallMs - previewedMs) / MINUTE_MS
  expect(Math.abs(minutes - Number(warning.match(/\d+/)?.[0]))).toBeLessThan(1.5)
})

test('hosts are not called late before their start, even in the third power failure of a day', async () => {
  const { site, wait, stateOf, getProblem } = await openUpsSite(TWO)
  for (let count = 1; count <= 3; count += 1) {
    site.act({ kind: 'mains-off' })
    assert(await wait(60, () => stateOf('pve2') === 'standby'))
    await wait(2)
    site.act({ kind: 'mains-on' })
    site.act({ kind: 'set-battery', ups: 'ups', percent: 100 })
    await wait(1)
    expect(getProblem()).toMatchObject({ title: 'Mains power is back', status: count < 3 ? 'handled' : 'needs-you' })
    const isCalledLate = () => getProblem()?.title.includes('did not come back') === true
    assert(await wait(60, () => stateOf('pve2') === 'up' || isCalledLate()))
    expect(isCalledLate()).toBe(false)
    if (count < 3) await wait(10)
  }
})
