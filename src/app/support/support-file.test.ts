import { afterEach, expect, test, vi } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { powerCyclingState } from '../../../test/faces/situation.ts'
import { CHANNELS, DEVICES, HEARTBEATS, key, url } from '../../../test/support/driver-examples.ts'
import { configurationJsonSchema, type JsonSchema } from '../../config/json-schema.ts'
import { toPolicy } from '../../config/policy.ts'
import { InMemorySecret, Secret } from '../../config/secret.ts'
import { isRecord } from '../../core/json.ts'
import { matchHostsByAlias } from '../../core/power/outlet-conflicts.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import type { AnyRule } from '../../core/support/field-rules.ts'
import { INPUT_FIELDS, STATE_FIELDS } from '../../core/support/state-fields.ts'
import { loadConfiguration } from '../configuration/load.ts'
import { REGISTRIES } from '../registry.ts'
import { buildSupportFile, EVENT_FIELDS, MESSAGE_FIELDS, type SupportSources } from './support-file.ts'

/** Every planted value contains one of these. */
const MARKS = /zzmark|203\.0\.113|de:ad:be|fd77|987654321|green|4711|48\.858/i
const PLANTED = [
  'zzmark',
  'green',
  '4711',
  'Ian Green has the key, gate code 4711, position 48.85837',
  'web:green/qemu/4711 green/127.0.0.1 green',
  'The disk ZZMARK1234 of Zzmärk’s PC failed, see https://a:zzmark@power.net/on?id=987654321.',
  '203.0.113.9:8006 [fd77::1] DE:AD:BE:EF:00:01 zzmark@power.net 987654321',
]

afterEach(() => void vi.unstubAllEnvs())

async function exportText(
  sources: Partial<SupportSources>,
  recording?: object,
  kind = 'action',
  withSentences = false,
): Promise<string> {
  const list = async () => (recording === undefined ? [] : [{ name: '', number: 1, wallMs: 1, kind }])
  const all = { recordings: { list, read: async () => recording }, events: [], ...sources } as SupportSources
  return String(await buildSupportFile(all, { sinceMs: 0, untilMs: 2, withSentences }))
}

/** Builds a value that has the planted text in every field and key that may hold text, and in an unlisted field. */
function plantByRule(rule: AnyRule, planted: string): unknown {
  if (rule === 'keep' || rule === 'code') return 1
  if (typeof rule === 'function') return plantByRule(rule(planted), planted)
  if (Array.isArray(rule)) return { [rule[1] === 'code' ? 'own' : planted]: plantByRule(rule[0], planted) }
  if (!isRecord(rule)) return planted
  const fields = Object.entries(rule).map(([key, each]) => {
    const value = plantByRule(each as AnyRule, planted)
    return [key, key === 'hosts' && isRecord(each) ? [value] : value]
  })
  return { ...Object.fromEntries(fields), unlisted: planted, unlistedNumber: 987654321 }
}

/** Lists every setting of the configuration, which includes those of all channels, heartbeats and drivers. */
function listSettings(schema: unknown = configurationJsonSchema(REGISTRIES)): [key: string, schema: unknown][] {
  if (typeof schema !== 'object' || schema === null) return []
  const nested = Object.values(schema).flatMap((part) => listSettings(part ?? null))
  return [...Object.entries((schema as JsonSchema).properties ?? {}), ...nested]
}

/** Reports whether the owner chooses the keys of a setting, as with HTTP headers. */
function hasFreeKeys(schema: unknown): boolean {
  if (!isRecord(schema)) return false
  return isRecord(schema.additionalProperties) || [schema.items, schema.anyOf, schema.oneOf].flat().some(hasFreeKeys)
}

/** Reports whether a setting accepts other strings than a few fixed words. */
function acceptsText(schema: unknown): boolean {
  if (!isRecord(schema) || 'enum' in schema || 'const' in schema) return false
  return [schema.type].flat().includes('string') || [schema.items, schema.anyOf, schema.oneOf].flat().some(acceptsText)
}

