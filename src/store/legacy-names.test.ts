import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createStoreTempDirectory, openOrFail, removeDirectory } from '../../test/support/store/samples.ts'
import type { Change } from '../core/state/types.ts'
import { concealName } from '../io/dns/concealed-names.ts'
import { openOffline } from './offline.ts'

const USER_KEY = 'umadeupkey7q2xk9w4hz5c8v3n6b1r'

/** A dependency map as version 0.3.0 stored it. It is large enough to leave free pages behind when it is replaced. */
function legacyMap(channelHost: string, count = 200): Change {
  const rest = { addresses: [], providers: [], unknownHosts: [] }
  const channel = { kind: 'channel', name: 'phone', hostNames: [channelHost], ...rest } as const
  const device = { kind: 'power-device', name: 'strip', hostNames: ['strip.lan'], ...rest } as const
  const services = [device, ...Array.from({ length: count }, () => channel)]
  return { collection: 'dependencies', key: 'site', value: { key: 'site', services, subnets: [], hostAddresses: {} } }
}

function storeInTurn(...changes: Change[]): string {
  const directory = createStoreTempDirectory()
  onTestFinished(() => removeDirectory(directory))
  const store = openOrFail(directory)
  for (const change of changes) expect(store.commit([change], [])).toMatchObject({ ok: true })
  store.close()
  expect(listFilesWithKey(directory)).toEqual(['state.sqlite'])
  return directory
}

const listFilesWithKey = (directory: string) =>
  readdirSync(directory).filter((file) => readFileSync(join(directory, file), 'latin1').includes(USER_KEY))

test('a key that was stored as a host name is gone from every file after a start, and the map stays usable', () => {
  const directory = storeInTurn(legacyMap(USER_KEY), legacyMap(USER_KEY, 1))
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  expect(listFilesWithKey(directory)).toEqual([])
  const hostNames = store.load().dependencies.site?.services.map((service) => service.hostNames)
  expect(hostNames).toEqual([['strip.lan'], [concealName('channel', USER_KEY)]])
})

test('an export or a backup before the first start does not contain a key that was stored as a host name', async () => {
  const directory = storeInTurn(legacyMap(USER_KEY))
  const opened = openOffline(directory)
  if (!opened.ok) throw new Error(opened.sentence)
  onTestFinished(() => opened.state.close())
  expect(JSON.stringify(opened.state.load())).toContain('strip.lan')
  expect(JSON.stringify(opened.state.load())).not.toContain(USER_KEY)
  expect(await opened.state.backup(join(directory, 'copy.sqlite'))).toMatchObject({ ok: true })
  expect(listFilesWithKey(directory)).toEqual(['state.sqlite'])
})

test('a backup does not contain the key of a channel that was removed earlier', async () => {
  const directory = storeInTurn(legacyMap(USER_KEY), legacyMap('', 0))
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  expect(await store.backup(join(directory, 'copy.sqlite'))).toMatchObject({ ok: true })
  expect(listFilesWithKey(directory)).not.toContain('copy.sqlite')
})
