import { expect, test, vi } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { powerCyclingState } from '../../../test/faces/situation.ts'
import { configurationJsonSchema, type JsonSchema } from '../../config/json-schema.ts'
import { InMemorySecret, Secret } from '../../config/secret.ts'
import { isRecord } from '../../core/json.ts'
import type { AnyRule } from '../../core/support/field-rules.ts'
import { STATE_FIELDS } from '../../core/support/state-fields.ts'
import { REGISTRIES } from '../registry.ts'
import { buildSupportFile, type SupportSources } from './support-file.ts'

/** Every planted value contains one of these. */
const MARKS = /zzmark|203\.0\.113|de:ad:be|fd77|987654321/i
const PLANTED = [
  'zzmark',
  'The disk ZZMARK1234 of Zzmärk’s PC failed, see https://a:zzmark@power.net/on?id=987654321.',
  '203.0.113.9:8006 [fd77::1] DE:AD:BE:EF:00:01 zzmark@power.net 987654321',
]

async function exportText(sources: Partial<SupportSources>, recording?: object, kind = 'action'): Promise<string> {
  const list = async () => (recording === undefined ? [] : [{ name: '', number: 1, wallMs: 1, kind }])
  const all = { recordings: { list, read: async () => recording }, events: [], ...sources } as SupportSources
  return String(await buildSupportFile(all, { sinceMs: 0, untilMs: 2 }))
}

/** Builds a value that has the planted text in every field and key that may hold text, and in an unlisted field. */
function plantByRule(rule: AnyRule, planted: string): unknown {
  if (rule === 'keep' || rule === 'code') return 1
  if (Array.isArray(rule)) return { [planted]: plantByRule(rule[0], planted) }
  if (!isRecord(rule)) return planted
  const fields = Object.entries(rule).map(([key, each]) => [key, plantByRule(each as AnyRule, planted)])
  return { ...Object.fromEntries(fields), unlisted: planted, unlistedNumber: 987654321 }
}

/** Lists every key of the configuration, which includes those of all channels, heartbeats and drivers. */
function listKeys(schema: unknown): string[] {
  if (typeof schema !== 'object' || schema === null) return []
  return [...Object.keys((schema as JsonSchema).properties ?? {}), ...Object.values(schema).flatMap(listKeys)]
}

test.each(PLANTED)('no field of the state exports %s', async (planted) => {
  const state = plantByRule(STATE_FIELDS, planted)
  const input = { kind: 'operator', order: { by: planted, reason: planted, unlisted: planted } }
  const text = await exportText({}, { at: { ...NOON, bootId: planted }, state, input })
  expect(JSON.parse(text).decisions[0].state.policy.hosts.name).toBeTypeOf('string')
  expect(text).not.toMatch(MARKS)
  expect(text).not.toContain('unlisted')
})

test.each(PLANTED)('no event or message exports %s', async (planted) => {
  const texts = (...keys: string[]) => Object.fromEntries(keys.map((key) => [key, planted]))
  const event = { id: 1, ...texts('host', 'device', 'outlet', 'guest', 'sentence'), facts: { basis: [planted] } }
  const message = { ...texts('channel', 'title'), lines: [planted] }
  const text = await exportText({ events: [event] as never }, message, 'message')
  expect(JSON.parse(text)).toMatchObject({ events: [{ id: 1 }], messages: [{ title: expect.any(String) }] })
  expect(text).not.toMatch(MARKS)
})

test('no setting of any section, channel or driver exports a planted value or reads a secret', async () => {
  const reveal = vi.spyOn(Secret.prototype, 'reveal')
  const keys = [...new Set(listKeys(configurationJsonSchema(REGISTRIES)))]
  expect(keys).toEqual(expect.arrayContaining(['chats', 'pingKey', 'entity', 'password']))
  const values = [...PLANTED, new Secret({ file: '/zzmark' }), new InMemorySecret('zzmark'), { zzmark: 'zzmark' }]
  const settings = [
    ...values.map((value) => Object.fromEntries(keys.map((key) => [key, value]))),
    { chats: [987654321] },
  ]
  const channels = settings.map((each) => ({ name: 'zzmark', type: 'telegram', settings: each }))
  const text = await exportText({ configuration: { alerting: { channels, heartbeats: [] } } as never })
  expect(text).not.toMatch(MARKS)
  expect(JSON.parse(text).configuration[0].alerting.channels[0]).toMatchObject({
    name: 'channel-1',
    type: 'telegram',
    settings: { password: '(set)', token: '(set)', address: 'channel-1' },
  })
  expect(reveal).not.toHaveBeenCalled()
})

test('a host has one pseudonym in the state, the events and the journals', async () => {
  const text = await exportText({
    current: { at: NOON, state: powerCyclingState() },
    events: [{ id: 1, at: NOON, code: 'host-down', severity: 'info', host: 'pve2', sentence: 'pve2 is down.' }],
    journals: [{ node: 'pve2', lines: ['pve2 kernel: e1000e hang'] }],
  })
  const { current, events, journals } = JSON.parse(text)
  const { host } = events[0]
  expect(events[0].sentence).toBe(`${host} is down.`)
  expect(current[0].state.liveHosts[host]).toMatchObject({ host, verdict: 'down' })
  expect(journals).toEqual([{ node: host, lines: [`${host} kernel: e1000e hang`] }])
  expect(text).not.toContain('pve2')
})
