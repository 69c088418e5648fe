import { isRecord, parseJsonObject } from '../json.ts'
import type { InstancePlace, SharedVerdict, SharedVerdicts } from '../state/features/pair.ts'

// This file defines the records that the instances store in etcd under the configured prefix. Readers ignore unknown
// fields.

/**
 * The version of the data format in etcd. Increase it only if an older release would misread the new data. An instance
 * that finds a newer format stops replicating and cannot become the leader. core/migration/etcd.ts converts older ones.
 */
export const ETCD_FORMAT_VERSION = 2

/** The etcd key prefix of the small records that every instance reads on each poll. */
export const LIVE_KEY_PREFIX = 'live/'
export const LEADER_KEY = `${LIVE_KEY_PREFIX}leader`
export const HEAD_KEY = `${LIVE_KEY_PREFIX}head`
export const MEMBERS_KEY_PREFIX = `${LIVE_KEY_PREFIX}members/`
export const REPORTS_KEY_PREFIX = `${LIVE_KEY_PREFIX}reports/`
export const ROWS_KEY_PREFIX = 'state/'

export type EtcdEntries = ReadonlyMap<string, string>

/**
 * The etcd record that names the leader. It is deleted when its etcd lease expires. Each leadership term uses a new
 * lease.
 */
export type Leader = { readonly name: string; readonly lease: string; readonly url?: string }

/** The record that the leader rewrites in every transaction. */
export type HeadRecord = {
  /** The format of the rows. It stays the older one until a leader has converted all of them. */
  readonly format: number
  /**
   * A transaction counter that continues across changes of leader. If it decreases, etcd was restored from a backup.
   */
  readonly count: number
  /** The value of the transaction counter when a row last changed. */
  readonly rowsAt: number
  /** Whether etcd holds the complete state. It is false while a leader is still filling an empty etcd. */
  readonly whole: boolean
  readonly by: string
  /**
   * The time at which the current leader took over. Both this field and `pairMs` (the time of this write) use the clock
   * that the instances share.
   */
  readonly sinceMs: number
  readonly pairMs: number
  readonly wallMs: number
}

/** The record that an instance publishes about itself. It is deleted when its etcd lease expires. */
export type Member = {
  readonly name: string
  readonly version: string
  /** The newest format that the instance can read. */
  readonly format: number
  readonly observer: boolean
  readonly url?: string
  readonly intervalMs: number
  /**
   * The instance's health problems, such as "cannot write its state". An instance with fewer problems is preferred as
   * the leader.
   */
  readonly problems: readonly string[]
  /** A digest of each section of the instance's configuration. */
  readonly settings: Readonly<Record<string, string>>
  /**
   * The highest transaction counter that the instance has seen. Set only if the counter in etcd is lower, for example
   * because etcd was restored from a backup.
   */
  readonly ahead?: number
  /** Where the instance runs. */
  readonly places: readonly InstancePlace[]
}

/**
 * The probe results that an instance publishes. Readers use the probe round number (`round`) to detect a new report.
 */
export type ProbeReportRecord = { readonly round: number; readonly hosts: SharedVerdicts }

function parseTypedRecord(text: string | undefined, types: Readonly<Record<string, string>>) {
  const value = text === undefined ? undefined : parseJsonObject(text)
  const isValid = Object.entries(types).every(([field, type]) => type.split('|').includes(typeof value?.[field]))
  return isValid ? value : undefined
}

export function parseLeader(text: string | undefined): Leader | undefined {
  return parseTypedRecord(text, { name: 'string', lease: 'string', url: 'string|undefined' }) as Leader | undefined
}

export function parseHead(text: string | undefined): HeadRecord | undefined {
  const numberFields = { count: 'number', rowsAt: 'number', sinceMs: 'number', pairMs: 'number', wallMs: 'number' }
  const head = parseTypedRecord(text, { ...numberFields, format: 'number', whole: 'boolean', by: 'string' })
  return isReadableFormat(head?.format) ? (head as HeadRecord) : undefined
}

function isReadableFormat(format: unknown): boolean {
  return Number.isInteger(format) && Number(format) >= 1 && Number(format) <= ETCD_FORMAT_VERSION
}

export function parseMember(text: string): Member | undefined {
  const optionalFields = { url: 'string|undefined', ahead: 'number|undefined' }
  const member = parseTypedRecord(text, {
    ...optionalFields,
    name: 'string',
    version: 'string',
    format: 'number',
    observer: 'boolean',
    intervalMs: 'number',
  })
  if (!Array.isArray(member?.problems) || !Array.isArray(member.places) || !isRecord(member.settings)) return undefined
  return { ...(member as Member), places: member.places.filter((place) => typeof place?.host === 'string') }
}

export function parseReport(text: string | undefined): SharedVerdicts {
  const hosts = parseTypedRecord(text, {})?.hosts
  return isRecord(hosts) ? Object.fromEntries(Object.entries(hosts).filter(isSharedVerdictEntry)) : {}
}

function isSharedVerdictEntry(entry: [string, unknown]): entry is [string, SharedVerdict] {
  const [, value] = entry
  if (!isRecord(value) || typeof value.loss !== 'number' || typeof (value.answerMs ?? 0) !== 'number') return false
  return value.verdict === 'up' || value.verdict === 'wedged' || value.verdict === 'down'
}

/**
 * Returns the reason why this instance must not use the keys under the configured etcd prefix, or undefined if they are
 * safe to use.
 */
export function checkEtcdPrefix(entries: EtcdEntries): string | undefined {
  const head = entries.get(HEAD_KEY)
  const format = parseTypedRecord(head, { format: 'number' })?.format
  if (typeof format === 'number' && format > ETCD_FORMAT_VERSION) {
    return `A newer version of the watchdog has written data in format ${format} to etcd, but this version only supports format ${ETCD_FORMAT_VERSION}. Upgrade this instance.`
  }
  const isForeign =
    (head !== undefined && parseHead(head) === undefined) ||
    (entries.has(LEADER_KEY) && parseLeader(entries.get(LEADER_KEY)) === undefined)
  return isForeign
    ? 'Another program already stores keys under `pair.prefix` in etcd. Choose another prefix.'
    : undefined
}
