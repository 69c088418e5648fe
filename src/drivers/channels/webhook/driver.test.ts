import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import type { Revealable } from '../../../config/secret.ts'
import type { WebhookSettings } from './driver.ts'
import { webhookDriver } from './driver.ts'

const { schema } = webhookDriver

describe('settings', () => {
  it('a webhook channel needs only a URL', () => {
    const settings: WebhookSettings = schema.parse({ url: 'https://h/hook?a=b' })
    expect(settings).toEqual({ url: 'https://h/hook?a=b', headers: {}, timeout: 10_000 })
    expect(schema.parse({ url: { file: '/run/hook' } }).url).toMatchObject({ source: { file: '/run/hook' } })
  })

  it.each([
    [{}, 'url'],
    [{ url: 'h/hook' }, 'url'],
    [{ url: 'ftp://h/hook' }, 'url'],
    [{ url: 'https://h', headers: { 'X-Y': 'a\r\nb' } }, 'headers.X-Y'],
    [{ url: 'https://h', headers: { 'X Y': 'a' } }, 'headers.X Y'],
    [{ url: 'https://h', headers: { 'Content-Length': '1' } }, 'headers.Content-Length'],
    [{ url: 'https://h', headers: { 'x-watchdog-signature': 't=1' } }, 'headers.x-watchdog-signature'],
    [{ url: 'https://h', headers: { Authorization: 'x' }, token: { env: 'T' } }, 'token'],
    [{ url: 'https://h', signingSecret: 'inline' }, 'signingSecret'],
  ])('the webhook settings %j are rejected', (settings, path) => {
    expect(schema.safeParse(settings).error?.issues[0]?.path.join('.')).toBe(path)
  })

  it('every webhook setting has a description', () => {
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input' })
    expect(Object.entries(properties).filter(([, value]) => !Object.hasOwn(Object(value), 'description'))).toEqual([])
  })
})

describe('a short URL', () => {
  it.each([
    ['generic://h.example.org/hook', 'https://h.example.org/hook'],
    ['generic://h:8443/a/b?token=T%20k&x=1', 'https://h:8443/a/b?token=T%20k&x=1'],
    ['generic://h/hook?disabletls=yes', 'http://h/hook'],
    ['generic://h/hook?disabletls=yes&a=b', 'http://h/hook?a=b'],
    ['generic://h/hook?a=b&disabletls=no&c=d', 'https://h/hook?a=b&c=d'],
    ['generic+http://h/hook', 'http://h/hook'],
    ['generic+https://ada:l0ve@h/hook', 'https://ada:l0ve@h/hook'],
    ['generic://h', 'https://h'],
  ])('the webhook short URL %s is parsed', (text, address) => {
    const found = webhookDriver.fromUrl(new URL(text))
    if (!found.ok) throw new Error(found.sentence)
    const { url } = found.settings
    expect(typeof url === 'string' ? '' : url.reveal()).toBe(address)
    expect(JSON.stringify(found)).not.toMatch(/hook|l0ve|token/)
  })

  const read = (text: string) => {
    const found = webhookDriver.fromUrl(new URL(text))
    if (!found.ok) throw new Error(found.sentence)
    const { url, headers, form, method } = found.settings
    const open = (value: string | Revealable) => (typeof value === 'string' ? value : value.reveal())
    const opened = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, open(value)]))
    return { found, address: open(url), headers: opened, form, method }
  }

  it.each([
    ['@Authorization=Bearer%20s3cret', { authorization: 'Bearer s3cret' }],
    ['%40X-Api-Key=s3cret', { 'x-api-key': 's3cret' }],
    ['@acceptLanguage=tlh&@X-GitHub-Event=x', { 'accept-language': 'tlh', 'x-github-event': 'x' }],
    ['@a=1&@a=2', { a: '1' }],
    ['contenttype=text/json', { 'content-type': 'text/json' }],
    ['contentType=text/json&@Content-Type=a/b', { 'content-type': 'a/b' }],
  ])('headers in a short URL are removed from the target URL: %s', (query, headers) => {
    const seen = read(`generic://h/hook?x=1&${query}&y=%40`)
    expect(seen).toMatchObject({ address: 'https://h/hook?x=1&y=%40', headers })
    expect(JSON.stringify(seen.found)).not.toContain('s3cret')
  })

  it('a short URL can set the body format and keep a parameter that is named like an option', () => {
    const query = 'template=JSON&titleKey=subject&messagekey=text&$chat=s3cret&title=x&method=put&__title=mine&__x=1'
    const { found, address, form, method } = read(`generic://h/hook?${query}`)
    expect([address, method]).toEqual(['https://h/hook?title=mine&__x=1', 'PUT'])
    expect(form).toMatchObject({ omitsStandardPayload: true, titleKey: 'subject', messageKey: 'text' })
    expect(JSON.stringify(found)).not.toContain('s3cret')
  })

  it.each([
    '@Host=s3cret',
    '@Content-Length=s3cret',
    '@X-Watchdog-Delivery=s3cret',
    '@X%0a=s3cret',
    '@X=s3cret%0d%0aY:%20z',
    '@X=s3cr%C3%A9t',
    'template=s3cret',
    'method=s3cret',
  ])('the query ?%s is rejected without being quoted', (query) => {
    const found = webhookDriver.fromUrl(new URL(`generic://h/hook?${query}`))
    expect(found).toMatchObject({ ok: false, sentence: expect.not.stringContaining('s3cr') })
  })

  it('a short URL without a host is rejected', () => {
    expect(webhookDriver.fromUrl(new URL('generic:///s3cret'))).toEqual({
      ok: false,
      sentence: 'the host is missing; expected generic://HOST/PATH',
    })
  })
})