/** Returns a valid configuration with every channel, heartbeat, power driver and probe, and a mark in each name. */
function configureEverything() {
  const configure = (typeKey: string, registry: object, examples: typeof CHANNELS) =>
    Object.keys(registry).map((type) => ({
      name: `zzmark-${typeKey}-${type}`,
      [typeKey]: type,
      ...examples[type]?.[0],
    }))
  const token = { id: 'zzmark@pve!zzmark', secret: key }
  const text = JSON.stringify({
    hosts: [
      {
        name: 'zzmark1',
        address: '203.0.113.1',
        probes: ['icmp', 'https', { http: { path: '/zzmark' } }, { tcp: { port: 22, banner: 'zzmark' } }],
        power: [{ device: 'zzmark-driver-kasa', outlet: 0 }],
      },
    ],
    references: [{ name: 'zzmark2', address: 'fd77::1' }],
    channels: [...configure('type', REGISTRIES.channels, CHANNELS), { name: 'zzmark3', type: 'url', url }],
    heartbeats: configure('type', REGISTRIES.heartbeats, HEARTBEATS),
    powerDevices: configure('driver', REGISTRIES.drivers, DEVICES),
    proxmox: [{ token, endpoints: [{ url: 'https://api.test:8006' }] }],
    pbs: [{ token, url: 'https://pbs.test' }],
    ups: {
      units: [{ name: 'zzmark4', server: 'upsd.test' }],
      hosts: [{ host: 'zzmark1', units: ['zzmark4'], mac: 'de:ad:be:ef:00:01' }],
    },
    thresholds: { overrides: [{ node: 'zzmark1', ssdWear: 50 }] },
    pair: { name: 'zzmark5', endpoints: ['http://etcd.test:2379'] },
  })
  vi.stubEnv('KEY', 'zzmark')
  vi.stubEnv('URL', 'ntfy://zzmark:zzmark@zzmark.net/zzmark')
  const marked = text.replaceAll('.test', '.zzmark.net').replace('switch.pve1', 'switch.zzmark')
  const loaded = loadConfiguration({ file: '/etc/zzmark.yaml', text: marked, env: {} })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.configuration
}

test.each(PLANTED)('no field of the state exports %s', async (planted) => {
  const state = plantByRule(STATE_FIELDS, planted)
  const text = await exportText({}, { at: { ...NOON, bootId: planted }, state })
  expect(JSON.parse(text).decisions[0].state.policy.hosts[0].name).toBeTypeOf('string')
  expect(text).not.toMatch(MARKS)
  expect(text).not.toContain('unlisted')
})

test.each(Object.entries(INPUT_FIELDS))('no field of the input %s exports a planted value', async (kind, rule) => {
  for (const planted of PLANTED) {
    const rows = [{ collection: 'hosts', key: planted, value: { host: planted, unlisted: planted } }]
    const input = { ...(plantByRule(rule, planted) as object), kind, rows, changes: rows }
    const text = await exportText({}, { at: NOON, input })
    expect(JSON.parse(text).decisions[0].input?.kind).toBe(rule === 'omit' ? undefined : kind)
    expect(text).not.toMatch(MARKS)
  }
})

test.each(PLANTED)('no event or message exports %s', async (planted) => {
  const event = plantByRule(EVENT_FIELDS, planted)
  const message = plantByRule(MESSAGE_FIELDS, planted) as object
  const text = await exportText({ events: [event] as never }, message, 'message')
  expect(JSON.parse(text)).toMatchObject({ events: [{ id: 1 }], messages: [{ title: expect.any(String) }] })
  expect(text).not.toMatch(MARKS)
})

