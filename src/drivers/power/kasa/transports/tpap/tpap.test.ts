import { hash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { deriveAccountPasscode, deriveDefaultPasscode } from './passcode.ts'
import { prove } from './spake2plus.ts'

const hex = (text: string) => Buffer.from(text, 'hex')

const RFC = {
  context: Buffer.from('SPAKE2+-P256-SHA256-HKDF-SHA256-HMAC-SHA256 Test Vectors'),
  idProver: 'client',
  idVerifier: 'server',
  w0: hex('bb8e1bbcf3c48f62c08db243652ae55d3e5586053fca77102994f23ad95491b3'),
  w1: hex('7e945f34d78785b8a3ef44d0df5a1a97d6b3b460409a345ca7830387a74b1dba'),
  x: hex('d1232c8e8693d02368976c174e2088851b8365d0d79a9eee709c6a05a2fad539'),
  verifierShare: hex(
    '04c0f65da0d11927bdf5d560c69e1d7d939a05b0e88291887d679fcadea75810fb5cc1ca7494db39e82ff2f50665255d76173e09986ab46742c798a9a68437b048',
  ),
}

test('SPAKE2+ reproduces the test vector of RFC 9383, appendix C', () => {
  expect(prove(RFC)).toEqual({
    share: hex(
      '04ef3bd051bf78a2234ec0df197f7828060fe9856503579bb1733009042c15c0c1de127727f418b5966afadfdd95a6e4591d171056b333dab97a79c7193e341727',
    ),
    confirmation: hex('926cc713504b9b4d76c9162ded04b5493e89109f6d89462cd33adc46fda27527'),
    verifierConfirmation: hex('9747bcc4f8fe9f63defee53ac9b07876d907d55047e6ff2def2e7529089d3e68'),
    sharedKey: hex('0c5f8ccd1413423a54f6c1fb26ff01534a87f893779c6e68666d772bfd91f3e7'),
  })
})

test.each([
  ['empty', ''],
  ['at infinity', '00'],
  ['off the curve', '04'.repeat(65)],
])('a share that is %s gets no proof', (_, share) => {
  expect(prove({ ...RFC, verifierShare: hex(share) })).toBeUndefined()
})

describe('as python-kasa computes it at e708447', () => {
  const mac = '00-00-5e-00-53-01'

  test.each([
    ['007f', 'ogwdQGduHDNbOgTKiVtFc8EgOspVELO7Gby2vKcir6A='],
    ['0080', 'okawlCrn2AH2lD3TFgh2Nw4K96bdxol/fHfKm8K1r8I='],
    ['0000', 'gJTMR6v/Rw6uRKB/34EhlxNpQB/9I7wuzROBoLfX6H0='],
  ])('the proof for a w0 that begins with %s matches python-kasa', (start, confirm) => {
    const numbers = { w0: hex(start + 'ab'.repeat(30)), w1: hex('05'), x: hex('07') }
    const proof = prove({
      ...numbers,
      context: hash('sha256', 'PAKE V1ab', 'buffer'),
      verifierShare: RFC.verifierShare,
    })
    expect(proof?.confirmation.toString('base64')).toBe(confirm)
  })

  test.each([
    [{}, 'me@example.com/sécret'],
    [{ type: 'password_shadow', params: { passwd_id: 2 } }, 'e0d3c333fdcdd7184ee33fe519d5dd6fd3735620'],
    [{ type: 'password_shadow', params: { passwd_id: 3 } }, '9cfa6046952a1b785ee67bd230d600a47730bb46'],
    [{ type: 'password_shadow', params: { passwd_id: 4 } }, 'sécret'],
    [
      { type: 'password_sha_with_salt', params: { sha_name: 0, sha_salt: 'c2FsdA==' } },
      '2f6f7d6b53ff987ea462a8810b7f084baee6583de356ad4fe24ad2c49ca63d69',
    ],
  ])('the passcode of a password stored as %j matches python-kasa', (storedAs, passcode) => {
    expect(deriveAccountPasscode({ username: 'me@example.com', password: 'sécret' }, storedAs, mac)).toBe(passcode)
  })

  test('the passcode of a device without an account matches python-kasa', () => {
    expect(deriveDefaultPasscode(mac)).toBe('19CC511EF00702B10545602453DC5229C514CB80088161D709F279E145DB1D06')
  })
})
