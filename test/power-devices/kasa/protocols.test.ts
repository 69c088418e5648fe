import { describe, expect, test } from 'vitest'
import { LAB_CREDENTIALS, MALFORMED_RESPONSE_KINDS } from '../../../src/lab/servers/index.ts'
import { kasaBench, never } from './bench.ts'

const TRANSPORTS = ['klap-v2', 'aes', 'tpap'] as const
const OFF = { value: { state: 'off' } }
const ON = { value: { state: 'on' } }
const WAY_OUT = 'Third-Party Compatibility'
const failure = (code: string, words: string) => ({
  error: { code, mayHaveTakenEffect: false, sentence: expect.stringContaining(words) },
})

describe.each(TRANSPORTS)('SMART over %s', (transport) => {
  test.for([
    ['P316M', 6],
    ['P304M', 6],
    ['P110', 1],
  ] as const)('a %s is detected, metered and cycled with its timer', async ([kasaModel, count]) => {
    const { device, turnOff, outletsOff, timerOf } = await kasaBench({ transport, kasaModel })
    expect(await device.identify(never)).toMatchObject({
      value: { model: kasaModel, transport, outlets: { length: count } },
    })
    expect(await device.read('0', never)).toMatchObject({ value: { state: 'on', alias: 'pve1', watts: 60 } })
    await device.arm('0', 500, never)
    expect(await device.arm('0', 600, never)).toMatchObject({ ok: true })
    expect(await turnOff('0')).toMatchObject(OFF)
    expect([outletsOff(), timerOf(0)]).toMatchObject([[0], { on: true, delaySeconds: 600 }])
    expect(await device.turnOn('0', never)).toMatchObject(ON)
    expect(await device.disarm('0', never)).toMatchObject({ ok: true })
    expect([outletsOff(), timerOf(0)]).toEqual([[], undefined])
    expect(await turnOff(String(count))).toMatchObject(failure('no-such-outlet', kasaModel))
  })

  test.for(TRANSPORTS.filter((other) => other !== transport))(
    'a change to %s between OFF and ON is followed',
    async (next) => {
      const { device, strip, turnOff, outletsOff } = await kasaBench({ transport })
      expect(await turnOff('4')).toMatchObject(OFF)
      await strip.setTransport(next)
      expect(await device.turnOn('4', never)).toMatchObject(ON)
      expect(strip.queries().at(-1)?.transport).toBe(next)
      await strip.setTransport(transport)
      expect(await turnOff('1')).toMatchObject(OFF)
      expect(outletsOff()).toEqual([1])
    },
  )

  test('the driver survives garbled responses, a busy device and lost sessions', async () => {
    const { device, strip, turnOff } = await kasaBench({ transport })
    for (const garbage of MALFORMED_RESPONSE_KINDS.filter((kind) => kind !== 'endless')) {
      strip.scheduleFault({ kind: 'garbage-answer', count: 1, garbage })
      expect(await turnOff('2'), garbage).toMatchObject(OFF)
    }
    strip.scheduleFault({ kind: 'error-answer', count: 1, errCode: -1301, errMsg: '' })
    strip.set({ dropsSessionAfterRequest: true })
    expect(await device.turnOn('2', never)).toMatchObject(ON)
  })

  test('an OFF that expires while the driver connects is not sent', async () => {
    const { device, clock, turnOff, outletsOff } = await kasaBench({ transport })
    await device.identify(never)
    const turning = turnOff('0')
    process.nextTick(() => {
      clock.monoMs += 3_600_000
    })
    expect(await turning).toMatchObject(failure('timeout', 'before its deadline'))
    expect(outletsOff()).toEqual([])
  })

  test('a wrong password is reported, and capitals in the configured name do not matter', async () => {
    const { device } = await kasaBench({ transport }, { username: 'Lab@Example.com' })
    process.env.BENCH_PASSWORD = 'mistyped'
    const refused = await device.identify(never)
    expect(refused).toMatchObject(failure('credentials-refused', 'username and password'))
    expect(JSON.stringify(refused)).not.toMatch(/mistyped|example/i)
    process.env.BENCH_PASSWORD = LAB_CREDENTIALS.password
    expect(await device.identify(never)).toMatchObject({ ok: true })
  })
})

test('the error of an outlet is not hidden by the success of its strip', async () => {
  const { strip, turnOff } = await kasaBench()
  strip.scheduleFault({ kind: 'error-answer', count: 1, errCode: -1008, errMsg: '' })
  expect(await turnOff('0')).toMatchObject(failure('refused', '-1008'))
})

test('a strip without a meter is asked once for each method, not for each outlet', async () => {
  const { strip, device } = await kasaBench()
  strip.set({ meterFormat: 'none' })
  expect(await device.readAll(never)).toMatchObject({ value: Array(6).fill({ state: 'on', watts: undefined }) })
  expect(strip.queries().filter(({ child }) => child !== undefined)).toHaveLength(3)
})

test.for(['P110', 'P316M', 'HS300'] as const)(
  'a %s that is replaced after it was identified gets no OFF',
  async (kasaModel) => {
    const { lab, device, turnOff, outletsOff } = await kasaBench({ kasaModel })
    await device.identify(never)
    await lab.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'F'.repeat(40) })
    expect(await turnOff('0')).toMatchObject({ ok: false })
    expect(await turnOff('0')).toMatchObject({ ok: false })
    expect(outletsOff()).toEqual([])
  },
)

