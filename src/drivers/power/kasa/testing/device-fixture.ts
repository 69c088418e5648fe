import { afterEach, beforeEach, expect } from 'vitest'
import { Secret } from '../../../../config/secret.ts'
import type { DeviceOutcome } from '../../../../ports/power-device.ts'
import { KasaDevice } from '../device.ts'
import type { KasaSettings } from '../driver.ts'
import { realRuntime } from '../runtime.ts'
import { ScriptedDevice } from './scripted-device.ts'

export const PASSWORD = 'sesame-open'

/**
 * The fixture of one test: a scripted device and its clients. `monoMs` is the clients' fake clock, so they never really
 * sleep.
 */
export type DeviceFixture = {
  device: ScriptedDevice
  clients: KasaDevice[]
  sleepDurationsMs: number[]
  monoMs: number
  /** Called during each pause of the client, so that a test can change the device between two attempts. */
  onSleep: () => void | Promise<void>
}

export const signal = () => new AbortController().signal

/** Sets up a fresh fixture before each test in the calling file and closes it afterwards. */
export function useDeviceFixture(): DeviceFixture {
  const fixture = {} as DeviceFixture
  beforeEach(async () => {
    process.env.KASA_TEST_PASSWORD = PASSWORD
    Object.assign(fixture, {
      device: await ScriptedDevice.start(),
      clients: [],
      sleepDurationsMs: [],
      monoMs: 1000,
      onSleep: () => {},
    })
  })
  afterEach(async () => {
    delete process.env.KASA_TEST_PASSWORD
    for (const client of fixture.clients) await client.close()
    await fixture.device.stop()
  })
  return fixture
}

export function connect(fixture: DeviceFixture, overrides: Partial<KasaSettings> = {}): KasaDevice {
  const settings: KasaSettings = {
    address: '127.0.0.1',
    port: fixture.device.httpPort,
    legacyPort: fixture.device.legacyPort,
    username: 'user@example.com',
    password: new Secret({ env: 'KASA_TEST_PASSWORD' }),
    timeout: 5000,
    transport: 'auto',
    ...overrides,
  }
  const client = new KasaDevice('strip', settings, {
    ...realRuntime,
    monoMs: () => fixture.monoMs,
    sleep: async (ms) => {
      fixture.sleepDurationsMs.push(ms)
      await fixture.onSleep()
    },
  })
  fixture.clients.push(client)
  return client
}

/** Returns the error of an outcome that must have failed, and asserts that its message contains no secret. */
export function expectFailure<T>(outcome: DeviceOutcome<T>) {
  if (outcome.ok) throw new TypeError('a failure was expected')
  expect(outcome.error.sentence).not.toContain(PASSWORD)
  expect(outcome.error.sentence).not.toContain('user@example.com')
  return outcome.error
}

export const listRelayMessages = ({ device }: DeviceFixture) =>
  device.receivedRequests.filter((message) => JSON.stringify(message).includes('set_relay_state')) as {
    context?: object
  }[]

/** Returns the switch commands that named no outlet. A strip must never receive one. */
export const listCommandsWithoutOutlet = (fixture: DeviceFixture) =>
  listRelayMessages(fixture).filter(({ context }) => context === undefined)
