import { expect, it, onTestFinished, vi } from 'vitest'
import { neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { InMemorySecret, Secret } from '../../../config/secret.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import { NtfyEmulator, type NtfyOptions } from '../../../lab/servers/channels/ntfy.ts'
import { generateTopic, type NtfySettings } from './driver.ts'
import { NtfyPressReader } from './presses.ts'

const KEY = '0123456789abcdef'.repeat(2)
const ANSWER_TOPIC = 's3cret-answers'

async function open(options: NtfyOptions = {}, settings: Partial<NtfySettings> = {}) {
  const ntfy = new NtfyEmulator({ burst: Number.POSITIVE_INFINITY, ...options })
  const server = await ChannelServer.open(ntfy)
  onTestFinished(() => server.stop())
  const reader = new NtfyPressReader(
    { server: server.url, topic: 'home', timeout: 60_000, ...settings },
    settings.answerTopic ?? ANSWER_TOPIC,
  )
  const post = (text = KEY) =>
    ntfy.reply({ method: 'POST', path: `/${ANSWER_TOPIC}`, query: new URLSearchParams(), headers: {}, text })
  const read = async () => {
    const result = await reader.read(neverAborted)
    if (!result.ok) throw new Error(result.sentence)
    return result.presses
  }
  return { ntfy, server, reader, post, read }
}

it('a read of ntfy waits for a new key, past other text and the presses that it has returned', async () => {
  const { server, post, read } = await open()
  post()
  const [first] = await read()
  post(`${KEY} and more`)
  server.watch(post)
  const presses = await read()
  expect(presses).toMatchObject([{ key: KEY }])
  expect(presses[0]?.id).not.toBe(first?.id)
})

it('the age of a press follows the clock of the ntfy server, and the old cache is not read', async () => {
  let nowMs = 0
  const { post, read } = await open({ now: () => nowMs })
  post()
  nowMs += 3_600_000
  post()
  nowMs += 301_000
  const presses = await read()
  expect(presses).toHaveLength(1)
  expect(presses[0]?.ageMs).toBeGreaterThan(301_000)
  expect(presses[0]?.ageMs).toBeLessThan(3_600_000)
})

it('ntfy is asked for the presses that a restart or a failure has missed, until a read finds no more', async () => {
  let nowMs = 0
  const { ntfy, server, reader, post, read } = await open({ now: () => nowMs })
  post()
  nowMs += 20 * 60_000
  expect(await read()).toHaveLength(1)
  server.mode = 'reset'
  expect(await reader.read(neverAborted)).toMatchObject({ ok: false })
  post()
  nowMs += 3 * 3_600_000
  server.mode = 'ok'
  expect((await read()).map(({ ageMs }) => Math.floor(ageMs / 3_600_000))).toEqual([3])
  ntfy.reply = () => ({ status: 200, body: '{"id":"o1","time":1,"event":"open"}\n' })
  await read()
  await read()
  expect(server.requests.slice(-3).map(({ query }) => query.get('since'))).toEqual(['720m', '720m', '6m'])
})

it('endless presses do not make the reads spend the allowance of the rings', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const { server, reader, post, read } = await open()
  server.watch(post)
  for (let count = 0; count < 6; count += 1) await read()
  expect(await reader.read(AbortSignal.timeout(200))).toMatchObject({ ok: false })
  expect(server.requests).toHaveLength(6)
  vi.advanceTimersByTime(30_000)
  expect(await read()).toHaveLength(1)
})

it('a stream of ntfy that ends without a press is not a failure', async () => {
  const { ntfy, read } = await open()
  ntfy.reply = () => ({ status: 200, body: '{"id":"o1","time":1,"event":"open"}\n' })
  expect(await read()).toEqual([])
})

it('a flood of text that hides the presses is reported, and hides them only for minutes', async () => {
  let nowMs = 0
  const { post, read } = await open({ now: () => nowMs })
  for (let count = 0; count < 100; count += 1) post('x'.repeat(4000))
  await expect(read()).rejects.toThrow('larger than')
  nowMs += 7 * 60_000
  post()
  expect(await read()).toHaveLength(1)
})

it.each(['ratelimit', 'error', 'not-found', 'reset', 'garbage'] as const)(
  'the ntfy fault %s fails a read, and proves no privacy',
  async (mode) => {
    const { server, reader } = await open()
    server.mode = mode
    const result = await reader.read(neverAborted)
    expect(result).toMatchObject(mode === 'ratelimit' ? { retryAfterMs: 60_000 } : { ok: false })
    expect(JSON.stringify(result)).not.toContain(ANSWER_TOPIC)
    expect(await reader.checkPrivacy(neverAborted)).toMatchObject({ ok: false, isUnknown: true })
  },
)

it('an unreadable topic proves no privacy', async () => {
  const { reader } = await open({}, { topic: new Secret({ env: 'NO_SUCH_NTFY_TOPIC' }) })
  expect(await reader.checkPrivacy(neverAborted)).toMatchObject({ ok: false, isUnknown: true })
})

it.each([
  ['is generated', true, {}, { topic: generateTopic(), answerTopic: generateTopic() }],
  ['is generated, but has an open answer topic,', false, {}, { topic: generateTopic(), answerTopic: 'answers' }],
  ['needs a login', true, { authorization: 'Bearer tk_1' }, { token: new InMemorySecret('tk_1') }],
  ['can be read without the login', false, {}, { token: new InMemorySecret('tk_1') }],
])('an ntfy topic that %s is private: %s', async (_, ok, options, settings) => {
  const { reader } = await open(options, settings)
  expect(await reader.checkPrivacy(neverAborted)).toMatchObject({ ok })
})

it('the answer to a press is silent, goes to the topic of the ring, and keeps its privacy options', async () => {
  const { server, post, read } = await open({}, { extraFields: { firebase: 'no', email: 'owner@example.org' } })
  post()
  const [press] = await read()
  expect(await press?.answer('Restarting wiki.', neverAborted)).toEqual({ ok: true })
  expect(JSON.parse(server.requests.at(-1)?.text ?? '')).toEqual({
    topic: 'home',
    title: 'Watchdog',
    message: 'Restarting wiki.',
    priority: 2,
    firebase: 'no',
  })
  server.mode = 'error'
  expect(await press?.answer('Restarting wiki.', neverAborted)).toMatchObject({ ok: false })
})
