import type { UpsReading } from '../core/state/features/ups-observation.ts'

export type UpsCommandResult = { readonly ok: boolean; readonly code: string; readonly sentence: string }

/** Monitors and controls the configured UPSes. No method throws. */
export interface UpsWatch {
  /** Polls every UPS at its interval and passes the readings to `listener` until the watch is closed. */
  start(listener: (readings: readonly UpsReading[]) => void): void
  /**
   * Polls every UPS immediately instead of waiting for the next interval. Call it when a UPS status change is reported.
   */
  pollNow(): void
  /** Returns the most recent NUT variables of the UPS with this configured name. */
  variables(ups: string): Readonly<Record<string, string>>
  /**
   * Logs in to upsd on behalf of a host that the UPS powers. The login makes the primary upsmon wait for that host to
   * shut down. Call `release` to log out.
   */
  acquireLogin(ups: string, host: string): void
  release(ups: string, host: string): void
  /** Returns whether each host is logged in to upsd, along with the reason if upsd refused the login. */
  logins(ups: string): Readonly<Record<string, { readonly isLoggedIn: boolean; readonly rejectionReason?: string }>>
  /** Lists the instant commands that the UPS supports, such as `test.battery.start.quick`. */
  commands(ups: string): Promise<UpsCommandResult & { readonly commands: readonly string[] }>
  command(ups: string, command: string): Promise<UpsCommandResult>
  /** Sets a writable variable, such as `battery.charge.low`. */
  set(ups: string, variable: string, value: string): Promise<UpsCommandResult>
  /** Sends NUT's forced shutdown command (FSD), which shuts down every NUT client of the UPS, including this one. */
  forceShutdown(ups: string): Promise<UpsCommandResult>
  close(): Promise<void>
}

/** The result of checking one part of the power failure plan without executing it. */
export type PlanCheckResult = {
  /** The UPS, cluster or host that was checked. */
  readonly about: string
  /** `hint` marks a result that is worth knowing but is not a problem. */
  readonly result: 'ok' | 'hint' | 'failed'
  readonly sentence: string
  /** The ID of the risk, if the result is one. */
  readonly risk?: string
}

/** The operator's controls for UPSes. No method throws. */
export interface UpsControl extends Pick<UpsWatch, 'variables' | 'commands' | 'command' | 'set' | 'forceShutdown'> {
  /** Polls every UPS immediately. Used when the status of a UPS may have changed. */
  inspect(): void
  /**
   * Checks against the real systems whether each step of the power failure plan would work, without changing anything.
   */
  checkPlan(): Promise<readonly PlanCheckResult[]>
}
