import { describe, expect, onTestFinished, test } from 'vitest'
import type { Message } from '../../../../src/core/alerts/message.ts'
import { plainText, titleLine } from '../../../../src/drivers/channels/format.ts'
import { type Action, sendRelayCommand } from '../../../../src/lab/world/index.ts'
import { sampleAlert, sampleMessage } from '../../../support/drivers/channels/sample-message.ts'
import { Audience, type ChannelName } from '../../problems/audience.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { type Cause, Chronicle } from '../sites/chronicle.ts'
import type { Episode } from '../sites/episodes.ts'
import { Faults } from '../sites/faults.ts'
import { LastMessageRules } from '../sites/last-message-rules.ts'
import { CHANNELS, MessageRules } from '../sites/message-rules.ts'
import { findOutcome } from '../sites/outcome.ts'
import { RingRules } from '../sites/ring-rules.ts'
import type { SiteSpec } from '../sites/traits.ts'

const STOP_WIKI = { kind: 'guest-stop', guest: 'wiki' } as const
const QUIET = { severity: 'warning', isSilent: true } as const

/** Opens a site whose watchdog only seems to run, so that the test writes the posts. */
function openBench(spec: SiteSpec = {}) {
  const site = new Site(buildLayout(spec), 0)
  onTestFinished(() => site.watchdog.close())
  Object.defineProperties(site.watchdog, { isStartDue: { value: false }, isRunning: { value: true } })
  const chronicle = new Chronicle(site)
  const audience = new Audience()
  const findings = new Set<string>()
  const report = (kind: string, subject: string) => findings.add(`${kind}: ${subject}`)
  const lastMessages = new LastMessageRules(site, spec, chronicle, report, audience)
  const rules = [
    lastMessages,
    new RingRules(site, spec, chronicle, report, audience),
    new MessageRules(site, spec, chronicle, report, audience),
  ]
  const inspect = () => {
    chronicle.update((cut) => cut.by === 'command' && lastMessages.cut(cut))
    for (const each of rules) each.inspect()
  }
  site.observer = { inspect, change() {} }
  inspect()
  return {
    site,
    chronicle,
    act: (by: Cause, action: Action) => chronicle.as(by, () => site.act(action)),
    play: (episode: Episode) => void new Faults(site, spec, chronicle).play(episode),
    outcome: () => findOutcome({ site, spec, chronicle }, true),
    post(fields: Partial<Message> = {}, channels: readonly ChannelName[] = CHANNELS) {
      const message = sampleMessage(fields)
      const text = `${titleLine(message)}\n${plainText(message)}`
      for (const channel of channels)
        audience.arrivals.push({ channel, how: 'post', post: 1, atMs: site.time.nowMs, message, text })
    },
    /** Lets minutes pass, and returns the findings so far. */
    async pass(minutes: number) {
      for (let minute = 0; minute < minutes; minute += 1) {
        await site.pass(MINUTE_MS)
        site.atThisMoment(inspect)
      }
      return [...findings]
    },
  }
}
type Bench = ReturnType<typeof openBench>

