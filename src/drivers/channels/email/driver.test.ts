import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { InMemorySecret, Secret } from '../../../config/secret.ts'
import { effectiveSecurity, fromUrl, schema } from './driver.ts'

const MIN = { host: 'mail.example.org', from: 'watchdog@example.org', to: ['anna@example.org'] }

describe('settings', () => {
  it('an email channel needs only a server and addresses', () => {
    expect(schema.parse(MIN)).toEqual({ ...MIN, security: 'starttls', timeout: 60_000 })
    const login = { user: 'watchdog', password: { env: 'MAIL_PASSWORD' } }
    expect(schema.parse({ ...MIN, ...login }).password).toEqual(new Secret({ env: 'MAIL_PASSWORD' }))
  })

  it.each([
    ['starttls', undefined, 'starttls'],
    ['starttls', 587, 'starttls'],
    ['starttls', 465, 'tls'],
    ['tls', 2465, 'tls'],
    ['none', 465, 'none'],
  ] as const)('security %s on port %s is effectively %s', (security, port, real) => {
    expect(effectiveSecurity({ security, port })).toBe(real)
  })

  it.each([
    [{ from: 'watchdog' }],
    [{ from: 'Watchdog <watchdog@example.org>' }],
    [{ from: 'a@b\r\nBcc: c@d' }],
    [{ from: 'a b@example.org' }],
    [{ to: [] }],
    [{ to: ['anna@example.org', 'anna@example.org'] }],
    [{ to: ['anna@example.org, ben@example.org'] }],
    [{ to: 'anna@example.org' }],
    [{ security: 'ssl' }],
    [{ host: 'smtp://mail' }],
    [{ user: 'watchdog' }],
    [{ password: { env: 'MAIL_PASSWORD' } }],
    [{ user: 'watchdog', password: 'hunter2' }],
    [{ user: 'watchdog', password: { env: 'MAIL_PASSWORD' }, security: 'none' }],
    [{ tls: { verify: true } }],
    [{ helo: 'a b' }],
    [{ timeout: '10ms' }],
    [{ attach: true }],
  ])('the email settings %j are rejected', (wrong) => {
    expect(schema.safeParse({ ...MIN, ...wrong }).success).toBe(false)
  })

  it('every email setting has a description, and the common channel settings can be added', () => {
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })
    expect(Object.keys(properties)).toContain('tls')
    for (const [key, value] of Object.entries(properties)) expect(value, key).toHaveProperty('description')
    expect(schema.safeExtend({ name: z.string() }).parse({ ...MIN, name: 'mail' }).name).toBe('mail')
  })
})

describe('a short URL', () => {
  const read = (text: string) => fromUrl(new URL(text))

  it('an SMTP short URL gives the equivalent settings', () => {
    const found = read(
      'smtp://user%40example.org:p%2Fss%3A@mail.example.org:2525/?from=me@example.org&to=anna@example.org,ben@example.org',
    )
    expect(found).toEqual({
      ok: true,
      settings: {
        host: 'mail.example.org',
        port: 2525,
        security: 'starttls',
        user: 'user@example.org',
        password: expect.any(InMemorySecret),
        from: 'me@example.org',
        to: ['anna@example.org', 'ben@example.org'],
        timeout: 60_000,
      },
    })
    expect(found.ok && found.settings.password?.reveal()).toBe('p/ss:')
    expect(JSON.stringify(found)).not.toContain('p/ss')
    expect(read('smtps://[::1]?from=me@example.org&to=a@b&to=c@d')).toMatchObject({
      settings: { host: '::1', security: 'tls', to: ['a@b', 'c@d'] },
    })
    expect(read('smtp://relay?security=none&helo=pve1.lan&from=me@example.org&to=a@b')).toMatchObject({
      settings: { security: 'none', helo: 'pve1.lan' },
    })
  })

  const ends = 'fromAddress=watch+dog@example.org&toAddresses=a+1@b.c,+c@d.e'
  it.each([
    ['smtp://host:465/?', { port: 465, security: 'tls' }],
    ['smtp://host:25/?', { port: 25, security: 'starttls' }],
    ['smtp://host/?encryption=ExplicitTLS', { security: 'starttls' }],
    ['smtp://host/?encryption=ImplicitTLS', { security: 'tls' }],
    ['smtp://host/?encryption=None', { security: 'none' }],
    ['smtp://host/?encryption=Auto&useStartTLS=No', { security: 'none' }],
    ['smtp://me:hunter2@host/?auth=None&encryption=none', { security: 'none' }],
    ['smtp://host/?skipTLSVerify=yes&clientHost=pve1.lan&timeout=1m30s', { helo: 'pve1.lan', timeout: 90_000 }],
    ['smtp://host/?clienthost=auto&subject=x&fromname=y&usehtml=No&requirestarttls=yes', { host: 'host' }],
  ])('the shoutrrr URL %s is understood', (text, settings) => {
    expect(read(`${text}&${ends}`)).toMatchObject({
      ok: true,
      settings: { ...settings, from: 'watch+dog@example.org', to: ['a+1@b.c', 'c@d.e'] },
    })
  })

  it.each([
    'smtp://me:hunter2@host?from=a@b&to=c@d&auth=OAuth2',
    'smtp://me:hunter2@host?from=a@b&to=c@d&encryption=hunter2',
    'smtp://me:hunter2@host/',
    'smtp://me:hunter2@host/inbox?from=a@b&to=c@d',
    'smtp://me:hunter2%zz@host?from=a@b&to=c@d',
    'smtp://me:hunter2@host?from=a@b&to=c@d&pass=hunter2',
    'smtp://me:hunter2@host?from=a@b&to=c@d&hunter2',
    'smtp://me:hunter2@host?from=a@b&to=c@d&security=none',
    'smtp://me:hunter2@host?from=a@b&to=c@d&security=hunter2',
    'smtps://me:hunter2@host?from=a@b&to=c@d&security=none',
    'smtp://:hunter2@host?from=a@b&to=c@d',
    'smtp://hunter2@host?from=a@b&to=c@d',
    'smtp://me:hunter2@host?from=hunter2&to=hunter2',
  ])('the invalid short URL %s is explained without revealing a secret', (text) => {
    const found = read(text)
    expect(found.ok).toBe(false)
    expect(JSON.stringify(found)).not.toContain('hunter2')
    expect(found.ok ? '' : found.sentence).toMatch(/\w/)
  })
})
