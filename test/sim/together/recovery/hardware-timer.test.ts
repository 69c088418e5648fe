import { expect, onTestFinished, test } from 'vitest'
import { activeUpdateRun } from '../../../../src/core/queries/active-update.ts'
import { buildHostReport } from '../../../../src/http/views/hosts.ts'
import type { ClusterNode } from '../../../../src/lab/world/index.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { BY } from '../episodes.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { connectChannels, replaceMachine } from '../sites/outside.ts'
import type { SiteSpec } from '../sites/traits.ts'

const LONE: SiteSpec = { nodes: '1', watchdog: 'guest', router: 'guest', storage: 'nas guest', outlets: 'none' }
const CLUSTER: SiteSpec = { ha: 'yes', storage: 'nas' }
const RESETS_ITSELF = /resets itself within 1 min \(proved on \d+ \w+\)/
const OPTIONS = { host: 'pve1', timer: true }

async function open(spec: SiteSpec) {
  const site = new Site(buildLayout(spec), 0)
  onTestFinished(() => site.watchdog.close())
  const audience = new Audience()
  site.observer = { inspect() {}, change() {} }
  replaceMachine(site, spec)
  connectChannels(site, audience)
  // The world must move on while no watchdog runs.
  const tick = () => site.time.after(5_000, tick)
  tick()
  await site.pass(4 * MINUTE_MS)
  const daemon = () => site.watchdog.daemon as NonNullable<typeof site.watchdog.daemon>
  const updates = () => daemon().updates() as NonNullable<ReturnType<ReturnType<typeof daemon>['updates']>>
  const ask = async <T>(question: () => Promise<T>) => {
    let answer: { value: T } | undefined
    void site.watchdog.inProcess(question).then((value) => (answer = { value }))
    await site.pass(MINUTE_MS, () => answer !== undefined)
    return answer?.value as T
  }
  const hasEnded = () => site.watchdog.isRunning && activeUpdateRun(daemon().state()) === undefined
  const start = async () => expect(await ask(() => updates().startOutletTest(OPTIONS, BY))).toMatchObject({ ok: true })
  const finish = async () => {
    expect(await site.pass(40 * MINUTE_MS, hasEnded), site.diary.join('\n')).toBe(true)
    await site.pass(5 * MINUTE_MS)
    return Object.values(daemon().state().updateRuns).at(-1)?.ended?.sentence
  }
  return {
    ...{ site, daemon, updates, ask, start, finish },
    node: site.cluster.nodes[0] as ClusterNode,
    prove: () => start().then(finish),
    guests: () => site.cluster.guests.map(({ name, node, running }) => `${name} ${node} ${running}`),
    selfReset: () => buildHostReport(daemon(), 'pve1')?.host.selfReset,
    gaps: () =>
      daemon()
        .risks()
        .filter(({ code }) => code === 'no-reset' || code === 'no-power-device'),
    posts: (sinceMs = 0) =>
      audience
        .on('slack', 'post')
        .filter(({ atMs }) => atMs >= sinceMs)
        .map(({ text }) => text),
  }
}

deepTest(
  'a lone node that runs the watchdog, its router and its storage proves its timer, and then resets itself',
  async () => {
    const { site, daemon, ask, prove, guests, selfReset, gaps, posts } = await open(LONE)
    const before = guests()
    expect(gaps()).toMatchObject([{ code: 'no-reset', command: 'node-watchdog hardware pve1' }])
    expect(await prove()).toMatch(/^pve1 passed the timer test: Intel TCO \(iTCO_wdt\) reset it after 10 s/)
    expect(guests()).toEqual(before)
    expect(posts().join('\n')).not.toMatch(/CRITICAL|WARNING/)
    expect([selfReset(), gaps()]).toEqual([expect.stringMatching(RESETS_ITSELF), []])
    expect((await ask(() => daemon().whatIf({ host: 'pve1' })))[0]?.summary).toMatch(RESETS_ITSELF)

    const hungAtMs = site.time.nowMs
    site.act({ kind: 'hang', host: 'pve1' })
    await site.pass(10 * MINUTE_MS)
    expect(posts(hungAtMs).filter((text) => text.includes('unexpectedly'))).toEqual([
      expect.stringMatching(/was away for up to \d+ (s|min).*It was reset by its watchdog timer/s),
    ])
  },
)