describe('a ring is due', () => {
  test.each<[string, boolean, (bench: Bench) => unknown]>([
    ['only a silent post has come', true, ({ post }) => post(QUIET)],
    ['only one channel has rung', true, ({ post }) => post({}, ['slack'])],
    ['both channels have rung', false, ({ post }) => post()],
    ['its node is in maintenance', false, ({ chronicle }) => chronicle.maintenanceUntilMs.set('pve2', 5 * MINUTE_MS)],
    ['no message can leave', false, ({ site }) => (site.network.isSwitchDown = true)],
    ['the mains are off', false, ({ site }) => (site.world.mainsOn = false)],
    ['it is tagged no-alert', false, ({ site }) => (site.cluster.guests[2].tags = ['no-alert'])],
    ['the owner has stopped it', false, ({ site, chronicle }) => chronicle.noteStop(site.cluster.guests[2], true)],
  ])('the judge misses a ring for a guest after 20 minutes if %s: %s', async (_, isMissed, prepare) => {
    const bench = openBench({ upses: 'one' })
    bench.act('fault', STOP_WIKI)
    prepare(bench)
    expect(await bench.pass(19)).not.toContain('not rung: wiki')
    expect((await bench.pass(2)).includes('not rung: wiki')).toBe(isMissed)
  })

  test.each([true, false])(
    'an earlier ring does not cover a node whose outlet is contradicted: %s',
    async (isMissed) => {
      const { chronicle, act, post, pass } = openBench()
      if (isMissed) chronicle.contradictedOutlets.add('pve3')
      post()
      await pass(1)
      act('fault', { kind: 'hang', host: 'pve3' })
      expect((await pass(21)).includes('not rung: pve3')).toBe(isMissed)
    },
  )

  test('a ring about another guest does not count', async () => {
    const { act, post, pass } = openBench()
    act('fault', STOP_WIKI)
    post({ title: 'webshop (100) is down' })
    expect(await pass(21)).toContain('not rung: wiki')
  })

  test('an application gets no more time because its guest keeps rebooting', async () => {
    const { play, pass } = openBench({ application: { guest: 'wiki', restart: false } })
    play([0, 'guest loops', 'wiki', 6])
    expect(await pass(30)).not.toContain('not rung: wiki')
    expect(await pass(2)).toContain('not rung: wiki')
  })

  test.each([
    ['from inside, and its application rings', true, false, false],
    ['from inside, and its application only warns', false, false, undefined],
    ['in Proxmox', false, true, false],
  ])(
    'if a guest without "Start at boot" is shut down %s, a ring is due: %s',
    async (_, isDue, isThroughProxmox, restart) => {
      const { site, chronicle, act, pass } = openBench({ application: { guest: 'minecraft', restart } })
      chronicle.noteStop(site.cluster.guests[3], isThroughProxmox)
      act('owner', { kind: 'guest-stop', guest: 'minecraft' })
      expect((await pass(22)).includes('not rung: minecraft')).toBe(isDue)
    },
  )

  test('a ring is due three minutes after the end of a long mute', async () => {
    const { site, chronicle, act, pass } = openBench()
    chronicle.guests.noteMute(site.cluster.guests[2], 60 * MINUTE_MS)
    act('fault', STOP_WIKI)
    expect(await pass(62)).not.toContain('not rung: wiki')
    expect(await pass(2)).toContain('not rung: wiki')
  })

  test('an earlier ring counts until its problem is resolved', async () => {
    const { act, post, pass } = openBench()
    post()
    await pass(1)
    act('fault', STOP_WIKI)
    expect(await pass(30)).not.toContain('not rung: wiki')
    post({ status: 'resolved' })
    expect(await pass(4)).toContain('not rung: wiki')
  })

  test.each<[SiteSpec, boolean]>([
    [{}, true],
    [{ spare: 'yes' }, true],
    [{ spare: 'yes', outlets: 'unmetered' }, false],
    [{ ring: 'critical' }, false],
  ])('the judge misses a ring for a hung node on the site %j: %s', async (spec, isMissed) => {
    const { act, pass } = openBench(spec)
    act('fault', { kind: 'hang', host: 'pve3' })
    expect((await pass(21)).includes('not rung: pve3')).toBe(isMissed)
  })
})

describe('a silent post', () => {
  test('a silent post must not be critical', async () => {
    const { post, pass } = openBench()
    post({ isSilent: true })
    expect(await pass(1)).toContain('wrongly silent: site')
  })

  test('a silent post must not ask for action on a guest that is down', async () => {
    const { act, post, pass } = openBench()
    const fields = { ...QUIET, alerts: [sampleAlert({ description: 'Action required: restart wiki.' })] }
    post(fields)
    expect(await pass(1)).not.toContain('wrongly silent: wiki')
    act('fault', STOP_WIKI)
    post(fields)
    expect(await pass(1)).toContain('wrongly silent: wiki')
  })

  test.each([
    ['ProxmoxHostDown', 'pve3 is down', true],
    ['PveGuestDown', 'postgres is down', true],
    ['PveGuestDown', 'wiki was shut down', false],
    ['PveUpdatesPending', 'pve3 has updates', false],
  ])('after the owner has stopped wiki, a silent %s "%s" is a false alarm: %s', async (alertname, summary, isFalse) => {
    const { site, chronicle, act, post, pass } = openBench()
    chronicle.noteStop(site.cluster.guests[2], true)
    act('owner', STOP_WIKI)
    const alert = sampleAlert({ severity: 'warning', labels: { alertname }, summary, startsMs: site.epochMs })
    post({ ...QUIET, alerts: [alert] })
    expect((await pass(1)).includes('called critical: site')).toBe(isFalse)
  })
})

describe('a guest that does not work', () => {
  async function crashWithStuckWiki(spec: SiteSpec) {
    const bench = openBench(spec)
    bench.play([0, 'guest sticks', 'wiki'])
    bench.play([0, 'panic', 'pve2'])
    await bench.pass(4)
    return bench
  }

  test.each<[SiteSpec, boolean]>([
    [{ agent: 'wiki' }, true],
    [{}, false],
  ])('a VM that sticks in its boot on the site %j is down: %s', async (spec, isDown) => {
    const { pass, outcome } = await crashWithStuckWiki(spec)
    expect((await pass(17)).includes('not rung: wiki')).toBe(isDown)
    expect(outcome().kind).toBe(isDown ? 'broken' : 'whole')
  })

  test.each([
    ['wiki (102) was down.', true],
    ['Still open: wiki (102) is down.', false],
  ])('while wiki is stuck, the all-clear "%s" is false: %s', async (description, isFalse) => {
    const { site, post, pass } = await crashWithStuckWiki({ agent: 'wiki' })
    const fields = { labels: { alertname: 'ProxmoxHostDown' }, summary: 'pve2 is back', startsMs: site.epochMs }
    post({ status: 'resolved', alerts: [sampleAlert({ ...fields, description, status: 'resolved' })] })
    expect((await pass(1)).includes('resolved too early: wiki')).toBe(isFalse)
  })

  test('a hung VM needs a ring, also in quiet hours', async () => {
    const { play, pass } = openBench({ agent: 'wiki', quietMinutes: 60 })
    play([0, 'guest hangs', 'wiki', 25])
    expect(await pass(21)).toContain('not rung: wiki')
  })

  test.each([
    ['configured', true, false],
    ['only found', false, undefined],
  ])('a dead application that is %s is down: %s', async (_, isDown, restart) => {
    const { play, pass, outcome } = openBench({ application: { guest: 'wiki', restart } })
    play([0, 'application dies', 'wiki'])
    expect(await pass(30)).not.toContain('not rung: wiki')
    expect((await pass(2)).includes('not rung: wiki')).toBe(isDown)
    expect(outcome().kind).toBe(isDown ? 'broken' : 'whole')
  })
})

