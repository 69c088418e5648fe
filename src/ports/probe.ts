import type { Evidence, Proof, Says } from '../core/state/features/evidence.ts'
import type { SettingsSchema } from './settings.ts'

/** One thing to ask in a round: an address with the settings of its probe (already validated by its schema). */
export type ProbeTarget<Settings = unknown> = {
  /** Unique in a round: `HOST/PROBE`. */
  readonly id: string
  readonly address: string
  readonly settings: Settings
}

/** What one target answered. An expected failure is an answer, never a throw. */
export type ProbeAnswer = {
  readonly id: string
  readonly says: Says
  /** What was proven by life, which may be less than the probe hopes for (a TCP accept without the banner: kernel). */
  readonly proves: Proof
  readonly durationMs: number
  /** A few words for people. */
  readonly detail: string
  /** It could not be asked since its address is a name that nobody knows: the trouble is of this target alone. */
  readonly noSuchName?: boolean
}

/**
 * A probe kind: asks all its targets of one round together. It must answer for every target once, within `deadlineMs`
 * of the call; it never throws for what a network or a missing program can do.
 */
export interface Probe<Settings = unknown> {
  readonly kind: string
  round(targets: readonly ProbeTarget<Settings>[], deadlineMs: number, signal: AbortSignal): Promise<ProbeAnswer[]>
  close(): Promise<void>
}

/** Asks many hosts at once through every probe they have. */
export interface Probing {
  /**
   * Asks every host and reference, or only `hosts`. Answers for every probe within `deadlineMs`, whatever happens;
   * a probe that could not be run answers `probe-broken`.
   */
  ask(round: number, deadlineMs: number, signal: AbortSignal, hosts?: readonly string[]): Promise<readonly Evidence[]>
}

/** Declares a kind of probe. `Deps` is what a test may replace. */
export interface ProbeDriver<Settings = unknown, Deps = unknown> {
  readonly kind: string
  readonly schema: SettingsSchema<Settings>
  /** The most that an answer with these settings can prove (a TCP accept without a banner: the kernel only). */
  provesWith(settings: Settings): Proof
  /** The longest that one probe waits, milliseconds. An interval has to be longer. */
  maxMs(settings: Settings): number
  /** Imports the implementation. Nothing is sent yet. */
  create(deps?: Deps): Promise<Probe<Settings>>
}
