import { describe, expect, onTestFinished, test } from 'vitest'
import type { Message } from '../../../src/core/alerts/message.ts'
import { plainText, titleLine } from '../../../src/drivers/channels/format.ts'
import type { Action } from '../../../src/lab/world/index.ts'
import { sampleAlert, sampleMessage } from '../../support/drivers/channels/sample-message.ts'
import { Audience, type ChannelName } from '../problems/audience.ts'
import { MINUTE_MS, Site } from './site.ts'
import { buildLayout } from './sites/build.ts'
import { type Cause, Chronicle } from './sites/chronicle.ts'
import { CHANNELS, MessageRules } from './sites/message-rules.ts'
import { RingRules } from './sites/ring-rules.ts'
import type { SiteSpec } from './sites/traits.ts'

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
  const rules = [
    new RingRules(site, spec, chronicle, report, audience),
    new MessageRules(site, chronicle, report, site.surroundings.gateway, audience),
  ]
  const inspect = () => {
    chronicle.update(() => {})
    for (const each of rules) each.inspect()
  }
  site.observer = { inspect, change() {} }
  inspect()
  return {
    site,
    chronicle,
    act: (by: Cause, action: Action) => chronicle.as(by, () => site.act(action)),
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
