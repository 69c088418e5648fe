import { describe, expect, it } from 'vitest'
import { TEST_REGISTRIES } from '../../test/support/config/registries.ts'
import { toAlertPolicy } from './alerting.ts'
import { parseConfiguration } from './load.ts'
import { formatProblems } from './problem.ts'
import { findConfigurationRisks } from './risks/risks.ts'
import { collectSecrets } from './secret.ts'

const HOST = 'hosts: [{ name: pve1, address: 10.0.0.1, probes: [icmp] }]\n'

function load(text: string) {
  return parseConfiguration({ file: 'c.yaml', text: HOST + text, env: {} }, TEST_REGISTRIES)
}

function accepted(text: string) {
  const loaded = load(text)
  if (!loaded.ok) throw new TypeError(formatProblems(loaded.problems))
  return loaded.configuration
}

function refused(text: string): string[] {
  const loaded = load(text)
  return loaded.ok ? ['accepted'] : loaded.problems.map(({ line, message }) => `${line}: ${message}`)
}

const CHANNELS = `channels:
  - { name: chat, type: chat, webhook: { env: CHAT } }
  - { name: phone, type: pager, number: "1", rate: { burst: 5, every: 2s }, local: true }
`

describe('the alerting configuration', () => {
  it('every alerting setting has a default', () => {
    const { alerting } = accepted('')
    expect(alerting).toMatchObject({ channels: [], heartbeats: [], expectations: [] })
    expect(alerting.hooks).toBeUndefined()
    expect(alerting.alerts).toMatchObject({
      groupWaitMs: 10_000,
      groupBy: ['cluster'],
      expireAfterMs: 3 * 86_400_000,
      drill: { everyMs: 86_400_000 },
    })
  })

  it.each([
    ['', false],
    ['alerts: { remindEvery: 4h }', true],
  ])('standing notices get reminders only if the interval is set: "%s"', (text, isRemindEverySet) => {
    expect(toAlertPolicy(accepted(text).alerting, [])).toMatchObject({ remindEveryMs: 4 * 3_600_000, isRemindEverySet })
  })

  it.each([
    ['', true],
    ['alerts: { ring: critical }', false],
    ['alerts: { ring: when-needed }', true],
  ])('problems ring only when needed unless the owner has chosen otherwise: "%s"', (text, ringsWhenNeeded) => {
    expect(toAlertPolicy(accepted(text).alerting, [])).toMatchObject({ ringsWhenNeeded })
  })

  it('the common keys of a channel are separated from the settings of its type', () => {
    expect(accepted(CHANNELS).alerting.channels).toMatchObject([
      { name: 'chat', type: 'chat' },
      {
        name: 'phone',
        type: 'pager',
        local: true,
        rate: { burst: 5, refillMs: 2_000 },
        settings: { number: '1', timeout: 10_000 },
      },
    ])
    expect(Object.keys(accepted(CHANNELS).alerting.channels[1]?.settings as object)).toEqual(['number', 'timeout'])
  })

  it('a channel can be given as a single secret URL', () => {
    const { channels } = accepted('channels: [{ name: chat, type: url, url: { env: CHAT_URL } }]').alerting
    expect(collectSecrets(channels[0]?.settings).map(({ path }) => path)).toEqual(['url'])
    expect(refused('channels: [{ name: chat, type: url, url: "discord://token@id" }]')[0]).toContain(
      'secrets cannot be written inline',
    )
  })

  it('receivers, routes and times of day are parsed', () => {
    const { alerts } = accepted(`${CHANNELS}alerts:
  receivers:
    - { name: ops, chain: [[chat, phone], phone], escalateAfter: 10m, until: acknowledged }
  routes:
    - { match: ['cluster=~"home.*"'], severity: [critical], receivers: [ops], continue: true }
  quietHours: { from: "22:00", to: "7:30", timeZone: Europe/Berlin }
  drill: { at: "09:00" }
`).alerting
    expect(alerts.receivers).toMatchObject([
      {
        name: 'ops',
        chain: [['chat', 'phone'], ['phone']],
        escalateAfterMs: 600_000,
        criticalAllAtOnce: false,
        until: 'acknowledged',
      },
    ])
    expect(alerts.routes).toMatchObject([
      { matchers: ['cluster=~"home.*"'], severities: ['critical'], receivers: ['ops'], goOn: true },
    ])
    expect(alerts.quietHours).toEqual({ fromMinute: 22 * 60, toMinute: 450, timeZone: 'Europe/Berlin' })
    expect(alerts.drill).toEqual({ everyMs: 86_400_000, atMinute: 540 })
  })

  it.each([
    'deadman: { expect: [{ name: home, token: { env: T } }] }',
    'deadman: { expect: [{ name: home }] }\nhooks: { username: am, password: { env: T } }',
  ])('the sender in %j can authenticate, and is accepted', (text) => {
    expect(accepted(text).alerting.expectations).toMatchObject([{ name: 'home' }])
  })

  it('addresses under deadman.probe become hosts that are only monitored', () => {
    const { hosts } = accepted('deadman: { probe: [{ name: site, address: home.example.org }] }')
    expect(hosts[1]).toMatchObject({ name: 'site', cluster: 'outside', levels: [], channels: [{ name: 'https:8006' }] })
  })

  it.each([
    [
      'channels: [{ name: a, type: chat, webhook: { env: A } }, { name: a, type: pager, number: "1" }]',
      'there are two channels named a (line 2)',
    ],
    [`${CHANNELS}alerts: { receivers: [{ name: ops, chain: [chart] }] }`, 'there is no channel named chart'],
    [`${CHANNELS}alerts: { routes: [{ receivers: [opps] }] }`, 'there is no receiver named opps'],
    ['alerts: { routes: [{ match: ["a"], receivers: [] }] }', 'a'],
    ['alerts: { quietHours: { from: "25:00", to: "07:00" } }', 'expected a time of day such as "22:00"'],
    [
      'alerts: { quietHours: { from: "22:00", to: "07:00", timeZone: Mars/Olympus } }',
      'expected a time zone name such as Europe/Berlin',
    ],
    ['alerts: { inhibit: [{ source: [a=b], target: [c=d], equal: [] }] }', 'expected at least one label'],
    ['hooks: {}', 'set a token, or a username and password'],
    ['hooks: { username: am, token: { env: T } }', 'a username and a password must be set together'],
    ['heartbeats: [{ name: hc, type: ping, url: { env: U }, every: 5s }]', 'expected at least 12s'],
    ['deadman: { expect: [{ name: home }] }', 'the heartbeats of home would be refused without a token'],
    ['deadman: { expect: [{ name: a, token: { env: T } }, { name: b }] }', 'the heartbeats of b would be refused'],
    ['deadman: { expect: [{ name: am, token: { env: T }, alert: [a=b] }] }', 'set `hooks.token`'],
    ['deadman: { probe: [{ name: pve1, address: 10.0.0.9 }] }', 'there are two hosts named pve1'],
    ['channels: [{ name: chat, type: chatt, webhook: { env: A } }]', 'unknown type: expected one of url, chat, pager'],
  ])('the alerting configuration %s is rejected', (text, message) => {
    expect(refused(text).join('\n')).toContain(message)
  })
})

