import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import type { NtfySettings } from './driver.ts'
import { generateTopic, ntfyDriver } from './driver.ts'

const { schema } = ntfyDriver
const fromUrl = (text: string) => ntfyDriver.fromUrl(new URL(text))

describe('settings', () => {
  it('an ntfy.sh channel needs only a topic', () => {
    const settings: NtfySettings = schema.parse({ topic: 'mine' })
    expect(settings).toEqual({ server: 'https://ntfy.sh', topic: 'mine', timeout: 10_000 })
    expect(schema.parse({ topic: { env: 'TOPIC' }, server: 'https://push.example.org/' }).server).toBe(
      'https://push.example.org',
    )
  })

  it.each([
    [{}, 'topic'],
    [{ topic: 'a b' }, 'topic'],
    [{ topic: 'a', server: 'push.example.org' }, 'server'],
    [{ topic: 'a', server: 'https://user:pass@push.example.org' }, 'server'],
    [{ topic: 'a', username: 'phil' }, 'username'],
    [{ topic: 'a', token: 'tk_inline' }, 'token'],
    [{ topic: 'a', token: { env: 'T' }, username: 'phil', password: { env: 'P' } }, 'token'],
    [{ topic: 'a', colour: 'red' }, ''],
  ])('the ntfy settings %j are rejected', (settings, path) => {
    expect(schema.safeParse(settings).error?.issues[0]?.path.join('.')).toBe(path)
  })

  it('every ntfy setting has a description', () => {
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input' })
    expect(Object.entries(properties).filter(([, value]) => !Object.hasOwn(Object(value), 'description'))).toEqual([])
  })
})

describe('buttons', () => {
  const home = { topic: 'home', answerTopic: 'answers' }

  const random = { topic: generateTopic(), answerTopic: generateTopic() }

  it.each([
    ['no answer topic', { topic: 'home' }, 'set answerTopic'],
    ['one topic for both ways', { ...home, answerTopic: 'home' }, 'must differ'],
    ['a topic that can be guessed', { ...random, topic: 'home' }, 'protected topic'],
    ['an answer topic that can be guessed', { ...random, answerTopic: 'answers' }, 'does not count as random'],
  ])('ntfy refuses buttons with %s', (_, settings, problem) => {
    expect(ntfyDriver.findButtonProblem(schema.parse(settings))).toContain(problem)
  })

  it.each([
    ['generated topics', random],
    ['a login', { ...home, token: { env: 'NO_SUCH_NTFY_TOKEN' } }],
    ['a topic that cannot be read yet', { ...random, topic: { env: 'NO_SUCH_NTFY_TOPIC' } }],
  ])('ntfy accepts buttons with %s', (_, settings) => {
    expect(ntfyDriver.findButtonProblem(schema.parse(settings))).toBeUndefined()
  })
})

it('the advice for ntfy covers both kinds of phone and a server of one’s own', () => {
  expect(ntfyDriver.ringAdvice).toMatch(/Android.*iPhone.*critical alerts.*upstream-base-url.*Focus/)
})

describe('a short URL', () => {
  it.each([
    ['ntfy://push.example.org/topic', { server: 'https://push.example.org', topic: 'topic' }],
    ['ntfy://push.example.org:8443/topic/', { server: 'https://push.example.org:8443', topic: 'topic' }],
    ['ntfy://[2001:db8::1]:81/topic?scheme=http', { server: 'http://[2001:db8::1]:81', topic: 'topic' }],
    ['ntfy://phil:p%40ss%3A@h/Topic_1', { server: 'https://h', topic: 'Topic_1', username: 'phil', password: 'p@ss:' }],
    ['ntfy://h/topic?token=tk_1', { server: 'https://h', topic: 'topic', token: 'tk_1' }],
    ['ntfy://:tk_1@h/topic', { server: 'https://h', topic: 'topic', token: 'tk_1' }],
    ['ntfy://h/topic?disableTLS=yes&title=x&Priority=5&tags=a', { server: 'http://h', topic: 'topic' }],
    ['ntfy://h/topic?disabletlsverification=1', { server: 'https://h', topic: 'topic', tls: { verify: false } }],
    [
      'ntfy://h/topic?cache=no&firebase=No&email=a@b.c',
      { server: 'https://h', topic: 'topic', extraFields: { cache: 'no', firebase: 'no', email: 'a@b.c' } },
    ],
    [
      'ntfy://h/topic?answertopic=Topic_1&clear=yes',
      { server: 'https://h', topic: 'topic', answerTopic: 'Topic_1', clear: true },
    ],
    ['ntfy://h/topic?cache=yes&firebase=yes', { server: 'https://h', topic: 'topic' }],
  ])('the ntfy short URL %s is parsed', (text, expected) => {
    const found = fromUrl(text)
    if (!found.ok) throw new Error(found.sentence)
    const revealed = Object.entries(found.settings).map(([key, value]) => [
      key,
      value instanceof InMemorySecret ? value.reveal() : value,
    ])
    expect(Object.fromEntries(revealed)).toEqual({ timeout: 10_000, ...expected })
    expect(JSON.stringify(found)).not.toMatch(/tk_1|p@ss|Topic_1/)
  })

  it.each([
    'ntfy://host',
    'ntfy://host/s3cret/more',
    'ntfy://host/s3cret%20',
    'ntfy:///s3cret',
    'ntfy://host/s3cret?scheme=ftp',
    'ntfy://host/topic?s3cret=1',
    'ntfy://host/s3cret?delay=8h',
    'ntfy://host/topic?answertopic=s3cret/more',
    'ntfy://host/s3cret?clear=maybe',
    'ntfy://user@host/s3cret',
    'ntfy://user:%zz@host/s3cret',
    'ntfy://user:s3cret@host/topic?token=s3cret',
  ])('the short URL %s is rejected without being quoted', (text) => {
    const found = fromUrl(text)
    expect(found.ok).toBe(false)
    expect(JSON.stringify(found)).not.toContain('s3cret')
    expect(JSON.stringify(found)).toContain('ntfy://HOST/TOPIC')
  })
})
