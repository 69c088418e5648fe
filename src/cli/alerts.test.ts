import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { alertingWithProblems, LEGS } from '../../test/faces/alert-situation.ts'
import { healthyViews } from '../../test/faces/cluster-situation.ts'
import { run } from '../../test/faces/command-line.ts'
import type { FakeAlerting } from '../../test/faces/fake-alerting.ts'
import { FakeCluster } from '../../test/faces/fake-cluster.ts'
import { startTestServer, type TestServer } from '../../test/faces/serving.ts'
import {
  alertListSchema,
  alertReportSchema,
  channelTestResponse,
  deliveryListSchema,
  drillSchema,
  silenceListSchema,
} from '../api/alerts.ts'
import { matchesAll } from '../core/alerts/routing/matchers.ts'
import { parseMatcherList } from '../core/alerts/routing/routing.ts'

let served: TestServer
let alerting: FakeAlerting
beforeAll(async () => {
  served = await startTestServer()
})
afterAll(() => served.close())
beforeEach(() => {
  alerting = alertingWithProblems()
  served.daemon.alerting = alerting
})

const ask = (...args: string[]) => run(['alerts', ...args, '--state-directory', served.directory])
const json = async (...args: string[]) => JSON.parse((await ask(...args, '--json')).out)

describe('alerts', () => {
  it('alerts list shows firing alerts, and with --all also resolved ones', async () => {
    const firing = await ask('list')
    expect([firing.code, firing.err]).toEqual([0, ''])
    expect(firing.out).toMatch(/^ID +SEVERITY +STATE/)
    expect(firing.out).toContain('inhibited by alert 11')
    expect(firing.out).not.toContain('ProxmoxBackupFailed')
    expect((await ask('list', '--all')).out).toContain('ProxmoxBackupFailed')
    expect((await ask('list', '--limit', '1')).out).not.toContain('HostDown')
    expect(alertListSchema.parse(await json('list')).alerts.map(({ id }) => id)).toEqual([12, 11, 9])
    alerting.incidents = []
    expect((await ask('list')).out).toBe('No alerts are firing.\n')
    expect((await ask('list', '--all')).out).toBe('No alerts have been recorded.\n')
  })

  it('alerts show prints one alert, or reports that it does not exist', async () => {
    const { code, out } = await ask('show', '11')
    expect([code, out]).toEqual([0, expect.stringMatching(/^11 {2}HostDown: pve2 is down\n/)])
    expect(alertReportSchema.parse(await json('show', '11')).inhibits).toBe(1)
    expect(await ask('show', '99')).toEqual({ code: 1, out: '', err: 'There is no alert with ID 99.\n' })
  })

  it('alerts silences and alerts dead list the silences and dead letters', async () => {
    expect((await ask('silences')).out).toContain('host=nas')
    expect(silenceListSchema.parse(await json('silences')).silences).toHaveLength(2)
    alerting.silenced = []
    expect((await ask('silences')).out).toBe('Nothing is silenced.\n')
    expect((await ask('dead')).out).toContain('not-found: it answered 404: Unknown Webhook')
    expect((await ask('dead', '--channel', 'phone')).out).toBe('There are no undelivered messages.\n')
    expect(deliveryListSchema.parse(await json('dead')).deliveries.map(({ id }) => id)).toEqual([22, 19])
  })

  it.each([
    [
      ['ack', '11'],
      ['acknowledge', 11, 'cli:anna', ''],
    ],
    [
      ['ack', '11', '--comment', 'on my way'],
      ['acknowledge', 11, 'cli:anna', 'on my way'],
    ],
    [
      ['silence', 'host=nas', 'guest=~"10.*"', '--for', '2h', '--comment', 'new disks'],
      ['silence', { by: 'cli:anna', matchers: ['host=nas', 'guest=~"10.*"'], forMs: 7_200_000, comment: 'new disks' }],
    ],
    [
      ['unack', '11'],
      ['unacknowledge', 11, 'cli:anna'],
    ],
    [
      ['silence', '11', '--for', '2h'],
      ['silenceProblem', 11, { by: 'cli:anna', forMs: 7_200_000, comment: '' }],
    ],
    [
      ['unsilence', '3'],
      ['endSilence', 3, 'cli:anna'],
    ],
    [
      ['replay', '22', '19'],
      ['replay', { ids: [22, 19] }, 'cli:anna'],
    ],
    [
      ['replay', '--channel', 'chat'],
      ['replay', { channel: 'chat' }, 'cli:anna'],
    ],
    [
      ['replay', '--all'],
      ['replay', {}, 'cli:anna'],
    ],
  ])('alerts %j sends the matching request', async (args, asked) => {
    const { code, out, err } = await ask(...args)
    expect([code, err]).toEqual([0, ''])
    expect(out).toBe(
      args[0] === 'silence'
        ? 'Done. To end the silence early, run `proxmox-watchdog alerts unsilence 7`.\n'
        : 'Done.\n',
    )
    expect(alerting.asked).toEqual([asked])
  })

  /** Silences, and returns the warnings and the values of the label `guest` that the new silence matches. */
  async function silence(...matchers: string[]) {
    const { code, err } = await ask('silence', ...matchers, '--for', '1h')
    const sent = parseMatcherList((alerting.asked.at(-1) as [string, { matchers: string[] }])[1].matchers) ?? []
    const values = ['100', 'web1', 'qemu/100', 'lxc/100', 'qemu/1000', 'qemu/101']
    return { code, err, guests: values.filter((guest) => matchesAll(sent, { guest, cluster: 'home' })) }
  }

  it.each([
    ['guest=100', ['100', 'qemu/100', 'lxc/100']],
    ['guest="web1"', ['100', 'web1', 'qemu/100']],
    ['guest=WEB1', ['100', 'qemu/100']],
    ['guest!=100', ['web1', 'qemu/1000', 'qemu/101']],
    ['guest=qemu/100', ['qemu/100']],
    ['guest=~"10.*"', ['100']],
  ])('alerts silence %s matches the guests %j', async (matcher, guests) => {
    served.daemon.watched = [new FakeCluster(healthyViews())]
    expect(await silence(matcher)).toEqual({ code: 0, err: '', guests })
  })

  it('alerts silence does not let a name silence the guest with the same ID in another cluster', async () => {
    const attic = JSON.parse(JSON.stringify(healthyViews()).replaceAll('web1', 'other'))
    served.daemon.watched = [healthyViews(), { ...attic, cluster: 'attic' }].map((views) => new FakeCluster(views))
    expect(await silence('guest=web1')).toMatchObject({
      err: expect.stringContaining('cluster=NAME'),
      guests: ['web1'],
    })
    expect(await silence('guest=web1', 'cluster=home')).toMatchObject({ err: '', guests: ['100', 'web1', 'qemu/100'] })
  })

  it.each([
    ['alertname=DiskWorn', 'Warning: No built-in or recent alert is called DiskWorn. Did you mean PveDiskWorn?\n'],
    ['alertname=PveGuestDown', ''],
    ['alertname=HostDown', ''],
    ['guest=nobody', 'Warning: No guest is called nobody.\n'],
  ])('alerts silence %s succeeds, and warns only of an unknown name', async (matcher, err) => {
    expect(await silence(matcher)).toMatchObject({ code: 0, err })
  })

  it.each(['ignore', 'unignore'])('alerts %s names the current code of a risk whose code was removed', async (verb) => {
    const err = expect.stringContaining('is now called ha-stays-armed')
    expect(await ask(verb, 'ups-phase-fences')).toMatchObject({ code: 1, err })
    expect(alerting.asked).toEqual([])
  })

  it('alerts unignore ends every acceptance of a risk by its name', async () => {
    const accept = (id: number, risk: string) => {
      const rule = {
        matchers: [],
        isIgnoreRule: true,
        risk: { id: risk, title: 'It stays down', severity: 'warning', subjects: [], alerts: [] },
      }
      return { id, ...rule, startsMs: 0, endsMs: 2e14, by: 'cli:anna', comment: '' }
    }
    alerting.silenced = [accept(3, 'one-channel'), accept(4, 'no-way-up'), accept(5, 'one-channel')]
    expect(await ask('unignore', 'one-channel')).toMatchObject({ code: 0 })
    expect(await ask('unignore', 'no-way-up')).toMatchObject({ code: 0 })
    expect(await ask('unignore', 'dry-run')).toMatchObject({ code: 1, err: expect.stringContaining('alerts silences') })
    expect(alerting.asked.map(([, id]) => id)).toEqual([3, 5, 4])
  })

  it('alerts ignore says how to undo it, and is listed with the silences but apart from them in JSON', async () => {
    const { out } = await ask('ignore', '11', '--comment', 'a test VM')
    expect(out).toBe('Done. To undo this, run `proxmox-watchdog alerts unignore 7`.\n')
    await ask('unignore', '7')
    await ask('ignore', 'unrecoverable-host.runs-here')
    expect(alerting.asked).toEqual([
      ['ignore', 11, 'cli:anna', 'a test VM'],
      ['endSilence', 7, 'cli:anna'],
      ['acceptRisk', 'unrecoverable-host.runs-here', 'cli:anna', ''],
    ])
    const rule = { matchers: ['alertname="PveGuestDown"', 'guest="qemu/104"'], isIgnoreRule: true }
    alerting.silenced = [{ id: 7, ...rule, startsMs: 0, endsMs: 2e14, by: 'cli:anna', comment: 'a test VM' }]
    expect((await ask('silences')).out).toMatch(
      /7 +PveGuestDown for guest qemu\/104 +never \(ignored\) +cli:anna +a test VM/,
    )
    expect(await json('silences')).toMatchObject({ silences: [], ignored: [{ id: 7, by: 'cli:anna' }] })
  })

  it('alerts prints a refusal on standard error, with escape sequences neutralized', async () => {
    alerting.answer = { ok: false, code: 'unknown', sentence: 'No alert \u001b[2J there.' }
    expect(await ask('ack', '11')).toEqual({ code: 1, out: '', err: 'Refused: No alert \\u001b[2J there.\n' })
  })

  it.each([
    ['ack'],
    ['ack', 'x'],
    ['ack', '0'],
    ['show', '1e3'],
    ['silence', '--for', '2h'],
    ['silence', 'host=nas'],
    ['silence', 'host=nas', '--for', 'long'],
    ['unsilence'],
    ['replay'],
    ['replay', '22', '--all'],
    ['replay', '--channel', 'chat', '--all'],
    ['replay', 'x'],
    ['list', '--limit', '0'],
    ['nonsense'],
  ])('alerts %s %s %s %s sends no request', async (...args) => {
    expect(await ask(...args.filter((arg) => arg !== undefined))).toMatchObject({
      code: 64,
      out: '',
      err: expect.stringMatching(/\S/),
    })
    expect(alerting.asked).toEqual([])
  })

  it('alerts drill prints the latency and proof of each channel, and fails if one fails', async () => {
    const { code, out } = await ask('drill')
    expect(code).toBe(1)
    expect(out).toMatch(/phone +ok +812 ms +read back/)
    expect(out).toMatch(/prometheus +FAILED +90 s/)
    expect(out).toContain('1 of 3 failed.')
    expect(drillSchema.parse(await json('drill')).ok).toBe(false)
    alerting.legs = LEGS.slice(0, 2)
    expect(await ask('drill', '--channel', 'phone')).toMatchObject({ code: 0, err: '' })
    expect(alerting.asked.at(-1)).toEqual(['drill', 'phone'])
  })

  it('alerts test sends through all channels or the given one', async () => {
    expect(await ask('test')).toMatchObject({ code: 1, out: expect.stringContaining('1 of 3 failed.') })
    alerting.legs = LEGS.slice(0, 2)
    expect(await ask('test', '--channel', 'chat')).toMatchObject({
      code: 0,
      out: expect.stringContaining('All 2 channels accepted the message.'),
    })
    expect(channelTestResponse.parse(await json('test')).ok).toBe(true)
    expect(await ask('test', '--channel', 'pager')).toMatchObject({
      code: 1,
      err: 'No channel called pager is configured. Configured channels: phone, chat, console.\n',
    })
  })

  it('the alerts commands exit with 69 if alerting is unavailable', async () => {
    served.daemon.alerting = undefined
    for (const args of [
      ['list'],
      ['show', '1'],
      ['ack', '1'],
      ['silences'],
      ['dead'],
      ['drill'],
      ['replay', '--all'],
    ]) {
      expect(await ask(...args)).toEqual({
        code: 69,
        out: '',
        err: 'Alerting is not running on this watchdog instance.\n',
      })
    }
  })
})