describe.each(['HS300', 'P110'] as const)('a %s whose OFF cancels its timer', (kasaModel) => {
  test('the timer is armed again for the remaining time after the OFF has cancelled it', async () => {
    const { strip, device, clock, turnOff, timerOf } = await kasaBench({ kasaModel })
    strip.set({ cancelsTimerOnPowerOff: true })
    await device.arm('0', 600, never)
    clock.monoMs += 10_000
    await turnOff('0')
    expect(timerOf(0)).toMatchObject({ on: true, delaySeconds: 590 })
  })

  test('no timer is armed for an OFF that is meant to last', async () => {
    const { strip, device, turnOff, timerOf } = await kasaBench({ kasaModel })
    strip.set({ cancelsTimerOnPowerOff: true })
    await device.arm('0', 600, never)
    await device.disarm('0', never)
    await turnOff('0')
    expect(timerOf(0)).toBeUndefined()
  })
})

describe('firmware updates', () => {
  test('an HS300 that moves to TPAP and keeps its dialect is followed', async () => {
    const { strip, device, turnOff } = await kasaBench({ kasaModel: 'HS300', transport: 'legacy-xor' })
    expect(await turnOff('0')).toMatchObject(OFF)
    await strip.setTransport('tpap')
    expect(await device.turnOn('0', never)).toMatchObject(ON)
  })

  test('firmware that accepts no known protocol is reported with a workaround that works', async () => {
    const { strip, device } = await kasaBench()
    await device.identify(never)
    await strip.setTransport('locked')
    expect(await device.identify(never)).toMatchObject(failure('protocol-unsupported', WAY_OUT))
    await strip.setTransport('klap-v2')
    expect(await device.identify(never)).toMatchObject({ ok: true })
  })

  test('a configured transport is the only one tried', async () => {
    const { device } = await kasaBench({ transport: 'aes' }, { transport: 'klap' })
    expect(await device.identify(never)).toMatchObject(failure('protocol-unsupported', 'Set transport to auto'))
  })

  test.for([
    { tpap: { tls: 1, pake: [2] } },
    { tpap: { tls: 0, pake: [3] } },
    { cipher_suites: 5 },
    { encryption: 'chacha20_poly1305' },
    { iterations: 2e9 },
    { extra_crypt: { type: 'password_shadow', params: { passwd_id: 5 } } },
  ])('TPAP with %j is reported with a workaround, and uses up no login attempt', async (tpapResponseOverrides) => {
    const { strip, device } = await kasaBench({ transport: 'tpap' })
    strip.set({ tpapResponseOverrides })
    expect(await device.identify(never)).toMatchObject(failure('protocol-unsupported', WAY_OUT))
    expect(strip.failedLoginCount()).toBe(0)
  })
})

describe('logins', () => {
  test('the capitalization that the device expects is found in one KLAP handshake, and reused for TPAP', async () => {
    const credentials = { ...LAB_CREDENTIALS, username: 'Lab@EXAMPLE.com' }
    const { strip, device } = await kasaBench({ kasaModel: 'HS300', credentials })
    expect(await device.identify(never)).toMatchObject({ ok: true })
    expect(strip.getRequestStartTimes()).toHaveLength(3)
    strip.set({ tpapPasscodeIncludesUsername: true })
    await strip.setTransport('tpap')
    expect(await device.identify(never)).toMatchObject({ value: { transport: 'tpap' } })
  })

  test('an hour of checks with a wrong password does not lock a TPAP device, and the right one works at once', async () => {
    const { strip, device, clock } = await kasaBench({ transport: 'tpap' })
    process.env.BENCH_PASSWORD = 'mistyped'
    for (; clock.monoMs < 3_600_000; clock.monoMs += 60_000) {
      expect(await device.identify(never)).toMatchObject(failure('credentials-refused', WAY_OUT))
    }
    expect(strip.failedLoginCount()).toBe(9)
    process.env.BENCH_PASSWORD = LAB_CREDENTIALS.password
    expect(await device.identify(never)).toMatchObject({ ok: true })
  })

  test('a TPAP device that has locked its logins says for how long', async () => {
    const { device } = await kasaBench({ transport: 'tpap' })
    for (let attempt = 0; attempt < 15; attempt += 1) {
      process.env.BENCH_PASSWORD = `mistyped ${attempt}`
      await device.identify(never)
    }
    expect(await device.identify(never)).toMatchObject(failure('credentials-refused', 'logins are blocked for 5 min'))
  })

  test('a TPAP device that cannot prove the password is not used', async () => {
    const { strip, turnOff } = await kasaBench({ transport: 'tpap' })
    strip.set({ tpapResponseOverrides: { dev_confirm: Buffer.alloc(32).toString('base64') } })
    expect(await turnOff('0')).toMatchObject(failure('credentials-refused', 'failed to prove'))
  })

  test.for([
    ['auto', failure('credentials-refused', 'set `transport: aes`')],
    ['aes', { ok: true }],
  ] as const)(
    'the password itself goes to the earliest AES firmware only on request (%s)',
    async ([transport, outcome]) => {
      const { strip, device } = await kasaBench({ transport: 'aes' }, { transport })
      strip.set({ aesLoginVersion: 1 })
      expect(await device.identify(never)).toMatchObject(outcome)
    },
  )
})
