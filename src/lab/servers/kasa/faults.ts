/** Persistent faults and firmware quirks, which apply until they are changed. */
export type StripFaults = {
  /** The device discards the session after every request, as some firmware does. */
  dropsSessionAfterRequest: boolean
  /**
   * The minimum interval between handshakes, in milliseconds of real time, or 0 for no limit. A handshake that arrives
   * too soon fails as if the password were wrong.
   */
  minHandshakeIntervalMs: number
  /** The time that the device takes to respond to a handshake, in milliseconds of real time. */
  handshakeDelayMs: number
  /**
   * The device reports two-digit child (outlet) IDs, `00` to `05`, but still requires the full 42-digit ID in commands.
   */
  usesTwoDigitChildIds: boolean
  /**
   * The delay before a request is executed, in milliseconds of real time. The request is executed even if the client
   * has timed out.
   */
  responseDelayMs: number
  /** The device sends its responses in small fragments. */
  fragmentsResponses: boolean
  /** The device closes the connection after each response. */
  closesConnections: boolean
  /** The device acknowledges every ON or OFF command but does not switch the relay. */
  ackWithoutApplying: boolean
  /**
   * The format of power meter readings. `milli` uses integers such as `power_mw` (hardware 2.0), and `floats` uses
   * decimals such as `power` (older firmware). `none` means that the device has no meter.
   */
  meterFormat: 'milli' | 'floats' | 'none'
  /** The session lifetime that the device announces and enforces, in seconds of real time. */
  sessionTimeoutSeconds: number
  /** An OFF command cancels the outlet's countdown, as has been reported for the KP115. */
  cancelsTimerOnPowerOff: boolean
  /**
   * After a power loss the HTTP port stays closed until a discovery datagram arrives, as on a P110 with firmware 1.4.6.
   */
  requiresDiscoveryBeforeHttp: boolean
  /** Extra fields to include in the device information of a Tapo outlet. */
  tapoInfo: Readonly<Record<string, unknown>>
  /**
   * The AES login version. Version 1 is used by the earliest firmware, which expects the password itself rather than
   * its hash.
   */
  aesLoginVersion: 1 | 2
  /** The TPAP passcode consists of the username and password, rather than a hash of the password alone. */
  tpapPasscodeIncludesUsername: boolean
  /** Fields that override the defaults in the responses to a TPAP login. */
  tpapResponseOverrides: Readonly<Record<string, unknown>>
}

export const NO_FAULTS: StripFaults = {
  dropsSessionAfterRequest: false,
  minHandshakeIntervalMs: 0,
  handshakeDelayMs: 0,
  usesTwoDigitChildIds: false,
  responseDelayMs: 0,
  fragmentsResponses: false,
  closesConnections: false,
  ackWithoutApplying: false,
  meterFormat: 'milli',
  sessionTimeoutSeconds: 86_400,
  cancelsTimerOnPowerOff: false,
  requiresDiscoveryBeforeHttp: false,
  tapoInfo: {},
  aesLoginVersion: 2,
  tpapPasscodeIncludesUsername: false,
  tpapResponseOverrides: {},
}

export const MALFORMED_RESPONSE_KINDS = [
  'not-http',
  'undecryptable',
  'bad-signature',
  'not-json',
  'not-an-object',
  'truncated',
  'empty',
  'endless',
] as const
export type MalformedResponseKind = (typeof MALFORMED_RESPONSE_KINDS)[number]

/**
 * A fault that affects the next `count` matching requests. `appliesTo` selects which requests match:
 * - `switching` (the default): ON and OFF commands.
 * - `timers`: commands that set or clear timers.
 * - `other`: read-only requests.
 * - `any`: all requests.
 */
export type RequestFault = { readonly count: number; readonly appliesTo?: 'switching' | 'timers' | 'other' | 'any' } & (
  | { readonly kind: 'lose-command' | 'lose-answer'; readonly failureMode?: 'cut' | 'silence' }
  /** The command gets no response, and is applied after `delayMs` of simulated time. */
  | { readonly kind: 'late-command'; readonly delayMs: number }
  /**
   * Simulates packet loss: the command arrives as a TCP retransmission after `delayMs` of real time. The client can
   * cancel the command by resetting the connection, but not by closing it normally.
   */
  | { readonly kind: 'held-command'; readonly delayMs: number }
  /** The command is applied and acknowledged, and then applied again after `delayMs` of simulated time. */
  | { readonly kind: 'repeat-command'; readonly delayMs: number }
  | { readonly kind: 'ack-without-applying' }
  | { readonly kind: 'double-answer' }
  | { readonly kind: 'garbage-answer'; readonly garbage: MalformedResponseKind }
  | { readonly kind: 'error-answer'; readonly errCode: number; readonly errMsg: string }
)
