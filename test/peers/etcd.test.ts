import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { type EtcdSettings, EtcdStore } from '../../src/clients/etcd/etcd-store.ts'
import { MAX_RESPONSE_BYTES } from '../../src/clients/etcd/gateway.ts'
import { InMemorySecret } from '../../src/config/secret.ts'
import { nextBatch } from '../../src/core/pair/rows.ts'
import { EtcdModel } from '../sim/pair/etcd-model.ts'
import { selfSigned } from '../sockets/certificate.ts'
import { reserveSubnet } from '../support/lab/network.ts'
import { Etcd } from './etcd.ts'
import { missingPeers } from './find-peer.ts'

const reason = missingPeers('etcd', 'etcdctl')
if (reason !== undefined) console.warn(`skipped: the real etcd: ${reason}`)

let stores = 0
function storeAt(url: string, more: Partial<EtcdSettings> = {}): EtcdStore {
  stores += 1
  const store = new EtcdStore({
    endpoints: [url],
    prefix: `/test${stores}`,
    leaseMs: 300_000,
    timeoutMs: 60_000,
    ...more,
  })
  onTestFinished(() => store.close())
  return store
}

async function ownEtcd(...flags: string[]): Promise<Etcd> {
  const etcd = await Etcd.open(flags)
  onTestFinished(() => etcd.close())
  return etcd
}

type Store = EtcdStore | EtcdModel
const put = async (store: Store, key: string, text?: string) => store.write({ expect: {}, put: [[key, text]] })
const says = (words: RegExp) => ({ ok: false, sentence: expect.stringMatching(words) })

async function all(store: Store) {
  const read = await store.read(['a/', 'b/'])
  return read.ok ? Object.fromEntries(read.entries) : read
}

async function leaseOf(store: Store): Promise<string> {
  const granted = await store.grant()
  if (!granted.ok) throw new Error(granted.sentence)
  return granted.lease
}

