import { describe, expect, test } from 'vitest'
import {
  connect,
  expectFailure,
  listCommandsWithoutOutlet,
  listRelayMessages,
  PASSWORD,
  signal,
  useDeviceFixture,
} from '../../../../test/support/drivers/power/kasa/device-fixture.ts'
import { holdTimeouts } from '../../../../test/support/held-timeouts.ts'

const bench = useDeviceFixture()

/** Returns a client whose timeout expires once for each request that the device leaves unanswered. */
function connectWithShortTimeout(settings = {}) {
  let expiredCount = 0
  holdTimeouts(500, () => {
    if (expiredCount === bench.device.unansweredCount) return false
    expiredCount += 1
    return true
  })
  return connect(bench, { timeout: 500, ...settings })
}

describe('sessions', () => {
  test('a device that drops its session after every request still works', async () => {
    bench.device.alwaysFail('request', 'ends-session')
    const client = connect(bench)
    expect(await client.turnOff('2', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
    const outcome = await client.readAll(signal())
    expect(outcome.ok && outcome.value.map(({ watts }) => watts)).toEqual([1, 2, 3, 4, 5, 6])
    expect(bench.sleepDurationsMs).toEqual([])
    expect(listCommandsWithoutOutlet(bench)).toEqual([])
  })

  test('a session is renewed before the device expires it', async () => {
    bench.device.cookieTimeoutSeconds = 86_400
    const client = connect(bench)
    await client.identify(signal())
    bench.monoMs += (86_400 - 1200) * 1000 - 1
    await client.identify(signal())
    expect(bench.device.handshakeCount).toBe(1)
    bench.monoMs += 1
    await client.identify(signal())
    expect(bench.device.handshakeCount).toBe(2)
  })

  test('a 403 leads to a new handshake', async () => {
    const client = connect(bench)
    await client.identify(signal())
    bench.device.script('request', { status: 403 })
    expect(await client.identify(signal())).toMatchObject({ ok: true })
    expect(bench.device.handshakeCount).toBe(2)
  })

  test('a 403 in every new session fails after the last attempt', async () => {
    bench.device.alwaysFail('request', { status: 403 })
    const error = expectFailure(await connect(bench).turnOff('0', signal()))
    expect(error).toMatchObject({ code: 'refused', mayHaveTakenEffect: false })
    expect(bench.device.handshakeCount).toBe(3)
  })

  test.each(['garbage', 'hang-up', 'cut', 'flood', 'wrong-signature', 'not-json'] as const)(
    'a bad reply (%s) is retried in a new session',
    async (deed) => {
      bench.device.script('request', 'ok', deed)
      expect(await connect(bench).turnOff('1', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
      expect(bench.device.states).toEqual([1, 0, 1, 1, 1, 1])
      expect(bench.device.handshakeCount).toBe(2)
    },
  )

  test.each([
    ['garbage', 'malformed-answer'],
    ['hang-up', 'unreachable'],
    ['cut', 'unreachable'],
    ['wrong-signature', 'malformed-answer'],
    ['not-json', 'malformed-answer'],
    [{ status: 403 }, 'refused'],
    [{ status: 500 }, 'malformed-answer'],
  ] as const)(
    'bad replies (%j) to every OFF are reported as %s, and the OFF may have taken effect',
    async (deed, code) => {
      const client = connect(bench)
      await client.identify(signal())
      bench.device.alwaysFail('request', deed)
      const error = expectFailure(await client.turnOff('1', signal()))
      expect(error).toMatchObject({ code, mayHaveTakenEffect: true })
    },
  )

  test('a duplicated reply counts as one reply', async () => {
    bench.device.alwaysFail('request', 'doubled')
    expect(await connect(bench).turnOff('1', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
    expect(bench.sleepDurationsMs).toEqual([])
  })

  test('an attempt with an unknown outcome is remembered when the next one is rejected', async () => {
    bench.device.script('request', 'ok', 'hang-up')
    let asked = 0
    bench.device.respond = (message) => {
      if (!JSON.stringify(message).includes('set_relay_state')) return undefined
      asked += 1
      return asked === 1 ? undefined : { system: { set_relay_state: { err_code: -3 } } }
    }
    expect(expectFailure(await connect(bench).turnOff('1', signal()))).toMatchObject({
      code: 'refused',
      mayHaveTakenEffect: true,
    })
  })
})

describe('timeouts', () => {
  test('an unanswered OFF is tried three times, a second apart, and may have taken effect', async () => {
    bench.device.script('request', 'ok', 'no-reply', 'no-reply', 'no-reply')
    const error = expectFailure(await connectWithShortTimeout().turnOff('1', signal()))
    expect(error).toMatchObject({ code: 'timeout', mayHaveTakenEffect: true })
    expect(error.sentence).toContain('within 1 s')
    expect(bench.sleepDurationsMs).toEqual([1000, 1000])
    expect(bench.device.states[1]).toBe(0)
  })

  test('a timeout while reading has switched nothing', async () => {
    bench.device.alwaysFail('request', 'no-reply')
    const error = expectFailure(await connectWithShortTimeout().turnOff('1', signal()))
    expect(error).toMatchObject({ code: 'timeout', mayHaveTakenEffect: false })
    expect(listRelayMessages(bench)).toEqual([])
  })

  test('an unanswered handshake is a timeout', async () => {
    bench.device.alwaysFail('handshake1', 'no-reply')
    expect(expectFailure(await connectWithShortTimeout().identify(signal()))).toMatchObject({ code: 'timeout' })
  })

  test('an OFF succeeds after a single timeout', async () => {
    bench.device.script('request', 'ok', 'no-reply')
    expect(await connectWithShortTimeout().turnOff('1', signal())).toMatchObject({
      ok: true,
      value: { state: 'off' },
    })
  })
})

describe('credentials', () => {
  test('a throttled handshake is not a wrong password', async () => {
    bench.device.script('handshake1', 'mismatch', 'mismatch', 'mismatch')
    expect(await connect(bench).identify(signal())).toMatchObject({ ok: true })
    expect(bench.sleepDurationsMs).toEqual([1000, 2000, 4000])
  })

  test('wrong credentials are reported only after several spaced handshakes', async () => {
    bench.device.credentials = { username: 'other@example.com', password: 'other' }
    const error = expectFailure(await connect(bench).turnOff('0', signal()))
    expect(error).toMatchObject({ code: 'credentials-refused', mayHaveTakenEffect: false })
    expect(error.sentence).toContain('4 handshakes')
    expect(bench.sleepDurationsMs).toEqual([1000, 2000, 4000])
    expect(bench.device.handshakeCount).toBe(4)
  })

  test('a throttled handshake during an OFF keeps the outcome unknown', async () => {
    bench.device.script('request', 'ok', 'hang-up')
    bench.device.script('handshake1', 'ok', 'mismatch', 'mismatch', 'mismatch', 'mismatch')
    const error = expectFailure(await connect(bench).turnOff('0', signal()))
    expect(error).toMatchObject({ code: 'credentials-refused', mayHaveTakenEffect: true })
  })

  test('a secret that is missing is named', async () => {
    delete process.env.KASA_TEST_PASSWORD
    const error = expectFailure(await connect(bench).identify(signal()))
    expect(error.code).toBe('credentials-refused')
    expect(error.sentence).toContain('KASA_TEST_PASSWORD')
  })

  test('a rotated secret takes effect', async () => {
    process.env.KASA_TEST_PASSWORD = 'outdated'
    bench.onSleep = () => {
      process.env.KASA_TEST_PASSWORD = PASSWORD
    }
    expect(await connect(bench).identify(signal())).toMatchObject({ ok: true })
  })
})

describe('protocol detection', () => {
  test('the client follows a device that switches to legacy and back', async () => {
    const client = connect(bench)
    expect(await client.identify(signal())).toMatchObject({ value: { transport: 'klap-v2' } })
    await bench.device.stopKlapServer()
    await bench.device.startLegacyServer()
    expect(await client.turnOff('4', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
    expect(await client.identify(signal())).toMatchObject({ value: { transport: 'legacy-xor' } })
    await bench.device.stopLegacyServer()
    await bench.device.startKlapServer()
    expect(await client.turnOn('4', signal())).toMatchObject({ ok: true, value: { state: 'on' } })
    expect(await client.identify(signal())).toMatchObject({ value: { transport: 'klap-v2' } })
    expect(bench.sleepDurationsMs).toEqual([])
    expect(listCommandsWithoutOutlet(bench)).toEqual([])
  })

  test.each(['garbage', 'hang-up', 'mismatch', { status: 400 }, { status: 404 }] as const)(
    'the client falls back to legacy if the KLAP port misbehaves (%j)',
    async (deed) => {
      bench.device.alwaysFail('handshake1', deed)
      await bench.device.startLegacyServer()
      expect(await connect(bench).identify(signal())).toMatchObject({ value: { transport: 'legacy-xor' } })
    },
  )

  test('the transport that worked is tried first next time', async () => {
    bench.device.alwaysFail('handshake1', { status: 400 })
    await bench.device.startLegacyServer()
    const client = connect(bench)
    for (let call = 0; call < 3; call += 1) expect(await client.identify(signal())).toMatchObject({ ok: true })
    expect(bench.device.handshakeCount).toBe(1)
  })

  test('a failed session does not cause a fallback to legacy', async () => {
    await bench.device.startLegacyServer()
    bench.device.script('request', 'ok', 'hang-up', 'garbage')
    expect(await connect(bench).turnOff('0', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
    expect(bench.device.legacyRequestCount).toBe(0)
  })

  test('the client tries legacy on the next attempt if the KLAP port does not respond', async () => {
    bench.device.alwaysFail('handshake1', 'no-reply')
    await bench.device.startLegacyServer()
    expect(await connectWithShortTimeout().identify(signal())).toMatchObject({
      value: { transport: 'legacy-xor' },
    })
  })

  test.each(['garbage', 'hang-up', 'cut', 'not-json'] as const)('a bad legacy reply (%s) is retried', async (deed) => {
    await bench.device.startLegacyServer()
    bench.device.script('legacy', 'ok', deed)
    const client = connect(bench, { transport: 'legacy' })
    expect(await client.turnOff('0', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
    expect(bench.sleepDurationsMs).toEqual([250])
  })

  test('a duplicated legacy reply counts as one reply', async () => {
    await bench.device.startLegacyServer()
    bench.device.alwaysFail('legacy', 'doubled')
    expect(await connect(bench, { transport: 'legacy' }).turnOff('0', signal())).toMatchObject({
      value: { state: 'off' },
    })
  })

  test('an unanswered legacy OFF may have taken effect', async () => {
    await bench.device.startLegacyServer()
    bench.device.script('legacy', 'ok', 'no-reply', 'no-reply', 'no-reply')
    const error = expectFailure(await connectWithShortTimeout({ transport: 'legacy' }).turnOff('0', signal()))
    expect(error).toMatchObject({ code: 'timeout', mayHaveTakenEffect: true })
  })

  test('only the configured transport is tried', async () => {
    await bench.device.startLegacyServer()
    await bench.device.stopKlapServer()
    expect(expectFailure(await connect(bench, { transport: 'klap' }).identify(signal())).code).toBe('unreachable')
    expect(await connect(bench).identify(signal())).toMatchObject({ ok: true })
  })

  test('the error for an unreachable device names both ports', async () => {
    await bench.device.stopKlapServer()
    const error = expectFailure(await connect(bench).turnOff('0', signal()))
    expect(error).toMatchObject({ code: 'unreachable', mayHaveTakenEffect: false })
    expect(error.sentence).toContain(`port ${bench.device.httpPort} is closed`)
    expect(error.sentence).toContain(`port ${bench.device.legacyPort} is closed`)
  })
})
