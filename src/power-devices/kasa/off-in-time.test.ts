import { afterEach, describe, expect, test } from 'vitest'
import { Secret } from '../../config/secret.ts'
import { LAB_CREDENTIALS, type Lab, startLab } from '../../lab/servers/index.ts'
import { claimNetwork, FREE_PORTS } from '../../lab/testing/network.ts'
import { homeLab } from '../../lab/world/index.ts'
import { KasaDevice } from './device.ts'
import { connect, deviceBench, failure, relayMessages, signal } from './testing/device-bench.ts'

const bench = deviceBench()

afterEach(() => {
  Object.defineProperty(bench, 'monoMs', { configurable: true, writable: true, value: 1000 })
})

/** Each handshake and each answer takes its time on the client's clock. */
function takesItsTime(handshakeMs: number, answerMs: number): void {
  const { device } = bench
  const monoMs = () => device.handshakes * handshakeMs + device.asked.length * answerMs
  Object.defineProperty(bench, 'monoMs', { configurable: true, get: monoMs })
}

describe('a slow strip (handshake 4 s, answers 1 s)', () => {
  test('that was made ready is turned off in time', async () => {
    takesItsTime(4000, 1000)
    const client = connect(bench)
    await client.identify(signal())
    expect(await client.turnOff('1', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
  })

  test('is turned off in time where it drops each session after one request, too', async () => {
    takesItsTime(4000, 1000)
    bench.device.always('request', 'ends-session')
    const client = connect(bench)
    for (let look = 0; look < 3; look += 1) await client.identify(signal())
    const before = bench.device.handshakes
    expect(await client.turnOff('1', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
    // The one after the OFF was for reading it back.
    expect(bench.device.handshakes).toBe(before + 1)
  })

  test('is turned off in time after its timer was armed', async () => {
    takesItsTime(4000, 1000)
    bench.device.always('request', 'ends-session')
    const client = connect(bench)
    for (let look = 0; look < 3; look += 1) await client.identify(signal())
    await client.arm('1', 660, signal())
    expect(await client.turnOff('1', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
  })

  test('that was not is sent no OFF: it would come too late', async () => {
    takesItsTime(4000, 1000)
    const error = failure(await connect(bench).turnOff('1', signal()))
    expect(error).toMatchObject({ code: 'timeout', mayHaveLanded: false })
    expect(relayMessages(bench)).toEqual([])
  })

  test('is turned on however long that takes', async () => {
    takesItsTime(4000, 1000)
    expect(await connect(bench).turnOn('1', signal())).toMatchObject({ ok: true, value: { state: 'on' } })
  })
})

describe('an OFF', () => {
  test('is not tried again once its time is over, and what was sent leaves a doubt', async () => {
    const client = connect(bench)
    await client.identify(signal())
    bench.device.always('request', 'hang-up')
    bench.atPause = () => {
      bench.monoMs += 5000
    }
    expect(failure(await client.turnOff('1', signal()))).toMatchObject({ code: 'timeout', mayHaveLanded: true })
    // The second one left at once, in a new session: the first had been left behind by the look.
    expect(relayMessages(bench)).toHaveLength(2)
  })

  test.each([
    ['klap', 4],
    ['legacy', 3],
  ] as const)(
    'does not leave where the process stood still while it connected (%s)',
    async (transport, looksAtTheClock) => {
      if (transport === 'legacy') await bench.device.openLegacy()
      const client = connect(bench, { transport })
      await client.identify(signal())
      // All looks at the clock before connecting find it in time, the one right before the first byte does not.
      let looks = 0
      const monoMs = () => (++looks > looksAtTheClock ? 1e6 : 1000)
      Object.defineProperty(bench, 'monoMs', { configurable: true, get: monoMs })
      expect(failure(await client.turnOff('1', signal()))).toMatchObject({ code: 'timeout', mayHaveLanded: false })
      expect(relayMessages(bench)).toEqual([])
    },
  )

  test('to a child that is there no more goes to the one that a new look finds', async () => {
    const client = connect(bench)
    await client.identify(signal())
    let refused = 0
    bench.device.answer = (message) => {
      if (!JSON.stringify(message).includes('set_relay_state') || refused > 0) return undefined
      refused += 1
      return { system: { set_relay_state: { err_code: -14, err_msg: 'entry not exist' } } }
    }
    expect(await client.turnOff('1', signal())).toMatchObject({ ok: true, value: { state: 'off' } })
  })
})

describe('on a bad network', () => {
  let lab: Lab | undefined
  let client: KasaDevice | undefined
  afterEach(async () => {
    await client?.close()
    await lab?.stop()
  })

  async function open(transport: 'klap' | 'legacy') {
    lab = await startLab({
      spec: homeLab(),
      network: await claimNetwork(),
      ports: FREE_PORTS,
      transport: transport === 'klap' ? 'klap-v2' : 'legacy-xor',
    })
    const strip = lab.strip('strip')
    process.env.KASA_TEST_PASSWORD = LAB_CREDENTIALS.password
    client = new KasaDevice('strip', {
      address: strip.address,
      port: strip.ports.klap,
      legacyPort: strip.ports.legacy,
      username: LAB_CREDENTIALS.username,
      password: new Secret({ env: 'KASA_TEST_PASSWORD' }),
      timeout: 5000,
      transport,
    })
    const isOn = () => lab?.state().strips[0]?.outlets[0]?.on
    return { strip, client, isOn }
  }

  test('two lost questions use up the time of the OFF: none is sent', async () => {
    const { strip, client, isOn } = await open('klap')
    strip.plan({ kind: 'lose-command', how: 'silence', of: 'other', count: 2 })
    expect(failure(await client.turnOff('0', signal(), 500))).toMatchObject({ code: 'timeout', mayHaveLanded: false })
    expect(strip.queries().map(({ methods }) => methods)).not.toContain('system.set_relay_state')
    expect(isOn()).toBe(true)
  })

  test.each(['klap', 'legacy'] as const)(
    'an OFF that is still on its way when its time is over is taken back (%s)',
    async (transport) => {
      const { strip, client, isOn } = await open(transport)
      expect(await client.identify(signal())).toMatchObject({ ok: true })
      strip.plan({ kind: 'held-command', delayMs: 3000, count: 1 })
      expect(failure(await client.turnOff('0', signal(), 1000))).toMatchObject({ code: 'timeout', mayHaveLanded: true })
      await expect.poll(() => strip.takenBack(), { timeout: 60_000 }).toBe(1)
      expect(isOn()).toBe(true)
    },
    90_000,
  )
})