test('no setting of any section, channel or driver exports a planted value or reads a secret', async () => {
  const reveal = vi.spyOn(Secret.prototype, 'reveal')
  const keys = [
    ...new Set(listSettings().flatMap(([key, schema]) => (acceptsText(schema) ? key : []))),
    'password',
    'token',
    'unlisted',
  ]
  expect(keys).toEqual(expect.arrayContaining(['chats', 'entity', 'address']))
  const values = [...PLANTED, new Secret({ file: '/zzmark' }), new InMemorySecret('zzmark')]
  const settings = [
    ...values.map((value) => Object.fromEntries(keys.map((key) => [key, value]))),
    { chats: [987654321] },
    Object.fromEntries(listSettings().flatMap(([key, schema]) => (hasFreeKeys(schema) ? [[key, { zzmark: 1 }]] : []))),
  ]
  const channels = settings.map((each) => ({ name: 'zzmark', type: 'telegram', settings: each }))
  const text = await exportText({ configuration: { alerting: { channels, heartbeats: [] } } as never })
  expect(text).not.toMatch(MARKS)
  expect(JSON.parse(text).configuration[0].alerting.channels[0]).toMatchObject({
    name: 'channel-1',
    type: 'telegram',
    settings: { password: '(hidden)', token: '(hidden)', address: 'channel-1' },
  })
  expect(reveal).not.toHaveBeenCalled()
})

test('a configuration with every channel, heartbeat, driver and probe exports their types and no planted value', async () => {
  const configuration = configureEverything()
  const state = initialState(EMPTY_SNAPSHOT, toPolicy(configuration), NOON)
  const text = await exportText({ configuration, current: { at: NOON, state } })
  expect(text).not.toMatch(MARKS)
  for (const type of [REGISTRIES.channels, REGISTRIES.heartbeats].flatMap(Object.keys))
    expect(text).toContain(`"type":"${type}"`)
  for (const driver of Object.keys(REGISTRIES.drivers)) expect(text).toContain(`"driver":"${driver}"`)
  expect(JSON.parse(text).configuration[0]).toMatchObject({
    recovery: { cycleSpacingMs: configuration.recovery.cycleSpacingMs },
    thresholds: { ssdWear: configuration.thresholds?.ssdWear ?? Number.NaN },
  })
})

test('the reason for an order is hidden, and the names in it are replaced if sentences are asked for', async () => {
  const order = { order: 'pause', target: '*', by: 'web:grace', reason: 'Grace has the key' }
  const exportOrder = async (withSentences: boolean) => {
    const file = JSON.parse(await exportText({}, { input: { kind: 'operator', order } }, 'action', withSentences))
    expect(file.hasSentences).toBe(withSentences)
    return file.decisions[0].input.order
  }
  expect(await exportOrder(false)).toEqual({ ...order, by: 'web:user-1', reason: '(hidden)' })
  expect(await exportOrder(true)).toEqual({ ...order, by: 'web:user-1', reason: 'user-1 has the key' })
})

const APPLICATION = { id: '3000', protocol: 'http', port: 3000, path: '/', origin: 'added' }
const withApplication = (record: object) => ({ guestApplications: { 'home/lxc/130': record } })
const TITLED = withApplication({ applications: [APPLICATION], titleNames: { 3000: 'Family Diary' } })
const NAMED = withApplication({ applications: [{ ...APPLICATION, name: 'Family Diary' }] })
const CONFIGURED = `
hosts: [{ name: pve1, address: 192.0.2.1 }]
proxmox: [{ endpoints: [{ url: 'https://192.0.2.1:8006' }], token: { id: 'a@pve!b', secret: { env: T } } }]
applications: { guests: [{ vmid: 130, checks: [{ port: 3000, name: Family Diary }] }] }`

