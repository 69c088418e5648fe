import { afterAll, describe, expect, it } from 'vitest'
import { parseUrlSettings } from '../../app/alerting/url-notifier.ts'
import { REGISTRIES } from '../../app/registry.ts'
import { parseConfiguration } from '../load.ts'
import { findConfigurationRisks } from './risks.ts'

const HOSTS = 'hosts: [{ name: pve1, address: 10.0.0.1 }]\nhttp: { listen: 127.0.0.1 }\n'
const SECRET = '{ env: PLAIN_TEST_SECRET }'
afterAll(() => {
  delete process.env.PLAIN_TEST_SECRET
})

function reported(text: string, secret = 'abc'): string[] {
  process.env.PLAIN_TEST_SECRET = secret
  const loaded = parseConfiguration({ file: 'a.yaml', text, env: {} }, REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const surroundings = { revealSecrets: true, parseUrlSettings, ownAddresses: ['10.0.0.50'] }
  return findConfigurationRisks(loaded.configuration, surroundings)
    .filter(({ code }) => ['secret-in-clear', 'api-open'].includes(code))
    .map(({ code, sentence }) => `${code}: ${sentence}`)
}
const channel = (settings: string) => `${HOSTS}channels: [{ name: it, ${settings} }]\n`
const heartbeat = (settings: string) => `${HOSTS}heartbeats: [{ name: it, ${settings} }]\n`
const ups = (more: string) =>
  `${HOSTS}ups: { units: [{ name: it, login: { username: a, password: ${SECRET} }, ${more} }] }\n`
const device = (settings: string) => `${HOSTS}powerDevices: [{ name: it, ${settings} }]\n`
const fence = (agent: string, options: string) =>
  `${HOSTS}powerDevices: [{ name: it, driver: fence, agent: ${agent}, options: { username: a, password: ${SECRET}, ${options} } }]\n`

describe('unencrypted secrets', () => {
  it.each([
    ['a token', channel(`type: webhook, url: 'http://10.0.0.9/x', token: ${SECRET}`)],
    ['a header', channel(`type: webhook, url: 'http://10.0.0.9/x', headers: { X-Key: ${SECRET} }`)],
    ['an address', channel(`type: webhook, url: ${SECRET}`), 'http://10.0.0.9/hook'],
    ['a topic', channel(`type: ntfy, server: 'http://ntfy.lan', topic: ${SECRET}`)],
    ['an application', channel(`type: gotify, server: 'http://10.0.0.9', token: ${SECRET}`)],
    ['a bot', channel(`type: telegram, apiUrl: 'http://10.0.0.9', token: ${SECRET}, chats: 1`)],
    ['a login', channel(`type: alertmanager, servers: ['http://10.0.0.9:9093'], user: a, password: ${SECRET}`)],
    ['a channel as one URL', channel(`type: url, url: ${SECRET}`), 'ntfy://:tk_1@10.0.0.9/topic?scheme=http'],
    ['a heartbeat', heartbeat(`type: uptime-kuma, url: ${SECRET}`), 'http://10.0.0.9:3001/api/push/abc'],
    ['another watchdog', heartbeat(`type: watchdog, url: 'http://10.0.0.9:8000', expectedAs: a, token: ${SECRET}`)],
    [
      'the other relay',
      `${HOSTS}hooks: { token: ${SECRET} }\nrelay: { peer: 'http://10.0.0.9:8000', token: ${SECRET} }`,
    ],
    ['upsd', ups('server: 10.0.0.9')],
    [
      'Redfish',
      `${HOSTS}powerDevices: [{ name: it, driver: redfish, address: 10.0.0.9, https: false, username: a, password: ${SECRET} }]`,
    ],
    ['Tasmota', device(`driver: tasmota, address: 10.0.0.9, password: ${SECRET}`)],
    ['Shelly', device(`driver: shelly, address: 10.0.0.9, password: ${SECRET}`)],
    ['Home Assistant', device(`driver: home-assistant, url: 'http://ha.lan', entity: light.a, token: ${SECRET}`)],
    ['a PDU', device(`driver: nut, server: 10.0.0.9, upsName: pdu, username: a, password: ${SECRET}`)],
    ['telnet', fence('fence_apc', 'ip: 10.0.0.9')],
    ['HTTP of an agent', fence('fence_vmware_soap', 'ip: 10.0.0.9')],
    ['HTTP as ordered', fence('fence_pve', 'ip: 10.0.0.9, ssl: false')],
    ['SNMP', fence('fence_apc_snmp', 'ip: 10.0.0.9')],
    ['IPMI 1.5', fence('fence_ipmilan', 'ip: 10.0.0.9')],
  ])('an unencrypted secret is reported: %s', (_, text, secret = 'abc') => {
    const found = reported(text, secret)
    expect(found).toEqual([expect.stringMatching(/^secret-in-clear: The secret for .*(?:it|relay) is sent /)])
    expect(found.join()).not.toContain('abc')
  })

  it.each([
    ['TLS', channel(`type: webhook, url: 'https://10.0.0.9/x', token: ${SECRET}`)],
    ['loopback', channel(`type: webhook, url: 'http://127.0.0.1:81/x', token: ${SECRET}`)],
    ['loopback by name', channel(`type: webhook, url: 'http://localhost/x', token: ${SECRET}`)],
    ['loopback by IPv6', channel(`type: webhook, url: 'http://[::1]/x', token: ${SECRET}`)],
    ['an address of this machine', channel(`type: webhook, url: 'http://10.0.0.50/x', token: ${SECRET}`)],
    ['no secret', channel("type: webhook, url: 'http://10.0.0.9/x'")],
    ['a signature alone', channel(`type: webhook, url: 'http://10.0.0.9/x', signingSecret: ${SECRET}`)],
    ['upsd with TLS', ups('server: 10.0.0.9, tls: { verify: false }')],
    ['a digest', device(`driver: shelly, address: 10.0.0.9, digestOnly: true, password: ${SECRET}`)],
    ['Tasmota without a password', device('driver: tasmota, address: 10.0.0.9')],
    ['upsd here', ups('server: localhost')],
    ['an agent by ssh', fence('fence_apc', 'ip: 10.0.0.9, ssh: true')],
    ['an agent with TLS', fence('fence_vmware_soap', 'ip: 10.0.0.9, ssl-insecure: 1')],
    ['SNMP 3', fence('fence_apc_snmp', 'ip: 10.0.0.9, snmp_version: 3')],
    ['IPMI 2', fence('fence_ipmilan', 'ip: 10.0.0.9, lanplus: 1')],
    ['KLAP', `${HOSTS}powerDevices: [{ name: it, driver: kasa, address: 10.0.0.9, username: a, password: ${SECRET} }]`],
  ])('no unencrypted secret is reported: %s', (_, text) => expect(reported(text)).toEqual([]))
})

describe('the API', () => {
  it('an API open to the network is a risk, and so are tokens sent to it over HTTP', () => {
    const hosts = 'hosts: [{ name: pve1, address: 10.0.0.1 }]\n'
    expect(reported(hosts)).toEqual([expect.stringMatching(/^api-open: .* port 8000 /)])
    for (const own of ['127.0.0.1', 'localhost', '"::1"']) {
      expect(reported(`${hosts}http: { listen: ${own} }\nhooks: { token: ${SECRET} }`)).toEqual([])
    }
    const [read, sent, ...more] = reported(`${hosts}http: { listen: 10.0.0.50 }\nhooks: { token: ${SECRET} }`)
    expect([read, sent, more]).toEqual([
      expect.stringContaining('secret-in-clear: The secrets for hooks are sent to the watchdog'),
      expect.stringContaining('api-open'),
      [],
    ])
  })
})
