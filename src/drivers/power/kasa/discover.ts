import type { DeviceIdentity, DeviceOutcome } from '../../../ports/power-device.ts'
import { KasaDevice } from './device.ts'
import type { KasaSettings } from './driver.ts'

export type DiscoverOptions = Partial<Omit<KasaSettings, 'address'>> & { readonly signal?: AbortSignal }

/**
 * Identifies the Kasa device at one address and reads its meters, if it has any. Without an account, the default
 * accounts are tried. `timeout` is in milliseconds and defaults to 5000.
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
    // Identification does not read the meters. Their values help the user find an outlet, but are optional.
    const readings = await device.readAll(signal)
    return readings.ok ? { ok: true, value: { ...identity.value, outlets: readings.value } } : identity
  } finally {
    await device.close()
  }
}