test('a node with HA is drained for its test, and afterwards its outlet is cut only if the timer does not help', async () => {
  const { site, node, start, finish, guests, posts } = await open(CLUSTER)
  const before = guests()
  await start()
  await site.pass(30 * MINUTE_MS, () => node.host.state !== 'up')
  expect([node.maintenance, node.lrm.state]).toEqual([true, 'wait_for_agent_lock'])
  expect(site.cluster.guests.filter((guest) => guest.node === 'pve1' && guest.running)).toEqual([])
  expect(await finish()).toMatch(/passed the timer test/)
  expect([guests(), node.maintenance, site.world.cuts]).toEqual([before, false, []])

  const hungAtMs = site.time.nowMs
  site.act({ kind: 'set-boot-time', host: 'pve1', bootMs: 6 * MINUTE_MS })
  site.act({ kind: 'hang', host: 'pve1' })
  await site.pass(15 * MINUTE_MS)
  expect([node.host.state, site.world.cuts]).toEqual(['up', []])
  expect(posts(hungAtMs).filter((text) => /back after \d+ min.*reset by its watchdog timer/s.test(text))).toHaveLength(
    1,
  )

  node.host.resetsAfterMs = undefined
  site.act({ kind: 'hang', host: 'pve1' })
  expect(await site.pass(15 * MINUTE_MS, () => site.world.cuts.length > 0)).toBe(true)
})

test.each([
  [
    'never-fires',
    CLUSTER,
    /did not pass\. The timer of pve1 is not proved: the timer did not fire.* It is not enabled\./,
  ],
  ['no-driver', LONE, /did not pass\. The timer of pve1 is not proved: iTCO_wdt could not be loaded/],
] as const)('a test that fails with %s strands nothing and proves nothing', async (fault, spec, words) => {
  const { node, prove, guests, selfReset } = await open(spec)
  const before = guests()
  node.timer = { state: 'off', fault }
  expect(await prove()).toMatch(words)
  expect([guests(), node.maintenance, selfReset()]).toEqual([before, false, undefined])
})

test('an abort during the reboots leaves the node in HA maintenance until its test is over', async () => {
  const { site, node, updates, ask, start, finish, guests } = await open(CLUSTER)
  const before = guests()
  await start()
  await site.pass(30 * MINUTE_MS, () => node.host.state !== 'up')
  await ask(() => updates().order({ order: 'abort', by: BY }))
  site.kill(20_000)
  await site.pass(30 * MINUTE_MS, () => !node.maintenance)
  expect(node.timer?.test?.result).toBe('passed')
  await finish()
  expect(guests()).toEqual(before)
})

deepTest('a node that goes back to softdog is reported once, and is no longer said to reset itself', async () => {
  const { site, node, prove, selfReset, gaps, posts } = await open(LONE)
  await prove()
  node.timer = node.timer && { ...node.timer, fault: 'no-driver' }
  site.act({ kind: 'reboot', host: 'pve1' })
  await site.pass(70 * MINUTE_MS)
  expect(posts().filter((text) => text.includes('no longer uses its hardware timer'))).toHaveLength(1)
  expect([selfReset(), gaps().length]).toEqual([undefined, 1])
})

test('only a node without HA is enabled without a test, and nothing is promised before one', async () => {
  const cluster = await open(CLUSTER)
  expect(await cluster.ask(() => cluster.updates().timers.change('pve1', 'enable', BY))).toMatchObject({ ok: false })
  cluster.site.watchdog.close()

  const { site, node, updates, ask, selfReset, gaps } = await open(LONE)
  expect(await ask(() => updates().timers.change('pve1', 'enable', BY))).toMatchObject({ timer: { state: 'pending' } })
  site.act({ kind: 'reboot', host: 'pve1' })
  await site.pass(6 * MINUTE_MS)
  expect([node.timer?.state, selfReset(), gaps()[0]?.command]).toEqual([
    'active',
    undefined,
    expect.stringMatching(/test pve1$/),
  ])
  expect(await ask(() => updates().timers.change('pve1', 'disable', BY))).toMatchObject({ timer: { state: 'ending' } })
})

test.each<[string, SiteSpec, (site: Site) => unknown]>([
  ['quorum-cost', { nodes: '2' }, () => {}],
  ['node-offline', CLUSTER, (site) => site.act({ kind: 'shutdown', host: 'pve2' })],
  ['power-failure', { ...LONE, upses: 'one', timing: 'clock' }, (site) => site.act({ kind: 'mains-off' })],
  ['disarmed', LONE, (site) => Object.assign(site.cluster.nodes[0] ?? {}, { timer: { state: 'disarmed' } })],
])('a timer test is refused with %s', async (code, spec, prepare) => {
  const { site, updates, ask } = await open(spec)
  prepare(site)
  await site.pass(MINUTE_MS)
  const result = await ask(() => updates().planProof(OPTIONS))
  expect(result.ok && result.plan.objections.map((objection) => objection.code)).toContain(code)
  expect(await ask(() => updates().startOutletTest(OPTIONS, BY))).toMatchObject({ ok: false })
})

deepTest('a cluster node is tested although the watchdog is its guest and cannot move', async () => {
  const { site, node, prove, guests, selfReset } = await open({ ...CLUSTER, watchdog: 'guest' })
  const before = guests()
  expect(await prove()).toMatch(/^pve1 passed the timer test/)
  expect(site.diary.join('\n')).toContain('the machine of the watchdog stops')
  expect([guests(), node.maintenance, selfReset()]).toEqual([before, false, expect.stringMatching(RESETS_ITSELF)])
})
