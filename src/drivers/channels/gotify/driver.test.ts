import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import type { GotifySettings } from './driver.ts'
import { gotifyDriver } from './driver.ts'

const { schema } = gotifyDriver

describe('settings', () => {
  it('a Gotify channel needs only a server and a token', () => {
    const settings: GotifySettings = schema.parse({ server: 'https://h/gotify//', token: { env: 'T' } })
    expect(settings).toMatchObject({ server: 'https://h/gotify', timeout: 10_000 })
  })

  it.each([
    [{ token: { env: 'T' } }, 'server'],
    [{ server: 'https://h', token: 'inline' }, 'token'],
    [{ server: 'https://h?token=x', token: { env: 'T' } }, 'server'],
    [{ server: 'https://h', token: { env: 'T' }, timeout: '1ms' }, 'timeout'],
  ])('the Gotify settings %j are rejected', (settings, path) => {
    expect(schema.safeParse(settings).error?.issues[0]?.path.join('.')).toBe(path)
  })

  it('every Gotify setting has a description', () => {
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input' })
    expect(Object.entries(properties).filter(([, value]) => !Object.hasOwn(Object(value), 'description'))).toEqual([])
  })
})

describe('a short URL', () => {
  it.each([
    ['gotify://h.example.org/AzyoeNS.D4iJLVa', 'https://h.example.org'],
    ['gotify://h.example.org:443/AzyoeNS.D4iJLVa/', 'https://h.example.org:443'],
    ['gotify://h:81/path/to/gotify/AzyoeNS.D4iJLVa?disabletls=yes', 'http://h:81/path/to/gotify'],
    ['gotify://h/AzyoeNS.D4iJLVa?DisableTLS=No', 'https://h'],
    ['gotify://h/AzyoeNS.D4iJLVa?priority=8&title=x&useheader=yes&extras=%7B%7D', 'https://h'],
  ])('the Gotify short URL %s is parsed', (text, server) => {
    const found = gotifyDriver.fromUrl(new URL(text))
    if (!found.ok) throw new Error(found.sentence)
    expect(found.settings).toMatchObject({ server, timeout: 10_000 })
    expect(found.settings.token.reveal()).toBe('AzyoeNS.D4iJLVa')
    expect(JSON.stringify(found)).not.toContain('Azyoe')
  })

  it('a Gotify short URL can turn off certificate verification', () => {
    const found = gotifyDriver.fromUrl(new URL('gotify://h/token?insecureskipverify=yes'))
    expect(found).toMatchObject({ ok: true, settings: { tls: { verify: false } } })
  })

  it.each([
    'gotify://host',
    'gotify:///s3cret',
    'gotify://s3cret@host/token',
    'gotify://host/s3cret%0a',
    'gotify://host/s3cret%zz',
    'gotify://host/s3cret?disabletls=perhaps',
    'gotify://host/token?s3cret=1',
  ])('the short URL %s is rejected without being quoted', (text) => {
    const found = gotifyDriver.fromUrl(new URL(text))
    expect(found.ok).toBe(false)
    expect(JSON.stringify(found)).not.toContain('s3cret')
  })
})
