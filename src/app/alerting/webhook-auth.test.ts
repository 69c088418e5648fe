import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import type { AlertingConfiguration } from '../../config/alerting.ts'
import { Secret } from '../../config/secret.ts'
import { createWebhookAuth } from './webhook-auth.ts'

const folder = mkdtempSync(join(tmpdir(), 'hook-gate-'))
afterAll(() => rmSync(folder, { recursive: true }))

function secret(name: string, value: string): Secret {
  const file = join(folder, name)
  writeFileSync(file, `${value}\n`)
  return new Secret({ file })
}

function gate(part: Partial<AlertingConfiguration>) {
  return createWebhookAuth({ channels: [], heartbeats: [], expectations: [], alerts: {} as never, ...part })
}

const basic = (text: string) => `Basic ${Buffer.from(text).toString('base64')}`

describe('hook authentication', () => {
  it('hooks are disabled if no credentials are configured', () => {
    expect(gate({})).toEqual({ maxBodyBytes: 4 * 1024 * 1024 })
  })

  it('hooks accept a request that has the token', () => {
    const { check } = gate({ hooks: { token: secret('token', 'open sesame!'.replace(' ', '-')), maxBodyBytes: 1 } })
    expect(check?.('Bearer open-sesame!', undefined)).toBe(true)
    expect(check?.('bearer  open-sesame!', undefined)).toBe(true)
    expect(check?.(undefined, 'open-sesame!')).toBe(true)
    expect(check?.(undefined, 'open-sesame?')).toBe(false)
    for (const header of [undefined, '', 'Bearer', 'Bearer open', 'open-sesame!', basic('x:open-sesame!')]) {
      expect(check?.(header, undefined), header).toBe(false)
    }
  })

  it('hooks accept a request with the right user name and password', () => {
    const { check } = gate({ hooks: { username: 'am', password: secret('password', 'a:b'), maxBodyBytes: 1 } })
    expect(check?.(basic('am:a:b'), undefined)).toBe(true)
    for (const text of ['am:a', 'pm:a:b', 'am', ':a:b', '']) expect(check?.(basic(text), undefined), text).toBe(false)
    expect(check?.('Bearer a:b', 'a:b')).toBe(false)
  })

  it('hooks reject every request if the secret is missing or empty', () => {
    const gone = gate({ hooks: { token: new Secret({ file: join(folder, 'gone') }), maxBodyBytes: 1 } })
    expect(gone.check?.('Bearer x', undefined)).toBe(false)
    expect(gate({ hooks: { token: secret('empty', ''), maxBodyBytes: 1 } }).check?.('Bearer ', '')).toBe(false)
  })

  it('a heartbeat sender that has its own token must present that token', () => {
    const { checkHeartbeat } = gate({
      hooks: { token: secret('general', 'general'), maxBodyBytes: 1 },
      expectations: [{ name: 'home', token: secret('home', 'own') }, { name: 'other' }],
    })
    expect(checkHeartbeat?.('home', 'Bearer own', undefined)).toBe(true)
    expect(checkHeartbeat?.('home', 'Bearer general', undefined)).toBe(false)
    expect(checkHeartbeat?.('other', 'Bearer general', undefined)).toBe(true)
  })

  it('the relay peer is authenticated by the shared secret', () => {
    const { checkRelay } = gate({ relay: { token: secret('relay', 'both'), peer: 'http://b', waitMs: 0 } })
    expect(checkRelay?.('Bearer both')).toBe(true)
    expect(checkRelay?.(undefined)).toBe(false)
  })
})