test('a post that does not ring is due only after the quiet hours', async () => {
  const { play, pass } = openBench({ quietMinutes: 30 })
  play([0, 'disk fails', 'pve1'])
  expect(await pass(32)).toEqual([])
  expect(await pass(4)).toEqual(['not reported: nvme0n1 of pve1'])
})

describe('the last message', () => {
  const RING = { alerts: [sampleAlert({ description: 'The site runs on battery.' })] }
  const POSTS = { nothing: undefined, 'a quiet post': { ...RING, ...QUIET }, 'a ring': RING }
  const OWN_NODE = { nodes: '1', watchdog: 'guest', upses: 'one' } as const

  /** Stops something during a power failure, and returns the findings of rule 11. */
  async function stopOnBattery({ play, post, act, pass }: Bench, sent: keyof typeof POSTS, action: Action) {
    play([0, 'blackout', '', 5])
    await pass(2)
    if (POSTS[sent]) post(POSTS[sent])
    act('watchdog', action)
    return (await pass(4)).filter((finding) => finding.startsWith('left'))
  }

  function shutDownOwnNode(bench: Bench, sent: keyof typeof POSTS, isLow: boolean) {
    Object.assign(bench.site.ups, { lowBatteryPercent: isLow ? 100 : 0 })
    return stopOnBattery(bench, sent, { kind: 'shutdown', host: 'pve1' })
  }

  test.each([
    ['nothing', false, ['left in silence: site']],
    ['a quiet post', false, []],
    ['a quiet post', true, ['left without a ring: site']],
    ['a ring', true, []],
  ] as const)(
    'the router stops after %s, with the site predicted to stay off: %s',
    async (sent, staysOff, findings) => {
      const bench = openBench({ router: 'guest', upses: 'one' })
      bench.chronicle.isPredictedToStayOff = staysOff
      expect(await stopOnBattery(bench, sent, { kind: 'guest-stop', guest: 'opnsense' })).toEqual(findings)
    },
  )

  test('a watchdog with a machine of its own has to ring before the UPS turns off', async () => {
    const turnOff = { kind: 'ups-command', ups: 'ups', command: 'load.off' } as const
    const findings = await stopOnBattery(openBench({ upses: 'one' }), 'a quiet post', turnOff)
    expect(findings).toEqual(['left without a ring: its machine'])
  })

  test('the first shutdown of the watchdog’s node needs a ring, even at a low battery', async () => {
    expect(await shutDownOwnNode(openBench(OWN_NODE), 'a quiet post', true)).toEqual(['left without a ring: pve1'])
  })

  test.each([
    ['the site has come back by itself', false, {}],
    ['the owner had to start the site', true, { startedBy: 'owner' }],
    ['the battery is not low', true, { isLow: false }],
    ['the site is predicted to stay off', true, { staysOff: true }],
  ])('if %s, the second shutdown of the watchdog’s node needs a ring: %s', async (_, isNeeded, night) => {
    const { startedBy = 'power', isLow = true, staysOff = false } = night
    const bench = openBench(OWN_NODE)
    bench.chronicle.isPredictedToStayOff = staysOff
    expect(await shutDownOwnNode(bench, 'a ring', true)).toEqual([])
    bench.act(startedBy, { kind: 'press-power-button', host: 'pve1' })
    bench.post({ status: 'resolved' })
    await bench.pass(3)
    expect(await shutDownOwnNode(bench, 'a quiet post', isLow)).toHaveLength(isNeeded ? 1 : 0)
  })

  test.each([true, false])('the cut of an unverified outlet is in order after a post: %s', async (isPosted) => {
    const { site, play, post, pass } = openBench({ watchdog: 'guest', outlets: 'unmetered' })
    play([0, 'hang', 'pve3'])
    if (isPosted) post({ ...QUIET, alerts: [sampleAlert({ description: 'pve3 is down.' })] })
    sendRelayCommand(site.world, site.strip.outlets[2], false)
    expect((await pass(1)).includes('left in silence: pve3')).toBe(!isPosted)
  })
})
