import type { DeviceIdentity, DeviceOutcome } from '../../../ports/power-device.ts'
import { KasaDevice } from './device.ts'
import type { KasaSettings } from './driver.ts'

export type DiscoverOptions = Partial<Omit<KasaSettings, 'address'>> & { readonly signal?: AbortSignal }

/**
 * Identifies the Kasa device at `address` and reads its energy meters, if it has any. If no credentials are given,
 * TP-Link's default credentials are tried. `timeout` is in milliseconds and defaults to 5000.
 */
export async function discoverKasa(
  address: string,
  options: DiscoverOptions = {},
): Promise<DeviceOutcome<DeviceIdentity>> {
  const { signal = new AbortController().signal, ...overrides } = options
  const settings = { address, port: 80, legacyPort: 9999, timeout: 5000, transport: 'auto' as const, ...overrides }
  const device = new KasaDevice('strip', settings)
  try {
    const identity = await device.identify(signal)
    if (!identity.ok) return identity
    // `identify` does not read the energy meters, so read them separately. The values only help the user find the right
    // outlet, so a failure is ignored.
    const readings = await device.readAll(signal)
    return readings.ok ? { ok: true, value: { ...identity.value, outlets: readings.value } } : identity
  } finally {
    await device.close()
  }
}