describe('the alert policy', () => {
  const channel = (name: string) => ({
    name,
    type: 'chat',
    local: false,
    forwardsToWatchdog: false,
    rate: { burst: 1, refillMs: 1 },
  })

  it('all channels are notified at once if no receiver is configured', () => {
    const policy = toAlertPolicy(accepted('').alerting, [channel('a'), channel('b')])
    expect(policy.receivers).toMatchObject([{ name: 'everybody', chain: [['a', 'b']] }])
    expect(policy.routes).toMatchObject([{ matchers: [], severities: [], receivers: ['everybody'], goOn: false }])
  })

  it('an alert that matches no route goes to the first receiver', () => {
    const { alerting } = accepted(`${CHANNELS}alerts:
  receivers: [{ name: ops, chain: [chat] }, { name: me, chain: [phone] }]
  routes: [{ match: [a=b], receivers: [me] }]
`)
    expect(toAlertPolicy(alerting, []).routes.at(-1)).toMatchObject({ matchers: [], receivers: ['ops'] })
  })
})

describe('alerting risks', () => {
  const codes = (text: string) => findConfigurationRisks(accepted(text)).map(({ code }) => code)

  it('mode act is a risk with no channel, a single channel or no heartbeat', () => {
    expect(codes('mode: act')).toContain('no-channel')
    expect(codes('mode: dry-run')).not.toContain('no-channel')
    const one = codes('mode: act\nchannels: [{ name: chat, type: chat, webhook: { env: A } }]')
    expect(one).toEqual(expect.arrayContaining(['one-channel', 'nobody-outside']))
    const good = codes(`mode: act\n${CHANNELS}heartbeats: [{ name: hc, type: ping, url: { env: U } }]`)
    for (const code of ['no-channel', 'one-channel', 'nobody-outside']) expect(good).not.toContain(code)
  })

  it('unrouted critical alerts and channels in no chain are risks', () => {
    expect(codes('alerts: { routes: [{ receivers: [] }] }')).toContain('critical-to-nobody')
    expect(codes('alerts: { routes: [{ severity: [info], receivers: [] }] }')).not.toContain('critical-to-nobody')
    expect(codes(`${CHANNELS}alerts: { receivers: [{ name: ops, chain: [chat] }] }`)).toContain('channel-unused')
  })

  it('missing secrets of channels and heartbeats are reported', () => {
    const missing = findConfigurationRisks(
      accepted(`${CHANNELS}heartbeats: [{ name: hc, type: ping, url: { env: NO_SUCH } }]`),
      {
        revealSecrets: true,
      },
    )
    const secrets = missing.filter(({ code }) => code === 'secret-missing')
    expect(secrets.map(({ sentence }) => sentence)).toEqual([
      'The webhook for chat is missing: the environment variable CHAT is not set.',
      'The url for hc is missing: the environment variable NO_SUCH is not set.',
    ])
  })
})
