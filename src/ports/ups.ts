import type { UpsReading } from '../core/state/features/ups-site.ts'

export type UpsAnswer = { readonly ok: boolean; readonly code: string; readonly sentence: string }

/** The UPSes that are configured. Nothing here throws. */
export interface UpsWatch {
  /** Looks at every UPS by its rhythm and gives each reading to `listener`, until it is closed. */
  start(listener: (readings: readonly UpsReading[]) => void): void
  /** Looks now: somebody has heard that something has changed. */
  poke(): void
  /** As last read, by our name of the UPS: what NUT calls them. */
  variables(ups: string): Readonly<Record<string, string>>
  /** Says to upsd that this host draws from its UPS, so that the primary waits for it; and that it does no more. */
  hold(ups: string, host: string): void
  release(ups: string, host: string): void
  /** By host: whether its LOGIN is held, and where upsd refuses it, why. */
  logins(ups: string): Readonly<Record<string, { readonly held: boolean; readonly refused?: string }>>
  /** Commands that the UPS takes at once, such as `test.battery.start.quick`. */
  commands(ups: string): Promise<UpsAnswer & { readonly commands: readonly string[] }>
  command(ups: string, command: string): Promise<UpsAnswer>
  /** Sets what can be set, such as `battery.charge.low`. */
  set(ups: string, variable: string, value: string): Promise<UpsAnswer>
  /** Says FSD as the primary: everybody who watches the UPS shuts down, and so do we. */
  forceShutdown(ups: string): Promise<UpsAnswer>
  close(): Promise<void>
}

/** Something of the plan for power failures that was tried without doing it. */
export type RehearsedPart = {
  /** The UPS, cluster or host that it is about. */
  readonly about: string
  /** `hint`: it is no trouble, but worth knowing. */
  readonly result: 'ok' | 'hint' | 'failed'
  readonly sentence: string
}

/** What people may ask about UPSes. Nothing here throws. */
export interface UpsControl extends Pick<UpsWatch, 'variables' | 'commands' | 'command' | 'set' | 'forceShutdown'> {
  /** Reads each UPS now, since something may have changed. */
  look(): void
  /** Checks on the real systems whether each part of the plan could be done, and changes nothing. */
  rehearse(): Promise<readonly RehearsedPart[]>
}
