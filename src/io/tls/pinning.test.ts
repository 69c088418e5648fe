import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { LAB_CERTIFICATE } from '../../lab/servers/certificate.ts'
import { loadPin, tlsSchema } from './pinning.ts'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'pinning-'))
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

describe('settings', () => {
  const good = { fingerprint: Array.from({ length: 32 }, () => 'aB').join(':') }

  test('the tls setting accepts each of its three forms', () => {
    for (const settings of [{ verify: false }, { ca: '/etc/pve/pve-root-ca.pem' }, good]) {
      expect(tlsSchema().safeParse(settings).success).toBe(true)
    }
  })

  test('the tls setting rejects incomplete and mixed forms', () => {
    for (const settings of [{}, { verify: true }, { fingerprint: 'ab:cd' }, { ...good, verify: false }, { ca: '' }]) {
      expect(tlsSchema().safeParse(settings).success).toBe(false)
    }
  })
})

test('a CA file that PowerShell has saved as UTF-16 is read', () => {
  writeFileSync(join(dir, 'ca.pem'), `\uFEFF${LAB_CERTIFICATE.replaceAll('\n', '\r\n')}`, 'utf16le')
  expect(loadPin({ ca: join(dir, 'ca.pem') }).ok).toBe(true)
})

describe('an unusable CA file', () => {
  test('a missing CA file is reported', () => {
    expect(loadPin({ ca: join(dir, 'none.pem') })).toEqual({
      ok: false,
      sentence: `could not read the CA file ${dir}/none.pem (ENOENT)`,
    })
  })

  test('a CA file without a certificate is reported', () => {
    writeFileSync(join(dir, 'ca.pem'), 'hello\n')
    expect(loadPin({ ca: join(dir, 'ca.pem') })).toMatchObject({
      ok: false,
      sentence: expect.stringMatching(/does not begin with a PEM certificate/),
    })
  })

  test('a CA file with a corrupt certificate is reported', () => {
    const pem = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
    writeFileSync(join(dir, 'ca.pem'), pem)
    expect(loadPin({ ca: join(dir, 'ca.pem') })).toMatchObject({
      ok: false,
      sentence: expect.stringMatching(/does not begin with a PEM certificate/),
    })
  })
})