test.each<[string, object, object?]>([
  ['its page’s title', { current: { state: TITLED } }],
  ['an earlier title', { current: { state: withApplication({ formerTitleNames: ['Family Diary'] }) } }],
  ['the owner’s choice', { current: { state: NAMED } }],
  ['the state of a stopped watchdog', { snapshot: TITLED }],
  ['a recorded decision', {}, { state: NAMED }],
  ['the configuration', loadConfiguration({ file: 'config.yaml', text: CONFIGURED, env: {} })],
])('the name that an application has from %s is replaced in sentences', async (_, sources, recording) => {
  const events = [{ id: 1, sentence: 'Family Diary (port 3000) is down.' }]
  const text = await exportText({ ...sources, events: events as never }, recording, 'action', true)
  expect(JSON.parse(text).events[0].sentence).toBe('application-1 (port 3000) is down.')
  expect(text).not.toContain('Diary')
})

test('the guest’s ID and the port in the alert of an application are kept, also in sentences', async () => {
  const alerts = { 'PveApplicationDown/home/130/3000': { subject: 'home/130/3000' } }
  const sources = { current: { state: { alerts } }, events: [{ id: 1, sentence: 'Port 3000 of 130 is closed.' }] }
  const { current, events } = JSON.parse(await exportText(sources as never, undefined, 'action', true))
  expect(current[0].state.alerts).toEqual({ 'PveApplicationDown/name-1/130/3000': { subject: 'name-1/130/3000' } })
  expect(events[0].sentence).toBe('Port 3000 of 130 is closed.')
})

test('a number or an object in the place of a name is not exported', async () => {
  const events = [{ id: 1, host: 4711, sentence: { green: 4711 }, facts: 4711 }]
  expect(await exportText({ events: events as never })).not.toMatch(MARKS)
})

test('the codes that decisions read survive beside names that are the same words', async () => {
  const buildState = (host: string, cluster: string, storage: string) => ({
    policy: { hosts: [{ name: host, cluster }] },
    feeds: { feeds: { peers: { [cluster]: { storageTroubleCauses: ['PG_AVAILABILITY', storage] } } } },
    alerts: { [`PveGuestDown/${cluster}/qemu/100`]: { name: 'PveGuestDown' } },
    learnedTimes: { [`node:${host}`]: {} },
    updateRuns: { 'update-3': { lastAction: { key: JSON.stringify({ do: 'sync', host }) } } },
  })
  const { decisions } = JSON.parse(await exportText({}, { state: buildState('node', 'feeds', 'sync') }))
  expect(decisions[0].state).toEqual(buildState('host-1', 'cluster-1', 'storage-1'))
})

test('the pseudonym of an outlet refers to the same hosts as its name', async () => {
  const policy = { hosts: [{ name: 'pve1' }, { name: 'pve2.home.lan' }] }
  const pins = { strip: { device: 'strip', aliases: { 0: 'Green’s Proxmox 02', 1: 'pve1', 2: 'pve10' } } }
  const { state } = JSON.parse(await exportText({}, { state: { policy, pins } })).decisions[0]
  const aliases = Object.values<string>(state.pins['name-1'].aliases)
  expect(aliases.map((alias) => matchHostsByAlias(state.policy, alias))).toEqual([['host-2'], ['host-1'], []])
  expect(aliases.join()).not.toMatch(MARKS)
})

test('a host has one pseudonym in the state, the events and the journals', async () => {
  const text = await exportText(
    {
      current: { at: NOON, state: powerCyclingState() },
      events: [{ id: 1, at: NOON, code: 'host-down', severity: 'info', host: 'pve2', sentence: 'pve2 is down.' }],
      journals: [{ node: 'pve2', lines: ['pve2 kernel: e1000e hang'] }],
    },
    undefined,
    'action',
    true,
  )
  const { current, events, journals } = JSON.parse(text)
  const { host } = events[0]
  expect(events[0].sentence).toBe(`${host} is down.`)
  expect(current[0].state.liveHosts[host]).toMatchObject({ host, verdict: 'down' })
  expect(journals).toEqual([{ node: host, lines: [`${host} kernel: e1000e hang`] }])
  expect(text).not.toContain('pve2')
})
