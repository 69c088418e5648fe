import { describe, expect, it } from 'vitest'
import { overlayEnvironment } from './overlay.ts'

const STRIP = { name: 'rack', driver: 'kasa', address: '10.0.0.5' }
const KASA = { KASA_IP: '10.0.0.9', KASA_USERNAME: 'u', KASA_PASSWORD: 'hunter2' }

describe('overlayEnvironment', () => {
  it('the variables alone make a complete configuration, with the password as a reference', () => {
    const { data, problems } = overlayEnvironment(undefined, { ...KASA, HOSTS: 'a=10.0.0.1@0,b=[fd00::2]@5,c=nas.lan' })
    expect(problems).toEqual([])
    expect(data).toEqual({
      mode: 'act',
      powerDevices: [
        { name: 'strip', driver: 'kasa', address: '10.0.0.9', username: 'u', password: { env: 'KASA_PASSWORD' } },
      ],
      hosts: [
        { name: 'a', address: '10.0.0.1', power: [{ device: 'strip', outlet: 0 }] },
        { name: 'b', address: 'fd00::2', power: [{ device: 'strip', outlet: 5 }] },
        { name: 'c', address: 'nas.lan' },
      ],
    })
  })

  it.each([
    [undefined, 'dry-run', 'dry-run'],
    [undefined, '', 'act'],
    [undefined, ' dry-run\r\n', 'dry-run'],
    [{ mode: 'dry-run' }, 'act', 'dry-run'],
    [{ mode: 'act' }, 'production', 'act'],
  ])('the file %j with MODE=%j gives the mode %s', (file, MODE, mode) => {
    const { data, problems } = overlayEnvironment(file, { MODE, HOSTS: 'a=10.0.0.1' })
    expect(problems).toEqual([])
    expect(data).toMatchObject({ mode })
  })

  it('MODE alone does not count as a configuration', () => {
    expect(overlayEnvironment(undefined, { MODE: 'act' }).problems).toMatchObject([
      { message: expect.stringMatching(/^no configuration found/) },
    ])
  })

  it('each placeholder left in a manifest is reported once', () => {
    const left = { HOSTS: 'REPLACE-ME', KASA_IP: 'REPLACE-ME', KASA_USERNAME: 'me', KASA_PASSWORD: 'REPLACE-ME\n' }
    const { problems } = overlayEnvironment(undefined, { ...left, MODE: 'dry-run' })
    expect(problems.map(({ path }) => path)).toEqual(['HOSTS', 'KASA_IP', 'KASA_PASSWORD'])
    expect(problems[0]?.message).toBe(
      'is still set to the placeholder REPLACE-ME: replace it with your own value, such as pve1=192.168.1.105@0,pve2=192.168.1.106',
    )
  })

  it.each(['Kasa', 'KASA', ' kasa ', '“kasa”'])(
    'the variables apply to a device whose driver is typed %j',
    (driver) => {
      const file = { powerDevices: [{ ...STRIP, driver }] }
      const { data, problems } = overlayEnvironment(file, { ...KASA, HOSTS: 'a=10.0.0.1@2' })
      expect(problems).toEqual([])
      expect(data).toMatchObject({
        powerDevices: [{ name: 'rack', address: '10.0.0.9', username: 'u' }],
        hosts: [{ power: [{ device: 'rack', outlet: 2 }] }],
      })
    },
  )

  it('the variables override the only kasa device of a file, and HOSTS maps to it by its name', () => {
    const { data, origins, problems } = overlayEnvironment(
      { powerDevices: [{ name: 'bmc', driver: 'fence' }, STRIP] },
      { KASA_IP: '10.0.0.9', HOSTS: 'a=10.0.0.1@2' },
    )
    expect(problems).toEqual([])
    expect(data).toMatchObject({
      powerDevices: [{ name: 'bmc' }, { name: 'rack', address: '10.0.0.9' }],
      hosts: [{ power: [{ device: 'rack', outlet: 2 }] }],
    })
    expect(origins.variableAtExactPath(['powerDevices', 1, 'address'])).toBe('KASA_IP')
    expect(origins.variable(['powerDevices', 0, 'name'])).toBeUndefined()
    expect(origins.variable(['hosts', 0, 'power', 0])).toBe('HOSTS')
  })

  it('the variables add a strip if the file has none', () => {
    const { data, problems } = overlayEnvironment({ hosts: [] }, KASA)
    expect(problems).toEqual([])
    expect(data).toMatchObject({ powerDevices: [{ name: 'strip', driver: 'kasa', address: '10.0.0.9' }] })
  })

  it.each([
    ['no kasa device', [{ name: 'bmc', driver: 'fence' }]],
    ['one that is bound to no account', [STRIP]],
    ['several, each with its own password', [STRIP, { ...STRIP, name: 'other', password: { file: 'x' } }]],
  ])('a password variable alone does not change a file with %s', (_, powerDevices) => {
    const { data, problems } = overlayEnvironment({ powerDevices }, { KASA_PASSWORD: 'x' })
    expect(problems).toEqual([])
    expect(data).toEqual({ powerDevices })
  })

  it('KASA_IP is an error if the file has several kasa devices', () => {
    const powerDevices = [STRIP, { ...STRIP, name: 'other' }]
    expect(overlayEnvironment({ powerDevices }, KASA).problems).toMatchObject([{ path: 'KASA_IP' }])
  })

  it('overlayEnvironment does not modify its input', () => {
    const file = { rounds: { interval: '30s' }, powerDevices: [STRIP] }
    const before = structuredClone(file)
    overlayEnvironment(file, { ...KASA, CHECK_INTERVAL: '20' })
    expect(file).toEqual(before)
  })

  it.each([
    ['30', '30s'],
    ['90s', '90s'],
    [' 45 ', '45s'],
    ['1h30m', '1h30m'],
    ['"90"\r', '90s'],
    ['\u00A045', '45s'],
    ['10 minutes', '10m'],
    ['90 # seconds', '90s'],
  ])('CHECK_INTERVAL=%j is read as %s', (text, duration) => {
    expect(overlayEnvironment({}, { CHECK_INTERVAL: text }).data).toEqual({ rounds: { interval: duration } })
  })

  it.each([
    ['quotes, as docker leaves them', '"a=10.0.0.1@0,b=10.0.0.2"\r'],
    ['quotes and dashes of a word processor', '“a=10.0.0.1@0, b=10.0.0.2”'],
    ['blanks that are none', 'a=10.0.0.1@0,\u00A0b=10.0.0.2\u200B'],
  ])('HOSTS is parsed with %s', (_, text) => {
    const { data, problems } = overlayEnvironment({ powerDevices: [STRIP] }, { HOSTS: text })
    expect(problems).toEqual([])
    expect(data).toMatchObject({
      hosts: [
        { name: 'a', address: '10.0.0.1', power: [{ device: 'rack', outlet: 0 }] },
        { name: 'b', address: '10.0.0.2' },
      ],
    })
  })

  it.each([
    ['büro=10.0.0.1@0', 'buero=10.0.0.1@0'],
    ['a=10.0.0.1/24@0', 'a=10.0.0.1@0'],
    ['a=https://10.0.0.1:8006@0', 'a=10.0.0.1@0'],
    ['a=fd00::2@0', 'a=[fd00::2]@0'],
  ])('the error for HOSTS=%s suggests a correction', (text, meant) => {
    const { problems } = overlayEnvironment({ powerDevices: [STRIP] }, { HOSTS: text })
    expect(problems).toMatchObject([{ path: 'HOSTS', message: expect.stringMatching(/; write /) }])
    expect(problems[0]?.message.split('; write ')[1]).toBe(meant)
  })

  it.each(['', '  ', '""'])('a variable set to %j counts as unset', (text) => {
    expect(overlayEnvironment({}, { CHECK_INTERVAL: text, HOSTS: text, KASA_IP: text }).data).toEqual({})
  })

  it('overlayEnvironment leaves malformed sections for the schema to report', () => {
    const file = { rounds: 5, powerDevices: 'strip', hosts: 7 }
    const { data, problems } = overlayEnvironment(file, { CHECK_INTERVAL: '20', KASA_IP: '10.0.0.9' })
    expect(data).toEqual(file)
    expect(problems).toEqual([])
    const nameless = {
      powerDevices: [{ driver: 'kasa', name: Object.create(null) }],
      hosts: [{ name: Object.create(null) }, 3],
    }
    expect(overlayEnvironment(nameless, { ...KASA, HOSTS: 'a=10.0.0.1@2' }).warnings).toHaveLength(1)
  })
})
