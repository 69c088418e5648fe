/** Persistent faults and firmware quirks, which apply until they are changed. */
export type StripFaults = {
  /** Some firmware forgets the session after every request. */
  sessionDiesAfterOneRequest: boolean
  /**
   * A handshake within this many real milliseconds of the previous one fails like a wrong password. 0 disables this.
   */
  throttledHandshakeMs: number
  /** The time that the device takes to respond to a handshake, in real milliseconds. */
  slowHandshakeMs: number
  /** The device lists `00` to `05` as child IDs, but commands still need the full 42 digits. */
  twoDigitChildIds: boolean
  /** The delay before a request is executed, in real milliseconds. It is executed even if the client has given up. */
  slowMs: number
  /** The device sends its responses in small fragments. */
  fragmentAnswers: boolean
  /** The device closes the connection after each response. */
  closesConnections: boolean
  /** The device acknowledges every switching command but does not move the relay. */
  ackWithoutApplying: boolean
  /** The meter reports milliwatts (hardware 2.0) or floats without units (older firmware), or there is no meter. */
  meter: 'milli' | 'floats' | 'none'
  /** The session lifetime that the device announces and enforces, in real seconds. */
  sessionTimeoutSeconds: number
  /** An OFF command cancels the outlet's countdown, as has been reported for the KP115. */
  offCancelsTimer: boolean
  /** After a power loss the HTTP port stays closed until a discovery datagram arrives, as on a P110 with firmware 1.4.6. */
  deafUntilDiscovered: boolean
  /** Fields that are added to what a Tapo outlet reports about itself. */
  tapoInfo: Readonly<Record<string, unknown>>
  /** Version 1 is the earliest firmware, which expects the password itself rather than its hash. */
  aesLoginVersion: 1 | 2
  /** The TPAP passcode consists of the username and password, rather than a hash of the password alone. */
  tpapUsesName: boolean
  /** These fields override the defaults in the responses to a TPAP login. */
  tpapAnswers: Readonly<Record<string, unknown>>
}

export const NO_FAULTS: StripFaults = {
  sessionDiesAfterOneRequest: false,
  throttledHandshakeMs: 0,
  slowHandshakeMs: 0,
  twoDigitChildIds: false,
  slowMs: 0,
  fragmentAnswers: false,
  closesConnections: false,
  ackWithoutApplying: false,
  meter: 'milli',
  sessionTimeoutSeconds: 86_400,
  offCancelsTimer: false,
  deafUntilDiscovered: false,
  tapoInfo: {},
  aesLoginVersion: 2,
  tpapUsesName: false,
  tpapAnswers: {},
}

export const GARBAGE = [
  'not-http',
  'undecryptable',
  'bad-signature',
  'not-json',
  'not-an-object',
  'truncated',
  'empty',
  'endless',
] as const
export type Garbage = (typeof GARBAGE)[number]

/**
 * A fault that affects the next `count` matching requests. `of` selects the requests: switching commands (the default),
 * commands that set or clear timers, read-only requests (`other`), or any request.
 */
export type RequestFault = { readonly count: number; readonly of?: 'switching' | 'timers' | 'other' | 'any' } & (
  | { readonly kind: 'lose-command' | 'lose-answer'; readonly how?: 'cut' | 'silence' }
  /** The command gets no response, and is applied after `delayMs` of lab time. */
  | { readonly kind: 'late-command'; readonly delayMs: number }
  /**
   * The command is lost, and the client's kernel retransmits it until it arrives after `delayMs` of real time. It still
   * arrives if the client has closed the connection, but not if the client has reset it.
   */
  | { readonly kind: 'held-command'; readonly delayMs: number }
  /** The command is applied and acknowledged, and then applied again after `delayMs` of lab time. */
  | { readonly kind: 'repeat-command'; readonly delayMs: number }
  | { readonly kind: 'ack-without-applying' }
  | { readonly kind: 'double-answer' }
  | { readonly kind: 'garbage-answer'; readonly garbage: Garbage }
  | { readonly kind: 'error-answer'; readonly errCode: number; readonly errMsg: string }
)
