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
  const { signal = new AbortController().signal, ...given } = options
  const settings = { address, port: 80, legacyPort: 9999, timeout: 5000, transport: 'auto' as const, ...given }
  const device = new KasaDevice('strip', settings)
  try {
    const identified = await device.identify(signal)
    if (!identified.ok) return identified
    // Identification does not read the meters. Their values help the user find an outlet, but are optional.
    const read = await device.readAll(signal)
    return read.ok ? { ok: true, value: { ...identified.value, outlets: read.value } } : identified
  } finally {
    await device.close()
  }
}
