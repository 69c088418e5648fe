import { afterEach, describe, expect, test, vi } from 'vitest'
import { CHANNELS, DEVICES, HEARTBEATS, KEY, key, url } from '../../../test/support/driver-examples.ts'
import { InMemorySecret, Secret } from '../../config/secret.ts'
import { readDependencySources } from '../dependencies/sources.ts'
import { REGISTRIES } from '../registry.ts'
import { extractHosts, listChannelServices, listConfiguredNames } from './host-names.ts'
import { loadConfiguration } from './load.ts'

/** A short URL of each scheme, and the server that it stands for. */
const SHORT_URLS: Record<string, readonly [rest: string, name: string]> = {
  discord: [`${KEY}@123456789012345678`, 'discord.com'],
  slack: [`name@T${KEY}/B${KEY}/X${KEY}`, 'hooks.slack.com'],
  telegram: [`123:${KEY}@telegram?chats=1`, 'api.telegram.org'],
  ntfy: [`:${KEY}@ntfy.test/${KEY}`, 'ntfy.test'],
  gotify: [`gotify.test/${KEY}`, 'gotify.test'],
  pushover: [`shoutrrr:a${KEY}@u${KEY}`, 'api.pushover.net'],
  smtp: [`a:${KEY}@mail.test/?from=a@a.test&to=b@b.test`, 'mail.test'],
  smtps: [`a:${KEY}@mail.test/?from=a@a.test&to=b@b.test`, 'mail.test'],
  generic: [`hook.test/${KEY}?@server=${KEY}&$url=${KEY}`, 'hook.test'],
  'generic+https': [`hook.test/${KEY}`, 'hook.test'],
  'generic+http': [`hook.test/${KEY}`, 'hook.test'],
  alertmanager: [`a:${KEY}@alerts.test:9093`, 'alerts.test'],
  alertmanagers: [`a:${KEY}@alerts.test:9093`, 'alerts.test'],
}

afterEach(() => void vi.unstubAllEnvs())

/** Returns the names that are sent to a name server, and fails if a secret would be stored in the dependency map. */
function listNames(sections: object, secretUrl = `https://user:${KEY}@secret-url.test/${KEY}?token=${KEY}`) {
  vi.stubEnv('KEY', KEY)
  vi.stubEnv('URL', secretUrl)
  const loaded = loadConfiguration({ file: '/etc/watchdog.yaml', text: JSON.stringify(sections), env: {} })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  expect(JSON.stringify(readDependencySources(loaded.configuration))).not.toContain(KEY)
  return listConfiguredNames(loaded.configuration)
}

const hosts = [{ name: 'pve1', address: '192.0.2.1' }]
const shortUrlChannel = { hosts, channels: [{ name: 'phone', type: 'url', url }] }

describe.each([
  ['channels', 'type', REGISTRIES.channels, CHANNELS],
  ['heartbeats', 'type', REGISTRIES.heartbeats, HEARTBEATS],
  ['powerDevices', 'driver', REGISTRIES.drivers, DEVICES],
])('%s', (section, typeKey, registry, examples) => {
  const configure = (type: string) => {
    expect(examples, 'every registered driver needs an example').toHaveProperty(type)
    return { hosts, [section]: [{ name: 'example', [typeKey]: type, ...examples[type]?.[0] }] }
  }

  test.each(Object.keys(registry))('the driver %s names its servers and none of its secrets', (type) => {
    expect(listNames(configure(type))).toEqual(examples[type]?.slice(1))
  })

  test.each(Object.keys(registry))('the driver %s does not take a key in place of a URL for a name', (type) => {
    for (const text of [KEY, `${KEY}.${KEY}`, `${KEY}/path`, `pushover://shoutrrr:token@${KEY}`])
      expect(listNames(configure(type), text).join()).not.toContain(KEY)
  })
})

test.each(Object.values(REGISTRIES.channels).flatMap(({ schemes }) => schemes))(
  'a short URL with the scheme %s names the server that its driver connects to',
  (scheme) => {
    expect(SHORT_URLS, 'every registered scheme needs an example').toHaveProperty([scheme])
    const [rest, name] = SHORT_URLS[scheme] ?? []
    expect(listNames(shortUrlChannel, `${scheme}://${rest}`)).toEqual([name])
  },
)

test.each([KEY, `pushover://${KEY}`, `unknown://${KEY}`, ''])('the invalid short URL "%s" names nothing', (text) => {
  expect(listNames(shortUrlChannel, text)).toEqual([])
})

test('a token in the host name of a secret URL is resolved, but not stored in the dependency map', () => {
  const channels = [{ name: 'hook', type: 'webhook', url }]
  const heartbeats = [{ name: 'beat', type: 'url', url }]
  expect(listNames({ hosts, channels, heartbeats }, `https://${KEY}.hooks.test/`)).toEqual([`${KEY}.hooks.test`])
})

test('the host of a plain webhook is kept from the name servers in guests, also in a short URL', () => {
  vi.stubEnv('KEY', `https://${KEY}.hooks.test/`)
  vi.stubEnv('URL', `generic://${KEY}.hooks.test/`)
  const channels = [
    { name: 'hook', type: 'webhook', url: key },
    { name: 'short', type: 'url', url },
    { name: 'ntfy', type: 'ntfy', topic: 'lab' },
  ]
  const loaded = loadConfiguration({ file: '/etc/watchdog.yaml', text: JSON.stringify({ hosts, channels }), env: {} })
  expect(loaded.configuration.alerting.channels.flatMap(listChannelServices)).toEqual(['ntfy.sh'])
})

test('the names of hosts come first, followed by those of everything else that the watchdog connects to', () => {
  const token = { id: 'watchdog@pve!test', secret: key }
  const names = listNames({
    hosts: [{ name: 'pve1', address: 'PVE1.test' }],
    references: [{ name: 'router', address: 'router.test' }],
    proxmox: [{ token, endpoints: [{ url: 'https://api.test:8006' }] }],
    pbs: [{ token, url: 'https://pbs.test' }],
    ups: { units: [{ name: 'rack', server: 'upsd.test' }] },
    pair: { name: 'one', endpoints: ['http://etcd.test:2379'] },
    relay: { peer: 'http://peer.test:8000', token: key },
  })
  expect(names).toEqual(['pve1', 'router', 'api', 'pbs', 'upsd', 'etcd', 'peer'].map((name) => `${name}.test`))
})

test.each([
  ['10.0.0.1', ['10.0.0.1']],
  ['10.0.0.1:9999', ['10.0.0.1']],
  ['https://user:word@strip.lan:8006/x', ['strip.lan']],
  ['fe80::1', ['fe80::1']],
  ['', []],
  ['not a host', []],
  [new InMemorySecret('https://hooks.example.org/secret/token'), ['hooks.example.org']],
  [new Secret({ env: 'NOT_SET_ANYWHERE' }), []],
  [undefined, []],
])('the setting %j names the hosts %j', (setting, expected) => {
  expect(extractHosts([setting])).toEqual(expected)
})
