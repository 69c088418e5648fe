import type { TlsSettings } from '../../io/tls/pinning.ts'

/** The connection settings for one UPS that upsd serves. */
export type NutUpsSettings = {
  /** The name of the UPS in the watchdog's configuration. */
  readonly name: string
  readonly host: string
  readonly port: number
  /** The name of the UPS in upsd. */
  readonly upsName: string
  readonly username?: string
  /** The password. `reveal` throws if it cannot be read. */
  readonly password?: { reveal(): string }
  /** How to verify the certificate. If this is set, nothing is sent until STARTTLS has succeeded. */
  readonly tls?: TlsSettings
}

export type NutSettings = {
  readonly units: readonly NutUpsSettings[]
  /** The interval between status polls. */
  readonly pollMs: number
  /** The timeout for one response. */
  readonly timeoutMs: number
}

export function formatUpsdAddress({ host, port }: Pick<NutUpsSettings, 'host' | 'port'>): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}