describe.skipIf(reason)('the real etcd', () => {
  let etcd: Etcd
  beforeAll(async () => {
    etcd = await Etcd.open()
  })
  afterAll(() => etcd.close())

  test.each(['etcd', 'the model of the simulation'])('%s fulfills the contract of the shared store', async (which) => {
    const store = which === 'etcd' ? storeAt(etcd.url) : new EtcdModel(() => 0)
    const lease = await leaseOf(store)
    const campaign = { expect: { 'a/key': undefined }, put: [['a/key', 'grün']], lease } as const
    expect(await store.write(campaign)).toMatchObject({ isWritten: true })
    expect(await store.write(campaign)).toEqual({ ok: true, isWritten: false, found: new Map([['a/key', 'grün']]) })
    const guarded = {
      expect: { 'a/key': 'grün' },
      put: [
        ['b/1', 'one'],
        ['b/2', 'two'],
      ],
    } as const
    expect(await store.write(guarded)).toMatchObject({ isWritten: true })
    expect(await all(store)).toEqual({ 'a/key': 'grün', 'b/1': 'one', 'b/2': 'two' })
    expect(await store.renew(lease)).toEqual({ ok: true, isAlive: true })
    expect([await store.revoke(lease), await store.revoke(lease)]).toEqual([{ ok: true }, { ok: true }])
    expect(await store.renew(lease)).toEqual({ ok: true, isAlive: false })
    expect(await store.write(guarded)).toEqual({ ok: true, isWritten: false, found: new Map() })
    expect(await store.write(campaign)).toMatchObject({ code: 'no-lease' })
    const many = Array.from({ length: 129 }, (_, at) => [`b/${at}`, 'x'] as const)
    expect(await store.write({ expect: {}, put: many })).toMatchObject({ code: 'too-large' })
    await all(store)
    await put(store, 'b/1')
    await put(store, 'b/3', 'three')
    expect(await all(store)).toEqual({ 'b/2': 'two', 'b/3': 'three' })
  })

  test('many or large rows are written in batches that etcd accepts, with power operations last', async () => {
    const store = storeAt(etcd.url)
    const waiting = new Map([['state/operations/1', '{}']])
    for (let at = 0; at < 300; at += 1) waiting.set(`state/hosts/${at}`, '€'.repeat(at < 8 ? 99_000 : 1))
    while (waiting.size > 0) {
      expect(waiting.has('state/operations/1')).toBe(true)
      const batch = nextBatch(waiting)
      expect(await store.write({ expect: {}, put: batch })).toMatchObject({ isWritten: true })
      for (const [key] of batch) waiting.delete(key)
    }
    expect(await store.read(['state/'])).toHaveProperty('entries.size', 301)
    expect(await put(store, 'a/huge', 'x'.repeat(1_600_000))).toMatchObject(says(/--max-request-bytes/))
  })

  test('keys of other programs are not read, and their compaction does no harm', async () => {
    const store = storeAt(etcd.url, { prefix: '/shared' })
    await put(store, 'a/1', 'ours')
    await all(store)
    await etcd.ctl('put', '/shared2/a/1', 'theirs')
    const { header } = JSON.parse(await etcd.ctl('put', '/shared/a0', 'theirs', '-w', 'json'))
    await etcd.ctl('compact', `${header.revision}`)
    expect(await all(store)).toEqual({ 'a/1': 'ours' })
  })

  test('dead or hung etcd members are reported and skipped', async () => {
    const hung = await ownEtcd()
    hung.signal('SIGSTOP')
    const endpoints = [hung.url.replace(/\d+$/, '1'), hung.url]
    const stranded = storeAt('', { endpoints, timeoutMs: 1_000 })
    // On a busy machine, the first connection can arrive before the signal has stopped etcd.
    await expect.poll(() => all(stranded)).toMatchObject(says(/:1: .*:23790: No response within 1 s/))
    const store = storeAt('', { endpoints: [...endpoints, etcd.url], timeoutMs: 1_000 })
    await expect.poll(() => all(store)).toEqual({})
  })

  test('after an etcd restore the older values are read instead of cached ones', async () => {
    const store = storeAt(etcd.url)
    await put(store, 'a/1', 'old')
    const restore = await etcd.backUp()
    await put(store, 'a/1', 'new')
    expect(await all(store)).toEqual({ 'a/1': 'new' })
    await restore()
    await expect.poll(() => all(store)).toEqual({ 'a/1': 'old' })
  })

  test('an etcd login is used and renewed, and a wrong, missing or read-only one is reported', async () => {
    const guarded = await ownEtcd('--bcrypt-cost=4')
    const as = (username: string, password = 'sesame') =>
      storeAt(guarded.url, { prefix: '/ours', login: { username, password: new InMemorySecret(password) } })
    expect(await all(as('readwrite'))).toMatchObject(says(/etcdctl auth enable/))
    await guarded.ctl('user', 'add', 'root:sesame')
    for (const name of ['readwrite', 'read']) {
      await guarded.ctl('user', 'add', `${name}:sesame`)
      await guarded.ctl('role', 'add', name)
      await guarded.ctl('role', 'grant-permission', name, '--prefix', name, '/ours/')
      await guarded.ctl('user', 'grant-role', name, name)
    }
    await guarded.ctl('auth', 'enable')
    const store = as('readwrite')
    const lease = await leaseOf(store)
    expect(await put(store, 'a/1', 'x')).toMatchObject({ isWritten: true })
    await guarded.kill()
    await guarded.start()
    await expect.poll(() => store.renew(lease)).toEqual({ ok: true, isAlive: true })
    expect([await all(store), await all(as('read'))]).toEqual([{ 'a/1': 'x' }, { 'a/1': 'x' }])
    expect(await put(as('read'), 'a/1', 'y')).toMatchObject(says(/Grant the user `readwrite`/))
    expect(await all(as('read', 'barley'))).toMatchObject(
      says(/^etcd rejected the user name or password in `pair.login`.$/),
    )
    expect(await all(storeAt(guarded.url))).toMatchObject(says(/etcd requires authentication/))
  })

  test('expired certificates are reported, and renewed ones need no restart', async () => {
    const address = `${await reserveSubnet()}.1`
    const folder = mkdtempSync(join(tmpdir(), 'watchdog-tls-'))
    const [ca, server, client] = [join(folder, 'ca'), join(folder, 'server'), join(folder, 'client')]
    const [valid, expired] = [selfSigned('valid', address), selfSigned('expired', address, 'ec', Date.UTC(2020, 0, 1))]
    const install = (file: string, { cert, key }: typeof valid) => writeFileSync(file, cert + key)
    writeFileSync(ca, valid.cert + expired.cert)
    install(server, valid)
    const flags = [`--cert-file=${server}`, `--key-file=${server}`, `--trusted-ca-file=${ca}`, '--client-cert-auth']
    const secure = new Etcd(address, { scheme: 'https', flags })
    onTestFinished(() => secure.close().then(() => rmSync(folder, { recursive: true })))
    await secure.start()
    const store = storeAt(secure.url, { tls: { caFile: ca, certificateFile: client, keyFile: client } })
    expect(await all(store)).toMatchObject(says(/ENOENT.*client/))
    install(client, expired)
    expect(await all(store)).toMatchObject(says(/client expired on 2020-01-02/))
    install(client, valid)
    await expect.poll(() => all(store)).toEqual({})
    expect(await all(storeAt(secure.url))).toMatchObject(says(/SELF_SIGNED.*Check `pair.tls`/))
    await expect.poll(() => all(storeAt(secure.url, { tls: { caFile: ca } }))).toMatchObject({ code: 'tls' })
    await secure.kill()
    install(server, expired)
    await secure.start()
    expect(await all(store)).toMatchObject(says(/server’s certificate has expired/))
  })
})

test.each([
  ['a web page', () => '<html>', /not an etcd JSON gateway/],
  ['a response with missing fields', () => '{"header":{}}', /response from etcd is incomplete/],
  ['an endless response', () => Buffer.alloc(MAX_RESPONSE_BYTES + 1), /larger than/],
])('%s is not mistaken for an empty etcd', async (_, body, words) => {
  const server = createServer((_request, response) => response.end(body())).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  expect(await all(storeAt(`http://127.0.0.1:${(server.address() as AddressInfo).port}`))).toMatchObject(says(words))
})
