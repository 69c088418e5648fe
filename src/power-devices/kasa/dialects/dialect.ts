import type { DeviceErrorCode, OutletReading } from '../../../ports/power-device.ts'

export type JsonObject = Readonly<Record<string, unknown>>

/** One outlet of a strip. A command with no child, or with more than one, cannot be written. */
export type ChildTarget = { readonly kind: 'child'; readonly childId: string }

/** `plug`: a device that has described itself as one relay with no children. */
export type Target = ChildTarget | { readonly kind: 'plug' }

/** `refused` is the device's own error; `busy` is one that a new session may not get. */
export type Answer =
  | { readonly kind: 'answer'; readonly value: JsonObject }
  | { readonly kind: 'refused'; readonly code: DeviceErrorCode; readonly errorCode: number; readonly words: string }
  | { readonly kind: 'busy'; readonly errorCode: number }
  | { readonly kind: 'malformed'; readonly odd: string; readonly otherDialect?: boolean }

/** A question to the device, and how to read its reply. */
export type Message = {
  readonly text: string
  /** Whether it changes anything in the device, so that a lost answer leaves a doubt. */
  readonly changes: boolean
  read(reply: JsonObject): Answer
}

export type QueryFailure = {
  readonly ok: false
  readonly code: DeviceErrorCode
  /** What happened, without a full stop. */
  readonly what: string
  readonly mayHaveLanded: boolean
  /** The device's own error, where it answered with one. */
  readonly errorCode?: number
  /** The reply was in the other dialect: the message was not understood. */
  readonly otherDialect?: boolean
}

export type Result<T> = { readonly ok: true; readonly value: T } | QueryFailure

export const failed = (code: DeviceErrorCode, what: string, mayHaveLanded = false): QueryFailure => ({
  ok: false,
  code,
  what,
  mayHaveLanded,
})

/** An outlet as the device reports it, with the address for commands to it. */
export type Outlet = {
  readonly outlet: string
  readonly state: OutletReading['state']
  readonly alias?: string
  readonly faults?: OutletReading['faults']
  readonly target: Target
}

export type Sysinfo = {
  readonly deviceId: string
  readonly model: string
  readonly firmware?: string
  readonly alias?: string
  /** Whether it says that it has a meter; true where it says nothing of its features. */
  readonly metered: boolean
  readonly outlets: readonly Outlet[]
}

export type Ask = (message: Message) => Promise<Result<JsonObject>>

export type Meter = { message(target: Target): Message; watts(answer: JsonObject): number | undefined }

/** The JSON that a family of devices speaks, whatever transport carries it. */
export type Dialect = {
  /** Asks the device what it is. */
  greeting(): Message
  /** Reads the answer to the greeting, and asks for what that leaves out. */
  describe(answer: JsonObject, ask: Ask): Promise<Result<Sysinfo>>
  relay(target: Target, state: 'on' | 'off'): Message
  /** The ways to ask for watts, the most exact first. */
  readonly meters: readonly Meter[]
  readonly timers: {
    clear(target: Target): Message
    /** A rule that turns the outlet on after `seconds`. An outlet holds one rule. */
    add(target: Target, seconds: number): Message
    list(target: Target): Message
    /** Whether the list holds a live rule that turns on; undefined where it does not say. */
    turnsOn(list: JsonObject): boolean | undefined
    /** The errors of `add` that may mean that a rule is there already. */
    readonly fullCodes: readonly number[]
  }
}

/** Why a device of this type (`SMART.TAPOBULB`, `IOT.SMARTPLUGSWITCH`) cannot feed a host; undefined where it can. */
export function whyNoSwitch(type: string): string | undefined {
  if (/PLUG|SWITCH/i.test(type)) return undefined
  const kind = /bulb|camera|hub|doorbell|chime/.exec(type.toLowerCase())?.[0] ?? `device of type ${tame(type)}`
  return `it is a ${kind}, not a plug or a power strip`
}

export const wattsOf = (value: unknown, unitsPerWatt: number): number | undefined =>
  typeof value === 'number' && Number.isFinite(value) && value >= 0 ? value / unitsPerWatt : undefined

const MAX_TEXT_CHARACTERS = 64

/** Text from the network made fit for a terminal and a log: one line, no control characters, of bounded length. */
export function tame(text: string): string {
  const line = text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ').trim()
  return [...line].slice(0, MAX_TEXT_CHARACTERS).join('')
}

export const aliased = (alias: string | undefined): { alias?: string } => {
  const tamed = alias === undefined ? '' : tame(alias)
  return tamed === '' ? {} : { alias: tamed }
}
