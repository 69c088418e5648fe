import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { query, unpackReleasedState } from '../../../test/support/store/released-states.ts'
import { openOrFail, sampleBreadcrumb, timestampAt } from '../../../test/support/store/samples.ts'
import { concealName } from '../../io/dns/concealed-names.ts'
import { computeCommandId } from '../../io/process/command-secrets.ts'
import { openBreadcrumbFolder } from '../breadcrumbs.ts'
import { openOffline } from '../offline.ts'
import { replaceOldDeviceIds } from './secrets.ts'

const WORDS = ['/usr/local/bin/outlet', '--password', 'hunter2 "x"', 'it\\s']
const FORMER = `command ${JSON.stringify(WORDS)}`
const NEW = computeCommandId(WORDS)
const USER_KEY = 'umadeupkey7q2xk9w4hz5c8v3n6b1r'

/** Lists the files of a state directory that contain a text, bypassing SQLite. */
function listFilesWith(directory: string, text: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && readFileSync(join(entry.parentPath, entry.name), 'latin1').includes(text))
    .map(({ name }) => name)
}

function putRow(file: string, collection: string, key: string, row: object): void {
  query(file, 'insert or replace into entity values (?, ?, ?)', collection, key, JSON.stringify(row))
}

test('a command device with an old ID stays pinned, and its arguments are gone from all files, also from the copy', () => {
  const { directory, file } = unpackReleasedState('schema-3-3772619', 'updating')
  const pin = { device: 'shed', deviceId: FORMER, model: 'command', at: timestampAt(0), aliases: {} }
  putRow(file, 'pins', 'shed', pin)
  query(file, 'update event set sentence = ? where id = 1', `shed is command with id ${FORMER}: pinned.`)
  query(file, 'update incident set annotations = ? where id = 1', JSON.stringify({ summary: `It is not ${FORMER}.` }))
  // Deleted content remains in the free pages of the file.
  putRow(file, 'pins', 'old', { ...pin, model: FORMER.repeat(200) })
  query(file, "delete from entity where key = 'old'")
  openBreadcrumbFolder(directory).put(sampleBreadcrumb({ device: 'shed', deviceId: FORMER }))
  expect(listFilesWith(directory, 'hunter2')).toHaveLength(2)

  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  expect(store.load().pins.shed?.deviceId).toBe(NEW)
  expect(openBreadcrumbFolder(directory).list().breadcrumbs[0]?.deviceId).toBe(NEW)
  expect(listFilesWith(directory, 'hunter2')).toEqual([])
  expect(listFilesWith(directory, `with id ${NEW}: pinned.`).sort()).toEqual(['state.schema-3.sqlite', 'state.sqlite'])
})

test.each([
  [`is ${FORMER}, not ${FORMER}.`, `is ${NEW}, not ${NEW}.`],
  [JSON.stringify({ a: [JSON.stringify({ b: FORMER })] }), JSON.stringify({ a: [JSON.stringify({ b: NEW })] })],
  [`shed is ${FORMER.slice(0, 50)}…`, 'shed is a command'],
  [`shed is ${FORMER.replaceAll('"', '&quot;')}`, 'shed is a command'],
  ['fence_x ip=admin:hunter2@10.0.0.5 port=1 is gone', 'fence_x ip=10.0.0.5 port=1 is gone'],
  ['fence_x ip=http://admin:hunter2@10.0.0.5/a?t=hunter2', 'fence_x ip=http://10.0.0.5/a'],
  ['fence_ipmilan ip=10.0.0.5', 'fence_ipmilan ip=10.0.0.5'],
  ['{"a": 1.50, "b": "command [1]"', '{"a": 1.50, "b": "command [1]"'],
])('the old ID in %j is replaced, giving %j', (text, renewed) => {
  expect(replaceOldDeviceIds(text)).toBe(renewed)
})

/** Stores dependency maps in turn, as version 0.3.0 did. A large one leaves free pages behind when it is replaced. */
function storeMaps(...channelCounts: number[]): string {
  const { directory, file } = unpackReleasedState('schema-4-80be8b0', 'updating')
  const rest = { addresses: [], providers: [], unknownHosts: [] }
  const channel = { kind: 'channel', name: 'phone', hostNames: [USER_KEY], ...rest }
  const device = { kind: 'power-device', name: 'strip', hostNames: ['strip.lan'], ...rest }
  for (const length of channelCounts) {
    const services = [device, ...Array.from({ length }, () => channel)]
    putRow(file, 'dependencies', 'site', { key: 'site', services, subnets: [], hostAddresses: {} })
  }
  expect(listFilesWith(directory, USER_KEY)).toEqual(['state.sqlite'])
  return directory
}

test('a key that was stored as a host name is gone from every file after a start, and the map stays usable', () => {
  const directory = storeMaps(200, 1)
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  expect(listFilesWith(directory, USER_KEY)).toEqual([])
  const hostNames = store.load().dependencies.site?.services.map((service) => service.hostNames)
  expect(hostNames).toEqual([['strip.lan'], [concealName('channel', USER_KEY)]])
})

test('an export or a backup before the first start does not contain a key that was stored as a host name', async () => {
  const directory = storeMaps(200)
  const opened = openOffline(directory)
  if (!opened.ok) throw new Error(opened.sentence)
  onTestFinished(() => opened.state.close())
  expect(JSON.stringify(opened.state.load())).toContain('strip.lan')
  expect(JSON.stringify(opened.state.load())).not.toContain(USER_KEY)
  expect(await opened.state.backup(join(directory, 'copy.sqlite'))).toMatchObject({ ok: true })
  expect(listFilesWith(directory, USER_KEY)).toEqual(['state.sqlite'])
})

test('neither the migration’s copy nor a backup contains the key of a channel that was removed earlier', async () => {
  const directory = storeMaps(200, 0)
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  expect(await store.backup(join(directory, 'copy.sqlite'))).toMatchObject({ ok: true })
  expect(listFilesWith(directory, USER_KEY).filter((name) => !name.startsWith('state.sqlite'))).toEqual([])
})
